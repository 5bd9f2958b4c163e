"""Creates local placeholder accounts for the users of an imported guild."""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Iterable, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from itertools import count
from typing import NamedTuple

from msgspec.structs import replace

from hearth.actions.messages.characters import mark_character_authors
from hearth.actions.messages.files.assets import MAX_ASSET_BYTES, as_chunks, asset_type
from hearth.core.caches import BoundedDict
from hearth.core.commits import Commit, Entity
from hearth.core.guilds.bans import Ban
from hearth.core.guilds.channels import ChannelType
from hearth.core.ids import MAX_ID, raw_id
from hearth.core.imports import authors
from hearth.core.imports.claims.models import (
    DISCORD,
    ERASED,
    PRESENT,
    FormerAccess,
    ImportedAuthor,
    ImportOrigin,
)
from hearth.core.imports.foreign import ForeignBan, ForeignChannel, ForeignMember, ForeignUser
from hearth.core.imports.ports import FileUnavailableError
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.files.blobs import BlobTooLargeError
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.messages.files.images import sniff_image_type
from hearth.core.messages.models import Message
from hearth.core.ports.errors import ConflictError
from hearth.core.ports.preconditions import Insert
from hearth.core.users import usernames
from hearth.core.users.models import User
from hearth.runtime.runtime import Runtime

FileFetcher = Callable[[str, int], AsyncIterator[bytes]]
"""The signature of `ImportSource.read_file`."""

BOT_TOKEN_PURPOSE = "bot of an origin"  # noqa: S105 - a key label, not a secret
"""The key purpose for encrypting the import bot's token."""

BOT_TOKEN_TTL_MS = 90 * 24 * 3_600_000
"""How long the import bot's token is kept for sending claim codes."""

MAX_CACHED_AUTHORS = 50_000

_MAX_CONFLICTS = 5
_MAX_CONCURRENT_AVATARS = 4
_MAX_REASON_LENGTH = 512


class AuthorMapping(NamedTuple):
    """Local user IDs by foreign ID, and the foreign IDs of excluded users.

    Excluded users still get a local ID, because others may mention them. Skip their messages,
    reactions and votes.
    """

    ids: dict[int, int]
    excluded: set[int]


def with_bot_token(runtime: Runtime, origin: ImportOrigin, token: str) -> ImportOrigin:
    """Return the origin with this bot token stored for the next 90 days."""
    sealed = runtime.seal(BOT_TOKEN_PURPOSE, token.encode())
    return replace(origin, bot_token=sealed, bot_until_ms=runtime.wall_ms() + BOT_TOKEN_TTL_MS)


