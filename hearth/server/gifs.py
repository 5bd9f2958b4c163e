"""Sets up GIF search and the GIF proxy. Both need link previews, which display posted GIFs."""

from hearth.actions.messages.gifs.proxy import CachingGifProxy
from hearth.config import Config
from hearth.net.outbound.gif_providers import PROVIDERS
from hearth.net.outbound.policy import OutboundPolicy
from hearth.net.outbound.previews import HttpWebClient
from hearth.runtime.runtime import Runtime
from hearth.server.operator.stored_settings import get_live_settings
from hearth.server.previews import create_page_reader


def start_gifs(runtime: Runtime) -> None:
    """Apply the GIF settings, now and whenever the console changes them."""

    def on_change(before: Config, after: Config) -> None:
        if (before.gifs, before.previews) != (after.gifs, after.previews):
            configure_gifs(after, runtime)

    live = get_live_settings(runtime)
    configure_gifs(live.config, runtime)
    live.hooks.append(on_change)


def configure_gifs(config: Config, runtime: Runtime) -> None:
    """Give the runtime the search and the proxy that the settings allow."""
    runtime.messages.gif_search = runtime.messages.gif_proxy = None
    if not config.previews.enabled:
        return
    runtime.messages.gif_proxy = CachingGifProxy(runtime, create_page_reader(config, runtime))
    gifs = config.gifs
    if gifs.api_key and not gifs.client_key:
        web = HttpWebClient(
            OutboundPolicy(config.outside.allowed_hosts, proxy=config.outside.proxy)
        )
        provider = PROVIDERS[gifs.provider]
        runtime.messages.gif_search = provider(
            web, runtime.clock.now, gifs.api_key, gifs.rating, gifs.api_url
        )
