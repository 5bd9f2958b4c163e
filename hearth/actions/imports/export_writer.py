"""Writes the zip file of a community, a page at a time. The community goes on meanwhile."""

import re
from collections.abc import Iterable, Sequence
from pathlib import Path

import msgspec
from msgspec import Struct

from hearth import __version__
from hearth.actions.messages.reading import all_readable
from hearth.core.errors import UNKNOWN_GUILD, Refused
from hearth.core.ids import MAX_ID
from hearth.core.imports import export_format as names
from hearth.core.imports.export_format import Manifest, written
from hearth.core.imports.exported import (
    Describer,
    Marks,
    exported_guild,
    exported_thread,
    pictures_of_guild,
    pictures_of_message,
    users_of,
)
from hearth.core.imports.foreign import ForeignBan, ForeignMember, ForeignUser
from hearth.core.models.attachments import Attachment
from hearth.core.models.channels import TEXT_CHANNELS
from hearth.core.models.exports import Progress
from hearth.core.models.guilds import Snapshot
from hearth.core.models.messages import Message
from hearth.core.models.users import user_object
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.ports.blobs import NoBlob
from hearth.core.ports.message_log import Attached
from hearth.core.wire import decode_query, encode, timestamp
from hearth.edge.archive import Archive
from hearth.world.gate import call
from hearth.world.world import World

PAGE = 100
"""Messages, threads, members or bans that are described between two turns of the event loop."""

MOST_REMEMBERED = 50_000
"""Maximum users, and maximum pictures, whose descriptions stay in memory."""

SETTINGS = {
    "automod_rules": "list_auto_moderation_rules",
    "welcome_screen": "get_guild_welcome_screen",
    "onboarding": "get_guilds_onboarding",
    "guide": "get_guild_new_member_welcome",
    "scheduled_events": "list_guild_scheduled_events",
}
"""The operations whose replies are kept for reference, by the name of their file."""

_ENDING = re.compile(r"\.[a-z0-9]{1,8}\Z")


async def write_guild(world: World, guild_id: int, path: Path, progress: Progress) -> None:
    """Write the zip file. Raises OSError, `StorageFull` and `Refused`, and leaves nothing then."""
    async with Archive(path, reserve_bytes=world.settings.reserve_bytes) as archive:
        await _Writer(world, guild_id, archive, progress).write()


def _indented(value: object) -> bytes:
    return msgspec.json.format(encode(value), indent=2) + b"\n"


