"""Sets up GIF search and the GIF proxy. Both need link previews, which display posted GIFs."""

from hearth.actions.messages.gif_proxy import CachingGifProxy
from hearth.config import Config
from hearth.net.outside.addresses import Outside
from hearth.net.outside.gif_providers import PROVIDERS
from hearth.net.outside.previews import WebClient
from hearth.server.previews import reader_of
from hearth.server.stored_settings import live_settings
from hearth.world.world import World


def start_gifs(world: World) -> None:
    """Apply the GIF settings, now and whenever the console changes them."""

    def on_change(before: Config, after: Config) -> None:
        if (before.gifs, before.previews) != (after.gifs, after.previews):
            configure_gifs(after, world)

    live = live_settings(world)
    configure_gifs(live.config, world)
    live.hooks.append(on_change)


def configure_gifs(config: Config, world: World) -> None:
    """Give the world the search and the proxy that the settings allow."""
    world.gif_search = world.gif_proxy = None
    if not config.previews.enabled:
        return
    world.gif_proxy = CachingGifProxy(world, reader_of(config, world))
    gifs = config.gifs
    if gifs.api_key:
        web = WebClient(Outside(config.outside.allowed_hosts, proxy=config.outside.proxy))
        provider = PROVIDERS[gifs.provider]
        world.gif_search = provider(web, world.clock.now, gifs.api_key, gifs.rating, gifs.api_url)
