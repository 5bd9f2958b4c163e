"""`hearth admin import`: imports a community from another service."""

import sys
import time
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import click

from hearth.commands.admin.client import (
    AdminClient,
    admin_command,
    confirm,
    read_stdin_line,
    yes_option,
)
from hearth.commands.admin.embedded_server import ensure_server
from hearth.commands.admin.import_output import (
    format_bot,
    format_check,
    format_progress_bar,
    format_report,
    format_status,
)
from hearth.commands.formatting import pluralize
from hearth.net.admin_client import send_admin_request

ImportJson = dict[str, Any]
"""An `ImportObject` as JSON data."""

MAX_POLL_INTERVAL_S, MIN_POLL_INTERVAL_S = 1.0, 0.05
"""Polling backs off from the minimum to the maximum."""

_ACTIVE_STATES = frozenset({"checking", "running", "undoing"})

_id_argument = click.argument("import_id", metavar="ID", type=int)
_new_token_option = click.option(
    "--new-token", is_flag=True, help="Read a new bot token from standard input."
)
_detach_option = click.option(
    "--detach", is_flag=True, help="Return immediately, without showing progress."
)


@click.group("import")
def imports() -> None:
    """Import a community from Discord, Slack or another Hearth."""


@imports.command("bot")
@click.option("--address", help="URL of a Hearth server to query instead of Discord.")
@admin_command
def show_bot(operator: AdminClient, address: str | None) -> None:
    """Show a bot's communities and invite links. Its token comes from standard input."""
    body = {"token": _read_token(), "address": address}
    with ensure_server(operator):
        bot = operator.call("describe_import_bot", body)
    operator.show_list(bot, format_bot(bot))


@imports.command()
@click.argument("path", required=False, type=click.Path(exists=True, path_type=Path))
@click.option(
    "--bot", is_flag=True, help="Import through a bot. Its token is read from standard input."
)
@click.option("--guild", type=int, help="ID of the community, if the source has several.")
@click.option(
    "--address", help="With --bot: the URL of a Hearth server to read instead of Discord."
)
@admin_command
def check(
    operator: AdminClient, path: Path | None, bot: bool, guild: int | None, address: str | None
) -> None:
    """Preview what an import of PATH contains, and its time and disk needs. Imports nothing.

    PATH is a folder or zip file from DiscordChatExporter, Slack or Hearth.
    """
    if bot is (path is not None):
        raise click.UsageError("Specify a folder or zip file, or use --bot.")
    body: dict[str, Any] = {"guild_id": guild and str(guild)}
    if path is None:
        body |= {"kind": "discord", "token": _read_token(), "address": address}
    else:
        body |= {"kind": "dce", "path": str(path.resolve())}  # The server recognizes the kind.
    with ensure_server(operator):
        run = _watch(operator, operator.call("check_import", body))
    _print_result(operator, run)


@imports.command()
@_id_argument
@click.option("--owner", help="Username or ID of the new community's owner.")
@click.option("--follow", is_flag=True, help="Keep fetching new messages until `finish`.")
@click.option(
    "--open-channels", is_flag=True, help="Make channels with unknown permissions visible to all."
)
@_detach_option
@admin_command
def start(
    operator: AdminClient,
    import_id: int,
    owner: str | None,
    follow: bool,
    open_channels: bool,
    detach: bool,
) -> None:
    """Start the import that `check` has prepared, and show its progress."""
    body = {"owner": owner, "follow": follow, "open_channels": open_channels}
    _run_step(operator, import_id, "start", detach, **body)


@imports.command()
@_id_argument
@admin_command
def pause(operator: AdminClient, import_id: int) -> None:
    """Pause an import. It stays paused after a restart."""
    _print_result(operator, operator.call("steer_import", {"id": import_id, "step": "pause"}))


@imports.command()
@_id_argument
@_new_token_option
@_detach_option
@admin_command
def resume(operator: AdminClient, import_id: int, new_token: bool, detach: bool) -> None:
    """Resume a paused, stopped or interrupted import, and show its progress."""
    _run_step(operator, import_id, "resume", detach, token=_read_token() if new_token else None)


@imports.command()
@_id_argument
@_new_token_option
@_detach_option
@admin_command
def finish(operator: AdminClient, import_id: int, new_token: bool, detach: bool) -> None:
    """End an import. If it follows its source, it fetches the last messages first."""
    _run_step(operator, import_id, "finish", detach, token=_read_token() if new_token else None)


