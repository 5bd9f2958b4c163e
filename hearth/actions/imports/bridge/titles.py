"""Starts threads on Discord, and makes their titles follow the originals in Hearth."""

from contextlib import suppress

from msgspec.structs import replace

from hearth.actions.imports.bridge.drafts import WithheldError
from hearth.actions.imports.bridge.link import BlockedError, ChannelLink, ignoring_deleted
from hearth.actions.imports.bridge.rules import remote_permissions
from hearth.actions.messages.bridge import has_consent
from hearth.core.guilds.channels import FORUM_TYPES, Channel
from hearth.core.ids import MAX_ID, created_ms
from hearth.core.imports.bridge.audience import bridged_since
from hearth.core.imports.bridge.models import BridgeStream, BridgeTitle, digest_title
from hearth.core.imports.bridge.payloads import NEUTRAL_TITLE
from hearth.core.imports.bridge.ports import MIN_FULL_PAGE, UNKNOWN_CHANNEL, RemoteAccess
from hearth.core.imports.ports import DiscordRejectedError, ImportSourceError
from hearth.core.messages.erasure.models import DELETED_NAME
from hearth.core.permissions import P

_FAILURES = BlockedError, DiscordRejectedError, ImportSourceError


async def open_thread(
    link: ChannelLink, access: RemoteAccess, thread: Channel, *, is_post: bool
) -> BridgeStream | None:
    """Start a remote thread, unless a forum post's message does so. Its title needs consent."""
    if not await _has_title_consent(link, thread):
        raise WithheldError("no_thread")
    if is_post:
        return None
    bits = await remote_permissions(link, access, thread.owner_id or 0) & access.permissions
    if access.channel.type in FORUM_TYPES or not bits & P.CREATE_PUBLIC_THREADS:
        raise WithheldError("no_thread")
    source_id = await link.find_counterpart(link.id, thread.id)
    if source_id and len(await link.list_pairs(source_id)) > 1:
        source_id = 0  # A combined post can't have a thread for each of its messages.
    name = NEUTRAL_TITLE if await _may_quote_withheld(link, thread) else thread.name
    remote_id = await link.client.start_thread(access.channel, name, source_id)
    if (taken := await link.find_stream(remote_id, remote=True)) and taken.id != thread.id:
        raise WithheldError("no_thread")
    is_ours = (await link.client.get_thread(remote_id)).owner_id == link.client.bot_id
    digest = digest_title(thread.name) if is_ours else ""
    await link.runtime.write(link.thread_rows(thread.id, remote_id, digest, outbound=is_ours))
    return await link.find_stream(thread.id)


async def _has_title_consent(link: ChannelLink, thread: Channel) -> bool:
    """Return whether a title was written for the audience that Discord has now."""
    written_ms, owner_id = thread.bridged_title_ms, thread.owner_id or 0
    if written_ms is None:  # An earlier version has stored the thread.
        since_id = bridged_since(await link.load_snapshot(), thread) or MAX_ID
        started_ms = thread.created_at_ms or 0
        written_ms = started_ms if started_ms >= created_ms(since_id) else 0
    if written_ms < created_ms(link.row.withheld_id):
        return False
    writer_ids = owner_id, thread.renamed_by or owner_id
    return await has_consent(link.runtime, link.guild_id, writer_ids, written_ms)


async def _may_quote_withheld(link: ChannelLink, thread: Channel) -> bool:
    """Return whether a thread starts from a message that didn't cross. Titles often quote it."""
    if thread.renamed_by or await link.find_counterpart(link.id, thread.id):
        return False
    counts = await link.runtime.metadata.thread_counts([thread.id])
    return any(count.starter_id not in (0, thread.id) for count in counts)


async def send_titles(link: ChannelLink) -> int:
    """Rename or delete the threads whose originals have changed. Return how many have failed."""
    metadata, failures = link.runtime.metadata, 0
    for stream in await metadata.list_untitled_streams(link.id):
        with suppress(*_FAILURES):
            await _record_side(link, stream)
    titles = await metadata.list_outbound_titles(link.id)
    threads = await metadata.threads(link.guild_id, [title.id for title in titles])
    await link.load_snapshot()  # The threads of a deleted channel keep their copies.
    channels = {thread.channel.id: thread.channel for thread in threads}
    for title in titles:
        thread = channels.get(title.id)
        digest = digest_title(thread.name if thread else DELETED_NAME)
        if digest == title.digest or await link.is_lost_thread(title.id):
            continue
        try:  # Discord allows only two renames in ten minutes, and may demand two factors.
            await ignoring_deleted(_send_title(link, title, thread))
        except _FAILURES:
            failures += 1
        else:
            await link.runtime.write([replace(title, digest=digest)])
    return failures


async def keep_earlier_copies(link: ChannelLink) -> None:
    """Spare the copies of threads that were deleted after an earlier bridge had finished."""
    metadata = link.runtime.metadata
    pairs = await metadata.list_orphaned_pairs(link.id)
    titles = await metadata.list_outbound_titles(link.id)
    threads = await metadata.threads(link.guild_id, [title.id for title in titles])
    kept_ids = {thread.channel.id for thread in threads}
    digest = digest_title(DELETED_NAME)
    await link.runtime.write(
        [
            *(replace(pair, removed=True, version="") for pair in pairs),
            *(replace(title, digest=digest) for title in titles if title.id not in kept_ids),
        ]
    )


async def _record_side(link: ChannelLink, stream: BridgeStream) -> None:
    title = BridgeTitle(id=stream.id, channel_id=link.id, outbound=False, digest="")
    try:
        thread = await link.client.get_thread(stream.remote_id)
        title = replace(title, outbound=thread.owner_id == link.client.bot_id)
    except DiscordRejectedError as denied:
        if denied.code != UNKNOWN_CHANNEL:
            raise
    await link.runtime.write([title])


async def _send_title(link: ChannelLink, title: BridgeTitle, thread: Channel | None) -> None:
    stream = await link.find_stream(title.id)
    assert stream is not None
    if thread is None:
        name = DELETED_NAME if await _has_replies(link, stream) else None
    elif thread.name == DELETED_NAME:
        name = DELETED_NAME
    elif not title.digest:
        return  # An earlier version has sent this title.
    else:  # A rename may retract something, so the old title goes in any case.
        name = thread.name if await _may_cross(link, thread) else NEUTRAL_TITLE
    await link.client.rename_thread(stream.remote_id, name)


async def _has_replies(link: ChannelLink, stream: BridgeStream) -> bool:
    """Return whether deleting a remote thread might delete more than the bridge's own copies."""
    if not (await link.fetch_access()).permissions & P.READ_MESSAGE_HISTORY:
        return True
    page = await link.client.read_page(stream.remote_id)
    for message in page:
        pair = await link.find_pair(message.id, remote=True)
        if message.author.id != link.client.bot_id and not (pair and pair.outbound):
            return True
    return len(page) >= MIN_FULL_PAGE


async def _may_cross(link: ChannelLink, thread: Channel) -> bool:
    if await _may_quote_withheld(link, thread) or not await _has_title_consent(link, thread):
        return False
    if (access := await link.verify()) is None:
        raise BlockedError("paused")  # Disconnecting withdraws the consent instead.
    bits = await remote_permissions(link, access, thread.renamed_by or thread.owner_id or 0)
    return bool(bits & P.SEND_MESSAGES_IN_THREADS)