class AuthorImporter:
    """Imports the authors of one guild. All methods are idempotent."""

    def __init__(self, runtime: Runtime, origin: ImportOrigin, fetch: FileFetcher | None) -> None:
        self._runtime, self._origin, self._fetch = runtime, origin, fetch
        self._guild_id = origin.guild_id
        self._cache = BoundedDict[int, tuple[int, bool]](MAX_CACHED_AUTHORS)
        """Maps a foreign ID to the local ID and whether the user is excluded."""
        self._fetch_limit = asyncio.Semaphore(_MAX_CONCURRENT_AVATARS)
        self.failed_avatars = 0

    @classmethod
    async def open(
        cls,
        runtime: Runtime,
        guild_id: int,
        service: str,
        foreign_guild_id: int,
        fetch: FileFetcher | None = None,
        bot_token: str | None = None,
    ) -> "AuthorImporter":
        """Start or resume importing authors into an existing guild.

        `service` is the origin of the user IDs: "discord", "slack" or "hearth".
        """
        async with runtime.claims.lock:
            before = await runtime.metadata.get_import_origin(guild_id)
            origin = before or ImportOrigin(
                guild_id=guild_id, service=service, foreign_id=foreign_guild_id
            )
            if bot_token and origin.service == DISCORD:
                origin = with_bot_token(runtime, origin, bot_token)
            if origin != before:
                await runtime.write([origin])
        return cls(runtime, origin, fetch)

    async def resolve(self, users: Iterable[ForeignUser]) -> AuthorMapping:
        """Map users to local IDs, creating missing accounts and copying their avatars.

        Do not pass webhook authors. A user known only by ID gets a name later.
        """
        foreign_users: dict[int, ForeignUser] = {}
        for user in users:
            if user.username or user.id not in foreign_users:
                foreign_users[user.id] = user
        resolved = {id: self._cache[id] for id in foreign_users if id in self._cache}
        if new := [user for id, user in foreign_users.items() if id not in resolved]:
            authors = await self._upsert(new)
            await self._import_avatars(new, authors)
            for user in new:
                author = authors[user.id]
                resolved[user.id] = (author.id, author.state == ERASED)
                if user.username:
                    self._cache[user.id] = resolved[user.id]
        ids = {id: local for id, (local, _) in resolved.items()}
        return AuthorMapping(ids, {id for id, (_, excluded) in resolved.items() if excluded})

    async def import_members(
        self, members: Sequence[ForeignMember], role_ids: Mapping[int, int] | None = None
    ) -> None:
        """Store nicknames and roles. `role_ids` maps role IDs that were replaced."""

        def local(member: ForeignMember) -> ForeignMember:
            roles = ((role_ids or {}).get(role_id, role_id) for role_id in member.roles[:250])
            return replace(member, roles=[role for role in roles if 0 < role <= MAX_ID])

        await self._upsert(
            [member.user for member in members], {m.user.id: local(m) for m in members}
        )

    async def import_bans(self, bans: Sequence[ForeignBan]) -> None:
        """Add authors to the guild's ban list. Bans lifted locally are not reapplied."""
        runtime, save = self._runtime, list[Entity]()
        stored = await self._upsert([ban.user for ban in bans])
        reasons = {stored[ban.user.id].id: ban.reason for ban in bans}
        async with runtime.claims.lock:
            for author in await runtime.metadata.get_authors(self._guild_id, reasons):
                if not author.banned and author.state == PRESENT:
                    text = (reasons[author.id] or "")[:_MAX_REASON_LENGTH].replace("\0", "")
                    reason = text.encode(errors="replace").decode() or None
                    ban = Ban(guild_id=self._guild_id, user_id=author.id, reason=reason)
                    save += [replace(author, banned=True), replace(ban, id=runtime.make_id())]
            await runtime.write(save)

    async def import_access(
        self, channels: Sequence[ForeignChannel], channel_ids: Mapping[int, int] | None = None
    ) -> None:
        """Store member overwrites and private thread memberships.

        `channel_ids` maps channel IDs that were replaced.
        """
        entries: list[FormerAccess] = []
        for channel in channels:
            id = (channel_ids or {}).get(channel.id, channel.id)
            if not 0 < id <= MAX_ID:
                continue
            if channel.type == ChannelType.PRIVATE_THREAD:
                member_ids = channel.member_ids
                entries += [
                    FormerAccess(author_id=i, channel_id=id, thread=True) for i in member_ids
                ]
            for overwrite in channel.permission_overwrites or ():
                if overwrite.type == 1:
                    access = FormerAccess(author_id=overwrite.id, channel_id=id)
                    entries.append(
                        replace(
                            access, allow=overwrite.allow & MAX_ID, deny=overwrite.deny & MAX_ID
                        )
                    )
        if entries:
            authors = await self._upsert([ForeignUser(id=entry.author_id) for entry in entries])
            pairs = ((entry, authors[entry.author_id]) for entry in entries)
            rows = [replace(entry, author_id=a.id) for entry, a in pairs if a.state == PRESENT]
            await self._runtime.write(rows)

    @asynccontextmanager
    async def apply_claims(self, messages: Sequence[Message]) -> AsyncGenerator[list[Message]]:
        """Yield the messages to store, reassigned to claimants and without erased authors.

        Exit the block only after the log has stored them, so that a later claim finds them.
        """
        metadata = self._runtime.metadata
        async with self._runtime.claims.write_lock(self._guild_id):
            user_ids = {
                id
                for message in messages
                for id in authors.referenced_user_ids(message)
                if id <= MAX_ID
            }
            erased = await metadata.get_erased_author_ids(self._guild_id, user_ids)
            await self._runtime.load.yield_if_due()
            claims = await metadata.get_claims(self._guild_id, user_ids)
            claimers = {claim.author_id: claim.user_id for claim in claims}
            remaining = [message for message in messages if message.author_id not in erased]
            if claimers:
                remaining = [authors.reattribute(other, claimers) for other in remaining]
            await mark_character_authors(self._runtime, remaining)
            yield remaining

    async def _upsert(
        self, users: Sequence[ForeignUser], members: Mapping[int, ForeignMember] | None = None
    ) -> dict[int, ImportedAuthor]:
        """Create or update authors, and return them by foreign ID.

        A backup restore can bring back an author who objected later. Such an author is returned as
        erased, but the rows are left unchanged, because the restore may be meant to undo the
        erasure.
        """
        for _ in range(_MAX_CONFLICTS):
            with suppress(ConflictError):  # Another leader's import has just taken one of the IDs.
                return await self._try_upsert(users, members)
        return await self._try_upsert(users, members)

    async def _try_upsert(
        self, users: Sequence[ForeignUser], members: Mapping[int, ForeignMember] | None
    ) -> dict[int, ImportedAuthor]:
        runtime, metadata = self._runtime, self._runtime.metadata
        by_id = {user.id: user for user in users}
        hashes = {id: authors.author_hashes(runtime.settings.key, self._origin, id) for id in by_id}
        async with runtime.claims.lock:
            rows = await metadata.get_authors_by_hash(
                self._guild_id, (m for m, _ in hashes.values())
            )
            known = {row.mark: row for row in rows}
            known_authors = {
                id: known[id_hash] for id, (id_hash, _) in hashes.items() if id_hash in known
            }
            objections = await metadata.get_objections(m for pair in hashes.values() for m in pair)
            states = {id: max(objections.get(m, PRESENT) for m in hashes[id]) for id in hashes}
            new = await self._create(
                {id: hashes[id] for id in by_id if id not in known_authors}, states
            )
            known_users = await metadata.users(row.id for row in rows) if rows else ()
            accounts = {user.id: user for user in known_users}
            save: list[Entity | Insert] = []
            changed: list[User] = []
            for id, before in (known_authors | new).items():
                if states[id] > before.state:
                    known_authors[id] = replace(before, state=ERASED)
                    continue
                account = accounts.get(before.id)
                author, user = _update_profile(before, account, by_id[id], (members or {}).get(id))
                known_authors[id] = author
                if id in new or author != before:
                    save.append(author)
                if account is None:
                    save.append(Insert(user))
                # Avoid pushing users that no one has loaded into every process's cache.
                if user != account and (account or runtime.cached_user(user.id)):
                    changed.append(user)
            async with runtime.account_guard(Commit(0, 0, 0, changed)):
                if save or changed:
                    await runtime.write([*save, *changed])
                if changed:
                    await runtime.save(changed)
        return known_authors

    async def _create(
        self, hashes: Mapping[int, tuple[str, str]], states: Mapping[int, int]
    ) -> dict[int, ImportedAuthor]:
        """Build new authors with unused IDs, in the state that their objections require."""
        if not hashes:
            return {}
        metadata, now = self._runtime.metadata, raw_id(self._runtime.wall_ms())
        candidates = {id: id if 0 < id < now and states[id] == PRESENT else 0 for id in hashes}
        created: dict[int, ImportedAuthor] = {}
        taken = {0}
        for attempt in count():
            taken |= await metadata.find_used_ids(candidates.values())
            for id, local in candidates.items():
                if local not in taken:
                    taken.add(local)
                    known = states[id] == PRESENT and 0 < id <= MAX_ID
                    created[id] = ImportedAuthor(
                        id=local,
                        guild_id=self._guild_id,
                        mark=hashes[id][0],
                        foreign_id=id if known else None,
                        state=states[id],
                    )
            remaining = [id for id in candidates if id not in created]
            if not remaining:
                break
            candidates = {
                id: authors.derive_author_id(self._guild_id, hashes[id][0], attempt)
                for id in remaining
            }
        return created

    async def _import_avatars(
        self, users: Sequence[ForeignUser], authors: Mapping[int, ImportedAuthor]
    ) -> None:
        runtime = self._runtime
        pairs = ((authors[user.id], user.avatar_url) for user in users)
        urls = {a.id: url for a, url in pairs if url and not a.pictured and a.state == PRESENT}
        if not urls or self._fetch is None:
            return
        results = await asyncio.gather(
            *(self._fetch_avatar(self._fetch, id, url) for id, url in urls.items()),
            return_exceptions=True,
        )
        assets: dict[int, Asset | None] = {}
        for id, result in zip(urls, results, strict=True):
            if isinstance(result, BaseException):
                raise result
            assets[id] = result
        async with runtime.claims.lock:
            rows = await runtime.metadata.get_authors(self._guild_id, assets)
            present = [
                replace(row, pictured=bool(assets[row.id])) for row in rows if row.state == PRESENT
            ]
            save: list[Entity] = [*present]
            for user in await runtime.metadata.users(author.id for author in present):
                if (asset := assets[user.id]) is not None:
                    save += [replace(user, avatar=asset.hash), asset]
            await runtime.save(save)

    async def _fetch_avatar(self, fetch: FileFetcher, author_id: int, url: str) -> Asset | None:
        try:
            async with self._fetch_limit:
                data = b"".join([chunk async for chunk in fetch(url, MAX_ASSET_BYTES)])
                if sniff_image_type(data) is None:
                    raise InvalidImageError("The file is not an image.", "unsupported")
                blob, content = await self._runtime.images.store_image(as_chunks(data), len(data))
        except (FileUnavailableError, InvalidImageError, BlobTooLargeError):
            self.failed_avatars += 1
            return None
        hash = ("a_" if content.animated else "") + blob.hash.hex()[:32]
        path, type = f"avatars/{author_id}", asset_type(content)
        return Asset(path=path, hash=hash, blob=blob.hash, type=type, user_id=author_id)


def _update_profile(
    author: ImportedAuthor, user: User | None, foreign: ForeignUser, member: ForeignMember | None
) -> tuple[ImportedAuthor, User]:
    """Return an author and their user, updated from the source's data."""
    if author.state != PRESENT:
        return author, user or authors.build_anonymous_user(author.id, author.guild_id)
    if member is not None:
        author = replace(
            author, nick=authors.clean_display_name(member.nick), roles=tuple(member.roles)
        )
    # The member list has current names, while a message may have older ones.
    if user is None or (foreign.username and (member is not None or not author.username)):
        avatar = None if user is None else user.avatar
        user = authors.build_imported_user(author.id, author.guild_id, foreign, author.nick)
        user = replace(user, avatar=avatar)
        username = usernames.normalize_username(authors.clean_display_name(foreign.username) or "")
        all_names = authors.fold_names(
            username, authors.clean_display_name(foreign.global_name), author.nick
        )
        author = replace(author, username=username, folded=all_names)
    return author, user