@imports.command()
@_id_argument
@yes_option
@admin_command
def undo(operator: AdminClient, import_id: int, yes: bool) -> None:
    """Delete an imported community, with everything that users have added since."""
    with ensure_server(operator):
        name = operator.call("show_import", {"id": import_id})["name"]
        since = operator.call("preview_import_undo", {"id": import_id})
        written = ("" if since["exact"] else "more than ") + pluralize(since["messages"], "message")
        message = (
            f"Since the import, {pluralize(since['members'], 'member')} joined and wrote {written}."
        )
        if not yes and not sys.stdin.isatty() and (since["members"] or since["messages"]):
            raise click.ClickException(f"{message} Add --yes to delete them too.")
        confirm(f"{message} Delete {name} and all its content?", yes)
        run = _watch(operator, operator.call("steer_import", {"id": import_id, "step": "undo"}))
    _print_result(operator, run)


@imports.command()
@_id_argument
@admin_command
def discard(operator: AdminClient, import_id: int) -> None:
    """Delete a check, or the report of an undone import."""
    run = operator.call("steer_import", {"id": import_id, "step": "discard"})
    operator.show(run, f"Import {import_id} was discarded.")


@imports.command()
@_id_argument
@admin_command
def status(operator: AdminClient, import_id: int) -> None:
    """Print the state and the progress of an import."""
    run = operator.call("show_import", {"id": import_id})
    operator.show(run, *_format_summary(run))


@imports.command()
@_id_argument
@admin_command
def report(operator: AdminClient, import_id: int) -> None:
    """Print what was imported, and what was skipped and why."""
    run = operator.call("show_import", {"id": import_id})
    operator.show(run, *(format_report(run) if run["started_at"] else _format_summary(run)))


@imports.command("list")
@admin_command
def list_imports(operator: AdminClient) -> None:
    """List all imports, newest first."""
    value = operator.call("list_imports")
    lines = (
        f"{job['id']} {job['state']} {job['percent']}% {job['kind']} {job['name']}"
        for job in value["imports"]
    )
    operator.show_list(value, lines)


def _read_token() -> str:
    """Return a bot's token from the terminal or a pipe. A command line is visible to others."""
    if sys.stdin.isatty():
        return click.prompt("Bot token", hide_input=True, err=True).strip()
    if token := read_stdin_line("token").strip():
        return token
    raise click.ClickException("No token was provided. Pipe the bot's token to standard input.")


def _run_step(operator: AdminClient, import_id: int, step: str, detach: bool, **extra: Any) -> None:
    """Trigger a step, and wait for it to finish."""
    body = {"id": import_id, "step": step, **extra}
    if detach:
        _print_result(operator, operator.call("steer_import", body))
        return
    with ensure_server(operator) as has_server, _handle_interrupt(import_id, has_server):
        run = _watch(operator, operator.call("steer_import", body))
    _print_result(operator, run)


@contextmanager
def _handle_interrupt(import_id: int, has_server: bool) -> Generator[None]:
    """Say what becomes of the import after Ctrl-C."""
    try:
        yield
    except KeyboardInterrupt:
        if has_server:
            message = (
                "The import continues on the server. Pause it with `hearth admin import pause"
                f" {import_id}`."
            )
        else:
            message = (
                "The import continues when the server starts, or with `hearth admin import resume"
                f" {import_id}`."
            )
        click.echo(f"\n{message}", err=True)
        sys.exit(130)


def _watch(operator: AdminClient, run: ImportJson) -> ImportJson:
    """Poll until the import is idle, showing progress on a terminal. Return its final state."""
    show_progress = sys.stderr.isatty() and not operator.as_json
    delay_s = MIN_POLL_INTERVAL_S
    while run["state"] in _ACTIVE_STATES:
        if show_progress:
            click.echo(f"\r\x1b[K{format_progress_bar(run)}", nl=False, err=True)
        time.sleep(delay_s)
        delay_s = min(1.5 * delay_s, MAX_POLL_INTERVAL_S)
        run = _poll(operator, run["id"])
    if show_progress:
        click.echo("\r\x1b[K", nl=False, err=True)
    return run


def _poll(operator: AdminClient, import_id: str) -> ImportJson:
    """Return an import from the running server. Opening the data would block its restart."""
    call = {"operation": "show_import", "body": {"id": import_id}}
    try:
        response = send_admin_request(operator.config.server.data / "admin.sock", call)
    except OSError:
        response = {}
    if "value" not in response:
        raise click.ClickException(
            f"The server is unavailable. Check later with `hearth admin import status {import_id}`."
        )
    return response["value"]


def _print_result(operator: AdminClient, run: ImportJson) -> None:
    """Print an import, and exit with 1 if it has failed or stopped."""
    operator.show(run, *_format_summary(run))
    if run["state"] in ("failed", "stopped"):
        sys.exit(1)


def _format_summary(run: ImportJson) -> list[str]:
    if run["state"] == "checked":
        return format_check(run)
    return format_report(run) if run["state"] in ("done", "following") else format_status(run)
