"""Provides the runtime with a client for Discord's API."""

from functools import cache
from typing import TYPE_CHECKING

from hearth.config import Config
from hearth.runtime.runtime import Runtime

if TYPE_CHECKING:
    from hearth.net.outbound.discord.service import DiscordService


def configure_discord(config: Config, runtime: Runtime) -> None:
    """Install the client that imports and claims use. It loads on first use."""

    @cache
    def discord() -> "DiscordService":
        from hearth.net.outbound.discord.service import DiscordService

        return DiscordService(
            config.imports.discord_url,
            config.imports.discord_files_url,
            per_second=config.imports.requests_per_second,
            hosts=config.outside.allowed_hosts,
            proxy=config.outside.proxy,
        )

    runtime.imports.discord = discord
    runtime.imports.open_bridge = lambda token, id, url: discord().open_bridge(token, id, url)
