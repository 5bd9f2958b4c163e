"""The `hearth` command, assembled from the modules in `hearth/commands`."""

import gc
import os
import sys

from hearth.util import signals

if sys.argv[1:2] == ["serve"]:
    signals.hold()  # Otherwise, a reload during the imports would kill the server.

import click

from hearth import __version__
from hearth.commands.interrupts import interrupt_on_signals
from hearth.commands.lazy import LazyCommands

gc.freeze()  # Collecting these modules at exit would take a tenth of a short command's time.

_COMMANDS = {
    "admin": ("admin.all:admin", "Manage users, guilds, bots and data."),
    "backups": ("backups:backups", "Make, test and restore backups."),
    "bot": ("bot.cli:bot", "Run ready-made Discord bots."),
    "cluster": ("cluster:cluster", "Show a cluster's nodes."),
    "doctor": ("doctor.cli:doctor", "Diagnose the server."),
    "files": ("transfer.files:files", "Move files to a bucket, or back."),
    "health": ("health:health", "Check that the server responds."),
    "messages": ("transfer.messages:messages", "Move messages to Cassandra, or back."),
    "move": ("transfer.move:move", "Move all data to other backends."),
    "proxy": ("proxy:proxy", "Print a reverse proxy configuration."),
    "rollback": ("upgrades.rollback:rollback", "Undo the last upgrade."),
    "serve": ("serve:serve", "Run the server."),
    "upgrade": ("upgrades.upgrade:upgrade", "Install a new executable."),
    "upgrade-notes": ("upgrades.notes:upgrade_notes", "Print the upgrade notes for your data."),
}
"""Each command's path, and its line in `hearth --help`."""


class _MainGroup(click.Group):
    """Lists the commands without importing them, which would take ten times as long."""

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        with formatter.section("Commands"):
            formatter.write_dl([(name, summary) for name, (_, summary) in _COMMANDS.items()])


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


@click.group(
    cls=_MainGroup, commands=LazyCommands({name: path for name, (path, _) in _COMMANDS.items()})
)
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
