"""Assembles the archive's pages and feeds from data that is already safe to publish."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby, takewhile
from typing import Any, NamedTuple, TypeVar
from urllib.parse import urlencode

from hearth.core.community.archive.parts import hue_of
from hearth.core.community.archive.views import (
    ArchiveChannel,
    ArchiveHit,
    ArchiveMessage,
    ArchivePart,
    ArchivePost,
    ArchivePostList,
    ArchivePostPage,
    ArchiveResults,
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

MAX_QUERY_LENGTH = 100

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


class _Place(NamedTuple):
    """The place in the app for a reader who logs in or joins."""

    channel: ArchiveChannel
    post: ArchivePost | None = None
    reply_id: int = 0

    @property
    def _ids(self) -> dict[str, int]:
        if self.post is None:
            return {"channel": self.channel.id}
        if self.reply_id:
            return {"channel": self.post.id, "message": self.reply_id}
        if self.channel.is_forum:
            return {"channel": self.post.id}
        return {"channel": self.channel.id, "message": self.post.id}

    @property
    def login_path(self) -> str:
        """The app's own path would send a logged-out reader back to the archive."""
        ids = self.channel.guild_id, *self._ids.values()
        return f"/login?next=/channels/{'/'.join(map(str, ids))}"

    @property
    def invite_path(self) -> str:
        path = f"/invite/{self.channel.invite_code}"
        return f"{path}?{urlencode(self._ids)}" if self.post else path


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
        return self._layout(title, self.metadata(title, "", path), main)

    async def channel(self, page: ArchivePostList, before: int, tag_id: int = 0) -> str:
        """Return a page of a channel's posts, or of those with a tag."""
        channel, strings, budget = page.channel, self._strings, _Budget()
        renderer = HtmlRenderer(self._texts, {}, links=channel.links)
        topic = render_parts(renderer, [ArchivePart("markdown", channel.topic)])
        cards = await self._map(
            lambda post: budget.spend(self._card(channel, post)), budget.limit(page.posts)
        )
        cursor = page.posts[len(cards) - 1].id if page.posts[len(cards) :] else page.next_before
        newest = _list_path(channel, tag=tag_id)
        older = _list_path(channel, tag=tag_id, before=cursor)
        main = join(
            tag("h1", channel.name, dir="auto"),
            tag("div.text topic", topic.html, dir="auto"),
            self._search_form(channel),
            self._tag_filter(channel, tag_id) if channel.tags else None,
            *(cards or [tag("p.note", strings.no_posts)]),
            tag(
                "nav.pages",
                tag("a", strings.newest_posts, href=newest) if before else None,
                tag("a", strings.older_posts, href=older, rel="next") if cursor else None,
            ),
        )
        own_path = _list_path(channel, tag=tag_id, before=before)
        head = self.metadata(channel.name, topic.text, own_path)
        return self._layout(channel.name, head, main, channel)

    async def search(self, results: ArchiveResults, query: str) -> str:
        """Return the results of a search, which search engines must not index."""
        channel, strings = results.channel, self._strings

        def card(hit: ArchiveHit) -> Markup:
            return self._card(
                channel, hit.post, (self._view(channel, hit.post, hit.message), query)
            )

        cards = await self._map(card, results.hits)
        main = join(
            tag("a.back", tag("bdi", channel.name), href=_list_path(channel)),
            tag("h1", strings.search),
            self._search_form(channel, query),
            *cards,
            tag("p.note", strings.no_results) if query and not cards else None,
            tag("p.note", strings.more_results) if results.has_more else None,
        )
        head = tag("meta", name="robots", content="noindex")
        return self._layout(strings.search, head, main, channel)

    async def post(self, page: ArchivePostPage, after: int) -> str:
        """Return a post with a page of its replies. Each page is its own canonical URL."""
        channel, post, strings = page.channel, page.post, self._strings
        first = self._view(channel, post, post.first)
        title, summary = first.title_and_summary(post.title, channel.name)
        path = f"{first.path}?after={after}" if after else first.path
        shown = filter(None, (post.first, page.answer, *page.replies))
        authors = {message.id: message.author for message in shown}
        answer = page.answer and self._view(channel, post, page.answer)
        budget, comments = _Budget(), list[dict[str, Any]]()
        # A reply's permalink has the cursor just before it.
        linked_id = next((reply.id for reply in page.replies if reply.id == after + 1), 0)
        place = _Place(channel, post, linked_id)

        def reply(message: ArchiveMessage) -> Markup:
            if page.answer and message.id == page.answer.id:
                return join()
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
            self._solution(post, answer and answer.article(authors)),
            tag("nav.pages", *earlier, id="replies") if after else None,
            *replies,
            tag("p.note", pluralize(strings.hidden, hidden)) if hidden else None,
            tag(
                "nav.pages",
                tag("a", strings.open, href=place.login_path, rel="nofollow"),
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
        accepted = answer and answer.structured_data("Answer")
        if accepted and "text" in accepted:  # Google rejects a question without such an answer.
            question = {"text": title, **first.structured_data("Question"), "name": title}
            # Most other replies are conversation, which Google rules out as answers.
            question |= {"answerCount": 1, "acceptedAnswer": accepted, "comment": comments}
            data = {"@context": data["@context"], "@type": "QAPage", "mainEntity": question}
        head = self.metadata(title, summary, path, "article", first.images)
        return self._layout(title, join(head, json_ld(data)), main, channel, place)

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

    def preview(self, page: ArchivePostPage, path: str) -> tuple[str, Markup]:
        """Return the title and the metadata of a post, for a link to the app."""
        view = self._view(page.channel, page.post, page.post.first)
        title, summary = view.title_and_summary(page.post.title, page.channel.name)
        return title, self.metadata(title, summary, path, "article", view.images)

    def _card(
        self, channel: ArchiveChannel, post: ArchivePost, hit: tuple[MessageView, str] | None = None
    ) -> Markup:
        """Return a post in a list. A search's `hit` is the matching message and the query."""
        view, strings = self._view(channel, post, post.first), self._strings
        title, summary = view.title_and_summary(post.title, channel.name)
        shown = view
        if hit is not None:
            shown, query = hit
            summary = shown.excerpt(query)
        count = pluralize(strings.replies, post.reply_count)
        return tag(
            "section.post",
            *(tag("img", src=url, alt="", loading="lazy") for url in view.previews[:1]),
            tag("h2", tag("a", title, href=shown.permalink), dir="auto"),
            tag("p", summary, dir="auto"),
            tag(
                "div.row",
                shown.byline(shown.permalink),
                *_tags(post),
                tag("span.count", count) if post.reply_count else None,
                post.solution and tag("span.solved", strings.solved),
            ),
        )

    def _solution(self, post: ArchivePost, answer: Markup | None) -> Markup | None:
        """Return the marked reply, or a link to the post that has the answer."""
        if answer:
            return tag("section.answer", tag("h2.solved", self._strings.answer), answer)
        if post.solution is None:
            return None
        label = self._strings.answered_in.format(name=post.solution.name)
        return tag("section.answer", tag("a.solved", label, href=post.solution.path))

    def _search_form(self, channel: ArchiveChannel, query: str = "") -> Markup:
        label = self._strings.search
        field = tag(
            "input",
            type="search",
            name="q",
            value=query,
            maxlength=MAX_QUERY_LENGTH,
            required="",
            placeholder=label,
            aria_label=label,
            dir="auto",
        )
        action = f"/archive/{channel.id}/search"
        return tag("form", field, tag("button", label), action=action, role="search")

    def _tag_filter(self, channel: ArchiveChannel, current_id: int) -> Markup:
        links = (
            tag(
                "a.tag",
                tag("bdi", name),
                href=_list_path(channel, tag=id),
                aria_current="page" if id == current_id else None,
            )
            for id, name in {0: self._strings.all_tags, **channel.tags}.items()
        )
        return tag("div.row", *links)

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

    def metadata(
        self, title: str, summary: str, path: str, type: str = "website", images: Sequence[str] = ()
    ) -> Markup:
        """Return a page's canonical URL, and the tags for link previews."""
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

    def _entry_links(self, place: _Place) -> Markup:
        strings = self._strings
        if place.channel.invite_code is None:
            return tag("a.join", strings.open, href=place.login_path, rel="nofollow")
        return join(
            tag("a.login", strings.log_in, href=place.login_path, rel="nofollow"),
            tag("a.join", strings.join, href=place.invite_path, rel="nofollow"),
        )

    def _layout(
        self,
        title: str,
        head: str,
        main: Markup,
        channel: ArchiveChannel | None = None,
        place: _Place | None = None,
    ) -> str:
        identity, strings = self._identity, self._strings
        site, home = identity.name, "/"
        button = tag("a.login", strings.log_in, href="/login", rel="nofollow")
        icon = tag("img.icon", src=identity.icon_url(), alt="")
        links = [(strings.title, "/archive"), *identity.legal_links(self._texts)]
        if channel is not None:
            site, home, icon = channel.guild_name, _list_path(channel), _guild_icon(channel)
            button = self._entry_links(place or _Place(channel))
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
        return avatar(channel.guild_name, hue_of(channel.guild_id), is_guild=True)
    url = f"/cdn/icons/{channel.guild_id}/{channel.guild_icon}.png?size=128"
    return tag("img.icon", src=url, alt="", loading="lazy")


def _list_path(channel: ArchiveChannel, **filters: int | None) -> str:
    query = urlencode({name: value for name, value in filters.items() if value})
    return f"/archive/{channel.id}?{query}" if query else f"/archive/{channel.id}"
