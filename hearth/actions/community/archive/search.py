"""Searches one public channel.

The members' index only proposes candidates. Each is checked like a page's message, and matched
again against its public text. Nothing is counted, and only public results affect the order.
"""

import time
from collections.abc import Sequence

from msgspec import Struct

from hearth.actions.community.archive.render import render_channel, render_messages, render_posts
from hearth.actions.community.archive.scope import ArchiveScope
from hearth.actions.messages.consumers.journal import throttle_since
from hearth.actions.messages.consumers.search import prepare_search
from hearth.actions.messages.render import decode_messages
from hearth.core.batches import batched
from hearth.core.community.archive.parts import own_files, own_parts, redact
from hearth.core.community.archive.views import ArchiveHit, ArchiveResults
from hearth.core.errors import INDEX_NOT_READY, ApiError
from hearth.core.messages.models import Message
from hearth.core.messages.search.index import MAX_RESULTS, SearchCriteria, parse_phrases
from hearth.core.messages.search.titles import TitleCriteria
from hearth.core.operations import operation
from hearth.util.fair_queue import on_behalf_of

MAX_POSTS = 20

BATCH_SIZE = 100
"""Candidates that are checked between two pauses."""

_VISITORS = "archive search"
"""All visitors share one person's turn at the index, so its other reader stays free for members."""


class ArchiveSearch(Struct):
    """A visitor's query."""

    text: str


class _Match(Struct):
    """A public post's first message, and its message that matches."""

    first: Message
    message: Message


@operation()
async def search_archive(scope: ArchiveScope, body: ArchiveSearch) -> ArchiveResults:
    """Return the posts whose titles match, and then those with the newest matching messages."""
    with on_behalf_of(_VISITORS):
        found = await _find_posts(scope, body.text)
    scope.authorize()  # The channel may have become private during the pauses.
    matches = found[:MAX_POSTS]
    messages = {item.id: item for match in matches for item in (match.first, match.message)}
    rendered = {item.id: item for item in await render_messages(scope, [*messages.values()])}
    firsts = [rendered[match.first.id] for match in matches]
    threads = await scope.runtime.metadata.archive_threads(scope.channel.id, [f.id for f in firsts])
    posts = await render_posts(scope, firsts, threads)
    return ArchiveResults(
        channel=await render_channel(scope.runtime, scope.snapshot, scope.channel),
        hits=[
            ArchiveHit(post, rendered[match.message.id])
            for post, match in zip(posts, matches, strict=True)
        ],
        has_more=len(found) > len(matches),
    )


async def _find_posts(scope: ArchiveScope, text: str) -> list[_Match]:
    """Return one match for each post, until there are more than a page shows."""
    runtime, channel_id = scope.runtime, scope.channel.id
    phrases = parse_phrases(text)
    if not phrases:
        return []
    if runtime.search.index is None or not await prepare_search(runtime, scope.guild.id):
        raise ApiError(INDEX_NOT_READY)
    thread_ids = await runtime.metadata.thread_ids(scope.guild.id, channel_id)
    criteria = SearchCriteria(
        homes=[scope.guild.id],
        channels=[channel_id, *thread_ids],
        phrases=phrases,
        limit=MAX_RESULTS,
    )
    query = TitleCriteria(thread_ids, text, criteria)
    titled = await runtime.metadata.find_titles(query, MAX_RESULTS) if scope.is_forum else []
    hits = await runtime.search.index_of(runtime.log.journal_of(scope.guild.id)).find(criteria)
    matches: dict[int, _Match] = {}
    for keys, by_title in ([(id, id) for id in titled], True), (hits.found, False):
        for batch in batched(keys, BATCH_SIZE):
            started_at = time.monotonic()
            pending = [key for key in batch if key[0] not in matches]
            for match in await _check_candidates(scope, pending, query, by_title=by_title):
                matches.setdefault(match.first.id, match)
            if len(matches) > MAX_POSTS:
                return [*matches.values()]
            await throttle_since(started_at)
    return [*matches.values()]


async def _check_candidates(
    scope: ArchiveScope, keys: Sequence[tuple[int, int]], query: TitleCriteria, *, by_title: bool
) -> list[_Match]:
    """Return the public messages of public posts whose public text or title matches."""
    runtime, channel_id = scope.runtime, scope.channel.id
    messages = await scope.filter_public(decode_messages(await runtime.log.fetch(keys)))
    post_ids = {m.id: m.id if m.channel_id == channel_id else m.channel_id for m in messages}
    threads = await runtime.metadata.archive_threads(channel_id, {*post_ids.values()})
    first_keys = {scope.first_message_key(id, threads) for id in post_ids.values()}
    stored = decode_messages(await runtime.log.fetch([*first_keys]))
    firsts = {first.id: first for first in await scope.filter_public(stored)}
    titles = await scope.load_titles(threads) if by_title else {}
    matches: list[_Match] = []
    for message in messages:
        await runtime.load.yield_if_due()
        first = firsts.get(post_ids[message.id])
        if first is None or (message.channel_id != channel_id and first.id not in threads):
            continue
        text = titles.get(first.id, "") if by_title else _public_text(message)
        if query.matches(message.id, None, text):
            matches.append(_Match(first, message))
    return matches


def _public_text(message: Message) -> str:
    """Return what a page shows. The index also has link previews, footers and mentioned IDs."""
    texts = [redact(part.text) for part in own_parts(message)]
    for file in own_files(message):
        texts += [file.title or file.filename, file.description or ""]
    return "\n".join(texts)
