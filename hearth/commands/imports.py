"""`hearth admin import`: brings a community over from another service."""

import sys
import time
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import click

from hearth.commands.import_texts import (
    bot_lines,
    check_lines,
    headline,
    progress_line,
    report_lines,
)
from hearth.commands.operator import Operator, be_sure, by_operator, irrevocable, some
from hearth.commands.serverless import server_or_stand_in
from hearth.net.ask import ask

Run = dict[str, Any]
"""An `ImportObject` as JSON data."""

POLL_S, QUICK_POLL_S = 1.0, 0.05
"""Longest and first time between two looks at an import."""

_WORKING = frozenset({"checking", "running", "undoing"})

_by_id = click.argument("import_id", metavar="ID", type=int)
_new_token = click.option(
    "--new-token", is_flag=True, help="Read a new bot token from standard input."
)
_detachable = click.option("--detach", is_flag=True, help="Return at once, and show no progress.")


@click.group("import")
def imports() -> None:
    """Bring a community over from Discord, Slack or another Hearth."""


@imports.command("bot")
@click.option("--address", help="The URL of a Hearth to ask instead of Discord.")
@by_operator
def show_bot(operator: Operator, address: str | None) -> None:
    """Show a bot's communities and invite links. Its token comes from standard input."""
    asked = {"token": _token(), "address": address}
    with server_or_stand_in(operator):
        bot = operator.call("describe_import_bot", asked)
    operator.lines(bot, bot_lines(bot))


@imports.command()
@click.argument("path", required=False, type=click.Path(exists=True, path_type=Path))
@click.option("--bot", is_flag=True, help="Read with a bot. Its token comes from standard input.")
@click.option("--guild", type=int, help="ID of the community, if the source has several.")
@click.option("--address", help="With --bot: the URL of a Hearth to read instead of Discord.")
@by_operator
def check(
    operator: Operator, path: Path | None, bot: bool, guild: int | None, address: str | None
) -> None:
    """Say what an import of PATH would bring, and what it would cost. Imports nothing.

    PATH is a folder or zip file from DiscordChatExporter, Slack or Hearth.
    """
    if bot is (path is not None):
        raise click.UsageError("Name a folder or zip file, or use --bot.")
    wish: dict[str, Any] = {"guild_id": guild and str(guild)}
    if path is None:
        wish |= {"kind": "discord", "token": _token(), "address": address}
    else:
        wish |= {"kind": "dce", "path": str(path.resolve())}  # The server recognises the kind.
    with server_or_stand_in(operator):
        run = _watch(operator, operator.call("check_import", wish))
    _conclude(operator, run)


@imports.command()
@_by_id
@click.option("--owner", help="Username or ID of the new community's owner.")
@click.option("--follow", is_flag=True, help="Keep fetching new messages until `finish`.")
@click.option("--open-channels", is_flag=True, help="Show channels with unknown access to all.")
@_detachable
@by_operator
def start(
    operator: Operator,
    import_id: int,
    owner: str | None,
    follow: bool,
    open_channels: bool,
    detach: bool,
) -> None:
    """Start the import that `check` has prepared, and show its progress."""
    wish = {"owner": owner, "follow": follow, "open_channels": open_channels}
    _steer(operator, import_id, "start", detach, **wish)


@imports.command()
@_by_id
@by_operator
def pause(operator: Operator, import_id: int) -> None:
    """Pause an import. It stays paused after a restart."""
    _conclude(operator, operator.call("steer_import", {"id": import_id, "step": "pause"}))


@imports.command()
@_by_id
@_new_token
@_detachable
@by_operator
def resume(operator: Operator, import_id: int, new_token: bool, detach: bool) -> None:
    """Go on with a paused, stopped or interrupted import, and show its progress."""
    _steer(operator, import_id, "resume", detach, token=_token() if new_token else None)


@imports.command()
@_by_id
@_new_token
@_detachable
@by_operator
def finish(operator: Operator, import_id: int, new_token: bool, detach: bool) -> None:
    """End an import. If it follows its source, it fetches the last messages first."""
    _steer(operator, import_id, "finish", detach, token=_token() if new_token else None)


