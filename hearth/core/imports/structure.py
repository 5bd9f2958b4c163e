"""Turns a foreign community, its roles, channels and threads into stored objects.

The check before an import and the import itself run the same rules.
"""

import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any, TypeVar, get_args

from msgspec.structs import replace

from hearth.core.emoji import spelled
from hearth.core.ids import created_ms
from hearth.core.imports.fitting import Losses, moment, valid_id, within
from hearth.core.imports.foreign import (
    ForeignChannel,
    ForeignEmoji,
    ForeignGuild,
    ForeignRole,
    ForeignSticker,
    ForeignThreadState,
)
from hearth.core.models.channels import (
    FORUM_TOPIC_LENGTH,
    FORUMS,
    MOST_CHANNELS,
    MOST_CHANNELS_PER_CATEGORY,
    TOPIC_LENGTH,
    ArchiveMinutes,
    Channel,
    ChannelType,
    Overwrite,
    OverwriteType,
    RequestedType,
    name_for,
)
from hearth.core.models.emojis import MOST_EMOJIS, Emoji
from hearth.core.models.forums import MOST_APPLIED_TAGS, MOST_TAGS, ChannelFlag, Tag, TagSetting
from hearth.core.models.guild_forms import AfkTimeout, Level, Locale
from hearth.core.models.guilds import Guild, Snapshot
from hearth.core.models.roles import MOST_ROLES, Role
from hearth.core.models.stickers import MOST_STICKERS, Sticker
from hearth.core.models.threads import DEFAULT_MINUTES, PINNED, searchable
from hearth.core.permissions import ALL, EVERYONE, P

MOST_EXPRESSIONS = 1000
"""Maximum emojis, and maximum stickers, including those that only old messages show."""

LOTTIE = 3
"""The format type of stickers that Hearth cannot show."""

_MOST_SLOW_S = 21_600
_MOST_COLOR = 0xFFFFFF

_T = ChannelType
_SPOKEN = (_T.GUILD_VOICE, _T.GUILD_STAGE_VOICE)
_WRITTEN = (_T.GUILD_TEXT, _T.GUILD_ANNOUNCEMENT)
_THREADS = (_T.ANNOUNCEMENT_THREAD, _T.PUBLIC_THREAD, _T.PRIVATE_THREAD)
_NAMED = {
    "afk_channel_id": (_T.GUILD_VOICE,),
    "system_channel_id": _WRITTEN,
    "rules_channel_id": _WRITTEN,
    "public_updates_channel_id": _WRITTEN,
    "safety_alerts_channel_id": _WRITTEN,
}

F = TypeVar("F", ForeignRole, ForeignChannel, ForeignEmoji, ForeignSticker)
V = TypeVar("V")


def _choice(value: V, choices: Any, otherwise: V) -> V:
    return value if value in get_args(choices) else otherwise


def founded(foreign: ForeignGuild, owner_id: int, losses: Losses) -> tuple[Guild, Role]:
    """Return a new guild without pictures and channels, and its role @everyone."""
    guild = Guild(
        id=foreign.id,
        owner_id=owner_id,
        name=losses.name(foreign.name, 100, "Community", least=2),
        description=losses.text(foreign.description, 300, foreign.name),
        features=("IMPORTED",),
        afk_timeout=_choice(foreign.afk_timeout, AfkTimeout, 300),
        system_channel_flags=foreign.system_channel_flags & 0xFFFF,
        verification_level=_choice(foreign.verification_level, Level, 0),
        explicit_content_filter=within(foreign.explicit_content_filter, 0, 2),
        nsfw_level=within(foreign.nsfw_level, 0, 3),
        premium_progress_bar_enabled=foreign.premium_progress_bar_enabled,
        bots_capped=foreign.bots_capped,
        raid_protection=foreign.raid_protection,
        raid_limit=within(foreign.raid_limit or 0, 0, 10_000) or None,
        default_message_notifications=within(foreign.default_message_notifications, 0, 1),
        preferred_locale=_choice(foreign.preferred_locale, Locale, "en-US"),
    )
    # The first could lock the new owner out, and the second would publish the community.
    losses.add("settings_left_out", "mfa_level", bool(foreign.mfa_level))
    losses.add("settings_left_out", "widget_enabled", foreign.widget_enabled)
    told = next((each for each in foreign.roles if each.id == foreign.id), None)
    bits = EVERYONE if told is None else _granted(told.permissions, "@everyone", losses)
    return guild, Role(id=guild.id, guild_id=guild.id, name="@everyone", permissions=bits)


