"""Writes a guild export zip one page at a time, while the guild stays in use."""

import re
from collections.abc import Awaitable, Iterable, Mapping, Sequence
from pathlib import Path

import msgspec
from msgspec import Struct

from hearth import __version__
from hearth.actions.community.onboarding import get_guilds_onboarding
from hearth.actions.community.scheduled_events.manage import list_guild_scheduled_events
from hearth.actions.community.welcome_screens import (
    get_guild_new_member_welcome,
    get_guild_welcome_screen,
)
from hearth.actions.imports.feeds import export_feeds
from hearth.actions.messages.channel_scan import ChannelPage, count_messages, iter_pages, read_each
from hearth.actions.messages.pages.index import load_versions
from hearth.actions.moderation.automod_rules import list_auto_moderation_rules
from hearth.actions.moderation.moves.exports import pause_moves
from hearth.core.batches import batched
from hearth.core.errors import UNKNOWN_GUILD, ApiError
from hearth.core.guilds.channels import TEXT_CHANNELS
from hearth.core.guilds.member_table import copy_members
from hearth.core.guilds.models import Snapshot
from hearth.core.imports import export_format
from hearth.core.imports.export_format import GuildExportManifest, to_export_json, to_export_lines
from hearth.core.imports.export_serializers import (
    Marks,
    MessageExporter,
    guild_image_paths,
    message_image_paths,
    serialize_guild,
    serialize_thread,
)
from hearth.core.imports.foreign import (
    ForeignBan,
    ForeignMember,
    ForeignMessage,
    ForeignPage,
    ForeignUser,
)
from hearth.core.imports.pages import serialize_page
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.core.messages.log import HistoryReader, MarkCount, MessageMarks
from hearth.core.messages.models import Message, message_user_ids
from hearth.core.operations import SYSTEM, Handler, operation_of
from hearth.core.operator.exports import ExportProgress
from hearth.core.serialization import decode_query, encode, timestamp
from hearth.core.users.models import user_object
from hearth.core.voice.voice_rooms import without_voice_rooms
from hearth.runtime.disk_space import file_reserve_bytes
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.util.zip_writer import ZipWriter

PAGE_SIZE = 200
"""Messages, threads, members or bans serialized before yielding to the event loop."""

MAX_CACHE_SIZE = 50_000
"""Maximum size of the user cache and of the image cache."""

SETTINGS_OPERATIONS: dict[str, Handler[object]] = {
    "automod_rules": list_auto_moderation_rules,
    "welcome_screen": get_guild_welcome_screen,
    "onboarding": get_guilds_onboarding,
    "guide": get_guild_new_member_welcome,
    "scheduled_events": list_guild_scheduled_events,
}
"""Operations whose responses are included for reference, by file name."""

_MessageKey = tuple[int, int]
"""A channel ID and a message ID."""

_EXTENSION = re.compile(r"\.[a-z0-9]{1,8}\Z")


async def write_guild_export(
    runtime: Runtime, guild_id: int, path: Path, progress: ExportProgress
) -> None:
    """Write the zip file.

    On OSError, `StorageError` or `ApiError`, no partial file is left behind.
    """
    async with (
        pause_moves(runtime, guild_id),
        ZipWriter(path, reserve_bytes=file_reserve_bytes(runtime.settings)) as archive,
    ):
        await _ExportWriter(runtime, guild_id, archive, progress).write()


def _pretty_json(value: object) -> bytes:
    return msgspec.json.format(encode(value), indent=2) + b"\n"


def _read_marks(reader: HistoryReader, page: ChannelPage) -> Awaitable[dict[int, MessageMarks]]:
    return reader.load_marks(page.channel_id, [message.id for message in page.messages], 0)


def _read_users(reader: HistoryReader, mark: tuple[_MessageKey, MarkCount]) -> Awaitable[list[int]]:
    (channel_id, id), tally = mark
    return reader.mark_users(channel_id, id, tally.name, 0, tally.count)


