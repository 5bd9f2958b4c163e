"""GIF providers and favorites."""

from typing import Any

from aiohttp.test_utils import make_mocked_request

from hearth.actions.messages.previews.unfurl import LinkUnfurler
from hearth.config.sections import Config, GifsConfig, OutboundConfig
from hearth.core.errors import ApiError
from hearth.net.rest.files import FileRoutes
from hearth.server.gifs import configure_gifs
from hearth.server.previews import create_page_reader
from hearth.server.runtime_settings import build_runtime_settings
from tests.support.actions.app import ANN, TEXT, AppHarness
from tests.support.actions.previews import PreviewEnv
from tests.support.fakes.gif_site import GifSite


def configure(app: AppHarness, site: GifSite, **settings: Any) -> PreviewEnv:
    outside = OutboundConfig(allowed_hosts=(site.host,))
    config = Config(outside=outside, gifs=GifsConfig(**{"api_url": site.url, **settings}))
    for leader in app.leaders:
        leader.settings.direct_gifs = build_runtime_settings(config, b"").direct_gifs
        configure_gifs(config, leader)
    previews = LinkUnfurler(app.leader, create_page_reader(config, app.leader))
    app.leader.messages.preview_links = previews.enqueue
    return PreviewEnv(app, previews)


async def served_type(app: AppHarness, src: str) -> str | None:
    """Return the content type under which the server serves a URL, or None if it rejects."""
    request = make_mocked_request("HEAD", src.removeprefix("http://localhost"))
    try:
        response = await FileRoutes(app.leader).respond(request, request.path.split("/", 2)[2])
    except ApiError:
        return None
    return response.content_type


async def delete(app: AppHarness, message: Any) -> None:
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=int(message["id"]))
