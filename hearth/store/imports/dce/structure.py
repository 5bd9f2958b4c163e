"""Derives the channels, threads, roles, emojis and members of a guild from its files."""

import zlib

from hearth.core.imports.foreign import (
    ForeignChannel,
    ForeignEmoji,
    ForeignGuild,
    ForeignMember,
    ForeignRole,
    ForeignThreadState,
    ForeignUser,
)
from hearth.core.permissions import DEFAULT_PERMISSIONS
from hearth.store.imports.dce.index import DceIndex, DcePartition
from hearth.store.imports.dce.media import DceMediaResolver
from hearth.store.imports.dce.schema import (
    CHANNEL_TYPES,
    DceChannel,
    DceUser,
    parse_color,
    parse_id,
    parse_type,
)
from hearth.store.imports.file_source import FileLossTracker

TEXT, CATEGORY, NEWS, NEWS_THREAD, FORUM, MEDIA = 0, 4, 5, 10, 15, 16
THREADS = 10, 11, 12
VOICE = 2, 13

_DELETED = "Deleted User", "deleted_user_"
"""Name prefixes that Discord gives to deleted accounts."""


def build_guild(
    index: DceIndex, media: DceMediaResolver, losses: FileLossTracker
) -> tuple[ForeignGuild, list[ForeignChannel]]:
    """Return the guild and its threads. The export contains no permissions."""
    newest = index.parts[-1].header.guild
    guild_id = int(newest.id)
    channels = _build_channels(index, guild_id, losses)
    icons = (
        media.find(part.header.guild.icon_url, part.entry.folder) for part in index.parts[::-1]
    )
    roles = [
        ForeignRole(
            id=role.id, name=role.name, color=parse_color(role.color), position=role.position
        )
        for role in index.roles.values()
        if role.id != guild_id
    ]
    guild = ForeignGuild(
        id=guild_id,
        name=newest.name,
        icon_url=next((icon.name for icon in icons if icon), None),
        roles=[
            ForeignRole(id=guild_id, name="@everyone", permissions=int(DEFAULT_PERMISSIONS)),
            *roles,
        ],
        channels=[channel for channel in channels if channel.type not in THREADS],
        emojis=_build_emojis(index, media, losses),
    )
    losses.add("dce_permissions_missing")
    losses.add("dce_restrictions_missing")
    threads = [channel for channel in channels if channel.type in THREADS]
    losses.add("dce_threads_missing", count=not threads)
    return guild, threads


def convert_user(user: DceUser, folder: str, media: DceMediaResolver) -> ForeignUser:
    """Return a user whose image is a file of the export, or missing."""
    image = media.find(user.avatar_url, folder)
    return ForeignUser(
        id=user.id,
        username=user.name,
        global_name=None if user.nickname == user.name else user.nickname,
        bot=user.is_bot,
        avatar_url=image.name if image else None,
    )


def build_members(index: DceIndex, users: dict[int, ForeignUser]) -> list[ForeignMember]:
    """Return the authors as members. The files do not say who has left."""
    return [
        ForeignMember(user=users[id], roles=[role.id for role in author.roles])
        for id, (author, _) in index.authors.items()
        if not index.is_webhook(author) and not author.name.startswith(_DELETED)
    ]


def _build_channels(
    index: DceIndex, guild_id: int, losses: FileLossTracker
) -> list[ForeignChannel]:
    """Return all channels and threads in creation order, including those without a file."""
    described = {part.header.channel.id: part.header.channel for part in index.parts}
    with_first_post = {part.header.channel.id for part in index.parts if _is_post(part)}
    categories = {item.category: id for item in described.values() if (id := _category_id(item))}
    channels: dict[int, ForeignChannel] = {}
    parents: dict[int, ForeignChannel] = {}
    for id, item in described.items():
        type = parse_type(item.type, CHANNEL_TYPES)
        parent_id = parse_id(item.category_id)
        if parent_id is None and item.category and type not in THREADS:
            # Files from before 2021 have only the name of the category.
            synthetic_id = guild_id + 1 + zlib.crc32(item.category.encode()) % (1 << 22)
            parent_id = categories.get(item.category, synthetic_id)
        channels[id] = ForeignChannel(
            id=id, type=type, name=item.name, topic=item.topic, parent_id=parent_id
        )
        if type in THREADS:
            channels[id].thread_metadata = ForeignThreadState()
            channels[id].member_ids = sorted(index.private_authors.get(id, ()))
        if parent_id is None or parent_id in described:
            continue
        parent = ForeignChannel(id=parent_id, type=CATEGORY, name=item.category or "")
        parent = parents.setdefault(parent_id, parent)
        if type in THREADS and parent.type != FORUM:
            parent.type = FORUM if id in with_first_post else NEWS if type == NEWS_THREAD else TEXT
    for parent in parents.values():
        losses.add("dce_channel_missing", parent.name, parent.type in (TEXT, NEWS))
    ordered = sorted([*channels.values(), *parents.values()], key=lambda item: item.id)
    for position, channel in enumerate(ordered):
        channel.position = position
    return ordered


def _is_post(part: DcePartition) -> bool:
    """Return whether a thread contains its own starting message, as forum posts do."""
    return part.first_id == part.header.channel.id


def _category_id(channel: DceChannel) -> int | None:
    is_thread = parse_type(channel.type, CHANNEL_TYPES) in THREADS
    return None if is_thread else parse_id(channel.category_id)


def _build_emojis(
    index: DceIndex, media: DceMediaResolver, losses: FileLossTracker
) -> list[ForeignEmoji]:
    """Return the emojis whose images were saved, most used first."""
    emojis: list[ForeignEmoji] = []
    for id, _ in index.emoji_uses.most_common():
        emoji, folder = index.emojis[id]
        if image := media.find(emoji.image_url, folder):
            emojis.append(
                ForeignEmoji(id=id, name=emoji.name, animated=emoji.is_animated, url=image.name)
            )
        else:
            losses.add("dce_emojis_not_saved")
    return emojis