class _ExportWriter:
    def __init__(
        self, runtime: Runtime, guild_id: int, archive: ZipWriter, progress: ExportProgress
    ) -> None:
        self._runtime, self._guild_id = runtime, guild_id
        self._archive, self._progress = archive, progress
        self._users: dict[int, ForeignUser] = {}
        self._images: dict[str, str | None] = {}
        self._files: dict[str, bytes] = {}
        """The referenced blobs, by file name."""

    async def write(self) -> None:
        runtime, archive = self._runtime, self._archive
        manifest = GuildExportManifest(
            format=export_format.FORMAT,
            version=export_format.VERSION,
            exported_at=timestamp(runtime.wall_ms()),
            program=f"Hearth {__version__}",
        )
        await archive.write(export_format.MANIFEST, _pretty_json(manifest))
        snapshot = without_voice_rooms(await self._get_snapshot(members=None))
        await self._load_images(guild_image_paths(snapshot))
        guild = serialize_guild(snapshot, self._images)
        guild.feeds = await export_feeds(runtime, snapshot)
        await archive.write(export_format.GUILD, _pretty_json(to_export_json(guild)))
        await self._write_settings()
        await self._write_members(snapshot)
        await self._write_bans()
        channels = [
            id for id, channel in snapshot.channels.items() if channel.type in TEXT_CHANNELS
        ]
        channels += await self._write_threads(snapshot)
        self._progress.all_messages += await count_messages(runtime.log, channels)
        async for pages in iter_pages(runtime.log, channels, PAGE_SIZE):
            await self._write_messages(pages)
        await self._write_files()

    async def _get_snapshot(self, members: Sequence[int] | None = ()) -> Snapshot:
        snapshot = (await self._runtime.load_aggregate(self._guild_id, members=members)).snapshot
        if snapshot is None:
            raise ApiError(UNKNOWN_GUILD)
        return snapshot

    async def _write_lines(self, name: str, values: Sequence[Struct]) -> None:
        await self._archive.write(name, to_export_lines(values))
        await self._runtime.load.wait_for_idle()

    async def _write_settings(self) -> None:
        for name, handler in SETTINGS_OPERATIONS.items():
            query_type = operation_of(handler).query
            query = query_type and decode_query(query_type, {})
            response = await dispatch(
                self._runtime, handler, SYSTEM, {"guild_id": self._guild_id}, None, query
            )
            if response:
                await self._archive.write(
                    f"{export_format.SETTINGS}{name}.json", _pretty_json(response)
                )

    async def _write_members(self, snapshot: Snapshot) -> None:
        members = (member for member in copy_members(snapshot.members) if not member.is_guest)
        for page in batched(members, PAGE_SIZE):
            await self._load_users(member.user_id for member in page)
            records = [
                ForeignMember(
                    user=self._users[member.user_id],
                    nick=member.nick,
                    roles=list(member.roles),
                    joined_at=timestamp(member.joined_at_ms),
                    mute=member.mute,
                    deaf=member.deaf,
                    pending=member.pending,
                    flags=member.flags,
                )
                for member in page
            ]
            await self._write_lines(export_format.MEMBERS, records)

    async def _write_bans(self) -> None:
        await self._archive.write(export_format.BANS, b"")
        after = 0
        while page := await self._runtime.metadata.bans(self._guild_id, PAGE_SIZE, after=after):
            await self._load_users(ban.user_id for ban in page)
            records = [ForeignBan(user=self._users[ban.user_id], reason=ban.reason) for ban in page]
            await self._write_lines(export_format.BANS, records)
            after = page[-1].user_id

    async def _write_threads(self, snapshot: Snapshot) -> list[int]:
        """Write the threads of the exported channels, and return their IDs."""
        await self._archive.write(export_format.THREADS, b"")
        ids, exported_ids = await self._runtime.metadata.thread_ids(self._guild_id), list[int]()
        for batch in batched(ids, PAGE_SIZE):
            page = await self._runtime.metadata.threads(self._guild_id, batch)
            page = [thread for thread in page if thread.channel.parent_id in snapshot.channels]
            await self._write_lines(
                export_format.THREADS, [serialize_thread(thread) for thread in page]
            )
            exported_ids += [thread.channel.id for thread in page]
        return exported_ids

    async def _write_messages(self, pages: Sequence[ChannelPage]) -> None:
        messages = [message for page in pages for message in page.messages]
        pinned, marks = await self._load_marks(pages)
        user_ids = [id for each in marks.values() for _, ids in each for id in ids]
        paths: list[str] = []
        for message in messages:
            user_ids += message_user_ids(message)
            paths += message_image_paths(message, marks.get((message.channel_id, message.id), ()))
        await self._load_users(user_ids)
        await self._load_images(paths)
        emojis = (await self._get_snapshot()).emojis
        exporter = MessageExporter(
            users=self._users, images=self._images, emojis=emojis, file=self._add_attachment
        )
        locations = await self._runtime.metadata.get_message_locations([m.id for m in messages])
        for page in pages:
            name = export_format.messages_file(page.channel_id)
            records: list[ForeignMessage] = []
            for message in page.messages:
                key = message.channel_id, message.id
                records.append(exporter.serialize(message, marks.get(key, ()), pinned.get(key)))
                if location := locations.get(message.id):
                    former_ids = location.moved_to(message.channel_id).former_channel_ids
                    records[-1].former_channel_ids = former_ids
                if message.page is not None:  # Its history is too large for a batch.
                    records[-1].page = await self._serialize_page(message)
                    await self._write_lines(name, records)
                    records = []
            await self._archive.write(name, to_export_lines(records))
        self._progress.messages += len(messages)
        await self._runtime.load.wait_for_idle()

    async def _serialize_page(self, message: Message) -> ForeignPage:
        versions = await load_versions(self._runtime, self._guild_id, message)
        author_ids = [version.author_id for version in versions]
        await self._add_users([message.writer_id, *message.editor_ids, *author_ids])
        return serialize_page(message, versions, self._users)

    async def _load_marks(
        self, pages: Sequence[ChannelPage]
    ) -> tuple[dict[_MessageKey, int | None], Mapping[_MessageKey, Marks]]:
        """Return when the messages were pinned, and their marks."""
        log = self._runtime.log
        pinned: dict[_MessageKey, int | None] = {}
        tallies: list[tuple[_MessageKey, MarkCount]] = []
        for page, found in zip(pages, await read_each(log, pages, _read_marks, len), strict=True):
            for id, attached in found.items():
                pinned[page.channel_id, id] = attached.pinned_at_ms
                tallies += [((page.channel_id, id), tally) for tally in attached.tallies]
        users = await read_each(log, tallies, _read_users, len)
        marks: dict[_MessageKey, list[tuple[MarkCount, list[int]]]] = {}
        for (key, tally), user_ids in zip(tallies, users, strict=True):
            # A role menu reacts in the guild's name, and an import would take that for a user.
            if user_ids := [user_id for user_id in user_ids if user_id != self._guild_id]:
                marks.setdefault(key, []).append((tally, user_ids))
        return pinned, marks

    # Users and files

    async def _load_users(self, ids: Iterable[int]) -> None:
        if len(self._users) > MAX_CACHE_SIZE:
            self._users.clear()
        if len(self._images) > MAX_CACHE_SIZE:
            self._images.clear()
        await self._add_users(ids)

    async def _add_users(self, ids: Iterable[int]) -> None:
        missing = {id for id in ids if id not in self._users}
        self._users |= {id: ForeignUser(id=id) for id in missing}
        for user in await self._runtime.metadata.users(missing) if missing else ():
            path = f"avatars/{user.id}"
            if user.avatar:
                await self._load_images([path])
            self._users[user.id] = ForeignUser(
                id=user.id,
                username=user_object(user).username,
                global_name=user.global_name,
                bot=user.bot,
                avatar_url=self._images.get(path),
            )

    async def _load_images(self, paths: Iterable[str]) -> None:
        for path in paths:
            if path not in self._images:
                asset = await self._runtime.metadata.asset(path)
                self._images[path] = asset and self._add_file(asset.blob, f".{asset.type}")

    def _add_attachment(self, file: Attachment) -> str:
        return self._add_file(file.blob, file.filename)

    def _add_file(self, blob: bytes, filename: str) -> str:
        """Queue a blob for writing, and return its file name in the export."""
        extension = _EXTENSION.search(filename.lower())
        name = f"{export_format.FILES}{blob.hex()}{extension[0] if extension else ''}"
        self._files[name] = blob
        return name

    async def _write_files(self) -> None:
        self._progress.all_files = len(self._files)
        missing: list[str] = []
        for name, blob in self._files.items():
            try:
                async for chunk in self._runtime.blobs.read(blob):
                    await self._archive.write(name, chunk, compress=False)
                await self._archive.write(name, b"", compress=False)  # A file can be empty.
                self._progress.files += 1
            except BlobNotFoundError:
                missing.append(name)
            await self._get_snapshot()  # Aborts if the guild has been deleted.
        if missing:
            await self._archive.write(export_format.MISSING, "\n".join([*missing, ""]).encode())
