"""The cases of the public archive: a visit to each route, with the old forum published."""

from collections.abc import Iterator
from functools import partial

from hearth.core.ids import MAX_ID
from hearth.net.rest.archive.style import STYLE_PATH
from perf.support.wide.templates import Many
from perf.support.wide.world import Call, Case, World

PATHS = {
    "robots": "/robots.txt",
    "style": STYLE_PATH,
    "directory": "/archive",
    "channel": "/archive/{forum}",
    "feed": "/archive/{forum}/feed.xml",
    "post": "/archive/{forum}/{public_post}",
    "file": "/archive/{forum}/{public_post}/files/{public_reply}/{public_file}/a.png",
    "sitemap index": "/sitemap.xml",
    "sitemap": f"/sitemap-{{forum}}-{MAX_ID - 1}.xml",
}
"""A path for each of the archive's `ROUTES`."""


def list_archive_cases() -> Iterator[Case]:
    for route, path in PATHS.items():
        yield Case(route, partial(_prepare, path))


async def _prepare(path: str, world: World) -> Call:
    await world.filler.fill([Many(50, "public_reply")])
    path = await world.filler.fill(path)
    return partial(world.browser.request, "GET", path, headers={"Accept-Encoding": "gzip"})
