"""Gives the world its way to Discord's API."""

from functools import cache

from hearth.config import Config
from hearth.core.ports.discord import Discord
from hearth.world.world import World


def open_discord(config: Config, world: World) -> None:
    """Let imports and claims send requests with the owner's bot. Nothing is loaded before that."""

    @cache
    def discord() -> Discord:
        from hearth.net.outside.discord.service import DiscordService

        return DiscordService(
            config.imports.discord_url,
            config.imports.discord_files_url,
            per_second=config.imports.requests_per_second,
            hosts=config.outside.allowed_hosts,
            proxy=config.outside.proxy,
        )

    world.discord = discord
