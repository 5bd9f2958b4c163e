"""Derives from the message log who has replied to a forum post, and whether its answer exists.

Every way to delete, restore, move or import a message passes through the journal, so none of them
needs to know about answers. Callers hold `runtime.mentions.lock`, which guards thread counters.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence

from msgspec.structs import replace

from hearth.actions.messages.consumers.journal import MessageKey, iter_messages
from hearth.actions.messages.render import decode_messages
from hearth.core.messages.models import Message
from hearth.core.threads.answers import is_reply, with_replies
from hearth.core.threads.models import ThreadCount
from hearth.runtime.runtime import Runtime

_PAGE_SIZE = 50

MAX_SCANNED_REPLIES = 500
"""A bot's log has one author and no end, and logins wait for the scan."""


async def summarize_posts(
    runtime: Runtime, counts: Sequence[ThreadCount], changed: Collection[MessageKey] = ()
) -> list[ThreadCount]:
    """Return the counters of posts with current summaries, given the messages that changed."""
    if not counts:
        return []
    post_ids = {count.thread_id for count in counts}
    answer_ids, linked_ids = await runtime.metadata.post_answers(post_ids)
    changed_keys = {key for key in changed if key[0] in post_ids}
    replies = defaultdict[int, dict[int, Message]](dict)
    async for messages in iter_messages(runtime, sorted({*changed_keys, *answer_ids.items()})):
        for reply in filter(is_reply, messages):
            replies[reply.channel_id][reply.id] = reply
    summaries: list[ThreadCount] = []
    for count in counts:
        post_id = count.thread_id
        if _is_outdated(count, changed_keys, replies[post_id]):
            summary = await _scan_replies(runtime, count)
        else:
            summary = with_replies(count, replies[post_id].values())
        solved = post_id in linked_ids or answer_ids.get(post_id) in replies[post_id]
        summaries.append(replace(summary, solved=solved))
    return summaries


def _is_outdated(
    count: ThreadCount, changed: Collection[MessageKey], replies: Mapping[int, Message]
) -> bool:
    """Return whether a reply that the summary relies on may be gone, or have another author."""
    if not count.is_summarized or _lost_other_reply(count, changed, replies):
        return True
    if (count.thread_id, count.last_reply_id) not in changed:
        return False
    last = replies.get(count.last_reply_id)
    return last is None or last.author_id != count.last_author_id


def _lost_other_reply(
    count: ThreadCount, changed: Collection[MessageKey], replies: Mapping[int, Message]
) -> bool:
    if (count.thread_id, count.other_reply_id) not in changed:
        return False
    other = replies.get(count.other_reply_id)
    return other is None or other.author_id == count.last_author_id


async def _scan_replies(runtime: Runtime, count: ThreadCount) -> ThreadCount:
    """Read a post from its end, until two authors have replied."""
    known_ids = count.last_reply_id, count.other_reply_id
    count = replace(count, is_summarized=True, last_reply_id=0, last_author_id=0, other_reply_id=0)
    before: int | None = None
    for _ in range(0, MAX_SCANNED_REPLIES, _PAGE_SIZE):
        await runtime.load.yield_if_due(low_priority=False)
        records = await runtime.log.page(count.thread_id, _PAGE_SIZE, before=before)
        messages = decode_messages(records)
        count = with_replies(count, messages)
        if count.other_reply_id or len(records) < _PAGE_SIZE or not messages:
            return count
        before = messages[-1].id
    known = await runtime.log.fetch([(count.thread_id, id) for id in known_ids if id])
    return with_replies(count, decode_messages(known))