@imports.command()
@_by_id
@irrevocable
@by_operator
def undo(operator: Operator, import_id: int, yes: bool) -> None:
    """Delete an imported community, with everything that people have added since."""
    with server_or_stand_in(operator):
        name = operator.call("show_import", {"id": import_id})["name"]
        since = operator.call("preview_import_undo", {"id": import_id})
        written = ("" if since["exact"] else "more than ") + some(since["messages"], "message")
        said = f"Since the import, {some(since['members'], 'member')} joined and wrote {written}."
        if not yes and not sys.stdin.isatty() and (since["members"] or since["messages"]):
            raise click.ClickException(f"{said} Add --yes to delete them too.")
        be_sure(f"{said} Delete {name} with all of it?", yes)
        run = _watch(operator, operator.call("steer_import", {"id": import_id, "step": "undo"}))
    _conclude(operator, run)


@imports.command()
@_by_id
@by_operator
def discard(operator: Operator, import_id: int) -> None:
    """Delete a check, or the report of an undone import."""
    run = operator.call("steer_import", {"id": import_id, "step": "discard"})
    operator.show(run, f"Import {import_id} was discarded.")


@imports.command()
@_by_id
@by_operator
def status(operator: Operator, import_id: int) -> None:
    """Print the state and the progress of an import."""
    run = operator.call("show_import", {"id": import_id})
    operator.show(run, *_summary(run))


@imports.command()
@_by_id
@by_operator
def report(operator: Operator, import_id: int) -> None:
    """Print what an import has brought, and what it has left out and why."""
    run = operator.call("show_import", {"id": import_id})
    operator.show(run, *(report_lines(run) if run["started_at"] else _summary(run)))


@imports.command("list")
@by_operator
def list_imports(operator: Operator) -> None:
    """List all imports, the newest first."""
    value = operator.call("list_imports")
    lines = (
        f"{each['id']} {each['state']} {each['percent']}% {each['kind']} {each['name']}"
        for each in value["imports"]
    )
    operator.lines(value, lines)


def _token() -> str:
    """Return a bot's token from the terminal or a pipe. A command line is visible to others."""
    if sys.stdin.isatty():
        return click.prompt("Token of the bot", hide_input=True, err=True).strip()
    if token := sys.stdin.readline().strip():
        return token
    raise click.ClickException("Standard input has no token. Pipe the bot's token into it.")


def _steer(operator: Operator, import_id: int, step: str, detach: bool, **more: Any) -> None:
    """Take a step, and wait for the work that it causes."""
    wish = {"id": import_id, "step": step, **more}
    if detach:
        _conclude(operator, operator.call("steer_import", wish))
        return
    with server_or_stand_in(operator) as has_server, _interruptible(import_id, has_server):
        run = _watch(operator, operator.call("steer_import", wish))
    _conclude(operator, run)


@contextmanager
def _interruptible(import_id: int, has_server: bool) -> Generator[None]:
    """Say what becomes of the import after Ctrl-C."""
    try:
        yield
    except KeyboardInterrupt:
        if has_server:
            said = f"The server goes on. `hearth admin import pause {import_id}` pauses it."
        else:
            said = (
                f"The import goes on with the server, or `hearth admin import resume {import_id}`."
            )
        click.echo(f"\n{said}", err=True)
        sys.exit(130)


def _watch(operator: Operator, run: Run) -> Run:
    """Return an import once its work has ended. A terminal shows the progress meanwhile."""
    shown = sys.stderr.isatty() and not operator.as_json
    pause_s = QUICK_POLL_S
    while run["state"] in _WORKING:
        if shown:
            click.echo(f"\r\x1b[K{progress_line(run)}", nl=False, err=True)
        time.sleep(pause_s)
        pause_s = min(1.5 * pause_s, POLL_S)
        run = _look(operator, run["id"])
    if shown:
        click.echo("\r\x1b[K", nl=False, err=True)
    return run


def _look(operator: Operator, import_id: str) -> Run:
    """Return an import from the running server. Opening the data would block its restart."""
    call = {"operation": "show_import", "body": {"id": import_id}}
    try:
        reply = ask(operator.config.server.data / "admin.sock", call)
    except OSError:
        reply = {}
    if "value" not in reply:
        raise click.ClickException(
            f"The server is away. Look later with `hearth admin import status {import_id}`."
        )
    return reply["value"]


def _conclude(operator: Operator, run: Run) -> None:
    """Print an import, and end with 1 if it has failed or stopped."""
    operator.show(run, *_summary(run))
    if run["state"] in ("failed", "stopped"):
        sys.exit(1)


def _summary(run: Run) -> list[str]:
    if run["state"] == "checked":
        return check_lines(run)
    return report_lines(run) if run["state"] in ("done", "following") else headline(run)
