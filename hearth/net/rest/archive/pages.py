"""Assembles the archive's pages and feeds from data that is already safe to publish."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby, takewhile
from typing import Any, TypeVar

from hearth.core.community.archive.views import (
    ArchiveChannel,
    ArchiveMessage,
    ArchivePart,
    ArchivePost,
    ArchivePostList,
    ArchivePostPage,
)
from hearth.core.i18n.negotiation import get_translations
from hearth.core.i18n.texts import pluralize
from hearth.core.ids import created_ms
from hearth.core.operator.identity import ServerIdentity
from hearth.core.text.markdown_html import HtmlRenderer
from hearth.core.text.markup import Markup, join, json_ld, tag
from hearth.net.rest.archive.messages import MessageView, avatar, iso_time, render_parts
from hearth.net.rest.archive.style import STYLE_PATH, STYLE_VERSION
from hearth.net.rest.archive.throttle import Throttle

ATOM = "application/atom+xml"


PAGE_BUDGET_BYTES = 256 * 1024
"""A page ends with the item that fills this. Cursors are IDs, so URLs stay valid."""

T = TypeVar("T")


class _Budget:
    """Counts the bytes of one page's items."""

    def __init__(self) -> None:
        self._spent = 0

    @property
    def has_room(self) -> bool:
        return self._spent < PAGE_BUDGET_BYTES

    def spend(self, html: Markup) -> Markup:
        self._spent += len(html.encode())
        return html

    def limit(self, items: Iterable[T]) -> Iterator[T]:
        """Yield items while there is room. Spend each one before taking the next."""
        return takewhile(lambda _: self.has_room, items)


