"""Formats the output of `hearth admin import`: checks, progress and reports."""

import shutil
from itertools import groupby
from typing import Any

from hearth.commands.formatting import format_size, pluralize
from hearth.core.imports.reasons import FILE_REASONS
from hearth.util.text import escape_and_indent

FILE_EXAMPLES = 3
"""Subjects that a report names for each reason in `FILE_REASONS`. `--json` has more."""

PROGRESS_BAR_WIDTH = 24
"""Width of the progress bar in characters."""

_COUNTED = ("channel", "thread", "role", "emoji", "sticker", "member", "message", "file")

_STATES = {
    "checking": "is being checked.",
    "checked": "was checked.",
    "failed": "has failed its check.",
    "running": "is running.",
    "paused": "is paused. Continue with `hearth admin import resume {id}`.",
    "stopped": "has stopped. Continue with `hearth admin import resume {id}`.",
    "following": "is following new messages. End it with `hearth admin import finish {id}`.",
    "done": "is done.",
    "undoing": "is being undone.",
    "undone": "was undone. Its community is deleted.",
}


def format_bot(bot: dict[str, Any]) -> list[str]:
    """Return a bot's communities, what it still lacks, and its invite links."""
    where = "these communities:" if bot["communities"] else "no community."
    lines = [f"The bot {bot['name']} is in {where}"]
    for community in bot["communities"]:
        lacks = f" (it lacks {', '.join(community['lacks'])})" if community["lacks"] else ""
        lines.append(f"  {community['id']}  {community['name']}{lacks}")
    lines += [f"Enable its {name} intent before you import." for name in bot["missing_intents"]]
    return [
        *lines,
        f"Add it with minimal permissions: {bot['invite_url']}",
        f"Or let it read private channels too: {bot['administrator_invite_url']}",
    ]


def format_status(run: dict[str, Any]) -> list[str]:
    """Return the state of an import, with its progress and the cause of a stop."""
    name = f" of {run['name']}" if run["name"] else ""
    state = _STATES.get(run["state"], "is in an unknown state.").format(id=run["id"])
    lines = [f"Import {run['id']}{name} {state}"]
    if run["state"] in ("running", "paused", "stopped"):
        lines.append(_format_progress(run))
    if problem := run["problem"]:
        lines.append(problem["text"] + (f" ({problem['subject']})" if problem["subject"] else ""))
    return [*lines, *map(_format_warning, run.get("warnings", ()))]


def _format_warning(warning: dict[str, Any]) -> str:
    ages = {"messages": warning["message_days"], "files": warning["file_days"]}
    limits = [f"{name} after {pluralize(days, 'day')}" for name, days in ages.items() if days]
    where = f" in #{warning['subject']}" if warning["subject"] else ""
    return f"Warning: {warning['text']}\nIt deletes {' and '.join(limits)}{where}."


def format_check(run: dict[str, Any]) -> list[str]:
    """Return the result of a check."""
    check = run["check"]
    about = "" if check["exact"] else "about "
    lines = [*format_status(run), f"The source has {about}{_format_counts(check['counts'])}."]
    if check["again"]:
        lines.append("An earlier import created this community. Only new content will be added.")
    needed, free = check["needed_bytes"], check["free_bytes"]
    lines.append(
        f"The import will take about {_format_duration(check['duration_s'])} and"
        f" {format_size(needed)} of disk space."
    )
    if free is not None:
        short = " That is not enough: the import will stop halfway." if free < needed else ""
        lines.append(f"The disk has room for {format_size(free)}.{short}")
    if closed := check["closed_channels"]:
        names = ", ".join(channel["name"] for channel in closed)
        notice = "The source does not say who could see these channels, so they stay hidden."
        lines.append(f"{notice}\n{names}\nAdd --open-channels to show them to all members.")
    owner = "" if check["again"] else " --owner USER"
    start = f"Start it within a day: hearth admin import start {run['id']}{owner}"
    return [
        *lines,
        *_format_losses(
            check["losses"],
            "The import will skip or change",
            "The import will skip nothing",
        ),
        start,
    ]


def format_report(run: dict[str, Any]) -> list[str]:
    """Return what an import has imported and skipped."""
    imported = f"Imported {_format_counts(run['done'])} into community {run['guild_id']}."
    return [
        *format_status(run),
        imported,
        *_format_losses(run["losses"], "Skipped or changed", "Nothing was skipped"),
    ]


def format_progress_bar(run: dict[str, Any]) -> str:
    """Return one line that fits the terminal."""
    if run["state"] != "running":
        return f"{run['state'].capitalize()} …"
    filled = run["percent"] * PROGRESS_BAR_WIDTH // 100
    step = escape_and_indent(run["channel"] or run["phase"]).replace("\n", " ")
    line = f"[{'#' * filled:-<{PROGRESS_BAR_WIDTH}}] {_format_progress(run)} {step}"
    return line[: shutil.get_terminal_size().columns - 1]


def _format_progress(run: dict[str, Any]) -> str:
    left = (
        "" if run["remaining_s"] is None else f", about {_format_duration(run['remaining_s'])} left"
    )
    return f"{run['percent']}%, {pluralize(run['done']['messages'], 'message')}{left}."


def _format_counts(counts: dict[str, int]) -> str:
    parts = [pluralize(counts[f"{noun}s"], noun) for noun in _COUNTED if counts[f"{noun}s"]]
    files = f" ({format_size(counts['file_bytes'])})" if counts["files"] else ""
    return ", ".join(parts) + files if parts else "nothing new"


def _format_losses(losses: list[dict[str, Any]], heading: str, none: str) -> list[str]:
    """Return each reason once, with its subjects below it. Missing files must not bury the rest."""
    lines = [f"{heading}:" if losses else f"{none}."]
    for (is_about_files, text), group in groupby(sorted(losses, key=_loss_order), _loss_order):
        same = list(group)
        subjects = _format_examples(same) if is_about_files else map(_format_subject, same)
        lines.append("\n".join([f"- {text}", *filter(None, subjects)]))
    return lines


def _loss_order(loss: dict[str, Any]) -> tuple[bool, str]:
    return loss["reason"] in FILE_REASONS, loss["text"]


def _format_examples(losses: list[dict[str, Any]]) -> list[str]:
    examples = [loss for loss in losses if loss["subject"]][:FILE_EXAMPLES]
    rest = sum(loss["count"] for loss in losses if loss not in examples)
    if not (examples and rest):
        return [*map(_format_subject, losses)]
    return [*map(_format_subject, examples), f"and {rest:,} more"]


def _format_subject(loss: dict[str, Any]) -> str:
    if loss["count"] == 1:
        return loss["subject"]
    return f"{loss['subject']}: {loss['count']}" if loss["subject"] else f"{loss['count']} times"


def _format_duration(seconds: int) -> str:
    if seconds >= 2 * 3600:
        return pluralize(round(seconds / 3600), "hour")
    return (
        pluralize(round(seconds / 60), "minute") if seconds >= 90 else pluralize(seconds, "second")
    )
