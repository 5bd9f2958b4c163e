"""Makes local copies follow the edits, renames and deletions of their originals on Discord."""

from collections.abc import Collection, Iterable
from contextlib import suppress

from msgspec.structs import replace

from hearth.actions.imports import ledger
from hearth.actions.imports.bridge.conversion import INCOMPLETE
from hearth.actions.imports.bridge.copier import REFUSED_EMOJI, Copier, RefusedError, attempt
from hearth.actions.imports.bridge.link import ChannelLink
from hearth.actions.imports.bridge.postponed import ChangeKind, PostponedChanges
from hearth.actions.imports.bridge.rules import list_local_changes
from hearth.actions.imports.job import locked_guild
from hearth.actions.messages.bulk_delete import PAGE_SIZE, delete_with_undo
from hearth.actions.messages.lost import delete_if_lost
from hearth.actions.messages.render import try_fetch_message
from hearth.actions.threads.purge import ThreadSweep, change_thread, sweep_thread
from hearth.core.batches import batched
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.events import ChannelUpdate
from hearth.core.ids import MAX_ID, raw_ms
from hearth.core.imports.bridge.models import (
    OFF,
    SENT_MARKS,
    BridgeStream,
    BridgeTitle,
    digest_title,
)
from hearth.core.imports.bridge.ports import (
    UNKNOWN_CHANNEL,
)
from hearth.core.imports.claims.models import FormerAccess
from hearth.core.imports.foreign import ForeignChannel, ForeignMessage, ForeignUser
from hearth.core.imports.ports import DiscordRejectedError
from hearth.core.imports.sanitize import LossTracker, as_timestamp_ms
from hearth.core.imports.structure import build_tag
from hearth.core.messages.erasure.models import DELETED_NAME
from hearth.core.messages.models import USER_MESSAGE_TYPES, Message, MessageFlag
from hearth.core.operations import SYSTEM
from hearth.core.threads.events import ThreadMembersUpdate
from hearth.core.threads.forums import MAX_TAGS
from hearth.runtime.dispatch import dispatch

REFUSED = "/refused"
"""Ends the version of a copy whose last edit didn't cross."""

DROPPED = f"{REFUSED}/dropped"

DROPPED_TEXT = "-# Edited on Discord while the bridge was paused"
REFUSED_TEXT = "-# Edited on Discord, but the new text wasn't accepted"

_TAG = "tag"
"""The ledger's kind for tags that the bridge has added."""


