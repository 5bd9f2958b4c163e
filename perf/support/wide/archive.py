"""The cases of the public archive: a visit to each route, with the old forum published."""

from collections.abc import Iterator
from functools import partial

from hearth.core.ids import MAX_ID
from hearth.net.rest.archive.style import STYLE_PATH
from perf.support.wide.fixture import Call, Case, Fixture
from perf.support.wide.templates import Many

PATHS = {
    "robots": "/robots.txt",
    "style": STYLE_PATH,
    "directory": "/archive",
    "channel": "/archive/{forum}",
    "feed": "/archive/{forum}/feed.xml",
    "search": "/archive/{forum}/search",
    "app link": "/archive/channels/{guild}/{public_post}/{public_reply}",
    "post": "/archive/{forum}/{public_post}",
    "file": "/archive/{forum}/{public_post}/files/{public_reply}/{public_file}/a.png",
    "sitemap index": "/sitemap.xml",
    "sitemap": f"/sitemap-{{forum}}-{MAX_ID - 1}.xml",
}
"""A path for each of the archive's `ROUTES`."""

VARIANTS = {
    "channel with a tag": "/archive/{forum}?tag={tag}",
    "search for a common word": "/archive/{forum}/search?q=the",
    "app page with a preview": "/channels/{guild}/{public_post}/{public_reply}",
}


def list_archive_cases() -> Iterator[Case]:
    for route, path in (PATHS | VARIANTS).items():
        yield Case(route, partial(_prepare, path))


async def _prepare(path: str, fixture: Fixture) -> Call:
    await fixture.filler.fill([Many(50, "public_reply")])
    path = await fixture.filler.fill(path)
    return partial(fixture.browser.request, "GET", path, headers={"Accept-Encoding": "gzip"})
