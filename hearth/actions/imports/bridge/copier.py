"""Makes the local copies of Discord's messages and threads.

A copy gets a new ID. With Discord's, a late one would land above the read markers, unnoticed.
"""

import asyncio
import logging
from collections.abc import Awaitable, Sequence
from typing import TypeVar

from msgspec.structs import replace

from hearth.actions.imports import ledger
from hearth.actions.imports.authors import AuthorImporter
from hearth.actions.imports.bridge.conversion import COPY_FLAGS, MessageConverter
from hearth.actions.imports.bridge.link import CONTENT_ERRORS, ChannelLink
from hearth.actions.imports.bridge.rules import InboundScope, open_scope, require_unsanctioned
from hearth.actions.imports.convert_messages import convert_page
from hearth.actions.imports.convert_structure import prepare_threads
from hearth.actions.imports.job import ImportJob, locked_guild
from hearth.actions.messages.automod import screen_message, screen_texts
from hearth.actions.messages.automod_actions import ViolationLocation, execute_actions
from hearth.actions.messages.create import store_message
from hearth.actions.messages.edit import send_edit
from hearth.actions.messages.files.attachments import attachment_rows
from hearth.actions.messages.polls.create import schedule_poll_end
from hearth.actions.messages.render import (
    fetch_referenced,
    load_message,
    load_message_users,
    try_fetch_message,
)
from hearth.actions.messages.system_messages import find_by_step_nonce, step_nonce
from hearth.actions.threads.purge import change_thread
from hearth.actions.threads.threads import announce_thread
from hearth.actions.threads.update import set_thread_flag
from hearth.core.errors import MESSAGE_BLOCKED, MISSING_PERMISSIONS, TITLE_BLOCKED, ApiError
from hearth.core.guilds.channels import FORUM_TYPES, Channel, ChannelType
from hearth.core.ids import raw_ms
from hearth.core.imports.bridge.models import (
    INBOUND,
    BridgePair,
    BridgeStream,
    digest_title,
)
from hearth.core.imports.foreign import (
    ForeignChannel,
    ForeignMessage,
    ForeignThreadState,
    ForeignUser,
)
from hearth.core.imports.messages import is_webhook_message
from hearth.core.imports.sanitize import LossTracker, as_timestamp_ms
from hearth.core.messages.erasure.models import DELETED_NAME
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.log import EntryExistsError, EntryLimitError, EntryNotFoundError
from hearth.core.messages.models import (
    CONTENT_FLAGS,
    USER_MESSAGE_TYPES,
    Message,
    MessageFlag,
    MessageReference,
    MessageType,
)
from hearth.core.operations import SYSTEM
from hearth.core.threads.events import ThreadCreate
from hearth.core.threads.models import ThreadCount
from hearth.runtime.dispatch import dispatch

logger = logging.getLogger(__name__)

T = TypeVar("T")

REFUSED_EMOJI = "🚫"

MAX_LIVE_DELAY_MS = 10_000
"""Later messages arrive in a burst that their author didn't cause, which isn't counted as spam."""

_VERDICTS = MESSAGE_BLOCKED, TITLE_BLOCKED, MISSING_PERMISSIONS
"""The errors of AutoMod, and of a sanction or an erasure. No other error rejects a text."""

_BLANK = Message(id=0, channel_id=0, author_id=0, type=0, content="")
_EDITED_FIELDS = "content", "mentions", "moves", "embeds", "components", "attachments", "forward"