def _granted(bits: int, subject: str, losses: Losses) -> int:
    """Return the known permissions. A negative number grants nothing."""
    if bits & ~ALL:
        losses.add("permission_unknown", subject)
    return max(bits, 0) & ALL


def ids_in(foreign: ForeignGuild) -> list[int]:
    """Return the valid IDs of a community's roles, channels, emojis and stickers."""
    parts = (*foreign.roles, *foreign.channels, *foreign.emojis, *foreign.stickers)
    return [id for each in parts if (id := valid_id(each.id))]


class Builder:
    """Builds the objects that a guild lacks. Call `roles` first: the other methods need them.

    IDs in `taken` belong to something outside the guild, and IDs from `future` on could be made
    here later.
    """

    def __init__(
        self,
        snapshot: Snapshot,
        taken: Collection[int],
        future: int,
        losses: Losses,
    ) -> None:
        self._has, self._guild_id = snapshot, snapshot.the_guild.id
        self._taken, self._future, self._losses = taken, future, losses
        self._role_ids = set(snapshot.roles)
        self._lost_roles: set[int] = set()

    def _new(self, offered: Iterable[F], had: Collection[int]) -> Iterator[F]:
        """Yield the objects that the guild lacks and whose IDs it can use."""
        seen: set[int | None] = set()
        for each in offered:
            if each.id in had:
                continue
            if not 0 < (each.id or 0) < self._future:
                self._losses.add("id_invalid", each.name or "")
            elif each.id in self._taken:
                self._losses.add("id_taken", each.name or "")
            elif each.id in seen:
                self._losses.add("id_repeated", each.name or "")
            else:
                seen.add(each.id)
                yield each

    # Roles

    def roles(self, offered: Sequence[ForeignRole]) -> list[Role]:
        """Return the new roles. Roles of a later run get the lowest rank, as all new roles do."""
        had = self._has.roles
        ranked = sorted(self._new(offered, had), key=lambda each: (-each.position, each.id))
        room = max(MOST_ROLES - len(had), 0)
        for each in ranked[room:]:
            self._losses.add("too_many_roles", each.name)
        made = [
            self._role(each, position if len(had) == 1 else 1)
            for position, each in enumerate(reversed(ranked[:room]), 1)
        ]
        self._role_ids.update(each.id for each in made)
        self._lost_roles = {each.id for each in offered} - self._role_ids
        return made

    def _role(self, role: ForeignRole, position: int) -> Role:
        losses, more = self._losses, role.colors
        if role.managed:
            losses.add("role_of_bot", role.name)
        second = _color(more and more.secondary_color)
        return Role(
            id=role.id,
            guild_id=self._guild_id,
            name=losses.name(role.name, 100, "role"),
            permissions=_granted(role.permissions, role.name, losses),
            position=position,
            color=_color(role.color) or 0,
            secondary_color=second,
            tertiary_color=None if second is None else _color(more and more.tertiary_color),
            hoist=role.hoist,
            mentionable=role.mentionable,
            unicode_emoji=spelled(role.unicode_emoji or ""),
        )

    # Channels

    def channels(self, offered: Sequence[ForeignChannel], *, opened: bool) -> list[Channel]:
        """Return the new channels. Unless `opened`, those with unknown access are hidden."""
        had, losses = self._has.channels, self._losses
        kept: list[ForeignChannel] = []
        for each in self._new(offered, had):
            if each.type not in get_args(RequestedType):
                losses.add("channel_type_unknown", each.name)
            elif len(had) + len(kept) >= MOST_CHANNELS:
                losses.add("too_many_channels", each.name)
            else:
                kept.append(each)
        categories = {each.id for each in (*had.values(), *kept) if each.type == _T.GUILD_CATEGORY}
        held = Counter(each.parent_id for each in had.values())
        made: list[Channel] = []
        for each in kept:
            parent_id = each.parent_id or None
            if parent_id is not None and (
                parent_id not in categories
                or each.type == _T.GUILD_CATEGORY
                or held[parent_id] >= MOST_CHANNELS_PER_CATEGORY
            ):
                losses.add("channel_without_category", each.name)
                parent_id = None
            held[parent_id] += 1
            made.append(self._channel(each, parent_id, self._overwrites(each, opened=opened)))
        return made

    def _channel(
        self, channel: ForeignChannel, parent_id: int | None, overwrites: tuple[Overwrite, ...]
    ) -> Channel:
        kind, losses = channel.type, self._losses
        longest = FORUM_TOPIC_LENGTH if kind in FORUMS else TOPIC_LENGTH
        slow_s = channel.default_thread_rate_limit_per_user
        made = Channel(
            id=channel.id,
            guild_id=self._guild_id,
            type=kind,
            name=name_for(kind, losses.name(channel.name, 100, "channel"))[:100],
            position=within(channel.position, 0, (1 << 31) - 1),
            parent_id=parent_id,
            topic=losses.text(channel.topic, longest, channel.name),
            nsfw=channel.nsfw,
            rate_limit_per_user=within(channel.rate_limit_per_user, 0, _MOST_SLOW_S),
            overwrites=overwrites,
            link_previews=channel.link_previews,
            default_auto_archive_duration=_choice(
                channel.default_auto_archive_duration, ArchiveMinutes, None
            ),
            default_thread_rate_limit_per_user=slow_s and within(slow_s, 0, _MOST_SLOW_S),
        )
        if kind in _SPOKEN:
            bitrate = within(channel.bitrate or 64_000, 8000, 384_000)
            if channel.video_quality_mode in (1, 2):
                made = replace(made, video_quality_mode=channel.video_quality_mode)
            return replace(made, bitrate=bitrate, user_limit=within(channel.user_limit, 0, 10_000))
        return self._forum(made, channel) if kind in FORUMS else made

    def _forum(self, made: Channel, forum: ForeignChannel) -> Channel:
        tags = list({tag.id: tag for tag in forum.available_tags if valid_id(tag.id)}.values())
        self._losses.add("too_many_tags", forum.name, len(tags) - MOST_TAGS)
        emoji = forum.default_reaction_emoji
        order, layout = forum.default_sort_order, forum.default_forum_layout
        return replace(
            made,
            flags=forum.flags & sum(ChannelFlag),
            available_tags=tuple(
                Tag(
                    id=tag.id,
                    name=self._losses.name(tag.name, 50, "tag"),
                    moderated=tag.moderated,
                    emoji_id=valid_id(tag.emoji_id),
                    emoji_name=spelled(tag.emoji_name or ""),
                )
                for tag in tags[:MOST_TAGS]
            ),
            default_reaction_id=emoji and valid_id(emoji.emoji_id),
            default_reaction_name=emoji and spelled(emoji.emoji_name or ""),
            default_sort_order=order if order in (0, 1) else None,
            default_forum_layout=layout if layout in (0, 1, 2) else None,
            default_tag_setting=_choice(forum.default_tag_setting, TagSetting, None),
        )

    def _overwrites(self, channel: ForeignChannel, *, opened: bool) -> tuple[Overwrite, ...]:
        """Return the rules of a channel. If a rule that denies access is lost, it is hidden."""
        told = channel.permission_overwrites
        kept: dict[int, Overwrite] = {}
        unsure = told is None and not opened
        for each in told or ():
            if each.type == OverwriteType.MEMBER:
                continue  # These rules wait for a claim, with the imported author.
            if each.type != OverwriteType.ROLE or each.id not in self._role_ids:
                lost = each.type != OverwriteType.ROLE or each.id in self._lost_roles
                unsure |= lost and bool(each.deny & (P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY))
                continue
            allow, deny = _granted(each.allow, channel.name, self._losses), each.deny & ALL
            if (twin := kept.get(each.id)) is not None:
                deny |= twin.deny
                allow &= twin.allow & ~deny
            kept[each.id] = Overwrite(each.id, each.type, allow, deny)
        if not unsure:
            denied = {
                e.id for e in told or () if e.deny & (P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY)
            }
            everyone = kept.get(self._guild_id)
            if denied - {self._guild_id} and not (everyone and everyone.deny & P.VIEW_CHANNEL):
                self._losses.add("channel_denials", channel.name)
            return tuple(kept.values())
        self._losses.add("channel_hidden", channel.name)
        return (Overwrite(self._guild_id, OverwriteType.ROLE, deny=P.VIEW_CHANNEL),)

    def with_named_channels(self, foreign: ForeignGuild, new: Sequence[Channel]) -> Guild:
        """Return the guild with those of its special channels that are among the new ones."""
        guild, types = self._has.the_guild, {each.id: each.type for each in new}
        named = {name: getattr(foreign, name) for name in _NAMED if getattr(guild, name) is None}
        return replace(guild, **{n: id for n, id in named.items() if types.get(id) in _NAMED[n]})

    # Emojis and stickers

    def emojis(self, offered: Sequence[ForeignEmoji]) -> list[Emoji]:
        """Return the new emojis. Those beyond the limit are not available for new messages."""
        had = self._has.emojis
        alike = Counter(each.animated for each in had.values())
        made: list[Emoji] = []
        for each in self._few(offered, had):
            alike[each.animated] += 1
            made.append(
                Emoji(
                    id=each.id or 0,
                    guild_id=self._guild_id,
                    name=emoji_name(each.name),
                    roles=tuple(sorted(self._role_ids.intersection(each.roles))),
                    animated=each.animated,
                    available=self._fits(alike[each.animated], MOST_EMOJIS),
                )
            )
        return made

    def stickers(self, offered: Sequence[ForeignSticker]) -> list[Sticker]:
        """Return the new stickers. Those beyond the limit are not available for new messages."""
        had, losses = self._has.stickers, self._losses
        made: list[Sticker] = []
        for each in self._few(offered, had):
            if each.format_type == LOTTIE:
                losses.add("picture_unusable", each.name)
                continue
            name = losses.name(each.name, 30, "sticker", least=2)
            made.append(
                Sticker(
                    id=each.id,
                    guild_id=self._guild_id,
                    name=name,
                    tags=losses.text(each.tags, 200, name) or name,
                    description=losses.text(each.description, 100, name),
                    format_type=each.format_type,
                    available=self._fits(len(had) + len(made) + 1, MOST_STICKERS),
                )
            )
        return made

    def _few(self, offered: Sequence[F], had: Collection[int]) -> list[F]:
        new, room = list(self._new(offered, had)), max(MOST_EXPRESSIONS - len(had), 0)
        self._losses.add("too_many_expressions", count=len(new) - room)
        return new[:room]

    def _fits(self, number: int, most: int) -> bool:
        if number > most:
            self._losses.add("expression_unavailable")
        return number <= most

    # Threads

    def threads(
        self, offered: Sequence[ForeignChannel], had: Collection[int], people: Mapping[int, int]
    ) -> list[Channel]:
        """Return the threads whose IDs are not among `had`. `people` has local user IDs."""
        made: list[Channel] = []
        for each in self._new(offered, had):
            parent = self._has.channels.get(each.parent_id or 0)
            if each.type not in _THREADS:
                self._losses.add("channel_type_unknown", each.name)
            elif parent is None or parent.type not in (*_WRITTEN, *FORUMS):
                self._losses.add("thread_without_channel", each.name)
            else:
                made.append(self._thread(each, parent, people.get(each.owner_id or 0, 0)))
        return made

    def _thread(self, thread: ForeignChannel, parent: Channel, owner_id: int) -> Channel:
        state = thread.thread_metadata or ForeignThreadState()
        name = self._losses.name(thread.name, 100, "thread")
        kind = thread.type
        if kind != _T.PRIVATE_THREAD:
            news = parent.type == _T.GUILD_ANNOUNCEMENT
            kind = int(_T.ANNOUNCEMENT_THREAD if news else _T.PUBLIC_THREAD)
        offered = {tag.id for tag in parent.available_tags}
        tags = [id for id in dict.fromkeys(thread.applied_tags) if id in offered]
        self._losses.add("too_many_tags", name, len(tags) - MOST_APPLIED_TAGS)
        first_ms, now_ms = created_ms(thread.id), created_ms(self._future)
        begun_ms = within(moment(state.create_timestamp) or 0, first_ms, now_ms)
        return Channel(
            id=thread.id,
            guild_id=self._guild_id,
            type=kind,
            name=name,
            name_words=searchable(name),
            parent_id=parent.id,
            owner_id=owner_id,
            rate_limit_per_user=within(thread.rate_limit_per_user, 0, _MOST_SLOW_S),
            flags=thread.flags & PINNED if parent.type in FORUMS and not state.archived else 0,
            archived=state.archived,
            locked=state.locked,
            invitable=state.invitable,
            auto_archive_duration=_choice(
                state.auto_archive_duration, ArchiveMinutes, DEFAULT_MINUTES
            ),
            archive_changed_ms=within(moment(state.archive_timestamp) or 0, begun_ms, now_ms),
            created_at_ms=begun_ms,
            applied_tags=tuple(tags[:MOST_APPLIED_TAGS]),
        )


def _color(color: int | None) -> int | None:
    return color if color is not None and 0 <= color <= _MOST_COLOR else None


def emoji_name(name: str | None) -> str:
    """Return the name of a custom emoji with the characters and the length that Hearth allows."""
    return re.sub(r"[^A-Za-z0-9_]", "_", (name or "")[:32]).ljust(2, "_")
