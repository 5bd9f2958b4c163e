"""Turns public messages into redacted views, with links to what they refer to."""

from collections.abc import Mapping, Sequence

from msgspec.structs import replace

from hearth.actions.community.archive.links import load_links
from hearth.actions.community.archive.scope import ArchiveScope
from hearth.core.community.archive.parts import hue_of, mentioned_ids, own_files, own_parts, redact
from hearth.core.community.archive.views import (
    ArchiveChannel,
    ArchiveMessage,
    ArchivePart,
    ArchivePost,
)
from hearth.core.guilds.channels import FORUM_TYPES, Channel
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.models import Message, name_with_character
from hearth.core.text.references import PageLink, Reference, find_references
from hearth.runtime.moderation.paused import is_invite_paused
from hearth.runtime.runtime import Runtime


async def render_channel(
    runtime: Runtime, snapshot: Snapshot, channel: Channel, *, with_topic: bool = False
) -> ArchiveChannel:
    """Render a public channel. Only its own pages need the topic."""
    guild, code = snapshot.required_guild, channel.archive_invite
    invite = await runtime.metadata.invite(code) if code else None
    can_join = invite and not await is_invite_paused(runtime, snapshot, invite)
    topic = (with_topic and channel.topic) or ""
    links = await load_links(runtime, find_references(topic))
    return ArchiveChannel(
        id=channel.id,
        name=redact(channel.name),
        topic=redact(topic, {id for id in mentioned_ids(topic) if Reference(id).key in links}),
        links=links,
        is_forum=channel.type in FORUM_TYPES,
        guild_id=guild.id,
        guild_name=redact(guild.name),
        guild_icon=guild.icon,
        locale=guild.preferred_locale,
        invite_code=code if can_join else None,
        tags={tag.id: redact(tag.name) for tag in channel.available_tags if tag.name},
    )


async def render_messages(scope: ArchiveScope, public: Sequence[Message]) -> list[ArchiveMessage]:
    """Render a page of public messages, without the forwards of hidden ones.

    Mentions name only its authors, and public channels and posts.
    """
    parts = {message.id: own_parts(message) for message in public}
    references = {id: find_references(_join_sources(items)) for id, items in parts.items()}
    sources = {
        message.id: Reference(message.reference.channel_id, message.reference.message_id)
        for message in public
        if message.reference and (message.forward or message.reference.message_id not in parts)
    }
    in_texts = (item for items in references.values() for item in items)
    links = await load_links(scope.runtime, [*sources.values(), *in_texts])
    source_links = {id: links.get(source.key) for id, source in sources.items()}
    public = [item for item in public if not item.forward or source_links.get(item.id)]
    authors = await scope.load_authors(public)
    users = {item.author_id: authors[item.id] for item in public if not item.by_webhook}
    editors = await scope.load_authors(
        [replace(item, author_id=item.writer_id) for item in public if item.page]
    )
    rendered: list[ArchiveMessage] = []
    for message in public:
        ids = mentioned_ids(_join_sources(parts[message.id]))
        names = {id: users[id] for id in ids if id in users}
        named = {*names, *(id for id in ids if Reference(id).key in links)}
        content, *others = (
            replace(part, text=redact(part.text, named), url=redact(part.url))
            for part in parts[message.id]
        )
        reply_to = message.reference and message.id not in sources and message.reference.message_id
        author = authors[message.id]
        if message.character is not None:
            user = scope.runtime.user(message.author_id)
            author = redact(name_with_character(author, message, user))
        rendered.append(
            ArchiveMessage(
                id=message.id,
                author=author,
                is_bot=message.by_webhook or scope.runtime.user(message.author_id).bot,
                text=content.text,
                parts=others,
                names=names,
                links={r.key: links[r.key] for r in references[message.id] if r.key in links},
                files=own_files(message),
                edited_at_ms=message.edited_at_ms,
                own_time_ms=message.own_time_ms,
                hue=hue_of(message.author_id),
                issue_url=None if message.is_copy else scope.snapshot.required_guild.issue_url,
                reply_to=reply_to if reply_to and reply_to in authors else None,
                source=source_links.get(message.id),
                editor=editors.get(message.id),
                is_forward=message.forward is not None,
            )
        )
    return rendered


async def render_posts(
    scope: ArchiveScope, firsts: Sequence[ArchiveMessage], threads: Mapping[int, Channel]
) -> list[ArchivePost]:
    """Add titles, tags, reply counts and solutions."""
    counts = await scope.runtime.metadata.thread_counts(threads)
    reply_counts = {count.thread_id: count.messages for count in counts}
    solved = [threads[count.thread_id] for count in counts if count.solved]
    solutions = await _load_solutions(scope, solved)
    titles, posts = await scope.load_titles(threads), list[ArchivePost]()
    for first in firsts:
        applied = threads[first.id].applied_tags if first.id in threads else ()
        tags = [redact(t.name) for t in scope.channel.available_tags if t.id in applied and t.name]
        post = ArchivePost(
            id=first.id,
            title=titles.get(first.id, ""),
            tags=tags,
            first=first,
            reply_count=reply_counts.get(first.id, 0),
            solution=solutions.get(first.id),
        )
        posts.append(post)
    return posts


async def _load_solutions(scope: ArchiveScope, solved: Sequence[Channel]) -> dict[int, PageLink]:
    """Return the pages of these posts' answers. A post with a hidden one looks unsolved."""
    if not scope.channel.questions:
        return {}
    answers = {
        post.id: Reference(post.answer_post_id or post.id, post.answer_id or 0) for post in solved
    }
    links = await load_links(scope.runtime, answers.values())
    return {id: links[answer.key] for id, answer in answers.items() if answer.key in links}


def _join_sources(parts: Sequence[ArchivePart]) -> str:
    return "\n".join(f"{part.text}\n{part.url}" for part in parts)