# On a crash: docs/develop/side-effects.md lists the exception.
class Copier:
    """Writes into one channel. Its methods raise `ApiError` if Hearth's rules refuse the text."""

    def __init__(self, job: ImportJob, link: ChannelLink, authors: AuthorImporter) -> None:
        self._job, self._link, self._runtime, self.authors = job, link, link.runtime, authors
        self.converter = MessageConverter(link, authors)

    async def create(self, stream: BridgeStream, foreign: ForeignMessage) -> str:
        """Post a message, and return its version. Its nonce makes this safe to repeat."""
        link, runtime = self._link, self._runtime
        scope = await self._open(stream.id, foreign)
        nonce = step_nonce(f"{link.row.import_id:x}/{foreign.id:x}")
        if await find_by_step_nonce(scope, nonce):
            return self.converter.version(foreign)
        await self._admit(scope, foreign)
        draft, version, losses = await self.converter.convert(
            scope.channel, stream, foreign, _BLANK
        )
        delay_ms = max(raw_ms(link.client.current_id()) - raw_ms(foreign.id), 0)
        is_counted = delay_ms <= MAX_LIVE_DELAY_MS and draft.type in USER_MESSAGE_TYPES
        await screen_message(scope, draft, None if is_counted else _BLANK)
        (referenced,) = await fetch_referenced(runtime, [draft])
        await runtime.write([], await link.list_pairs(foreign.id))
        async with self.authors.apply_claims([draft]) as messages:
            for message in messages:
                await load_message_users(runtime, [message, referenced])
                id = stream.id if foreign.id == stream.remote_id else runtime.make_id()
                if message.type == MessageType.THREAD_STARTER_MESSAGE and not stream.last_id:
                    counts = await runtime.metadata.thread_counts([stream.id])
                    await runtime.write(
                        [replace(c, starter_id=id) for c in counts if not c.last_id]
                    )
                files = attachment_rows(None, stream.id, message.author_id, message.attachments)
                page = ledger.build_page(stream.id, [foreign.id])
                await runtime.write([stream, self.pair(stream, id, foreign, version), page, *files])
                await store_message(scope, replace(message, id=id), referenced, None, nonce)
        link.status.lag_ms[link.id] = delay_ms
        if losses:
            await self._job.save(losses=losses)
        return version

    async def edit(
        self, stream: BridgeStream, before: Message, foreign: ForeignMessage, *, has_new_text: bool
    ) -> str:
        """Apply an edit to a copy, and return its version. Only new text needs a good standing."""
        runtime, scope = self._runtime, await self._open(stream.id, foreign)
        if has_new_text:
            await self._admit(scope, foreign)
        draft, version, _ = await self.converter.convert(scope.channel, stream, foreign, before)
        await screen_message(scope, draft, before)
        async with self.authors.apply_claims([draft]) as messages:
            for message in messages:
                await load_message_users(runtime, [message])
                new = [file for file in message.attachments if file not in before.attachments]
                await runtime.write(attachment_rows(None, stream.id, before.author_id, new))
                if message.poll and message.poll.counts is None and before.poll is None:
                    await schedule_poll_end(runtime, message, message.poll.ends_at_ms)
                before = await load_message(scope, before.id)
                followed = CONTENT_FLAGS | COPY_FLAGS
                kept_flags = before.flags & (~followed | MessageFlag.SUPPRESS_EMBEDS)
                is_retimed = has_new_text and foreign.edited_timestamp
                after = replace(
                    before,
                    **{name: getattr(message, name) for name in _EDITED_FIELDS},
                    author_id=before.author_id if before.by_webhook else message.author_id,
                    reference=before.reference or message.reference,
                    poll=before.poll or message.poll,
                    flags=kept_flags | message.flags & followed,
                    edited_at_ms=runtime.wall_ms() if is_retimed else before.edited_at_ms,
                )
                await send_edit(scope, before, after)
        return version

    async def screen(self, foreign: ForeignMessage, message: Message) -> InboundScope:
        """Apply the rules to a message that the import has converted, and is about to store."""
        scope = await self._open(message.channel_id, foreign)
        await self._admit(scope, foreign)
        await screen_message(scope, message, _BLANK)
        location = ViolationLocation(scope.channel, message.id)
        await execute_actions(scope, scope.caller.user_id, scope.automod_matches, location)
        return scope

    def pair(
        self, stream: BridgeStream, id: int, foreign: ForeignMessage, version: str
    ) -> BridgePair:
        """Return the row that says which version of a message a copy shows."""
        pair = BridgePair(channel_id=self._link.id, id=id, stream_id=stream.id)
        return replace(pair, remote_id=foreign.id, version=version)

    async def add_marks(self, channel: Channel, id: int, foreign: ForeignMessage) -> None:
        """Give a local message the reactions, votes and pin of its counterpart."""
        link, runtime = self._link, self._runtime
        # The converter needs a message, but nothing of it may be downloaded again.
        bare = ForeignMessage(
            id=id,
            author=ForeignUser(id=link.client.bot_id),
            webhook_id=link.row.webhook_id,
            content="…",
            reactions=foreign.reactions,
            emojis=foreign.emojis,
            poll=foreign.poll,
            voters=foreign.voters,
            pinned=foreign.pinned,
            pinned_at=foreign.pinned_at,
        )
        page = await convert_page(
            self.converter.open_import(), channel, [bare], self.authors.resolve
        )
        await runtime.write([row for row in page.rows if isinstance(row, Asset)])
        excluded = await self.find_excluded([mark.user_id for mark in page.marks if mark.user_id])
        aggregate = await runtime.load_aggregate(link.guild_id)
        marks = (mark for mark in page.marks if mark.user_id not in excluded)
        appended = [runtime.append(aggregate, mark) for mark in marks]
        for error in await asyncio.gather(*appended, return_exceptions=True):
            is_moot = isinstance(error, EntryExistsError | EntryNotFoundError | EntryLimitError)
            if error is not None and not is_moot:
                raise error

    async def find_excluded(self, author_ids: Sequence[int]) -> set[int]:
        """Return the bridge's bot, and the authors who are banned in Hearth."""
        link, metadata = self._link, self._runtime.metadata
        claims = await metadata.get_claims(link.guild_id, author_ids)
        user_ids = {id: id for id in author_ids} | {c.author_id: c.user_id for c in claims}
        bans = await metadata.bans_for_users(link.guild_id, [*user_ids, *user_ids.values()])
        banned = {ban.user_id for ban in bans}
        authors = await metadata.get_authors(link.guild_id, author_ids)
        bots = {author.id for author in authors if author.foreign_id == link.client.bot_id}
        return bots | {id for id, user_id in user_ids.items() if banned & {id, user_id}}

    # Threads

    async def create_thread(self, thread: ForeignChannel, first: ForeignMessage | None) -> None:
        """Create a thread for its first message, or join it with one on the same message."""
        link, runtime = self._link, self._runtime
        id = await link.find_counterpart(link.id, thread.id, remote=True)
        is_private = thread.type == ChannelType.PRIVATE_THREAD
        source = None if is_private else await try_fetch_message(runtime, link.id, id)
        if source is None or await link.find_stream(id):
            id = runtime.make_id()
        elif await runtime.metadata.existing_channels([id]):
            await runtime.write(link.thread_rows(id, thread.id, digest_title(thread.name)))
            return
        if first is None or first.id != thread.id:
            owner = ForeignUser(id=thread.owner_id or (first.author.id if first else 0))
            is_by_owner = first is not None and first.author.id == owner.id
            first = replace(first, content="") if first and is_by_owner else _by(owner)
        state = thread.thread_metadata
        started_ms = as_timestamp_ms(state.create_timestamp) if state and source else None
        if (started_ms or raw_ms(thread.id)) <= raw_ms(link.row.skipped_id):
            scope = await self._open(link.id, first)  # The owner has dropped its title too.
            await self._store_thread(scope, id, thread, first, DELETED_NAME)
            return
        scope = await self.screen_title(thread, first)
        if scope.channel.type in FORUM_TYPES and scope.snapshot.automod_rules:
            # A blocked post must not leave its title.
            await screen_message(scope, replace(_BLANK, content=first.content), _BLANK)
        await self._store_thread(scope, id, thread, first, thread.name)

    async def create_untitled_thread(
        self, stream: BridgeStream, thread: ForeignChannel, reply: ForeignMessage
    ) -> None:
        """Create a thread whose start didn't cross, so that its replies can."""
        link = self._link
        scope = await self._open(link.id, reply)
        await self._admit(scope, reply)
        start = await link.find_pair(thread.id, remote=True)
        is_notice = scope.channel.type in FORUM_TYPES and start and start.outbound
        name = thread.name if is_notice else DELETED_NAME
        await self._store_thread(scope, stream.id, thread, reply, name)

    async def rename_thread(self, stream: BridgeStream, thread: ForeignChannel) -> bool:
        """Apply a rename, or else remove the old title, which the rename may retract.

        Return False after a failed check, or a sanction of the thread's owner, which may end.
        """
        name, is_settled = LossTracker().clean_name(thread.name, 100, "thread"), True
        try:
            await self.screen_title(thread, _by(ForeignUser(id=thread.owner_id or 0)))
        except ApiError as error:
            if not await _is_verdict(self._link, error):
                return False
            name, is_settled = DELETED_NAME, error.error is not MISSING_PERMISSIONS
        async with locked_guild(self._runtime, self._link.guild_id):
            await change_thread(await self._link.system_scope(), stream.id, name=name)
        return is_settled

    async def screen_title(self, thread: ForeignChannel, start: ForeignMessage) -> InboundScope:
        """Apply the rules to a title. `start` says who wrote it, and when."""
        scope = await self._open(self._link.id, start)
        await self._admit(scope, start)
        place = scope.channel
        if thread.type == ChannelType.PRIVATE_THREAD:  # An alert must not quote its title.
            place = replace(place, id=thread.id, type=thread.type, parent_id=place.id)
        await screen_texts(scope, place, thread.name)
        return scope

    async def _store_thread(
        self, scope: InboundScope, id: int, thread: ForeignChannel, first: ForeignMessage, name: str
    ) -> None:
        link, runtime = self._link, self._runtime
        state = replace(
            thread.thread_metadata or ForeignThreadState(), archived=False, locked=False
        )
        owner_id = None if is_webhook_message(first) else first.author.id
        local = replace(thread, id=id, name=name, owner_id=owner_id, thread_metadata=state)
        build_change = await prepare_threads(
            self.converter.open_import(), [local], self.authors.resolve
        )
        async with locked_guild(runtime, link.guild_id) as aggregate:
            change = build_change(await link.load_snapshot())
            events = [ThreadCreate(id) for row in change.save if isinstance(row, ThreadCount)]
            rows = [*change.beside, *link.thread_rows(id, thread.id, digest_title(thread.name))]
            await runtime.commit(aggregate, save=change.save, events=events, store_only=rows)
        if thread.type == ChannelType.PRIVATE_THREAD:
            await self.authors.import_access([local])
        elif await try_fetch_message(runtime, link.id, id):
            await set_thread_flag(scope, link.id, id, has_thread=True)
        elif scope.channel.type not in FORUM_TYPES:
            notice = replace(
                _BLANK,
                channel_id=link.id,
                author_id=scope.caller.user_id,
                type=MessageType.THREAD_CREATED,
                reference=MessageReference(id, 0, link.guild_id),
                bridge=INBOUND,
            )
            params = {"channel_id": id}
            await dispatch(runtime, announce_thread, SYSTEM, params, notice)

    # Authors

    async def _resolve_author(self, foreign: ForeignMessage) -> int:
        if is_webhook_message(foreign):
            return foreign.webhook_id or 0
        return (await self.authors.resolve([foreign.author])).ids[foreign.author.id]

    async def _open(self, channel_id: int, foreign: ForeignMessage) -> InboundScope:
        author_id = await self._resolve_author(foreign)
        if await self._runtime.metadata.get_erased_author_ids(self._link.guild_id, [author_id]):
            raise ApiError(MISSING_PERMISSIONS)
        return await open_scope(self._link, channel_id, author_id, self._written_ms(foreign))

    async def _admit(self, scope: InboundScope, foreign: ForeignMessage) -> None:
        author_id = await self._resolve_author(foreign)
        await require_unsanctioned(self._link, scope, author_id, self._written_ms(foreign))

    def _written_ms(self, foreign: ForeignMessage) -> int:
        if not foreign.id:  # A title has no time of its own.
            return self._runtime.wall_ms()
        remote_ms = as_timestamp_ms(foreign.edited_timestamp) or raw_ms(foreign.id)
        now_ms = raw_ms(self._link.client.current_id())
        return self._runtime.wall_ms() - max(now_ms - remote_ms, 0)


def _by(author: ForeignUser) -> ForeignMessage:
    return ForeignMessage(id=0, author=author)


class RefusedError(Exception):
    """Hearth's rules refuse a text."""

    def __init__(self, *, is_blocked: bool = False) -> None:
        super().__init__()
        self.is_blocked = is_blocked
        """Whether AutoMod objects to the text itself, whoever wrote it."""


async def _is_verdict(link: ChannelLink, error: ApiError) -> bool:
    """Return whether moderation has rejected a text. Raise for an outage or a deleted channel."""
    if error.error.status >= 429:
        raise error
    await link.load_snapshot()
    if any(error.error is verdict for verdict in _VERDICTS):
        return True
    logger.warning("bridge failed to copy a text channel=%d reason=%s", link.id, error.error.text)
    return False


async def attempt(link: ChannelLink, write: Awaitable[T]) -> T | None:
    """Return the result of a `Copier` method, or None if it failed. Raises `RefusedError`."""
    try:
        return await write
    except ApiError as exc:
        if not await _is_verdict(link, exc):
            return None
        raise RefusedError(is_blocked=exc.error is MESSAGE_BLOCKED) from exc
    except CONTENT_ERRORS:
        logger.exception("bridge failed to copy a message")
        return None
