"""A published channel, for tests of the public archive."""

from types import SimpleNamespace

from hearth.core.errors import UNKNOWN_CHANNEL, ApiError
from hearth.core.operations import OPERATIONS, OPERATOR, SYSTEM
from hearth.core.operator.identity import ServerIdentity
from hearth.net.rest.archive.pages import Pages
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.app import ANN, BOB, GUILD, TEXT
from tests.support.actions.forums import make_forum
from tests.support.html_page import HtmlPage

ORIGIN = "https://chat.test"


async def _map_without_pauses(render, items):
    return [render(item) for item in items]


PAGES = Pages(ServerIdentity(), ORIGIN, "en", SimpleNamespace(map=_map_without_pauses))


class Site:
    """A channel, with shorthands for its members and its anonymous reader."""

    def __init__(self, app, id):
        self.app, self.id = app, id

    async def allow(self, enabled):
        for leader in self.app.leaders:
            leader.settings.public_archive = enabled

    async def publish(self, who=ANN, **body):
        await self.app.call(
            "set_channel_archive", who, {"published": True} | body, channel_id=self.id
        )

    async def edit(self, **body):
        await self.app.call("update_channel", ANN, body, channel_id=self.id)

    async def deny(self, bits):
        await self.edit(permission_overwrites=[{"id": GUILD, "deny": bits}])

    async def choose(self, who, choice):
        await self.app.call("set_archive_consent", who, {"choice": choice}, guild_id=GUILD)

    async def operate(self, name, user):
        operation = OPERATIONS[name]
        await dispatch_operation(self.app.entry, operation, OPERATOR, {}, operation.body(user=user))

    async def post(self, who=BOB, **more):
        self.app.clock.seconds += 60
        body = {"name": "Title", "message": {"content": "Question"}}
        return int(
            (await self.app.call("create_thread", who, body, channel_id=self.id, **more))["id"]
        )

    async def read(self, name, **params):
        """Return None for a 404."""
        params = {"guild_id": GUILD, "channel_id": self.id, "before": 0, "after": 0} | params
        try:
            return (
                await dispatch_operation(self.app.entry, OPERATIONS[name], SYSTEM, params)
            ).value
        except ApiError as error:
            if error.error.code != UNKNOWN_CHANNEL.code:
                raise
            return None

    async def page(self, post, after=0):
        return await self.read("get_archive_post", post_id=post, after=after)

    async def texts(self):
        return [post.first.text for post in (await self.read("list_archive_posts")).posts]

    async def replies(self, post):
        replies = (await self.page(post)).replies
        return [reply.text + "".join(part.text for part in reply.parts) for reply in replies]

    async def html(self, post, after=0):
        return HtmlPage(await PAGES.post(await self.page(post, after), after))

    async def follow(self, url):
        """Return the page of a post at one of this channel's URLs."""
        path, _, after = url.partition("#")[0].partition("?after=")
        return await self.html(int(path.removeprefix(f"/archive/{self.id}/")), int(after or 0))

    async def send(self, channel_id, who=ANN, uploads=(), **body):
        self.app.clock.seconds += 5
        at = {"channel_id": channel_id, "uploads": uploads}
        return int((await self.app.call("create_message", who, body, **at))["id"])


async def publish_forum(app):
    site = Site(app, int((await make_forum(app))["id"]))
    await site.allow(True)
    await site.publish()
    return site


async def publish_news(app):
    news = Site(app, TEXT)
    await news.allow(True)
    await news.edit(type=5)
    await news.publish(apps=True)
    return news
