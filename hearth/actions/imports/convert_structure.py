"""Prepares the commits that create an imported guild or add missing objects to it.

Each function copies images and queries SQL without a lock. It returns a `ChangeBuilder`, which
builds the change from the snapshot while the caller holds the guild lock.
"""

from collections.abc import Callable, Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.imports.converter import (
    AuthorResolver,
    ImportConverter,
    StoredImage,
    build_asset,
    min_future_id,
)
from hearth.actions.messages.files.assets import asset_type
from hearth.actions.messages.thread_activity import MAX_ACTIVE_PER_GUILD
from hearth.core.commits import Entity
from hearth.core.events.base import Event
from hearth.core.guilds.channels import FORUM_TYPES
from hearth.core.guilds.events import (
    GuildEmojisUpdate,
    GuildRoleCreate,
    GuildStickersUpdate,
    GuildUpdate,
)
from hearth.core.guilds.models import Snapshot
from hearth.core.imports.foreign import ForeignChannel, ForeignGuild, ForeignUser, ImportLoss
from hearth.core.imports.ports import ImportSourceError
from hearth.core.imports.role_menus import convert_role_menus
from hearth.core.imports.sanitize import LossTracker, valid_id
from hearth.core.imports.structure import StructureBuilder, collect_ids, convert_guild
from hearth.core.messages.erasure.models import DELETED_NAME
from hearth.core.messages.expressions.stickers import APNG, GIF, PNG
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.log import ORPHAN_MARKER, PURGE_MARKER
from hearth.core.threads.events import ThreadCreate
from hearth.core.threads.models import ThreadCount
from hearth.runtime.runtime import Runtime


class ImportChange(Struct):
    """The arguments for a commit, and the foreign IDs of the objects it imports."""

    save: list[Entity] = []
    beside: list[Entity] = []
    events: list[Event] = []
    ids: list[int] = []


ChangeBuilder = Callable[[Snapshot], ImportChange]
"""Builds a change against the current snapshot and records its losses. Call it only once."""


async def is_guild_id_taken(runtime: Runtime, guild_id: int) -> bool:
    """Return whether this ID is invalid or already in use."""
    if not 0 < guild_id < min_future_id(runtime):
        return True
    return bool(await runtime.metadata.ids_used_elsewhere(0, [guild_id]))


async def find_conflicting_ids(runtime: Runtime, guild_id: int, ids: Sequence[int]) -> set[int]:
    """Return the IDs that are already used outside this guild."""
    # Processes cache a channel's aggregate ID even after the channel is deleted.
    deleted = {id for id in ids if runtime.cached_aggregate_id_of(id) not in (None, guild_id)}
    # A channel with the ID of an orphan would reveal its messages.
    orphans = (await runtime.metadata.markers(ORPHAN_MARKER)).keys() & ids
    if not await runtime.stamps.may_destroy_messages():  # Deleted channels still have theirs too.
        orphans |= (await runtime.metadata.markers(PURGE_MARKER)).keys() & ids
    return deleted | orphans | await runtime.metadata.ids_used_elsewhere(guild_id, ids)


async def predict_losses(
    runtime: Runtime, foreign: ForeignGuild, *, opened: bool = False
) -> list[ImportLoss]:
    """Predict the losses from importing a guild's structure, without storing or downloading."""
    losses = LossTracker()
    guild_id = foreign.id if valid_id(foreign.id) else 0
    snapshot = (await runtime.load_aggregate(guild_id, members=())).snapshot
    if snapshot is None or snapshot.guild is None:
        guild, everyone = convert_guild(foreign, 0, losses)
        snapshot = Snapshot(
            guild=guild, roles={guild.id: everyone}, channels={}, members={}, users={}, presences={}
        )
    taken = await find_conflicting_ids(runtime, foreign.id, collect_ids(foreign))
    builder = StructureBuilder(
        snapshot, taken, min_future_id(runtime), losses, runtime.settings.limits
    )
    builder.build_roles(foreign.roles)
    builder.build_channels(foreign.channels, opened=opened)
    builder.build_emojis(foreign.emojis)
    builder.build_stickers(foreign.stickers)
    return losses.take()


async def prepare_guild(
    converter: ImportConverter, foreign: ForeignGuild, owner_id: int
) -> list[Entity]:
    """Return a guild with its images, @everyone and role menus, for `Runtime.save`."""
    runtime = converter.runtime
    guild, everyone = convert_guild(foreign, owner_id, converter.losses)
    assets: list[Asset] = []
    for field, url in (("icon", foreign.icon_url), ("banner", foreign.banner_url)):
        if (image := await converter.copy_image(url, guild.name)) is not None:
            assets.append(build_asset(f"{field}s/{guild.id}", image, guild_id=guild.id))
            guild = replace(guild, **{field: assets[-1].hash})
    await runtime.load_users([owner_id])
    if await is_guild_id_taken(runtime, guild.id):
        raise ImportSourceError("guild_id_taken", guild.name)
    return [guild, everyone, *assets, *convert_role_menus(foreign)]