class Pages:
    """The pages in one language."""

    def __init__(
        self, identity: ServerIdentity, origin: str, locale: str, throttle: Throttle
    ) -> None:
        self._identity, self._origin, self._map = identity, origin, throttle.map
        self._texts = get_translations(locale)
        self._strings = self._texts.archive

    async def directory(self, channels: Sequence[ArchiveChannel], after: int = 0) -> str:
        """Return a page of the server's public channels, which are in the order of their guilds."""
        budget, title = _Budget(), self._strings.title

        def section(group: list[ArchiveChannel]) -> Markup:
            links = (tag("a.file", tag("bdi", c.name), href=f"/archive/{c.id}") for c in group)
            name = tag("h2.site", _guild_icon(group[0]), tag("bdi", group[0].guild_name))
            return budget.spend(tag("section.post", name, tag("div.files", *links)))

        guilds = [[*group] for _, group in groupby(channels, lambda channel: channel.guild_id)]
        sections, more = await self._map(section, budget.limit(guilds)), None
        if guilds[len(sections) :]:
            later = f"/archive?after={guilds[len(sections) - 1][0].guild_id}"
            more = tag("a", self._strings.more_communities, href=later, rel="next")
        main = join(tag("h1", title), *sections, more and tag("nav.pages", more))
        path = f"/archive?after={after}" if after else "/archive"
        return self._layout(title, self._metadata(title, "", path), main)

    async def channel(self, page: ArchivePostList, before: int) -> str:
        """Return a page of a channel's posts."""
        channel, strings, path = page.channel, self._strings, f"/archive/{page.channel.id}"
        budget = _Budget()

        def card(post: ArchivePost) -> Markup:
            view = self._view(channel, post, post.first)
            title, summary = view.title_and_summary(post.title, channel.name)
            html = tag(
                "section.post",
                *(tag("img", src=url, alt="", loading="lazy") for url in view.previews[:1]),
                tag("h2", tag("a", title, href=view.path), dir="auto"),
                tag("p", summary, dir="auto"),
                tag("div.row", view.byline(view.path), *_tags(post)),
            )
            return budget.spend(html)

        renderer = HtmlRenderer(self._texts, {}, links=channel.links)
        topic = render_parts(renderer, [ArchivePart("markdown", channel.topic)])
        cards = await self._map(card, budget.limit(page.posts))
        cursor = page.posts[len(cards) - 1].id if page.posts[len(cards) :] else page.next_before
        older = f"{path}?before={cursor}"
        main = join(
            tag("h1", channel.name, dir="auto"),
            tag("div.text topic", topic.html, dir="auto"),
            *(cards or [tag("p.note", strings.no_posts)]),
            tag(
                "nav.pages",
                tag("a", strings.newest_posts, href=path) if before else None,
                tag("a", strings.older_posts, href=older, rel="next") if cursor else None,
            ),
        )
        own_path = f"{path}?before={before}" if before else path
        head = self._metadata(channel.name, topic.text, own_path)
        return self._layout(channel.name, head, main, channel)

    async def post(self, page: ArchivePostPage, after: int) -> str:
        """Return a post with a page of its replies. Each page is its own canonical URL."""
        channel, post, strings = page.channel, page.post, self._strings
        first = self._view(channel, post, post.first)
        title, summary = first.title_and_summary(post.title, channel.name)
        path = f"{first.path}?after={after}" if after else first.path
        authors = {message.id: message.author for message in (post.first, *page.replies)}
        budget, comments = _Budget(), list[dict[str, Any]]()

        def reply(message: ArchiveMessage) -> Markup:
            view = self._view(channel, post, message)
            comment = view.structured_data("Comment")
            if "text" in comment or "image" in comment:  # Google rejects any other.
                comments.append(comment)
                budget.spend(json_ld(comment))
            return budget.spend(view.article(authors))

        replies = await self._map(reply, budget.limit(page.replies))
        cursor, hidden = page.next_after, page.hidden
        if page.replies[len(replies) :]:
            last = page.replies[len(replies) - 1]
            cursor, hidden = last.id, last.hidden_before
        later = f"{first.path}?after={cursor}#replies"
        earlier = [tag("a", strings.first_replies, href=first.path)]
        if page.previous_after:
            previous = f"{first.path}?after={page.previous_after}#replies"
            earlier.append(tag("a", strings.earlier_replies, href=previous, rel="prev"))
        main = join(
            tag("a.back", tag("bdi", channel.name), href=f"/archive/{channel.id}"),
            tag("h1" if post.title else "h1.derived", title, dir="auto"),
            tag("div.row", *_tags(post)),
            first.article(authors),
            tag("nav.pages", *earlier, id="replies") if after else None,
            *replies,
            tag("p.note", pluralize(strings.hidden, hidden)) if hidden else None,
            tag(
                "nav.pages",
                tag("a", strings.open, href=_client_path(channel, post), rel="nofollow"),
                tag("a", strings.more_replies, href=later, rel="next") if cursor else None,
            ),
        )
        data = {
            "@context": "https://schema.org",
            **({"headline": title} if post.title else {}),  # Google rules out derived ones.
            "text": title,  # For a post that has only files.
            **first.structured_data("DiscussionForumPosting" if channel.is_forum else "Article"),
            "mainEntityOfPage": self._origin + first.path,
            "comment": comments,
        }
        head = self._metadata(title, summary, path, "article", first.images)
        return self._layout(title, join(head, json_ld(data)), main, channel, post)

    async def feed(self, page: ArchivePostList) -> str:
        """Return the Atom feed of the newest posts. Those beyond the budget get a summary."""
        budget = _Budget()
        channel, url = page.channel, f"{self._origin}/archive/{page.channel.id}"

        def entry(post: ArchivePost) -> Markup:
            view = self._view(channel, post, post.first, in_feed=True)
            title, summary = view.title_and_summary(post.title, channel.name)
            shortened = None if budget.has_room else summary
            return budget.spend(view.feed_entry(title, post.tags, shortened))

        changes = (post.first.edited_at_ms or post.first.sent_at_ms for post in page.posts)
        return tag(
            "feed",
            tag("id", url),
            tag("link", href=url),
            tag("link", href=f"{url}/feed.xml", rel="self", type=ATOM),
            tag("title", f"{channel.name} · {channel.guild_name}"),
            tag("updated", iso_time(max(changes, default=created_ms(channel.id)))),
            *await self._map(entry, page.posts),
            xmlns="http://www.w3.org/2005/Atom",
        )

    def error(self, status: int) -> str:
        """Return the page for a failed request. It doesn't reveal whether something exists."""
        title, hint = self._strings.unavailable, self._strings.try_later
        if status == 404:
            title, hint = self._strings.not_found, self._strings.not_public
        return self._layout(title, "", join(tag("h1", title), tag("p.topic", hint)))

    def _view(
        self,
        channel: ArchiveChannel,
        post: ArchivePost,
        message: ArchiveMessage,
        *,
        in_feed: bool = False,
    ) -> MessageView:
        path = f"/archive/{channel.id}/{post.id}"
        return MessageView(message, self._texts, self._origin, path, in_feed=in_feed)

    def _metadata(
        self, title: str, summary: str, path: str, type: str = "website", images: Sequence[str] = ()
    ) -> Markup:
        graph = {
            "type": type,
            "title": title,
            "description": summary,
            "url": self._origin + path,
            "site_name": self._identity.name,
            "image": images[0] if images else self._origin + self._identity.icon_url(),
        }
        return join(
            tag("link", rel="canonical", href=graph["url"]),
            summary and tag("meta", name="description", content=summary),
            tag(
                "meta", name="twitter:card", content="summary_large_image" if images else "summary"
            ),
            *(tag("meta", property=f"og:{key}", content=v) for key, v in graph.items() if v),
        )

    def _layout(
        self,
        title: str,
        head: str,
        main: Markup,
        channel: ArchiveChannel | None = None,
        post: ArchivePost | None = None,
    ) -> str:
        identity, strings = self._identity, self._strings
        site, home, button = identity.name, "/", None
        icon = tag("img.icon", src=identity.icon_url(), alt="")
        links = [(strings.title, "/archive"), *identity.legal_links(self._texts)]
        if channel is not None:
            site, home, code = channel.guild_name, f"/archive/{channel.id}", channel.invite_code
            target = _invite_path(channel, post) if code else _client_path(channel, post)
            icon = _guild_icon(channel)
            label = strings.join if code else strings.open
            button = tag("a.join", label, href=target, rel="nofollow")
            links.insert(1, (strings.feed, feed := f"{home}/feed.xml"))
            head = join(tag("link", rel="alternate", type=ATOM, href=feed), head)
        head = tag(
            "head",
            tag("meta", charset="utf-8"),
            tag("meta", name="viewport", content="width=device-width, initial-scale=1"),
            tag("title", f"{title} · {site}"),
            tag("link", rel="stylesheet", href=f"{STYLE_PATH}?v={STYLE_VERSION}"),
            tag("link", rel="icon", href=identity.icon_url()),
            head,
        )
        body = tag(
            "body",
            tag("header", tag("a.site", icon, tag("bdi", site), href=home), button),
            tag("main", main),
            tag("footer", *(tag("a", label, href=url) for label, url in links)),
        )
        return "<!doctype html>" + tag("html", head, body, lang=self._texts.language)


def _tags(post: ArchivePost) -> list[Markup]:
    return [tag("bdi.tag", name) for name in post.tags]


def _guild_icon(channel: ArchiveChannel) -> Markup:
    if channel.guild_icon is None:
        return avatar(channel.guild_name)
    url = f"/cdn/icons/{channel.guild_id}/{channel.guild_icon}.png?size=128"
    return tag("img.icon", src=url, alt="", loading="lazy")


def _invite_path(channel: ArchiveChannel, post: ArchivePost | None) -> str:
    """Return the invite link. Its query tells the client what to open after the reader joins."""
    path = f"/invite/{channel.invite_code}"
    if post is None:
        return path
    if channel.is_forum:
        return f"{path}?channel={post.id}"
    return f"{path}?channel={channel.id}&message={post.id}"


def _client_path(channel: ArchiveChannel, post: ArchivePost | None = None) -> str:
    guild = f"/channels/{channel.guild_id}"
    if post is None:
        return f"{guild}/{channel.id}"
    return f"{guild}/{post.id}" if channel.is_forum else f"{guild}/{channel.id}/{post.id}"
