"""Gives the people of a foreign community their accounts here, for one import."""

import asyncio
import secrets
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Iterable, Mapping, Sequence
from contextlib import asynccontextmanager
from itertools import count
from typing import NamedTuple

from msgspec.structs import replace

from hearth.actions.messages.assets import MOST_PICTURE_BYTES, as_chunks, picture_type
from hearth.core import names
from hearth.core.commits import Noun
from hearth.core.ids import MAX_ID, first_id
from hearth.core.images import sniff
from hearth.core.imports import people
from hearth.core.imports.foreign import ForeignBan, ForeignChannel, ForeignMember, ForeignUser
from hearth.core.models.assets import Asset
from hearth.core.models.authors import (
    DISCORD,
    ERASED,
    PRESENT,
    FormerAccess,
    ImportedAuthor,
    Origin,
)
from hearth.core.models.bans import Ban
from hearth.core.models.channels import ChannelType
from hearth.core.models.messages import Message
from hearth.core.models.users import User
from hearth.core.ports.blobs import TooLarge
from hearth.core.ports.imports import FileLost
from hearth.core.ports.pictures import BadPicture
from hearth.core.seal import NONCE_BYTES, seal
from hearth.world.world import World

Fetch = Callable[[str, int], AsyncIterator[bytes]]
"""The method `file` of a source."""

BOT_USE = "bot of an origin"
"""The use under which a bot's token is sealed."""

BOT_MS = 90 * 24 * 3_600_000
"""Time for which the old community's bot sends codes, in milliseconds."""

REMEMBERED = 50_000
"""Maximum authors that an import keeps in memory."""

_PICTURES_AT_ONCE = 4
_REASON_LENGTH = 512


class Mapped(NamedTuple):
    """The local IDs of people by their foreign IDs, and the foreign IDs of those who stay out.

    Everybody has a local ID, because others may mention them. Leave out the messages, reactions
    and votes of those in `out`.
    """

    ids: dict[int, int]
    out: set[int]


def with_bot(world: World, origin: Origin, token: str) -> Origin:
    """Return an origin whose bot has this token for the next 90 days."""
    sealed = seal(world.settings.key, BOT_USE, token.encode(), secrets.token_bytes(NONCE_BYTES))
    return replace(origin, bot_token=sealed, bot_until_ms=world.wall_ms() + BOT_MS)