async def prepare_structure(
    converter: ImportConverter, foreign: ForeignGuild, *, opened: bool = False
) -> ChangeBuilder:
    """Prepare the roles, channels, emojis and stickers that the guild is missing.

    With `opened`, channels with unknown permissions become visible to all members.
    """
    runtime, guild_id = converter.runtime, converter.guild_id
    foreign, images = await _copy_images(converter, foreign)
    taken = await find_conflicting_ids(runtime, guild_id, collect_ids(foreign))

    def build_change(snapshot: Snapshot) -> ImportChange:
        builder = StructureBuilder(
            snapshot, taken, min_future_id(runtime), converter.losses, runtime.settings.limits
        )
        change, roles = ImportChange(), builder.build_roles(foreign.roles)
        for role in roles:
            if (icon := images.get(path := f"role-icons/{role.id}")) is not None:
                change.beside.append(asset := build_asset(path, icon, role_id=role.id))
                role = replace(role, icon=asset.hash)
            change.save.append(role)
            change.events.append(GuildRoleCreate(role))
        # The hub sends channel events to each session according to visibility.
        channels = builder.build_channels(foreign.channels, opened=opened)
        emojis, stickers = (
            builder.build_emojis(foreign.emojis),
            builder.build_stickers(foreign.stickers),
        )
        change.save += [*channels, *emojis, *stickers]
        change.ids = [entity.id for entity in (*roles, *channels, *emojis, *stickers)]
        for path, owner in (
            *((f"emojis/{entity.id}", {"emoji_id": entity.id}) for entity in emojis),
            *((f"stickers/{sticker.id}", {"sticker_id": sticker.id}) for sticker in stickers),
        ):
            change.beside.append(replace(build_asset(path, images[path], **owner), hash=None))
        change.events += [GuildEmojisUpdate(guild_id)] if emojis else []
        change.events += [GuildStickersUpdate(guild_id)] if stickers else []
        if (guild := builder.with_special_channels(foreign, channels)) != snapshot.guild:
            change.save.append(guild)
            change.events.append(GuildUpdate())
        return change

    return build_change


async def _copy_images(
    converter: ImportConverter, foreign: ForeignGuild
) -> tuple[ForeignGuild, dict[str, StoredImage]]:
    """Copy the images of new objects, and return them by path.

    The returned guild keeps only the emojis and stickers whose images were copied.
    """
    runtime, losses = converter.runtime, converter.losses
    taken = await find_conflicting_ids(runtime, converter.guild_id, collect_ids(foreign))
    snapshot = (await runtime.load_aggregate(converter.guild_id)).snapshot
    if snapshot is None:
        raise ImportSourceError("community_deleted")
    images: dict[str, StoredImage] = {}

    async def copy(path: str, url: str | None, name: str) -> StoredImage | None:
        if not url:
            losses.add("file_not_in_source", name)
        elif (image := await converter.copy_image(url, name)) is not None:
            images[path] = image
        return images.get(path)

    # A dry run determines which images are needed.
    dry_run = StructureBuilder(
        snapshot, taken, min_future_id(runtime), LossTracker(), runtime.settings.limits
    )
    role_ids = {other.id for other in dry_run.build_roles(foreign.roles)}
    for role in foreign.roles:
        if role.id in role_ids and role.icon_url:
            await copy(f"role-icons/{role.id}", role.icon_url, role.name)
    dry_run = StructureBuilder(
        snapshot,
        taken,
        min_future_id(runtime),
        trial_losses := LossTracker(),
        runtime.settings.limits,
    )
    emojis = {other.id: other for other in reversed(foreign.emojis)}
    stickers = {sticker.id: sticker for sticker in reversed(foreign.stickers)}
    importable = replace(foreign, emojis=[], stickers=[])
    for emoji in (emojis[other.id] for other in dry_run.build_emojis(foreign.emojis)):
        if image := await copy(f"emojis/{emoji.id}", emoji.url, emoji.name or ""):
            importable.emojis.append(replace(emoji, animated=image[1].animated))
    for sticker in (stickers[other.id] for other in dry_run.build_stickers(foreign.stickers)):
        if image := await copy(f"stickers/{sticker.id}", sticker.url, sticker.name):
            animated_format = GIF if asset_type(image[1]) == "gif" else APNG
            importable.stickers.append(
                replace(sticker, format_type=animated_format if image[1].animated else PNG)
            )
    for loss in trial_losses.take():
        # The change builder counts these.
        if loss.reason not in ("expression_unavailable", "settings_left_out", "text_cut"):
            losses.add(loss.reason, loss.subject, loss.count)
    return importable, images


async def prepare_threads(
    converter: ImportConverter, page: Sequence[ForeignChannel], authors: AuthorResolver
) -> ChangeBuilder:
    """Prepare the threads and posts of a page that the guild lacks. They have no members yet."""
    runtime, losses = converter.runtime, converter.losses
    user_ids, erased = await authors(
        [ForeignUser(id=id) for id in {t.owner_id for t in page} if id]
    )
    page = [replace(t, name=DELETED_NAME) if t.owner_id in erased else t for t in page]
    ids = [id for foreign_thread in page if (id := valid_id(foreign_thread.id))]
    taken = await find_conflicting_ids(runtime, converter.guild_id, ids)
    existing = await runtime.metadata.existing_channels(ids) - taken

    def build_change(snapshot: Snapshot) -> ImportChange:
        builder = StructureBuilder(
            snapshot, taken, min_future_id(runtime), losses, runtime.settings.limits
        )
        change, capacity = ImportChange(), MAX_ACTIVE_PER_GUILD - len(snapshot.threads)
        for thread in builder.build_threads(page, existing.union(snapshot.threads), user_ids):
            is_post = snapshot.channels[thread.parent_id or 0].type in FORUM_TYPES
            has_own_starter = is_post or thread.contact
            count = ThreadCount(thread_id=thread.id, starter_id=thread.id if has_own_starter else 0)
            change.ids.append(thread.id)
            if thread.archived:
                change.beside += [thread, count]
            elif (capacity := capacity - 1) < 0:
                losses.add("too_many_active_threads")
                change.beside += [replace(thread, archived=True, flags=0), count]
            else:
                change.save += [thread, count]
                change.events.append(ThreadCreate(thread.id, newly_created=False))
        return change

    return build_change
