"""`hearth rollback`: returns to the program and the data from before the last upgrade."""

import os
import time
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING

import click

from hearth.commands.operator import be_sure, irrevocable
from hearth.commands.ownership import acting_for_owner
from hearth.commands.settings import failures, require_data, settings
from hearth.config import Config
from hearth.edge.text import indented

if TYPE_CHECKING:
    from hearth.store.upgrades.program import Program
    from hearth.store.upgrades.rollback import Rollback, Stores

_GUARDS = (
    "accounts",
    "passwords",
    "authenticators",
    "passkeys",
    "log-ins and tokens",
    "bans",
    "roles",
    "members",
    "webhooks",
    "limits of commands",
)
"""Changes that may have locked somebody out."""


@click.command()
@click.option("--config", type=click.Path(path_type=Path), help="Settings file, in TOML.")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@irrevocable
def rollback(config: Path | None, data: str | None, yes: bool) -> None:
    """Return to the version and the data from before the last upgrade.

    Everything that was written since is kept in a folder of the data directory.
    """
    # Only this command needs these modules.
    from hearth.server.installation import executable
    from hearth.store.lock import AlreadyRunning, lock
    from hearth.store.upgrades.program import Program

    chosen = settings(config, data)
    require_data(chosen)
    with failures(chosen), acting_for_owner(chosen.server.data), ExitStack() as stack:
        try:
            stack.callback(os.close, lock(chosen.server.data))
        except AlreadyRunning:
            raise click.ClickException("The server is running. Stop it first.") from None
        path = executable()
        program = None if path is None else Program(path)
        if program is not None and program.previous() is not None:
            stack.enter_context(program.locked())
        _go_back(chosen, program, yes)


def _go_back(config: Config, program: "Program | None", yes: bool) -> None:
    from hearth.store.upgrades.rollback import finish, interrupted, prepare, switch, way_back

    data, stores = config.server.data, _stores(config)
    metadata = stores.metadata
    previous = None if program is None else program.previous()
    done = interrupted(stores)
    if done is None:
        nodes, keyspace = stores.nodes, stores.keyspace
        if follows := nodes is not None and keyspace is not None and nodes.follow(keyspace):
            click.echo("Another node has rolled the data back. This one will load them again.")
        if program is not None and previous is not None and metadata.schema() <= previous.schema:
            if not follows:
                be_sure(f"Return to version {previous.version}? All data stay as they are.", yes)
                click.echo("The data did not change form, so they stay as they are.")
            program.go_back()
            click.echo(f"{program.path} is version {previous.version} again. Start the server.")
            return
        if follows:
            click.echo("Now start the earlier version. A later one would upgrade the data again.")
            return
        upgrade = way_back(stores)
        be_sure(f"Return to the data of {moment(upgrade.wall)}? Newer data are set aside.", yes)
        done = prepare(stores, upgrade, config.storage.reserve_bytes)
    switch(stores, done)
    if program is not None and previous is not None and previous.schema >= done.upgrade.before:
        program.go_back()
        last = f"{program.path} is version {previous.version} again. Start the server."
    else:
        version = (
            f"version {done.upgrade.version}" if done.upgrade.version else "the earlier version"
        )
        last = f"Now start {version}. A later version would upgrade the data again."
    others = [] if stores.nodes is None else ["Run `hearth rollback` on each other node too."]
    for line in (*_report(data, done), *others, last):
        click.echo(indented(line))
    finish(data)


def _stores(config: Config) -> "Stores":
    """Return the stores of the settings. Raises `Unusable` if they do not fit the data."""
    from hearth.net.cluster.key import Key
    from hearth.store.moving_state import places_of, require_settled
    from hearth.store.upgrades.keyspace import keyspace_of
    from hearth.store.upgrades.metadata import StoredMetadata
    from hearth.store.upgrades.nodes import Nodes
    from hearth.store.upgrades.rollback import Stores
    from hearth.store.whole import require_whole

    data, storage, cluster = config.server.data, config.storage, config.cluster
    require_settled(data, places_of(storage))
    require_whole(data, elsewhere=storage.metadata is not None)
    metadata = StoredMetadata(data, storage.metadata)
    keyspace = keyspace_of(data, storage.messages, storage.map_size_bytes)
    nodes = Nodes(metadata, Key(cluster.key)) if cluster.address and cluster.key else None
    return Stores(metadata, keyspace, nodes)


def moment(wall: float) -> str:
    """Return a Unix time for people."""
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(wall))


def _report(data: Path, done: "Rollback") -> list[str]:
    """Say what was written since the upgrade, and where it is now."""
    from hearth.store.upgrades.changes import EXPORT

    kept = data / done.kept
    lines = [f"The data are as they were on {moment(done.upgrade.wall)}, before the upgrade."]
    if done.changes is None:
        lines.append("The newer data are damaged, so it is unknown what was written since.")
    elif not done.changes:
        lines.append("No messages, accounts or communities have changed since.")
    else:
        lines.append("These changes were made since, and are undone:")
    for each in done.changes or ():
        counts = {"new": each.new, "changed": each.changed, "deleted": each.deleted}
        told = ", ".join(f"{count} {name}" for name, count in counts.items() if count)
        lines.append(f"- {each.subject}: {told}")
    if any(
        each.subject in _GUARDS and (each.changed or each.deleted or each.subject == "bans")
        for each in done.changes or ()
    ):
        lines.append("Old passwords, log-ins and rights are valid again. Repeat bans and removals.")
    if done.objections_lost:
        lines.append("Newer objections to imports are lost, because of damage. Enter them again.")
        lines.append("Deleted accounts may be back. Delete them again.")
    elif any(each.subject == "accounts" and each.changed for each in done.changes or ()):
        lines.append("Accounts that were deleted since stay deleted.")
    lines.append(f"The newer data are kept as a backup in {kept}, until you delete it.")
    if any(
        each.subject == "messages" and (each.new or each.changed) for each in done.changes or ()
    ):
        lines.append(f"Its file {EXPORT} has the new and edited messages as text.")
    if done.upgrade.bucket:
        lines.append(
            f"Newer files are only in {done.upgrade.bucket}, where Hearth will delete them."
        )
    return lines
