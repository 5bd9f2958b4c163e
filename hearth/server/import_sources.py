"""Opens the sources of imports. Their modules load at the first use."""

from functools import partial

from hearth.config import Config
from hearth.core.imports.state import SourceWish
from hearth.core.ports.imports import Source, SourceFailed
from hearth.world.world import World


def offer_sources(config: Config, world: World) -> None:
    """Let the world's imports open their sources."""
    world.importing.open = partial(open_source, config)


async def open_source(config: Config, wish: SourceWish) -> Source:
    """Return the source that `wish` describes. Raises `SourceFailed`."""
    # Discord's API

    # Files of DiscordChatExporter and Slack

    # Exports of Hearth

    raise SourceFailed("source_unknown")
