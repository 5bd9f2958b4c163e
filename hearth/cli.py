"""The `hearth` command, assembled from the modules in `hearth/commands`."""

import os
import sys

from hearth.util import signals

if sys.argv[1:2] == ["serve"]:
    signals.hold()  # Otherwise, a reload during the imports would kill the server.

import click

from hearth import __version__
from hearth.commands.interrupts import interrupt_on_signals
from hearth.commands.lazy import LazyCommands

_COMMANDS = {
    "admin": "admin.all:admin",
    "backups": "backups:backups",
    "bot": "bot.cli:bot",
    "cluster": "cluster:cluster",
    "doctor": "doctor.cli:doctor",
    "files": "transfer.files:files",
    "health": "health:health",
    "messages": "transfer.messages:messages",
    "move": "transfer.move:move",
    "proxy": "proxy:proxy",
    "rollback": "upgrades.rollback:rollback",
    "serve": "serve:serve",
    "upgrade": "upgrades.upgrade:upgrade",
    "upgrade-notes": "upgrades.notes:upgrade_notes",
}


def _print_version(context: click.Context, _: click.Parameter, is_requested: bool) -> None:
    if not is_requested or context.resilient_parsing:
        return
    from hearth.core.operator.upgrade_notes import get_data_format
    from hearth.store.sql.migrate import load_migrations
    from hearth.util.source_commit import COMMIT

    data_format = get_data_format(migration.name for migration in load_migrations())
    # Every earlier `hearth upgrade` rejects an executable that prints more than this to stdout.
    click.echo(f"hearth, version {__version__}")
    click.echo(f"commit {COMMIT or 'unknown'}, data format {data_format}", err=True)
    context.exit()


@click.group(commands=LazyCommands(_COMMANDS))
@click.option(
    "--version",
    is_flag=True,
    is_eager=True,
    expose_value=False,
    callback=_print_version,
    help="Show the version, the commit and the data format.",
)
def main() -> None:
    """Run and manage a Hearth chat server."""
    context = click.get_current_context()
    if context.invoked_subcommand != "serve":
        context.with_resource(interrupt_on_signals())
    # A server runs commands too. `serve` holds its signals, and `bot` passes its mask on.
    if context.invoked_subcommand not in ("serve", "bot"):
        signals.unblock()
    # Files are private by default, in every command and child process.
    context.meta["umask"] = previous = os.umask(0o077)
    context.call_on_close(lambda: os.umask(previous))
    if os.environ.get("PUID") or os.environ.get("PGID"):
        from hearth.commands.image_user import switch_user

        switch_user(warn=context.invoked_subcommand == "serve")
