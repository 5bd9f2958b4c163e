"""Derives the channels, threads, roles, emojis and members of a community from its files."""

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
from hearth.core.permissions import EVERYONE
from hearth.store.imports.dce.forms import CHANNEL_TYPES, Channel, User, color_of, id_of, number_of
from hearth.store.imports.dce.index import Index, Part
from hearth.store.imports.dce.media import Media
from hearth.store.imports.file_source import Tally

TEXT, CATEGORY, NEWS, NEWS_THREAD, FORUM, MEDIA = 0, 4, 5, 10, 15, 16
THREADS = 10, 11, 12
VOICE = 2, 13

_DELETED = "Deleted User", "deleted_user_"
"""The starts of the names that Discord gives to deleted accounts."""


def guild_of(index: Index, media: Media, tally: Tally) -> tuple[ForeignGuild, list[ForeignChannel]]:
    """Return the community and its threads. Nothing says who could see or do what."""
    newest = index.parts[-1].head.guild
    guild_id = int(newest.id)
    channels = _channels(index, guild_id, tally)
    icons = (media.find(part.head.guild.icon_url, part.entry.folder) for part in index.parts[::-1])
    roles = [
        ForeignRole(id=each.id, name=each.name, color=color_of(each.color), position=each.position)
        for each in index.roles.values()
        if each.id != guild_id
    ]
    guild = ForeignGuild(
        id=guild_id,
        name=newest.name,
        icon_url=next((each.name for each in icons if each), None),
        roles=[ForeignRole(id=guild_id, name="@everyone", permissions=int(EVERYONE)), *roles],
        channels=[each for each in channels if each.type not in THREADS],
        emojis=_emojis(index, media, tally),
    )
    tally.add("dce_permissions_missing")
    threads = [each for each in channels if each.type in THREADS]
    tally.add("dce_threads_missing", count=not threads)
    return guild, threads


def user_of(user: User, folder: str, media: Media) -> ForeignUser:
    """Return a user whose picture is a file of the export, or missing."""
    picture = media.find(user.avatar_url, folder)
    return ForeignUser(
        id=user.id,
        username=user.name,
        global_name=None if user.nickname == user.name else user.nickname,
        bot=user.is_bot,
        avatar_url=picture.name if picture else None,
    )


def members_of(index: Index, users: dict[int, ForeignUser]) -> list[ForeignMember]:
    """Return the authors as members. The files do not say who has left."""
    return [
        ForeignMember(user=users[id], roles=[role.id for role in author.roles])
        for id, (author, _) in index.authors.items()
        if not index.is_webhook(author) and not author.name.startswith(_DELETED)
    ]


def _channels(index: Index, guild_id: int, tally: Tally) -> list[ForeignChannel]:
    """Return all channels and threads in the order of their creation, also those without a file."""
    described = {part.head.channel.id: part.head.channel for part in index.parts}
    with_first_post = {part.head.channel.id for part in index.parts if _is_post(part)}
    categories = {each.category: id for each in described.values() if (id := _category_id(each))}
    channels: dict[int, ForeignChannel] = {}
    parents: dict[int, ForeignChannel] = {}
    for id, each in described.items():
        type = number_of(each.type, CHANNEL_TYPES)
        parent_id = id_of(each.category_id)
        if parent_id is None and each.category and type not in THREADS:
            # Files from before 2021 have only the name of the category.
            made_up = guild_id + 1 + zlib.crc32(each.category.encode()) % (1 << 22)
            parent_id = categories.get(each.category, made_up)
        channels[id] = ForeignChannel(
            id=id, type=type, name=each.name, topic=each.topic, parent_id=parent_id
        )
        if type in THREADS:
            channels[id].thread_metadata = ForeignThreadState()
            channels[id].member_ids = sorted(index.private_authors.get(id, ()))
        if parent_id is None or parent_id in described:
            continue
        parent = ForeignChannel(id=parent_id, type=CATEGORY, name=each.category or "")
        parent = parents.setdefault(parent_id, parent)
        if type in THREADS and parent.type != FORUM:
            parent.type = FORUM if id in with_first_post else NEWS if type == NEWS_THREAD else TEXT
    for parent in parents.values():
        tally.add("dce_channel_missing", parent.name, parent.type in (TEXT, NEWS))
    ordered = sorted([*channels.values(), *parents.values()], key=lambda each: each.id)
    for position, channel in enumerate(ordered):
        channel.position = position
    return ordered


def _is_post(part: Part) -> bool:
    """Return whether a thread has its first message within, as the posts of a forum do."""
    return part.first_id == part.head.channel.id


def _category_id(channel: Channel) -> int | None:
    is_thread = number_of(channel.type, CHANNEL_TYPES) in THREADS
    return None if is_thread else id_of(channel.category_id)


def _emojis(index: Index, media: Media, tally: Tally) -> list[ForeignEmoji]:
    """Return the emojis whose pictures were saved, the most used first."""
    emojis: list[ForeignEmoji] = []
    for id, _ in index.emoji_uses.most_common():
        emoji, folder = index.emojis[id]
        if picture := media.find(emoji.image_url, folder):
            emojis.append(
                ForeignEmoji(id=id, name=emoji.name, animated=emoji.is_animated, url=picture.name)
            )
        else:
            tally.add("dce_emojis_not_saved")
    return emojis
