"""Makes the local copies of Discord's messages and threads.

A copy gets a new ID. With Discord's, a late one would land above the read markers, unnoticed.
"""

from msgspec.structs import replace

from hearth.actions.imports import ledger
from hearth.actions.imports.authors import AuthorImporter
from hearth.actions.imports.bridge.link import ChannelLink
from hearth.actions.imports.bridge.rules import admit_author
from hearth.actions.imports.convert_messages import convert_page
from hearth.actions.imports.convert_structure import prepare_threads
from hearth.actions.imports.converter import ImportConverter
from hearth.actions.imports.job import locked_guild
from hearth.actions.messages.automod import screen_message, screen_texts
from hearth.actions.messages.create import store_message
from hearth.actions.messages.edit import send_edit
from hearth.actions.messages.files.attachments import attachment_rows
from hearth.actions.messages.render import (
    fetch_referenced,
    load_message,
    load_message_users,
    try_fetch_message,
)
from hearth.actions.messages.system_messages import find_by_step_nonce, step_nonce
from hearth.actions.threads.threads import announce_thread
from hearth.actions.threads.update import set_thread_flag
from hearth.core.errors import MISSING_PERMISSIONS, ApiError
from hearth.core.guilds.channels import FORUM_TYPES
from hearth.core.ids import created_ms
from hearth.core.imports.bridge.models import INBOUND, OUTBOUND, BridgePair, BridgeStream
from hearth.core.imports.bridge.payloads import add_poll_question, replace_mentions
from hearth.core.imports.foreign import (
    ForeignChannel,
    ForeignMessage,
    ForeignThreadState,
    ForeignUser,
)
from hearth.core.imports.messages import is_webhook_message
from hearth.core.imports.sanitize import as_dict, as_text
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.models import (
    CONTENT_FLAGS,
    Message,
    MessageFlag,
    MessageReference,
    MessageType,
)
from hearth.core.operations import SYSTEM
from hearth.core.threads.events import ThreadCreate
from hearth.core.threads.models import ThreadCount
from hearth.runtime.dispatch import dispatch
from hearth.runtime.scopes import ChannelScope

MAX_LIVE_DELAY_MS = 10_000
"""Later messages arrive in a burst that their author didn't cause, which isn't counted as spam."""

_BLANK = Message(id=0, channel_id=0, author_id=0, type=0, content="")
_EDITED_FIELDS = "content", "mentions", "moves", "embeds", "components", "attachments"


def remote_version(foreign: ForeignMessage) -> str:
    """Identify an edit. Removing a file or completing a deferred response sets no timestamp."""
    is_loading = foreign.flags & MessageFlag.LOADING
    return f"{foreign.edited_timestamp}/{len(foreign.attachments)}/{is_loading}"


