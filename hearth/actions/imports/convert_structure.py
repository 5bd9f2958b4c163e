"""Prepares the commits that create an imported community, or add what it lacks.

Each function copies pictures and reads SQL without a lock. It returns a `Step`, which builds the
change from the snapshot while the caller holds the guild's lock.
"""

from collections.abc import Callable, Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.imports.converting import Authors, Converter, Picture, asset_of, future_id
from hearth.actions.messages.assets import picture_type
from hearth.actions.messages.in_threads import MOST_ACTIVE
from hearth.core.commits import Noun
from hearth.core.events.base import Event
from hearth.core.events.guilds import (
    GuildEmojisUpdate,
    GuildRoleCreate,
    GuildStickersUpdate,
    GuildUpdate,
)
from hearth.core.events.threads import ThreadCreate
from hearth.core.imports.fitting import Losses, valid_id
from hearth.core.imports.foreign import ForeignChannel, ForeignGuild, ForeignUser, Loss
from hearth.core.imports.structure import Builder, founded, ids_in
from hearth.core.models.assets import Asset
from hearth.core.models.channels import FORUMS
from hearth.core.models.erasure import DELETED_NAME
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import Member
from hearth.core.models.stickers import APNG, GIF, PNG
from hearth.core.models.threads import ThreadCount
from hearth.core.ports.imports import SourceFailed
from hearth.world.world import World


class Change(Struct):
    """The arguments of a commit, and the foreign IDs of the objects that it brings."""

    save: list[Noun] = []
    beside: list[Noun] = []
    tell: list[Event] = []
    ids: list[int] = []


Step = Callable[[Snapshot], Change]
"""Builds a change for the guild as it is now, and counts its losses. Call it once."""


async def guild_id_taken(world: World, guild_id: int) -> bool:
    """Return whether no new guild can have this ID."""
    if not 0 < guild_id < future_id(world):
        return True
    return bool(await world.directory.ids_outside(0, [guild_id]))


async def ids_taken(world: World, guild_id: int, ids: Sequence[int]) -> set[int]:
    """Return those of the IDs that belong to something outside this guild."""
    # Each process remembers the home of a channel, also after the channel was deleted.
    gone = {id for id in ids if world.known_home_of(id) not in (None, guild_id)}
    return gone | await world.directory.ids_outside(guild_id, ids)


async def foreseen(world: World, foreign: ForeignGuild, *, opened: bool = False) -> list[Loss]:
    """Return what the structure of a community would lose. Nothing is stored or downloaded."""
    losses = Losses()
    snapshot = (await world.home(foreign.id)).snapshot if valid_id(foreign.id) else None
    if snapshot is None or snapshot.guild is None:
        guild, everyone = founded(foreign, 0, losses)
        snapshot = Snapshot(
            guild=guild, roles={guild.id: everyone}, channels={}, members={}, users={}, presences={}
        )
    taken = await ids_taken(world, foreign.id, ids_in(foreign))
    builder = Builder(snapshot, taken, future_id(world), losses)
    builder.roles(foreign.roles)
    builder.channels(foreign.channels, opened=opened)
    builder.emojis(foreign.emojis)
    builder.stickers(foreign.stickers)
    return losses.take()


async def new_guild(converter: Converter, foreign: ForeignGuild, owner_id: int) -> list[Noun]:
    """Return a guild with its pictures, @everyone and its owner, for `World.save`."""
    world = converter.world
    guild, everyone = founded(foreign, owner_id, converter.losses)
    assets: list[Asset] = []
    for field, url in (("icon", foreign.icon_url), ("banner", foreign.banner_url)):
        if (picture := await converter.picture(url, guild.name)) is not None:
            assets.append(asset_of(f"{field}s/{guild.id}", picture, guild_id=guild.id))
            guild = replace(guild, **{field: assets[-1].hash})
    await world.load_users([owner_id])
    if await guild_id_taken(world, guild.id):
        raise SourceFailed("guild_id_taken", guild.name)
    owner = Member(guild_id=guild.id, user_id=owner_id, joined_at_ms=world.wall_ms())
    return [guild, everyone, owner, *assets]


