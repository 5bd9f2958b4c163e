"""The texts of `hearth admin import`: check, progress and report."""

import shutil
from itertools import groupby
from typing import Any

from hearth.commands.operator import size, some
from hearth.edge.text import indented

BAR = 24
"""Width of the progress bar in characters."""

_COUNTED = ("channel", "thread", "role", "emoji", "sticker", "member", "message", "file")

_STATES = {
    "checking": "is being checked.",
    "checked": "was checked.",
    "failed": "has failed its check.",
    "running": "is running.",
    "paused": "is paused. Go on with `hearth admin import resume {id}`.",
    "stopped": "has stopped. Go on with `hearth admin import resume {id}`.",
    "following": "follows new messages. End it with `hearth admin import finish {id}`.",
    "done": "is done.",
    "undoing": "is being undone.",
    "undone": "was undone. Its community is deleted.",
}


def bot_lines(bot: dict[str, Any]) -> list[str]:
    """Return a bot's communities, what it still lacks, and its invite links."""
    where = "these communities:" if bot["communities"] else "no community."
    lines = [f"The bot {bot['name']} is in {where}"]
    for each in bot["communities"]:
        lacks = f" (it lacks {', '.join(each['lacks'])})" if each["lacks"] else ""
        lines.append(f"  {each['id']}  {each['name']}{lacks}")
    lines += [f"Turn on its intent {name} before you import." for name in bot["missing_intents"]]
    return [
        *lines,
        f"Add it with the least permissions: {bot['invite_url']}",
        f"Or let it read private channels too: {bot['administrator_invite_url']}",
    ]


def headline(run: dict[str, Any]) -> list[str]:
    """Return the state of an import, with its progress and the cause of a stop."""
    name = f" of {run['name']}" if run["name"] else ""
    state = _STATES.get(run["state"], "is in an unknown state.").format(id=run["id"])
    lines = [f"Import {run['id']}{name} {state}"]
    if run["state"] in ("running", "paused", "stopped"):
        lines.append(_progress(run))
    if problem := run["problem"]:
        lines.append(problem["text"] + (f" ({problem['subject']})" if problem["subject"] else ""))
    return lines


def check_lines(run: dict[str, Any]) -> list[str]:
    """Return the result of a check."""
    check = run["check"]
    about = "" if check["exact"] else "about "
    lines = [*headline(run), f"The source has {about}{_counts(check['counts'])}."]
    if check["again"]:
        lines.append("An earlier import created this community. Only new things are added.")
    needed, free = check["needed_bytes"], check["free_bytes"]
    lines.append(f"The import takes about {_time(check['duration_s'])} and {size(needed)} of disk.")
    if free is not None:
        short = " That is too little: the import will stop halfway." if free < needed else ""
        lines.append(f"The disk has room for {size(free)}.{short}")
    if closed := check["closed_channels"]:
        names = ", ".join(each["name"] for each in closed)
        said = "The source does not say who could see these channels, so they stay hidden."
        lines.append(f"{said}\n{names}\nAdd --open-channels to show them to all members.")
    owner = "" if check["again"] else " --owner USER"
    start = f"Start it within a day: hearth admin import start {run['id']}{owner}"
    return [
        *lines,
        *_losses(
            check["losses"],
            "The import will leave out or change",
            "The import will leave out nothing",
        ),
        start,
    ]


def report_lines(run: dict[str, Any]) -> list[str]:
    """Return what an import has brought and left out."""
    brought = f"It has brought {_counts(run['done'])} to the community {run['guild_id']}."
    return [
        *headline(run),
        brought,
        *_losses(run["losses"], "It has left out or changed", "It has left out nothing"),
    ]


def progress_line(run: dict[str, Any]) -> str:
    """Return one line that fits the terminal."""
    if run["state"] != "running":
        return f"{run['state'].capitalize()} …"
    filled = run["percent"] * BAR // 100
    place = indented(run["channel"] or run["phase"]).replace("\n", " ")
    line = f"[{'#' * filled:-<{BAR}}] {_progress(run)} {place}"
    return line[: shutil.get_terminal_size().columns - 1]


def _progress(run: dict[str, Any]) -> str:
    left = "" if run["remaining_s"] is None else f", about {_time(run['remaining_s'])} left"
    return f"{run['percent']}%, {some(run['done']['messages'], 'message')}{left}."


def _counts(counts: dict[str, int]) -> str:
    said = [some(counts[f"{noun}s"], noun) for noun in _COUNTED if counts[f"{noun}s"]]
    files = f" ({size(counts['file_bytes'])})" if counts["files"] else ""
    return ", ".join(said) + files if said else "nothing new"


def _losses(losses: list[dict[str, Any]], heading: str, none: str) -> list[str]:
    """Return each reason once, with its subjects below it."""
    lines = [f"{heading}:" if losses else f"{none}."]
    for text, same in groupby(sorted(losses, key=lambda e: e["text"]), lambda e: e["text"]):
        lines.append("\n".join([f"- {text}", *filter(None, map(_subject, same))]))
    return lines


def _subject(loss: dict[str, Any]) -> str:
    if loss["count"] == 1:
        return loss["subject"]
    return f"{loss['subject']}: {loss['count']}" if loss["subject"] else f"{loss['count']} times"


def _time(seconds: int) -> str:
    if seconds >= 2 * 3600:
        return some(round(seconds / 3600), "hour")
    return some(round(seconds / 60), "minute") if seconds >= 90 else some(seconds, "second")