# On a crash: docs/develop/side-effects.md lists the exception.
class Copier:
    """Writes into one channel. Its methods raise `ApiError` if Hearth's rules refuse the text."""

    def __init__(self, link: ChannelLink, authors: AuthorImporter) -> None:
        self._link, self._runtime, self._authors = link, link.runtime, authors

    async def create(self, stream: BridgeStream, foreign: ForeignMessage) -> None:
        """Post a message. Its nonce makes this safe to repeat, even if the copy was deleted."""
        link, runtime = self._link, self._runtime
        scope = await self._admit(stream.id, foreign)
        nonce = step_nonce(f"{link.row.import_id:x}/{foreign.id:x}")
        if await find_by_step_nonce(scope, nonce):
            return
        draft = await self._convert(scope, stream, foreign)
        delay_ms = max(created_ms(link.client.current_id()) - created_ms(foreign.id), 0)
        await screen_message(scope, draft, _BLANK if delay_ms > MAX_LIVE_DELAY_MS else None)
        (referenced,) = await fetch_referenced(runtime, [draft])
        if stale := await link.find_pair(foreign.id, remote=True):
            await runtime.write([], [stale])
        async with self._authors.apply_claims([draft]) as messages:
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
                await runtime.write([stream, self.pair(stream, id, foreign), page, *files])
                await store_message(scope, replace(message, id=id), referenced, None, nonce)
        link.status.lag_ms[link.id] = delay_ms

    async def edit(self, stream: BridgeStream, before: Message, foreign: ForeignMessage) -> None:
        """Apply an edit to a copy."""
        runtime, scope = self._runtime, await self._admit(stream.id, foreign)
        draft = await self._convert(scope, stream, foreign, before)
        await screen_message(scope, draft, before)
        async with self._authors.apply_claims([draft]) as messages:
            for message in messages:
                await load_message_users(runtime, [message])
                new = [file for file in message.attachments if file not in before.attachments]
                await runtime.write(attachment_rows(None, stream.id, before.author_id, new))
                before = await load_message(scope, before.id)
                kept_flags = before.flags & (~CONTENT_FLAGS | MessageFlag.SUPPRESS_EMBEDS)
                after = replace(
                    before,
                    **{name: getattr(message, name) for name in _EDITED_FIELDS},
                    author_id=before.author_id if before.by_webhook else message.author_id,
                    flags=kept_flags | message.flags & CONTENT_FLAGS,
                    edited_at_ms=runtime.wall_ms() if foreign.edited_timestamp else None,
                )
                await send_edit(scope, before, after)

    def pair(self, stream: BridgeStream, id: int, foreign: ForeignMessage) -> BridgePair:
        """Return the row that says which version of a message a copy shows."""
        pair = BridgePair(channel_id=self._link.id, id=id, stream_id=stream.id)
        return replace(pair, remote_id=foreign.id, version=remote_version(foreign))

    async def create_thread(self, thread: ForeignChannel, first: ForeignMessage) -> None:
        """Create a thread for its first message, or join it with one on the same message."""
        link, runtime = self._link, self._runtime
        id = source_id = await link.find_counterpart(link.id, thread.id, remote=True)
        source = await try_fetch_message(runtime, link.id, source_id)
        if source is None or await link.find_stream(id):
            id = runtime.make_id()
        elif await runtime.metadata.existing_channels([id]):
            await runtime.write(link.thread_rows(id, thread.id))
            return
        if first.id != thread.id:
            owner = ForeignUser(id=thread.owner_id or first.author.id)
            first = ForeignMessage(
                id=0, author=first.author if first.author.id == owner.id else owner
            )
        scope = await self._admit(link.id, first)
        await screen_texts(scope, scope.channel, thread.name)
        is_post = scope.channel.type in FORUM_TYPES
        if is_post and scope.snapshot.automod_rules:  # A blocked post must not leave its title.
            await screen_message(scope, replace(_BLANK, content=first.content), _BLANK)
        state = replace(
            thread.thread_metadata or ForeignThreadState(), archived=False, locked=False
        )
        owner_id = None if is_webhook_message(first) else first.author.id
        local = replace(thread, id=id, owner_id=owner_id, thread_metadata=state)
        converter = ImportConverter(runtime, link.client, link.guild_id)
        build_change = await prepare_threads(converter, [local], self._authors.resolve)
        async with locked_guild(runtime, link.guild_id) as aggregate:
            change = build_change(await link.load_snapshot())
            events = [ThreadCreate(id) for row in change.save if isinstance(row, ThreadCount)]
            rows = [*change.beside, *link.thread_rows(id, thread.id)]
            await runtime.commit(aggregate, change.save, [], events, rows)
        if id == source_id:
            await set_thread_flag(scope, link.id, id, has_thread=True)
        elif not is_post:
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

    async def _admit(self, channel_id: int, foreign: ForeignMessage) -> ChannelScope:
        author_id = foreign.webhook_id or 0
        if not is_webhook_message(foreign):
            author_id = (await self._authors.resolve([foreign.author])).ids[foreign.author.id]
        if await self._runtime.metadata.get_erased_author_ids(self._link.guild_id, [author_id]):
            raise ApiError(MISSING_PERMISSIONS)
        return await admit_author(self._link, channel_id, author_id)

    async def _convert(
        self,
        scope: ChannelScope,
        stream: BridgeStream,
        foreign: ForeignMessage,
        before: Message = _BLANK,
    ) -> Message:
        link, runtime, reference = self._link, self._runtime, foreign.message_reference
        replied = None
        if reference and reference.message_id and foreign.type == MessageType.REPLY:
            replied_id = await link.find_counterpart(stream.id, reference.message_id, remote=True)
            replied = await try_fetch_message(runtime, stream.id, replied_id)
            reference = replace(reference, channel_id=stream.id, message_id=replied_id)
        threads = await link.map_thread_mentions(foreign.content, remote=True)
        question = as_text(as_dict(as_dict(foreign.poll).get("question")).get("text"))
        portable = replace(
            foreign,
            content=add_poll_question(replace_mentions(foreign.content, threads), question),
            id=before.id or runtime.make_id(),
            flags=foreign.flags & ~MessageFlag.CROSSPOSTED,
            message_reference=reference,
            mention_everyone=False,
            mention_roles=(),
            mentions=[user for user in foreign.mentions if user.id != link.row.webhook_id],
            embeds=[embed for embed in foreign.embeds if embed.get("type", "rich") == "rich"],
            message_snapshots=(),
            poll=None,
            reactions=(),
            tts=False,
        )
        converter = ImportConverter(runtime, link.client, link.guild_id)
        converter.own_emoji_ids = {*link.imported_parts}
        page = await convert_page(converter, scope.channel, [portable], self._authors.resolve)
        if is_empty := not page.messages:
            portable = replace(portable, content="…")
            page = await convert_page(converter, scope.channel, [portable], self._authors.resolve)
        if not page.messages:
            raise ApiError(MISSING_PERMISSIONS)
        if assets := [row for row in page.rows if isinstance(row, Asset)]:
            await runtime.write(assets)
        message = runtime.link_signer().strip_expired(page.messages[0])
        if len(message.attachments) < len(foreign.attachments):  # A second download can fail.
            listed = {key for f in foreign.attachments for key in (f.id, (f.filename, f.size))}
            kept = (
                file
                for file in before.attachments
                if listed & {file.id, (file.filename, file.size)}
                and all(file.blob != other.blob for other in message.attachments)
            )
            message = replace(message, attachments=(*message.attachments, *kept))
        omitted = {
            "Poll": foreign.poll,
            "Forwarded message": foreign.message_snapshots,
            "File": len(message.attachments) < len(foreign.attachments),
            "Full message": is_empty or foreign.parts_left_out,
        }
        content, mentions = "" if is_empty else message.content, message.mentions
        if label := next((label for label, applies in omitted.items() if applies), None):
            url = f"{link.client.url}/channels/{link.guild_id}/{stream.remote_id}/{foreign.id}"
            content = f"{content}\n-# {label} on Discord: <{url}>".strip()
        # On Discord, the reply went to a webhook, which can't be pinged.
        if replied and replied.bridge == OUTBOUND and not replied.by_webhook:
            mentions = tuple(dict.fromkeys((*mentions, replied.author_id)))
        return replace(message, content=content, mentions=mentions, bridge=INBOUND)