# On a crash: a job repeats the step.
class Follower:
    """Changes the copies in one channel and its threads."""

    def __init__(self, link: ChannelLink, copier: Copier) -> None:
        self._link, self._copier, self._client = link, copier, link.client
        self._leavers: set[int] = set()
        self._postponed = PostponedChanges(link)

    async def apply_postponed(self, *, has_gap: bool) -> None:
        """Apply the changes that have waited for `hearth admin confirm-data`."""
        await self._postponed.apply(self._repeat, has_gap=has_gap)

    async def _repeat(self, kind: ChangeKind, stream: BridgeStream, remote_id: int) -> None:
        if kind == "deletion":
            await self.delete(stream, [remote_id])
        elif kind == "edit":
            await self.compare(stream, remote_id)
        else:
            await self.compare_page(stream, MAX_ID, floor_id=MAX_ID)

    async def compare_page(self, stream: BridgeStream, before: int, floor_id: int) -> int:
        """Compare the messages below an ID, down to `floor_id`. Return the lowest that was read."""
        link, runtime = self._link, self._link.runtime
        try:
            page = await self._client.read_page(
                stream.remote_id, before=0 if before == MAX_ID else before
            )
        except DiscordRejectedError as denied:
            if denied.code != UNKNOWN_CHANNEL or stream.id == link.id:
                raise
            await link.fetch_access()  # Raises if the whole channel is gone, whose history stays.
            ids = await ledger.load_imported_message_ids(runtime, stream.id, 0, MAX_ID)
            async with self._postponed.if_unconfirmed("thread", stream, [stream.remote_id]):
                await self._delete(stream, ids)
                await self._remove_thread(stream)
            return 0
        if before == MAX_ID:
            await self.compare_thread(stream)
        by_id = {message.id: message for message in page}
        lowest = max(min(by_id, default=0), floor_id)
        for id in await ledger.load_imported_message_ids(runtime, stream.id, lowest, before):
            if lowest <= id < before:
                await runtime.load.yield_if_due()
                await self.compare(stream, id, by_id.get(id))
        return min(by_id, default=0)

    async def compare(
        self, stream: BridgeStream, remote_id: int, foreign: ForeignMessage | None = None
    ) -> None:
        """Make a copy follow its original. Only an event or an explicit error proves a deletion."""
        link = self._link
        pair = await link.find_pair(remote_id, remote=True)
        if (
            pair
            and foreign
            and (pair.outbound or pair.version == self._copier.converter.version(foreign))
        ):
            return
        id = pair.id if pair else await link.find_counterpart(stream.id, remote_id, remote=True)
        local = await try_fetch_message(link.runtime, stream.id, id)
        if local is None and not (id and link.runtime.log.is_lost(stream.id, id)):
            return
        if (pair and pair.removed) or self._keeps_imported(id, remote_id):
            return
        foreign = foreign or await self._client.read_message(stream.remote_id, remote_id)
        if foreign is None:
            await self.delete(stream, [remote_id])
        elif local and not (pair and pair.outbound) and local.type in USER_MESSAGE_TYPES:
            async with self._postponed.if_unconfirmed("edit", stream, [remote_id]):
                await self._edit(stream, local, foreign, pair.version if pair else None)

    async def _edit(
        self, stream: BridgeStream, local: Message, foreign: ForeignMessage, known: str | None
    ) -> None:
        """Apply a change. `known` is the version of the copy, unless the import has made it."""
        link, version = self._link, self._copier.converter.version(foreign)
        edited_ms = as_timestamp_ms(foreign.edited_timestamp) or 0
        has_new_text = edited_ms > (local.edited_at_ms or 0)
        if known is not None and not known.startswith(f"{foreign.edited_timestamp}/"):
            has_new_text = True
        elif known is not None and (known == version or REFUSED in known):
            return
        # A link preview or a poll's end must not undo what was done to the copy in Hearth.
        is_altered = local.edited_at_ms and not edited_ms
        is_altered = is_altered or (
            local.forward and local.flags & MessageFlag.SOURCE_MESSAGE_DELETED
        )
        is_stale = known not in (None, version) and not is_altered
        if not (has_new_text or is_stale) or not await link.verify():
            return
        is_dropped = has_new_text and edited_ms < raw_ms(link.row.skipped_id)
        try:
            if is_dropped:
                rest = _without_additions(local, foreign, DROPPED_TEXT)
                await attempt(link, self._copier.edit(stream, local, rest, has_new_text=False))
                version += DROPPED
            else:
                edit = self._copier.edit(stream, local, foreign, has_new_text=has_new_text)
                version = await attempt(link, edit) or version + INCOMPLETE
        except RefusedError as refusal:
            version += REFUSED
            # A sanction forbids changes, so it must not erase what was allowed.
            if has_new_text and refusal.is_blocked:
                rest = _without_additions(local, foreign, REFUSED_TEXT)
                with suppress(RefusedError):
                    await attempt(link, self._copier.edit(stream, local, rest, has_new_text=False))
            if not link.is_one_way:  # Nobody there was told what the reaction means.
                await self._client.react(stream.remote_id, foreign.id, REFUSED_EMOJI)
        await link.runtime.write([stream, self._copier.pair(stream, local.id, foreign, version)])

    async def delete(self, stream: BridgeStream, remote_ids: Collection[int]) -> None:
        """Delete the copies of deleted messages. An original in Hearth only gets a note."""
        async with self._postponed.if_unconfirmed("deletion", stream, remote_ids):
            await self._delete(stream, remote_ids)

    async def _delete(self, stream: BridgeStream, remote_ids: Iterable[int]) -> None:
        link, copies = self._link, list[Message]()
        for remote_id in remote_ids:
            pairs = await link.list_pairs(remote_id)
            ids = [pair.id for pair in pairs if not pair.removed]
            if not pairs:
                ids = [await link.find_counterpart(stream.id, remote_id, remote=True)]
            for id in filter(None, ids):
                local = await try_fetch_message(link.runtime, stream.id, id)
                if pairs and pairs[0].outbound:
                    if local and local.bridge in SENT_MARKS:
                        await link.report_failure(stream.id, id, "removed")
                elif local and not self._keeps_imported(id, remote_id):
                    copies.append(local)
                elif not self._keeps_imported(id, remote_id):
                    scope = await link.system_scope()
                    await delete_if_lost(link.runtime, scope.aggregate, stream.id, id)
        for batch in batched(copies, PAGE_SIZE):
            await delete_with_undo(await link.system_scope(), stream.id, batch, lambda _: None)

    def _keeps_imported(self, id: int, remote_id: int) -> bool:
        """Return whether something from the import is safe from a cleanup on Discord."""
        return id == remote_id and self._link.row.state == OFF

    # Threads

    async def compare_thread(self, stream: BridgeStream) -> None:
        """Make a thread's copy follow its title, lock and tags, and if private, its members."""
        link, local = self._link, await self._link.load_channel(stream.id)
        if local is None or not local.is_thread:
            return
        known = await link.runtime.metadata.get_bridge_title(stream.id)
        if known and known.outbound:
            return
        thread = await self._client.get_thread(stream.remote_id)
        if not await link.verify():
            return
        if thread.type == ChannelType.PRIVATE_THREAD:
            await self._follow_members(stream, thread)
        if known is None and stream.id != stream.remote_id:
            return  # The writer has yet to find out which side started it.
        await self._follow_settings(local, thread)
        digest = digest_title(thread.name)
        is_renamed = _is_renamed(local, known, thread.name)
        async with self._postponed.if_unconfirmed("thread", stream, [stream.remote_id]):
            if is_renamed and not await self._copier.rename_thread(stream, thread):
                digest = "refused"  # The next comparison tries again.
            title = BridgeTitle(id=stream.id, channel_id=link.id, outbound=False, digest=digest)
            if title != known:
                await link.runtime.write([stream, title])

    async def add_tags(self, forum: ForeignChannel) -> None:
        """Give a forum the tags that Discord has gained since the import, each only once."""
        link, runtime = self._link, self._link.runtime
        new = [tag for tag in forum.available_tags if link.row.import_id < tag.id <= MAX_ID]
        if not new:
            return
        async with locked_guild(runtime, link.guild_id) as aggregate:
            before = (await link.load_snapshot()).channels[link.id]
            ids = {tag.id for tag in before.available_tags}
            names = {tag.name for tag in before.available_tags}
            tags = (build_tag(tag, LossTracker()) for tag in new if tag.id not in ids)
            if not (missing := [tag for tag in tags if tag.name not in names]):
                return
            added_ids = (await ledger.load_imported_ids(runtime, link.guild_id)).get(_TAG, ())
            missing = [tag for tag in missing if tag.id not in added_ids]
            after = replace(before, available_tags=(*before.available_tags, *missing)[:MAX_TAGS])
            if after != before:
                rows = ledger.build_entries(link.guild_id, _TAG, [tag.id for tag in missing])
                await runtime.commit(
                    aggregate, save=[after], events=[ChannelUpdate(after)], store_only=rows
                )

    async def drop_renames(self) -> None:
        """Keep a dropped backlog's titles out. A rename has no time that would show it later."""
        link = self._link
        for remote_id, name in (await self._client.list_titles(link.id)).items():
            if (stream := await link.find_stream(remote_id, remote=True)) is None:
                continue
            known = await link.runtime.metadata.get_bridge_title(stream.id)
            is_copy = not known.outbound if known else stream.id == remote_id
            local = await link.load_channel(stream.id)
            if not (is_copy and local and _is_renamed(local, known, name)):
                continue
            async with locked_guild(link.runtime, link.guild_id):  # It may retract the old title.
                await change_thread(await link.system_scope(), stream.id, name=DELETED_NAME)
            digest = digest_title(name)
            title = BridgeTitle(id=stream.id, channel_id=link.id, outbound=False, digest=digest)
            await link.runtime.write([stream, title])

    async def _follow_members(self, stream: BridgeStream, thread: ForeignChannel) -> None:
        """Take a private thread away from those who were removed, and record who has joined."""
        link, runtime, authors = self._link, self._link.runtime, self._copier.authors
        await authors.import_access([replace(thread, id=stream.id)])
        members = await authors.resolve(ForeignUser(id=id) for id in thread.member_ids)
        former = await runtime.metadata.list_former_members(stream.id)
        absent = [row for row in former if row.author_id not in members.ids.values()]
        # An empty list is more likely one that the bot couldn't read.
        removed = [row for row in absent if thread.member_ids and await self._was_removed(row)]
        if not removed:
            return
        claims = await runtime.metadata.get_claims(link.guild_id, [r.author_id for r in removed])
        user_ids = {claim.user_id for claim in claims}
        async with locked_guild(runtime, link.guild_id) as aggregate:
            await link.load_channel(stream.id)
            local = (await link.load_snapshot()).thread(stream.id)
            gone = [m for m in local.members.values() if m.user_id in user_ids] if local else []
            if gone:
                event = ThreadMembersUpdate(stream.id, removed=tuple(m.user_id for m in gone))
                await runtime.commit(aggregate, delete=gone, events=[event])
        await runtime.write([], removed)

    async def _was_removed(self, row: FormerAccess) -> bool:
        """Return False for somebody who has only left Discord, as everybody does in a move."""
        metadata = self._link.runtime.metadata
        if (seen := await metadata.get_bridge_member(row.author_id)) and seen.is_banned:
            return True
        if row.author_id not in self._leavers:
            for author in await metadata.get_authors(self._link.guild_id, [row.author_id]):
                if await self._client.get_member(author.foreign_id or author.id):
                    return True
            self._leavers.add(row.author_id)
        return False

    async def _follow_settings(self, local: Channel, thread: ForeignChannel) -> None:
        link = self._link
        parent = (await link.load_snapshot()).channels[link.id]
        known_tags = {tag.id for tag in parent.available_tags}
        wanted = {
            "locked": bool(thread.thread_metadata and thread.thread_metadata.locked),
            "applied_tags": tuple(id for id in thread.applied_tags if id in known_tags),
        }
        fields = {key: value for key, value in wanted.items() if value != getattr(local, key)}
        for key in await list_local_changes(link, local.id) if fields else ():
            fields.pop(key, None)
        if fields:
            async with locked_guild(link.runtime, link.guild_id):
                await change_thread(await link.system_scope(), local.id, **fields)

    async def _remove_thread(self, stream: BridgeStream) -> None:
        """Delete the copy of a deleted thread, or only its title if Hearth's members replied."""
        link, local = self._link, await self._link.load_channel(stream.id)
        title = await link.runtime.metadata.get_bridge_title(stream.id)
        is_copy = not title.outbound if title else stream.id == stream.remote_id
        if local and is_copy and not self._keeps_imported(stream.id, stream.remote_id):
            params = {"guild_id": link.guild_id, "place_id": stream.id}
            sweep = ThreadSweep(local.owner_id or 0)
            await dispatch(link.runtime, sweep_thread, SYSTEM, params, sweep)


def _is_renamed(local: Channel, known: BridgeTitle | None, name: str) -> bool:
    if known and known.digest:
        return known.digest != digest_title(name)
    # The title was copied, unless somebody has changed it in Hearth.
    is_untouched = local.renamed_by is None and local.name != DELETED_NAME
    return is_untouched and local.name != LossTracker().clean_name(name, 100, "thread")


def _without_additions(local: Message, foreign: ForeignMessage, note: str) -> ForeignMessage:
    """Return what an edit has left of a copy. Even one that can't cross retracts the rest."""
    known = {key for file in local.attachments for key in (file.id, (file.filename, file.size))}
    return replace(
        foreign,
        content=foreign.content if foreign.content == local.content else note,
        attachments=[f for f in foreign.attachments if known & {f.id, (f.filename, f.size)}],
        embeds=(),
        components=(),
        mentions=(),
        flags=foreign.flags & ~MessageFlag.IS_COMPONENTS_V2,
    )
