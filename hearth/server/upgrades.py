"""Makes the snapshot before a migration, deletes it in time, and looks for newer versions."""

import asyncio
import logging
from contextlib import suppress

from hearth import __version__
from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.config import Config
from hearth.core.ports.failures import Unreachable, Unusable
from hearth.core.versions import rank
from hearth.net.outside.releases import NoAnswer, newest_version
from hearth.server.installation import how_to_upgrade
from hearth.store.upgrades import snapshot
from hearth.store.upgrades.metadata import StoredMetadata
from hearth.store.whole import CLUSTERED, has_data
from hearth.world.world import World

logger = logging.getLogger(__name__)

DAY_S = 86_400.0

ALERT = "update"


def require_expected_data(config: Config) -> None:
    """Raise `Unusable` if the settings forbid a new server, and the data directory is empty."""
    data = config.server.data
    if config.server.expect_data and config.cluster.address is None and not has_data(data):
        raise Unusable(
            f"There is no data in {data.absolute()}, but expect_data in section [server] is set."
            " Mount the disk or volume with the data, or restore a backup. To create a new server,"
            " remove this setting."
        )


def makes_snapshots(config: Config) -> bool:
    """Return whether a migration gets a snapshot. With Cassandra, the disk has only a copy."""
    in_cassandra = config.storage.messages is not None or (config.server.data / CLUSTERED).exists()
    return config.updates.snapshot and not in_cassandra


def before_migration(config: Config, wall: float) -> None:
    """Make a snapshot if opening the data will change their form. The caller holds their lock.

    Raises `StorageFull`, `Unusable`, `Unreachable`, OSError.
    """
    data = config.server.data
    snapshot.require_no_rollback(data)
    snapshot.tidy(data)
    metadata = StoredMetadata(data, config.storage.metadata)
    if makes_snapshots(config) and snapshot.will_migrate(metadata):
        snapshot.take_snapshot(metadata, wall, config.storage.reserve_bytes)


def try_upgrade(config: Config) -> None:
    """Raise `StorageFull` if this version could not start for want of room for its snapshot."""
    metadata = StoredMetadata(config.server.data, config.storage.metadata)
    with suppress(Unreachable):  # A start waits for the database.
        if makes_snapshots(config) and snapshot.will_migrate(metadata):
            snapshot.require_room(metadata, config.storage.reserve_bytes)


def start_upgrade_jobs(config: Config, world: World) -> None:
    """Start the daily jobs. `world.tasks` ends them."""
    world.tasks.start(_daily(config, world), name="updates")


async def _daily(config: Config, world: World) -> None:
    while True:
        try:
            await asyncio.to_thread(_expire, config, world.clock.wall())
            await _look(config, world)
        except NoAnswer as error:
            logger.warning("newest version unknown reason=%s", error)
        except Exception:
            logger.exception("daily work for updates failed")
        await asyncio.sleep(DAY_S)


def _expire(config: Config, wall: float) -> None:
    """Delete an old snapshot: it has messages and accounts that people have deleted since."""
    data = config.server.data
    upgrade = snapshot.last_upgrade(data)
    made = 0.0 if upgrade is None else upgrade.wall
    if (data / snapshot.SNAPSHOT).exists() and wall > made + config.updates.snapshot_days * DAY_S:
        snapshot.discard(data, snapshot.SNAPSHOT)
        snapshot.tidy(data)
        logger.info("snapshot deleted days=%d", config.updates.snapshot_days)


async def _look(config: Config, world: World) -> None:
    url = config.updates.url
    newest = None if url is None else await newest_version(url, config.outside.proxy)
    if newest is None or rank(newest) <= rank(__version__):
        await clear_alert(world, ALERT)
    else:
        await raise_alert(world, ALERT, available(newest), how_to_upgrade())


def available(version: str) -> str:
    """Return the sentence that announces a newer version."""
    return f"Hearth {version} is available. This server has version {__version__}."
