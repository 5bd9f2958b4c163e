"""Opens the sources of imports. Their modules load at the first use."""

from functools import partial

from hearth.config import Config
from hearth.core.imports.state import SourceWish
from hearth.core.ports.discord import source_by_bot
from hearth.core.ports.imports import Source
from hearth.server.discord import open_discord
from hearth.store.imports.import_folder import DiskImportFolder
from hearth.world.world import World


def offer_sources(config: Config, world: World) -> None:
    """Let the world's imports open their sources."""
    open_discord(config, world)
    world.importing.files = files = DiskImportFolder(
        config.server.data,
        wall=world.clock.wall,
        reserve_bytes=config.storage.reserve_bytes,
        shared=config.cluster.address is None,
    )
    world.importing.open = partial(open_source, config, world, files)


async def open_source(
    config: Config, world: World, files: DiskImportFolder, wish: SourceWish
) -> Source:
    """Return the source that `wish` describes. Raises `SourceFailed`."""
    if wish.kind == "discord":
        return await source_by_bot(world.discord(), wish)

    from hearth.server.import_reader import Reading, open_export

    archive, kind = await files.open(wish.path)
    reading = Reading(
        path=archive.path,
        kind=kind,
        guild_id=wish.guild_id,
        slack_files_url=config.imports.slack_files_url,
        slack_files=config.imports.slack_files,
        proxy=config.outside.proxy,
    )
    return await open_export(archive, reading, world.calls.share)
