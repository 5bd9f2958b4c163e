"""Sets up link previews and feeds, unless they are disabled."""

from hearth.actions.messages.previews.fetch import PreviewFetcher
from hearth.actions.messages.previews.unfurl import LinkUnfurler
from hearth.config import Config
from hearth.net.outbound.policy import OutboundPolicy
from hearth.net.outbound.previews import HttpWebClient
from hearth.runtime.runtime import Runtime
from hearth.server.operator.stored_settings import LiveSettings


def start_previews(live: LiveSettings, runtime: Runtime) -> None:
    """Apply the preview settings, now and whenever they change."""

    def on_change(before: Config, after: Config) -> None:
        if (before.previews, before.gifs) != (after.previews, after.gifs):
            configure_previews(after, runtime)

    configure_previews(live.config, runtime)
    live.hooks.append(on_change)


def configure_previews(config: Config, runtime: Runtime) -> None:
    """Enable or disable link previews, feeds and webhook image downloads."""
    runtime.feeds.web = _create_client(config) if config.previews.enabled else None
    runtime.feeds.wakeup.set()
    if config.previews.enabled:
        previews = LinkUnfurler(runtime, create_page_reader(config, runtime))
        runtime.messages.preview_links, runtime.webhooks.download = (
            previews.enqueue,
            previews.fetch_image,
        )
    else:
        runtime.messages.preview_links, runtime.webhooks.download = (
            lambda aggregate, message: None,
            None,
        )


def create_page_reader(config: Config, runtime: Runtime) -> PreviewFetcher:
    """Return a reader of the pages that these settings allow."""
    return PreviewFetcher(runtime, _create_client(config))


def _create_client(config: Config) -> HttpWebClient:
    blocked = config.previews.refused_domains
    if config.gifs.client_key:
        # This also covers redirects, other pages' images, webhook avatars and old proxy URLs.
        blocked = (*blocked, f"{config.gifs.provider}.com")
    outbound = OutboundPolicy(
        config.outside.allowed_hosts, blocked=blocked, proxy=config.outside.proxy
    )
    return HttpWebClient(outbound)
