"""`hearth admin`: the command group and its top-level commands."""

import sys
from pathlib import Path
from typing import Any

import click

from hearth.commands.admin.client import AdminClient, admin_command, setup_command
from hearth.commands.formatting import format_size, pluralize


@click.group()
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
@click.pass_context
def admin(context: click.Context, config: Path | None, data: str | None, as_json: bool) -> None:
    """Manage users, guilds and bots, and check the data."""
    context.obj = AdminClient(config, data, as_json)


@admin.command()
@setup_command
def claim(operator: AdminClient) -> None:
    """Print a one-time link that creates an operator account. It is valid for a day."""
    created = operator.call("create_claim_link")
    operator.show(created, created["link"])


@admin.command()
@click.argument("user_name", metavar="USER")
@click.argument("channel")
@click.argument("permission")
@admin_command
def why(operator: AdminClient, user_name: str, channel: str, permission: str) -> None:
    """Explain why a user has a permission in a channel, or lacks it."""
    body = {"user": user_name, "channel": channel, "permission": permission}
    value = operator.call("explain_permission", body)
    operator.show(value, *value["because"])


@admin.command()
@click.argument("channel", type=int)
@click.option("--limit", type=int, default=50, help="Number of entries.")
@admin_command
def messages(operator: AdminClient, channel: int, limit: int) -> None:
    """Print a channel's newest messages. The operator log records it."""
    value = operator.call("read_messages", {"channel": channel, "limit": limit})
    lines = [
        f"{m['id']} {m['timestamp']} {m['author']}: "
        + " + ".join(filter(None, [m["content"], *m["attachments"]]))
        for m in value["messages"]
    ]
    if value["private"]:
        lines.insert(0, "This channel is private. The operator log records that you read it.")
    operator.show_list(value, lines)


@admin.command()
@click.option("--limit", type=int, default=50, help="Number of entries.")
@admin_command
def log(operator: AdminClient, limit: int) -> None:
    """Print what operators have read and changed, newest first."""
    value = operator.call("read_operator_log", {"limit": limit})
    operator.show_list(value, [_format_log_entry(entry) for entry in value["entries"]])


def _format_log_entry(entry: dict[str, Any]) -> str:
    who = f"person={entry['person']}" if entry.get("person") else f"uid={entry['uid']}"
    line = f"{entry['timestamp']} {who} {entry['action']} {entry['target']}"
    summary = f" {entry['summary']}" if entry.get("summary") else ""
    return line + summary + (" (refused)" if entry.get("refused") else "")


@admin.group()
def search() -> None:
    """Manage the message search index."""


@search.command("rebuild")
@admin_command
def rebuild_search(operator: AdminClient) -> None:
    """Rebuild the search index in the background."""
    value = operator.call("rebuild_search")
    count = pluralize(value["documents"], "message")
    operator.show(value, f"Deleted the index of {count}. The server will rebuild it.")


@admin.command("metrics-token")
@admin_command
def metrics_token(operator: AdminClient) -> None:
    """Print the token that Prometheus needs to read /metrics."""
    value = operator.call("show_metrics_token")
    operator.show(value, value["token"])


@admin.command()
@admin_command
def stats(operator: AdminClient) -> None:
    """Count users, guilds and messages, and measure disk use."""
    value = operator.call("show_stats")
    totals, search = dict(value["totals"]), value["search"]
    lines = [f"version {value['version']}", f"messages {value['messages']}"]
    files = f" ({format_size(totals.pop('file_bytes'))})"
    lines += [f"{name} {count}{files if name == 'files' else ''}" for name, count in totals.items()]
    if search is not None:
        lines.append(f"search {search['documents']} messages, {search['behind_s']} s behind")
    lines += [
        f"voice process {process['process']} pid {process['pid']} UDP port {process['port']}"
        f" rooms {process['rooms']} people {process['peers']} late {process['lag_s'] * 1000:.0f} ms"
        f" memory {format_size(process['resident_bytes'])} restarts {process['restarts']}"
        for process in value["voice"]
    ]
    if any(value["damage"].values()):
        damage = value["damage"]
        lines.append(f"damaged files {damage['files']} messages {damage['messages']}")
    lines += [f"disk {name} {format_size(taken)}" for name, taken in value["disk"].items()]
    operator.show_list(value, [*lines, f"disk free {format_size(value['disk_free'])}"])


@admin.command()
@admin_command
def check(operator: AdminClient) -> None:
    """Verify all stored data. Exits with 1 and lists the problems if there are any."""
    value = operator.call("check_storage")
    faults = value["faults"]
    operator.show(value, *(faults or ["All is well."]))
    if faults:
        sys.exit(1)


@admin.command()
@click.option(
    "--delete-snapshot",
    is_flag=True,
    help="Also delete the pre-upgrade snapshot, which `hearth rollback` needs.",
)
@click.option(
    "--delete-orphans",
    is_flag=True,
    help="Also delete the messages of channels that the database lacks.",
)
@click.option(
    "--delete-backups",
    is_flag=True,
    help="Also delete the local backups. The server then makes a new one.",
)
@admin_command
def compact(
    operator: AdminClient, delete_snapshot: bool, delete_orphans: bool, delete_backups: bool
) -> None:
    """Remove deleted text from the data files. The server can keep running."""
    form = {
        "delete_snapshot": delete_snapshot,
        "delete_orphans": delete_orphans,
        "delete_backups": delete_backups,
    }
    value = operator.call("compact_storage", form)
    sizes = f"{format_size(value['before_bytes'])} before, {format_size(value['after_bytes'])} now"
    failures = [f"Not compacted: {failure}" for failure in value["failures"]]
    copies = [f"Deleted data may remain in {location}." for location in value["copies"]]
    operator.show(value, *(failures or [f"Compacted the data files: {sizes}."]), *copies)
    if failures:
        sys.exit(1)
