"""Gives the world its link previews, unless the operator turned them off."""

from hearth.actions.messages.page_reader import PageReader
from hearth.actions.messages.previews import LinkPreviews
from hearth.config import Config
from hearth.net.outside.addresses import Outside
from hearth.net.outside.previews import WebClient
from hearth.server.stored_settings import LiveSettings
from hearth.world.world import World


def keep_previews(live: LiveSettings, world: World) -> None:
    """Open the previews, and follow their settings."""

    def follow(before: Config, now: Config) -> None:
        if before.previews != now.previews:
            open_previews(now, world)

    open_previews(live.config, world)
    live.hooks.append(follow)


def open_previews(config: Config, world: World) -> None:
    """Let messages get previews of their links, and webhooks the pictures that they name."""
    if config.previews.enabled:
        previews = LinkPreviews(world, reader_of(config, world))
        world.preview_links, world.webhooks.download = previews.add, previews.picture
    else:
        world.preview_links, world.webhooks.download = lambda home, message: None, None


def reader_of(config: Config, world: World, *, strict: bool = False) -> PageReader:
    """Return a reader of the pages that these settings allow."""
    outside = Outside(
        config.outside.allowed_hosts,
        refused=config.previews.refused_domains,
        proxy=config.outside.proxy,
    )
    return PageReader(world, WebClient(outside), strict=strict)