async def structure(converter: Converter, foreign: ForeignGuild, *, opened: bool = False) -> Step:
    """Prepare the roles, channels, emojis and stickers that the guild lacks.

    With `opened`, all members see the channels whose source does not know who saw them.
    """
    world, guild_id = converter.world, converter.guild_id
    foreign, pictures = await _with_pictures(converter, foreign)
    taken = await ids_taken(world, guild_id, ids_in(foreign))

    def step(snapshot: Snapshot) -> Change:
        builder = Builder(snapshot, taken, future_id(world), converter.losses)
        change, roles = Change(), builder.roles(foreign.roles)
        for role in roles:
            if (icon := pictures.get(path := f"role-icons/{role.id}")) is not None:
                change.beside.append(asset := asset_of(path, icon, role_id=role.id))
                role = replace(role, icon=asset.hash)
            change.save.append(role)
            change.tell.append(GuildRoleCreate(role))
        # The hub tells each session about the channels that it sees.
        channels = builder.channels(foreign.channels, opened=opened)
        emojis, stickers = builder.emojis(foreign.emojis), builder.stickers(foreign.stickers)
        change.save += [*channels, *emojis, *stickers]
        change.ids = [each.id for each in (*roles, *channels, *emojis, *stickers)]
        for path, owner in (
            *((f"emojis/{each.id}", {"emoji_id": each.id}) for each in emojis),
            *((f"stickers/{each.id}", {"sticker_id": each.id}) for each in stickers),
        ):
            change.beside.append(replace(asset_of(path, pictures[path], **owner), hash=None))
        change.tell += [GuildEmojisUpdate(guild_id)] if emojis else []
        change.tell += [GuildStickersUpdate(guild_id)] if stickers else []
        if (guild := builder.with_named_channels(foreign, channels)) != snapshot.guild:
            change.save.append(guild)
            change.tell.append(GuildUpdate())
        return change

    return step


async def _with_pictures(
    converter: Converter, foreign: ForeignGuild
) -> tuple[ForeignGuild, dict[str, Picture]]:
    """Copy the pictures of new objects, and return them by path.

    The returned community has only those emojis and stickers whose pictures came over.
    """
    world, losses = converter.world, converter.losses
    taken = await ids_taken(world, converter.guild_id, ids_in(foreign))
    snapshot = (await world.home(converter.guild_id)).snapshot
    if snapshot is None:
        raise SourceFailed("community_deleted")
    pictures: dict[str, Picture] = {}

    async def copy(path: str, url: str | None, name: str) -> Picture | None:
        if not url:
            losses.add("file_not_in_source", name)
        elif (picture := await converter.picture(url, name)) is not None:
            pictures[path] = picture
        return pictures.get(path)

    # A trial tells which pictures are needed.
    trial = Builder(snapshot, taken, future_id(world), Losses())
    wanted = {each.id for each in trial.roles(foreign.roles)}
    for role in foreign.roles:
        if role.id in wanted and role.icon_url:
            await copy(f"role-icons/{role.id}", role.icon_url, role.name)
    trial = Builder(snapshot, taken, future_id(world), tried := Losses())
    emojis = {each.id: each for each in reversed(foreign.emojis)}
    stickers = {each.id: each for each in reversed(foreign.stickers)}
    kept = replace(foreign, emojis=[], stickers=[])
    for emoji in (emojis[each.id] for each in trial.emojis(foreign.emojis)):
        if picture := await copy(f"emojis/{emoji.id}", emoji.url, emoji.name or ""):
            kept.emojis.append(replace(emoji, animated=picture[1].animated))
    for sticker in (stickers[each.id] for each in trial.stickers(foreign.stickers)):
        if picture := await copy(f"stickers/{sticker.id}", sticker.url, sticker.name):
            moving = GIF if picture_type(picture[1]) == "gif" else APNG
            kept.stickers.append(
                replace(sticker, format_type=moving if picture[1].animated else PNG)
            )
    for loss in tried.take():
        if loss.reason not in ("expression_unavailable", "text_cut"):  # The step counts these.
            losses.add(loss.reason, loss.subject, loss.count)
    return kept, pictures


async def threads(converter: Converter, page: Sequence[ForeignChannel], authors: Authors) -> Step:
    """Prepare the threads and posts of a page that the guild lacks. They have no members yet."""
    world, losses = converter.world, converter.losses
    people, erased = await authors([ForeignUser(id=id) for id in {t.owner_id for t in page} if id])
    page = [replace(t, name=DELETED_NAME) if t.owner_id in erased else t for t in page]
    ids = [id for each in page if (id := valid_id(each.id))]
    taken = await ids_taken(world, converter.guild_id, ids)
    had = await world.directory.existing_channels(ids) - taken

    def step(snapshot: Snapshot) -> Change:
        builder = Builder(snapshot, taken, future_id(world), losses)
        change, room = Change(), MOST_ACTIVE - len(snapshot.threads)
        for thread in builder.threads(page, had.union(snapshot.threads), people):
            is_post = snapshot.channels[thread.parent_id or 0].type in FORUMS
            count = ThreadCount(thread_id=thread.id, starter_id=thread.id if is_post else 0)
            change.ids.append(thread.id)
            if thread.archived:
                change.beside += [thread, count]
            elif (room := room - 1) < 0:
                losses.add("too_many_active_threads")
                change.beside += [replace(thread, archived=True, flags=0), count]
            else:
                change.save += [thread, count]
                change.tell.append(ThreadCreate(thread.id, newly_created=False))
        return change

    return step
