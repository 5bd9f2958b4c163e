"""Opens the sources of imports. Their modules load at the first use."""

from functools import partial

from hearth.config import Config
from hearth.core.imports.state import SourceWish
from hearth.core.ports.discord import source_by_bot
from hearth.core.ports.imports import Source, SourceFailed
from hearth.server.discord import open_discord
from hearth.world.world import World


def offer_sources(config: Config, world: World) -> None:
    """Let the world's imports open their sources."""
    open_discord(config, world)
    world.importing.open = partial(open_source, config, world)


async def open_source(config: Config, world: World, wish: SourceWish) -> Source:
    """Return the source that `wish` describes. Raises `SourceFailed`."""
    if wish.kind == "discord":
        return await source_by_bot(world.discord(), wish)

    # Files of DiscordChatExporter and Slack

    # Exports of Hearth

    raise SourceFailed("source_unknown")