class Authors:
    """The people of one imported guild. Every method can be repeated."""

    def __init__(self, world: World, origin: Origin, fetch: Fetch | None) -> None:
        self._world, self._origin, self._fetch = world, origin, fetch
        self._guild_id = origin.guild_id
        self._seen: dict[int, tuple[int, bool]] = {}
        """By foreign ID: the local ID, and whether the person stays out."""
        self._fetching = asyncio.Semaphore(_PICTURES_AT_ONCE)
        self.lost_pictures = 0
        """The number of profile pictures that could not be read."""

    @classmethod
    async def open(
        cls,
        world: World,
        guild_id: int,
        service: str,
        foreign_guild_id: int,
        fetch: Fetch | None = None,
        bot_token: str | None = None,
    ) -> "Authors":
        """Begin or continue with a guild that is stored already.

        `service` is "discord", "slack" or "hearth": the one that the IDs of people belong to.
        """
        async with world.claiming.rows:
            before = await world.directory.origin(guild_id)
            origin = before or Origin(
                guild_id=guild_id, service=service, foreign_id=foreign_guild_id
            )
            if bot_token and origin.service == DISCORD:
                origin = with_bot(world, origin, bot_token)
            if origin != before:
                await world.write([origin])
        return cls(world, origin, fetch)

    async def of(self, users: Iterable[ForeignUser]) -> Mapped:
        """Return the local IDs of people, and create the missing accounts with their pictures.

        Leave out the authors of webhooks' messages. A user who has only an ID gets a name later.
        """
        wanted: dict[int, ForeignUser] = {}
        for user in users:
            if user.username or user.id not in wanted:
                wanted[user.id] = user
        found = {id: self._seen[id] for id in wanted if id in self._seen}
        if new := [user for id, user in wanted.items() if id not in found]:
            if len(self._seen) > REMEMBERED:
                self._seen.clear()
            authors = await self._store(new)
            await self._add_pictures(new, authors)
            for user in new:
                author = authors[user.id]
                found[user.id] = (author.id, author.state == ERASED)
                if user.username:
                    self._seen[user.id] = found[user.id]
        ids = {id: local for id, (local, _) in found.items()}
        return Mapped(ids, {id for id, (_, out) in found.items() if out})

    async def remember_members(
        self, members: Sequence[ForeignMember], role_ids: Mapping[int, int] | None = None
    ) -> None:
        """Remember nicknames and roles. `role_ids` has the roles whose IDs were replaced."""

        def local(member: ForeignMember) -> ForeignMember:
            roles = ((role_ids or {}).get(each, each) for each in member.roles[:250])
            return replace(member, roles=[each for each in roles if 0 < each <= MAX_ID])

        await self._store([each.user for each in members], {m.user.id: local(m) for m in members})

    async def remember_bans(self, bans: Sequence[ForeignBan]) -> None:
        """Put authors on the guild's list of bans. A ban that was lifted here stays lifted."""
        world, save = self._world, list[Noun]()
        stored = await self._store([each.user for each in bans])
        reasons = {stored[each.user.id].id: each.reason for each in bans}
        async with world.claiming.rows:
            for author in await world.directory.authors(self._guild_id, reasons):
                if not author.banned and author.state == PRESENT:
                    text = (reasons[author.id] or "")[:_REASON_LENGTH].replace("\0", "")
                    reason = text.encode(errors="replace").decode() or None
                    ban = Ban(guild_id=self._guild_id, user_id=author.id, reason=reason)
                    save += [replace(author, banned=True), replace(ban, id=world.make_id())]
            await world.write(save)

    async def remember_access(
        self, channels: Sequence[ForeignChannel], channel_ids: Mapping[int, int] | None = None
    ) -> None:
        """Remember the overwrites of members, and the members of private threads.

        `channel_ids` has the channels whose IDs were replaced.
        """
        found: list[FormerAccess] = []
        for channel in channels:
            id = (channel_ids or {}).get(channel.id, channel.id)
            if not 0 < id <= MAX_ID:
                continue
            if channel.type == ChannelType.PRIVATE_THREAD:
                people_in = channel.member_ids
                found += [FormerAccess(author_id=i, channel_id=id, thread=True) for i in people_in]
            for rule in channel.permission_overwrites or ():
                if rule.type == 1:
                    access = FormerAccess(author_id=rule.id, channel_id=id)
                    found.append(
                        replace(access, allow=rule.allow & MAX_ID, deny=rule.deny & MAX_ID)
                    )
        if found:
            authors = await self._store([ForeignUser(id=each.author_id) for each in found])
            pairs = ((each, authors[each.author_id]) for each in found)
            rows = [replace(each, author_id=a.id) for each, a in pairs if a.state == PRESENT]
            await self._world.write(rows)

    @asynccontextmanager
    async def writing(self, messages: Sequence[Message]) -> AsyncGenerator[list[Message]]:
        """Yield the messages to store: moved to those who claimed them, and without erased ones.

        Leave the block once the log has stored them. A later claim then finds them.
        """
        directory = self._world.directory
        async with self._world.claiming.writing(self._guild_id):
            named = {id for each in messages for id in people.named_in(each) if id <= MAX_ID}
            erased = await directory.erased_authors(self._guild_id, named)
            await self._world.calls.share()
            claims = await directory.claims(self._guild_id, named)
            claimers = {each.author_id: each.user_id for each in claims}
            kept = [each for each in messages if each.author_id not in erased]
            yield [people.attributed(each, claimers) for each in kept] if claimers else kept

    async def _store(
        self, users: Sequence[ForeignUser], members: Mapping[int, ForeignMember] | None = None
    ) -> dict[int, ImportedAuthor]:
        """Return authors by foreign ID, after creating new ones and completing the others.

        A restore can bring an author back whose objection is newer. Such an author is returned as
        erased. The rows stay as they are, because the restore may be meant to undo the erasure.
        """
        world, directory = self._world, self._world.directory
        by_id = {each.id: each for each in users}
        marks = {id: people.marks_of(world.settings.key, self._origin, id) for id in by_id}
        async with world.claiming.rows:
            rows = await directory.authors_marked(self._guild_id, (m for m, _ in marks.values()))
            known = {each.mark: each for each in rows}
            found = {id: known[mark] for id, (mark, _) in marks.items() if mark in known}
            objections = await directory.objections(m for both in marks.values() for m in both)
            states = {id: max(objections.get(m, PRESENT) for m in marks[id]) for id in marks}
            new = await self._create({id: marks[id] for id in by_id if id not in found}, states)
            accounts = {u.id: u for u in await directory.users(a.id for a in found.values())}
            save: list[Noun] = []
            changed: list[User] = []
            for id, before in (found | new).items():
                if states[id] > before.state:
                    found[id] = replace(before, state=ERASED)
                    continue
                account = accounts.get(before.id)
                author, user = _described(before, account, by_id[id], (members or {}).get(id))
                found[id] = author
                if id in new or author != before:
                    save.append(author)
                if user != account:
                    # Users that nobody has loaded stay out of the memory of every process.
                    loaded = account is not None or world.known_user(user.id) is not None
                    (changed if loaded else save).append(user)
            if save or changed:
                await world.write([*save, *changed])
            if changed:
                await world.save(changed)
        return found

    async def _create(
        self, marks: Mapping[int, tuple[str, str]], states: Mapping[int, int]
    ) -> dict[int, ImportedAuthor]:
        """Return new authors, each with a free ID and in the state that their objections demand."""
        if not marks:
            return {}
        directory, now = self._world.directory, first_id(self._world.wall_ms())
        tried = {id: id if 0 < id < now and states[id] == PRESENT else 0 for id in marks}
        made: dict[int, ImportedAuthor] = {}
        taken = {0}
        for attempt in count():
            taken |= await directory.taken_by_others(tried.values())
            for id, local in tried.items():
                if local not in taken:
                    taken.add(local)
                    known = states[id] == PRESENT and 0 < id <= MAX_ID
                    made[id] = ImportedAuthor(
                        id=local,
                        guild_id=self._guild_id,
                        mark=marks[id][0],
                        foreign_id=id if known else None,
                        state=states[id],
                    )
            left = [id for id in tried if id not in made]
            if not left:
                break
            tried = {id: people.other_id(self._guild_id, marks[id][0], attempt) for id in left}
        return made

    async def _add_pictures(
        self, users: Sequence[ForeignUser], authors: Mapping[int, ImportedAuthor]
    ) -> None:
        world = self._world
        pairs = ((authors[each.id], each.avatar_url) for each in users)
        urls = {a.id: url for a, url in pairs if url and not a.pictured and a.state == PRESENT}
        if not urls or self._fetch is None:
            return
        results = await asyncio.gather(
            *(self._picture(self._fetch, id, url) for id, url in urls.items()),
            return_exceptions=True,
        )
        assets: dict[int, Asset | None] = {}
        for id, result in zip(urls, results, strict=True):
            if isinstance(result, BaseException):
                raise result
            assets[id] = result
        async with world.claiming.rows:
            rows = await world.directory.authors(self._guild_id, assets)
            present = [
                replace(each, pictured=bool(assets[each.id]))
                for each in rows
                if each.state == PRESENT
            ]
            save: list[Noun] = [*present]
            for user in await world.directory.users(each.id for each in present):
                if (asset := assets[user.id]) is not None:
                    save += [replace(user, avatar=asset.hash), asset]
            await world.save(save)

    async def _picture(self, fetch: Fetch, author_id: int, url: str) -> Asset | None:
        try:
            async with self._fetching:
                data = b"".join([piece async for piece in fetch(url, MOST_PICTURE_BYTES)])
                if sniff(data) is None:
                    raise BadPicture("The file is not an image.", "unsupported")
                blob, content = await self._world.pictures.clean(as_chunks(data), len(data))
        except (FileLost, BadPicture, TooLarge):
            self.lost_pictures += 1
            return None
        hash = ("a_" if content.animated else "") + blob.hash.hex()[:32]
        path, type = f"avatars/{author_id}", picture_type(content)
        return Asset(path=path, hash=hash, blob=blob.hash, type=type, user_id=author_id)


def _described(
    author: ImportedAuthor, user: User | None, foreign: ForeignUser, member: ForeignMember | None
) -> tuple[ImportedAuthor, User]:
    """Return an author and their user with what the source has just said about them."""
    if author.state != PRESENT:
        return author, user or people.nameless_user(author.id, author.guild_id)
    if member is not None:
        author = replace(author, nick=people.shown_name(member.nick), roles=tuple(member.roles))
    # The list of members has today's names. A message may have older ones.
    if user is None or (foreign.username and (member is not None or not author.username)):
        avatar = None if user is None else user.avatar
        user = people.imported_user(author.id, author.guild_id, foreign, author.nick)
        user = replace(user, avatar=avatar)
        username = names.normal(people.shown_name(foreign.username) or "")
        all_names = people.folded(username, people.shown_name(foreign.global_name), author.nick)
        author = replace(author, username=username, folded=all_names)
    return author, user
