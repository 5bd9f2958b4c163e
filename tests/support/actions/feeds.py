"""A guild that follows a site's feed."""

from typing import Any

from hearth.actions.webhooks.feeds.polling import check_due_feeds
from hearth.core.webhooks.feeds.models import FeedDocument
from hearth.store.feeds import parse_feed
from tests.support.actions.app import ANN, GUILD, TEXT, AppHarness
from tests.support.feed_site import FeedSite, item, rss

MINUTE, HOUR, DAY = 60, 3600, 86_400


class FeedEnv:
    """A guild, a site, and the time that passes between checks."""

    def __init__(self, app: AppHarness, site: FeedSite) -> None:
        self.app, self.site = app, site
        self.items: list[str] = []

    async def add(self, who: int = ANN, channel: int = TEXT, **body: Any) -> int:
        """Add a feed, and run its first check."""
        body = {"url": self.site.url(), **body}
        feed = await self.app.call("create_feed", who, body, channel_id=channel)
        await self.wait(0)
        return int(feed["id"])

    def publish(self, name: str, **fields: str) -> None:
        """Add an entry to the site's feed."""
        self.app.clock.seconds += 1
        self.items.insert(0, item(name, self.app.clock.wall(), **fields))
        self.site.pages["/feed"] = rss(*self.items)

    async def wait(self, seconds: float = 20 * MINUTE) -> list[int]:
        """Let time pass, run the job, and return the statuses of its requests."""
        self.app.clock.seconds += seconds
        self.site.log.clear()
        while await self.app.run_job(check_due_feeds):
            pass
        await self.app.leader.tasks.wait("feed")
        self.app.take_events()
        return [status for _, status in self.site.log]

    async def messages(self, channel: int = TEXT) -> list[Any]:
        """Return a channel's messages, oldest first."""
        return (await self.app.call("list_messages", ANN, channel_id=channel))[::-1]

    async def titles(self, channel: int = TEXT) -> list[str]:
        """Return the titles of the entries in a channel."""
        return [message["embeds"][0]["title"] for message in await self.messages(channel)]

    async def posts(self, forum: int) -> list[Any]:
        """Return a forum's posts."""
        active = await self.app.call("get_active_guild_threads", ANN, guild_id=GUILD)
        return [post for post in active["threads"] if post["parent_id"] == str(forum)]

    async def listed(self) -> Any:
        """Return the only feed."""
        (feed,) = await self.app.call("list_guild_feeds", ANN, guild_id=GUILD)
        return feed


async def parse_here(data: bytes, *args: str) -> FeedDocument:
    """Parse a feed without a worker."""
    return parse_feed(data, *args)
