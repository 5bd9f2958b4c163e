"""`hearth admin`: the group itself, and the commands that stand alone."""

import sys
from pathlib import Path
from typing import Any

import click

from hearth.commands.operator import Operator, by_first_operator, by_operator, size, some


@click.group()
@click.option("--config", type=click.Path(path_type=Path), help="Settings file, in TOML.")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
@click.pass_context
def admin(context: click.Context, config: Path | None, data: str | None, as_json: bool) -> None:
    """Manage people, guilds and bots, and check the data."""
    context.obj = Operator(config, data, as_json)


@admin.command()
@by_first_operator
def claim(operator: Operator) -> None:
    """Print a link that creates an owner's account. It works once, within a day."""
    made = operator.call("create_claim_link")
    operator.show(made, made["link"])


@admin.command()
@click.argument("user_name", metavar="USER")
@click.argument("channel")
@click.argument("permission")
@by_operator
def why(operator: Operator, user_name: str, channel: str, permission: str) -> None:
    """Explain why a user has a permission in a channel, or lacks it."""
    wish = {"user": user_name, "channel": channel, "permission": permission}
    value = operator.call("explain_permission", wish)
    operator.show(value, *value["because"])


@admin.command()
@click.argument("channel", type=int)
@click.option("--limit", type=int, default=50, help="Number of entries.")
@by_operator
def messages(operator: Operator, channel: int, limit: int) -> None:
    """Print the newest messages of a channel. The operator log records it."""
    value = operator.call("read_messages", {"channel": channel, "limit": limit})
    lines = [
        f"{m['id']} {m['timestamp']} {m['author']}: "
        + " + ".join(filter(None, [m["content"], *m["attachments"]]))
        for m in value["messages"]
    ]
    if value["private"]:
        lines.insert(0, "This channel is private. The operator log records that you read it.")
    operator.lines(value, lines)


@admin.command()
@click.option("--limit", type=int, default=50, help="Number of entries.")
@by_operator
def log(operator: Operator, limit: int) -> None:
    """Print what operators have read and changed, the newest first."""
    value = operator.call("read_operator_log", {"limit": limit})
    operator.lines(value, [_log_line(each) for each in value["entries"]])


def _log_line(entry: dict[str, Any]) -> str:
    who = f"person={entry['person']}" if entry.get("person") else f"uid={entry['uid']}"
    line = f"{entry['timestamp']} {who} {entry['action']} {entry['target']}"
    summary = f" {entry['summary']}" if entry.get("summary") else ""
    return line + summary + (" (refused)" if entry.get("refused") else "")


@admin.group()
def search() -> None:
    """The search index of messages."""


@search.command("rebuild")
@by_operator
def rebuild_search(operator: Operator) -> None:
    """Delete the search index and build it again, in the background."""
    value = operator.call("rebuild_search")
    count = some(value["documents"], "message")
    operator.show(value, f"The index of {count} was deleted. The server builds a new one.")


@admin.command()
@by_operator
def stats(operator: Operator) -> None:
    """Count users, guilds and messages, and measure disk use."""
    value = operator.call("show_stats")
    totals, search = dict(value["totals"]), value["search"]
    lines = [f"version {value['version']}", f"messages {value['messages']}"]
    files = f" ({size(totals.pop('file_bytes'))})"
    lines += [f"{name} {count}{files if name == 'files' else ''}" for name, count in totals.items()]
    if search is not None:
        lines.append(f"search {search['documents']} messages, {search['behind_s']} s behind")
    lines += [
        f"voice process {each['process']} pid {each['pid']} UDP port {each['port']}"
        f" rooms {each['rooms']} people {each['peers']} late {each['lag_s'] * 1000:.0f} ms"
        f" memory {size(each['resident_bytes'])} restarts {each['restarts']}"
        for each in value["voice"]
    ]
    if any(value["damage"].values()):
        damage = value["damage"]
        lines.append(f"damaged files {damage['files']} messages {damage['messages']}")
    lines += [f"disk {name} {size(taken)}" for name, taken in value["disk"].items()]
    operator.lines(value, [*lines, f"disk free {size(value['disk_free'])}"])


@admin.command()
@by_operator
def check(operator: Operator) -> None:
    """Read and verify all data. Exit with 1 and name each fault if there is one."""
    value = operator.call("check_storage")
    faults = value["faults"]
    operator.show(value, *(faults or ["All is well."]))
    if faults:
        sys.exit(1)


@admin.command()
@click.option(
    "--delete-snapshot",
    is_flag=True,
    help="Also delete the snapshot of the last upgrade, which `hearth rollback` needs.",
)
@by_operator
def compact(operator: Operator, delete_snapshot: bool) -> None:
    """Remove deleted text from the data files. The server can run meanwhile."""
    value = operator.call("compact_storage", {"delete_snapshot": delete_snapshot})
    sizes = f"{size(value['before_bytes'])} before, {size(value['after_bytes'])} now"
    failures = [f"Not compacted: {failure}" for failure in value["failures"]]
    copies = [f"Deleted data can remain in {place}." for place in value["copies"]]
    operator.show(value, *(failures or [f"Compacted the data files: {sizes}."]), *copies)
    if failures:
        sys.exit(1)