class _Writer:
    def __init__(self, world: World, guild_id: int, archive: Archive, progress: Progress) -> None:
        self._world, self._guild_id = world, guild_id
        self._archive, self._progress = archive, progress
        self._users: dict[int, ForeignUser] = {}
        self._pictures: dict[str, str | None] = {}
        self._files: dict[str, bytes] = {}
        """The blobs that the export names, by the name of their file."""

    async def write(self) -> None:
        world, archive = self._world, self._archive
        manifest = Manifest(
            format=names.FORMAT,
            version=names.VERSION,
            exported_at=timestamp(world.wall_ms()),
            program=f"Hearth {__version__}",
        )
        await archive.write(names.MANIFEST, _indented(manifest))
        snapshot = await self._snapshot()
        await self._find_pictures(pictures_of_guild(snapshot))
        guild = exported_guild(snapshot, self._pictures)
        await archive.write(names.GUILD, _indented(written(guild)))
        await self._settings()
        await self._members(snapshot)
        await self._bans()
        channels = [id for id, each in snapshot.channels.items() if each.type in TEXT_CHANNELS]
        channels += await self._threads(snapshot)
        for channel_id in channels:
            self._progress.all_messages += await world.log.count_after(channel_id, 0, MAX_ID)
        for channel_id in channels:
            await self._messages(channel_id)
        await self._write_files()

    async def _snapshot(self) -> Snapshot:
        snapshot = (await self._world.home(self._guild_id)).snapshot
        if snapshot is None:
            raise Refused(UNKNOWN_GUILD)
        return snapshot

    async def _lines(self, name: str, values: Sequence[Struct]) -> None:
        lines = b"".join(encode(written(each)) + b"\n" for each in values)
        await self._archive.write(name, lines)
        await self._world.calls.let_pass()

    async def _settings(self) -> None:
        for name, operation in SETTINGS.items():
            asked = OPERATIONS[operation]
            query = asked.query and decode_query(asked.query, {})
            reply = await call(
                self._world, asked, SYSTEM, {"guild_id": self._guild_id}, None, query
            )
            if reply.value:
                await self._archive.write(f"{names.SETTINGS}{name}.json", _indented(reply.value))

    async def _members(self, snapshot: Snapshot) -> None:
        members = list(snapshot.members.values())
        for start in range(0, len(members), PAGE):
            page = members[start : start + PAGE]
            await self._find_users(each.user_id for each in page)
            told = [
                ForeignMember(
                    user=self._users[each.user_id],
                    nick=each.nick,
                    roles=list(each.roles),
                    joined_at=timestamp(each.joined_at_ms),
                )
                for each in page
            ]
            await self._lines(names.MEMBERS, told)

    async def _bans(self) -> None:
        await self._archive.write(names.BANS, b"")
        after = 0
        while page := await self._world.directory.bans(self._guild_id, PAGE, after=after):
            await self._find_users(each.user_id for each in page)
            told = [ForeignBan(user=self._users[each.user_id], reason=each.reason) for each in page]
            await self._lines(names.BANS, told)
            after = page[-1].user_id

    async def _threads(self, snapshot: Snapshot) -> list[int]:
        """Write the threads of the exported channels, and return their IDs."""
        await self._archive.write(names.THREADS, b"")
        ids, kept = await self._world.directory.thread_ids(self._guild_id), list[int]()
        for start in range(0, len(ids), PAGE):
            page = await self._world.directory.threads(self._guild_id, ids[start : start + PAGE])
            page = [each for each in page if each.channel.parent_id in snapshot.channels]
            await self._lines(names.THREADS, [exported_thread(each) for each in page])
            kept += [each.channel.id for each in page]
        return kept

    async def _messages(self, channel_id: int) -> None:
        log, name, after = self._world.log, names.messages_file(channel_id), 0
        await self._archive.write(name, b"")
        while page := all_readable((await log.page(channel_id, PAGE, after=after))[::-1]):
            attached = await log.attached(channel_id, [each.id for each in page], 0, cold=True)
            marks = {m.id: await self._marks(m, attached[m.id]) for m in page if m.id in attached}
            marking = [id for each in marks.values() for _, ids in each for id in ids]
            await self._find_users([*marking, *(id for each in page for id in users_of(each))])
            await self._find_pictures(
                path for each in page for path in pictures_of_message(each, marks.get(each.id, ()))
            )
            emojis = (await self._snapshot()).emojis
            describer = Describer(
                users=self._users, pictures=self._pictures, emojis=emojis, file=self._attachment
            )
            pinned = {id: each.pinned_at_ms for id, each in attached.items()}
            told = [describer.message(m, marks.get(m.id, ()), pinned.get(m.id)) for m in page]
            await self._lines(name, told)
            self._progress.messages += len(page)
            after = page[-1].id

    async def _marks(self, message: Message, attached: Attached) -> Marks:
        marked = self._world.log.marked
        return [
            (each, await marked(message.channel_id, message.id, each.name, 0, each.count))
            for each in attached.tallies
        ]

    # People and files

    async def _find_users(self, ids: Iterable[int]) -> None:
        if len(self._users) > MOST_REMEMBERED:
            self._users.clear()
        if len(self._pictures) > MOST_REMEMBERED:
            self._pictures.clear()
        wanted = set(ids) - self._users.keys()
        self._users |= {id: ForeignUser(id=id) for id in wanted}
        for user in await self._world.directory.users(wanted) if wanted else ():
            path = f"avatars/{user.id}"
            await self._find_pictures([path] if user.avatar else [])
            self._users[user.id] = ForeignUser(
                id=user.id,
                username=user_object(user).username,
                global_name=user.global_name,
                bot=user.bot,
                avatar_url=self._pictures.get(path),
            )

    async def _find_pictures(self, paths: Iterable[str]) -> None:
        for path in paths:
            if path not in self._pictures:
                asset = await self._world.directory.asset(path)
                self._pictures[path] = asset and self._file(asset.blob, f".{asset.type}")

    def _attachment(self, file: Attachment) -> str:
        return self._file(file.blob, file.filename)

    def _file(self, blob: bytes, filename: str) -> str:
        """Return the name of a blob in the export, and note that it has to be written."""
        ending = _ENDING.search(filename.lower())
        name = f"{names.FILES}{blob.hex()}{ending[0] if ending else ''}"
        self._files[name] = blob
        return name

    async def _write_files(self) -> None:
        self._progress.all_files = len(self._files)
        missing: list[str] = []
        for name, blob in self._files.items():
            try:
                async for piece in self._world.blobs.read(blob):
                    await self._archive.write(name, piece, packed=False)
                await self._archive.write(name, b"", packed=False)  # A file can be empty.
                self._progress.files += 1
            except NoBlob:
                missing.append(name)
            await self._snapshot()  # The export of a deleted guild ends.
        if missing:
            await self._archive.write(names.MISSING, "\n".join([*missing, ""]).encode())
