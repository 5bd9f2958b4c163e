"""Converts a foreign guild and its roles, channels and threads to stored objects.

The preflight check and the import share these rules.
"""

import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any, TypeVar, get_args

from msgspec import Struct, inspect
from msgspec.structs import replace

from hearth.core.community.greetings import MAX_GREETING_LENGTH
from hearth.core.guilds.channels import (
    CHANNEL_SETTINGS,
    FORUM_TYPES,
    MAX_CHANNELS_PER_CATEGORY,
    MAX_FORUM_TOPIC_LENGTH,
    MAX_GUILD_CHANNELS,
    MAX_TOPIC_LENGTH,
    ArchiveMinutes,
    Channel,
    ChannelFields,
    ChannelType,
    Overwrite,
    OverwriteType,
    RequestedType,
    normalize_channel_name,
)
from hearth.core.guilds.forms import GuildPatch
from hearth.core.guilds.models import (
    ADULT_LEVELS,
    GUILD_SETTINGS,
    PRUNE_REQUIRES_ADMIN,
    Guild,
    Snapshot,
)
from hearth.core.guilds.roles import MAX_GUILD_ROLES, Role
from hearth.core.guilds.settings import Setting, value_type
from hearth.core.ids import raw_ms
from hearth.core.imports.foreign import (
    ForeignChannel,
    ForeignEmoji,
    ForeignGuild,
    ForeignRole,
    ForeignSticker,
    ForeignTag,
    ForeignThreadState,
)
from hearth.core.imports.restrictions import report_channel_restrictions, report_guild_restrictions
from hearth.core.imports.role_menus import convert_auto_role
from hearth.core.imports.sanitize import LossTracker, as_timestamp_ms, clamp, valid_id
from hearth.core.messages.expressions.emojis import Emoji
from hearth.core.messages.expressions.stickers import Sticker
from hearth.core.messages.limits import ContentLimits
from hearth.core.permissions import ALL_PERMISSIONS, DEFAULT_PERMISSIONS, P
from hearth.core.text.emoji import normalize_emoji
from hearth.core.threads.forums import MAX_APPLIED_TAGS, MAX_TAGS, ChannelFlag, ForumTag
from hearth.core.threads.models import DEFAULT_ARCHIVE_MINUTES, PINNED, searchable_name

MAX_EXPRESSIONS = 1000
"""Maximum number of emojis, and maximum stickers, including those that only old messages show."""

LOTTIE = 3
"""The format type of stickers that Hearth cannot show."""

_MAX_SLOWMODE_S = 21_600
_MAX_COLOR = 0xFFFFFF

_T = ChannelType
_TEXT_TYPES = (_T.GUILD_TEXT, _T.GUILD_ANNOUNCEMENT)
_THREAD_TYPES = (_T.ANNOUNCEMENT_THREAD, _T.PUBLIC_THREAD, _T.PRIVATE_THREAD)
_SPECIAL_CHANNELS = {
    "afk_channel_id": (_T.GUILD_VOICE,),
    "system_channel_id": _TEXT_TYPES,
    "rules_channel_id": _TEXT_TYPES,
    "public_updates_channel_id": _TEXT_TYPES,
    "safety_alerts_channel_id": _TEXT_TYPES,
    "greeting_channel_id": _TEXT_TYPES,
    "contact_channel_id": (_T.GUILD_TEXT,),
}

F = TypeVar("F", ForeignRole, ForeignChannel, ForeignEmoji, ForeignSticker)
V = TypeVar("V")


def _valid_choice(value: V, choices: Any, default: V) -> V:
    return value if value in get_args(choices) else default


def _imported_values(
    settings: Iterable[Setting],
    foreign: ForeignGuild | ForeignChannel,
    form: type[Struct],
    losses: LossTracker,
    **max_lengths: int,
) -> dict[str, Any]:
    """Return settings within the limits of a request. An invalid choice keeps its default."""
    values: dict[str, Any] = {}
    for name in (setting.name for setting in settings if setting.in_exports):
        if (value := getattr(foreign, name)) is None:
            continue
        match value_type(form, name):
            case inspect.BoolType():
                values[name] = value
            case inspect.IntType(ge=int(minimum), le=int(maximum)):
                values[name] = clamp(value, minimum, maximum)
            case inspect.StrType(max_length=int(maximum), pattern=str(pattern)):
                if len(value) <= maximum and re.search(pattern, value):
                    values[name] = value
            case inspect.StrType(max_length=int(maximum)):
                values[name] = losses.clean_text(
                    value, max_lengths.get(name, maximum), foreign.name
                )
            case inspect.LiteralType(values=choices):
                if value in choices:
                    values[name] = value
            case _:
                raise TypeError(
                    f"Imports cannot validate {form.__name__}.{name}. Make it a bool, a Literal,"
                    " an int with `ge` and `le`, or a str with `max_length`."
                )
    return values


def convert_guild(foreign: ForeignGuild, owner_id: int, losses: LossTracker) -> tuple[Guild, Role]:
    """Return a new guild without images and channels, and its @everyone role."""
    foreign = replace(
        foreign,
        system_channel_flags=foreign.system_channel_flags & 0xFFFF,
        explicit_content_filter=clamp(foreign.explicit_content_filter, 0, 2),
        default_message_notifications=clamp(foreign.default_message_notifications, 0, 1),
    )
    features = ["IMPORTED"]
    if PRUNE_REQUIRES_ADMIN in foreign.features:
        features.append(PRUNE_REQUIRES_ADMIN)
    guild = Guild(
        id=foreign.id,
        owner_id=owner_id,
        name=losses.clean_name(foreign.name, 100, "Community", minimum=2),
        description=losses.clean_text(foreign.description, 300, foreign.name),
        features=tuple(features),
        nsfw_level=clamp(foreign.nsfw_level, 0, 3),
        auto_role=convert_auto_role(foreign),
        contact_role_id=valid_id(foreign.contact_role_id),
        raid_protection=foreign.raid_protection,
        raid_limit=clamp(foreign.raid_limit or 0, 0, 10_000) or None,
        # A DM greeting arrives without its sender, or a file could send DMs in anybody's name.
        greeting_text=losses.clean_text(foreign.greeting_text, MAX_GREETING_LENGTH, foreign.name),
        **_imported_values(GUILD_SETTINGS, foreign, GuildPatch, losses),
    )
    report_guild_restrictions(foreign, losses)
    _report_paused_automations(foreign, losses)
    source = next((role for role in foreign.roles if role.id == foreign.id), None)
    bits = (
        DEFAULT_PERMISSIONS
        if source is None
        else _known_permissions(source.permissions, "@everyone", losses)
    )
    return guild, Role(id=guild.id, guild_id=guild.id, name="@everyone", permissions=bits)


def _report_paused_automations(foreign: ForeignGuild, losses: LossTracker) -> None:
    """Count the automations that act in a manager's name, because an import has no such manager."""
    count = len(foreign.role_menus)
    if foreign.auto_role_id:
        count += 1
    if foreign.greeting_text and not foreign.greeting_channel_id:
        count += 1
    losses.add("automations_paused", count=count)


def _known_permissions(bits: int, subject: str, losses: LossTracker) -> int:
    """Return the known permissions. A negative number grants nothing."""
    if bits & ~ALL_PERMISSIONS:
        losses.add("permission_unknown", subject)
    return max(bits, 0) & ALL_PERMISSIONS


def collect_ids(foreign: ForeignGuild) -> list[int]:
    """Return the valid IDs of a guild's roles, channels, emojis and stickers."""
    parts = (*foreign.roles, *foreign.channels, *foreign.emojis, *foreign.stickers)
    return [id for part in parts if (id := valid_id(part.id))]


class StructureBuilder:
    """Builds the objects that a guild is missing. Call `build_roles` first.

    IDs in `taken` are used outside the guild, and IDs from `future` on could still be generated
    locally.
    """

    def __init__(
        self,
        snapshot: Snapshot,
        taken: Collection[int],
        future: int,
        losses: LossTracker,
        limits: ContentLimits,
    ) -> None:
        self._limits = limits
        self._snapshot, self._guild_id = snapshot, snapshot.required_guild.id
        self._taken, self._future, self._losses = taken, future, losses
        self._role_ids = set(snapshot.roles)
        self._lost_roles: set[int] = set()

    def _filter_new(self, candidates: Iterable[F], existing: Collection[int]) -> Iterator[F]:
        """Yield the objects that the guild lacks and whose IDs it can use."""
        seen: set[int | None] = set()
        for item in candidates:
            if item.id in existing:
                continue
            if not 0 < (item.id or 0) < self._future:
                self._losses.add("id_invalid", item.name or "")
            elif item.id in self._taken:
                self._losses.add("id_taken", item.name or "")
            elif item.id in seen:
                self._losses.add("id_repeated", item.name or "")
            else:
                seen.add(item.id)
                yield item

    # Roles

    def build_roles(self, candidates: Sequence[ForeignRole]) -> list[Role]:
        """Return the new roles. Roles of a later run get the lowest rank, as all new roles do."""
        existing = self._snapshot.roles
        ranked = sorted(
            self._filter_new(candidates, existing), key=lambda role: (-role.position, role.id)
        )
        capacity = max(MAX_GUILD_ROLES - len(existing), 0)
        for role in ranked[capacity:]:
            self._losses.add("too_many_roles", role.name)
        result = [
            self._build_role(role, position if len(existing) == 1 else 1)
            for position, role in enumerate(reversed(ranked[:capacity]), 1)
        ]
        self._role_ids.update(role.id for role in result)
        self._lost_roles = {role.id for role in candidates} - self._role_ids
        return result

    def _build_role(self, role: ForeignRole, position: int) -> Role:
        losses, colors = self._losses, role.colors
        if role.managed or role.tags:
            losses.add("role_of_bot", role.name)
        second = _valid_color(colors and colors.secondary_color)
        return Role(
            id=role.id,
            guild_id=self._guild_id,
            name=losses.clean_name(role.name, 100, "role"),
            permissions=_known_permissions(role.permissions, role.name, losses),
            position=position,
            color=_valid_color(role.color) or 0,
            secondary_color=second,
            tertiary_color=None
            if second is None
            else _valid_color(colors and colors.tertiary_color),
            hoist=role.hoist,
            mentionable=role.mentionable,
            unicode_emoji=normalize_emoji(role.unicode_emoji or ""),
        )

    # Channels

    def build_channels(
        self, candidates: Sequence[ForeignChannel], *, opened: bool
    ) -> list[Channel]:
        """Return the new channels. Unless `opened`, those with unknown access are hidden."""
        existing, losses = self._snapshot.channels, self._losses
        importable: list[ForeignChannel] = []
        for channel in self._filter_new(candidates, existing):
            if channel.type not in get_args(RequestedType):
                losses.add("channel_type_unknown", channel.name)
            elif len(existing) + len(importable) >= MAX_GUILD_CHANNELS:
                losses.add("too_many_channels", channel.name)
            else:
                importable.append(channel)
        categories = {
            channel.id
            for channel in (*existing.values(), *importable)
            if channel.type == _T.GUILD_CATEGORY
        }
        child_counts = Counter(channel.parent_id for channel in existing.values())
        result: list[Channel] = []
        for channel in importable:
            parent_id = channel.parent_id or None
            if parent_id is not None and (
                parent_id not in categories
                or channel.type == _T.GUILD_CATEGORY
                or child_counts[parent_id] >= MAX_CHANNELS_PER_CATEGORY
            ):
                losses.add("channel_without_category", channel.name)
                parent_id = None
            child_counts[parent_id] += 1
            result.append(
                self._build_channel(
                    channel, parent_id, self._build_overwrites(channel, opened=opened)
                )
            )
        return result

    def _build_channel(
        self, channel: ForeignChannel, parent_id: int | None, overwrites: tuple[Overwrite, ...]
    ) -> Channel:
        kind, losses = channel.type, self._losses
        max_length = MAX_FORUM_TOPIC_LENGTH if kind in FORUM_TYPES else MAX_TOPIC_LENGTH
        settings = [each for each in CHANNEL_SETTINGS if each.types is None or kind in each.types]
        channel = replace(channel, bitrate=channel.bitrate or 64_000)
        if self._snapshot.required_guild.nsfw_level in ADULT_LEVELS:
            channel = replace(channel, nsfw=True)  # Only channels have an age gate.
        report_channel_restrictions(channel, losses)
        result = Channel(
            id=channel.id,
            guild_id=self._guild_id,
            type=kind,
            name=normalize_channel_name(kind, losses.clean_name(channel.name, 100, "channel"))[
                :100
            ],
            position=clamp(channel.position, 0, (1 << 31) - 1),
            parent_id=parent_id,
            overwrites=overwrites,
            **_imported_values(settings, channel, ChannelFields, losses, topic=max_length),
        )
        return self._with_forum_fields(result, channel) if kind in FORUM_TYPES else result

    def _with_forum_fields(self, result: Channel, forum: ForeignChannel) -> Channel:
        tags = list({tag.id: tag for tag in forum.available_tags if valid_id(tag.id)}.values())
        self._losses.add("too_many_tags", forum.name, len(tags) - MAX_TAGS)
        emoji = forum.default_reaction_emoji
        return replace(
            result,
            flags=forum.flags & sum(ChannelFlag),
            available_tags=tuple(build_tag(tag, self._losses) for tag in tags[:MAX_TAGS]),
            default_reaction_id=emoji and valid_id(emoji.emoji_id),
            default_reaction_name=emoji and normalize_emoji(emoji.emoji_name or ""),
        )

    def _build_overwrites(self, channel: ForeignChannel, *, opened: bool) -> tuple[Overwrite, ...]:
        """Return a channel's overwrites. If a denial cannot be imported, hide the channel."""
        source = channel.permission_overwrites
        overwrites: dict[int, Overwrite] = {}
        access_unknown = source is None and not opened
        for overwrite in source or ():
            if overwrite.type == OverwriteType.MEMBER:
                continue  # Stored with the imported author until it is claimed.
            if overwrite.type != OverwriteType.ROLE or overwrite.id not in self._role_ids:
                is_dropped = (
                    overwrite.type != OverwriteType.ROLE or overwrite.id in self._lost_roles
                )
                access_unknown |= is_dropped and bool(
                    overwrite.deny & (P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY)
                )
                continue
            allow, deny = (
                _known_permissions(overwrite.allow, channel.name, self._losses),
                overwrite.deny & ALL_PERMISSIONS,
            )
            if deny != overwrite.deny and allow == overwrite.allow:
                self._losses.add("permission_unknown", channel.name)
            if (duplicate := overwrites.get(overwrite.id)) is not None:
                deny |= duplicate.deny
                allow &= duplicate.allow & ~deny
            overwrites[overwrite.id] = Overwrite(overwrite.id, overwrite.type, allow, deny)
        if not access_unknown:
            denied = {
                e.id for e in source or () if e.deny & (P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY)
            }
            everyone = overwrites.get(self._guild_id)
            if denied - {self._guild_id} and not (everyone and everyone.deny & P.VIEW_CHANNEL):
                self._losses.add("channel_denials", channel.name)
            return tuple(overwrites.values())
        self._losses.add("channel_hidden", channel.name)
        return (Overwrite(self._guild_id, OverwriteType.ROLE, deny=P.VIEW_CHANNEL),)

    def with_special_channels(self, foreign: ForeignGuild, new: Sequence[Channel]) -> Guild:
        """Return the guild with its unset special channels filled in from the new channels."""
        guild, types = self._snapshot.required_guild, {channel.id: channel.type for channel in new}
        special_channels = {
            name: getattr(foreign, name)
            for name in _SPECIAL_CHANNELS
            if getattr(guild, name) is None
        }
        return replace(
            guild,
            **{
                n: id for n, id in special_channels.items() if types.get(id) in _SPECIAL_CHANNELS[n]
            },
        )

    # Emojis and stickers

    def build_emojis(self, candidates: Sequence[ForeignEmoji]) -> list[Emoji]:
        """Return the new emojis. Those beyond the limit are not available for new messages."""
        existing = self._snapshot.emojis
        counts = Counter(emoji.animated for emoji in existing.values())
        result: list[Emoji] = []
        for emoji in self._limit_expressions(candidates, existing):
            counts[emoji.animated] += 1
            role_ids = self._role_ids.intersection(emoji.roles)
            if emoji.roles and not role_ids:  # An emoji without roles is open to everyone.
                self._losses.add("settings_left_out", f":{emoji.name}: roles")
            result.append(
                Emoji(
                    id=emoji.id or 0,
                    guild_id=self._guild_id,
                    name=sanitize_emoji_name(emoji.name),
                    roles=tuple(sorted(role_ids)),
                    animated=emoji.animated,
                    available=self._check_available(counts[emoji.animated], self._limits.emojis),
                )
            )
        return result

    def build_stickers(self, candidates: Sequence[ForeignSticker]) -> list[Sticker]:
        """Return the new stickers. Those beyond the limit are not available for new messages."""
        existing, losses = self._snapshot.stickers, self._losses
        result: list[Sticker] = []
        for sticker in self._limit_expressions(candidates, existing):
            if sticker.format_type == LOTTIE:
                losses.add("picture_unusable", sticker.name)
                continue
            name = losses.clean_name(sticker.name, 30, "sticker", minimum=2)
            result.append(
                Sticker(
                    id=sticker.id,
                    guild_id=self._guild_id,
                    name=name,
                    tags=losses.clean_text(sticker.tags, 200, name) or name,
                    description=losses.clean_text(sticker.description, 100, name),
                    format_type=sticker.format_type,
                    available=self._check_available(
                        len(existing) + len(result) + 1, self._limits.stickers
                    ),
                )
            )
        return result

    def _limit_expressions(self, candidates: Sequence[F], existing: Collection[int]) -> list[F]:
        new, capacity = (
            list(self._filter_new(candidates, existing)),
            max(max(MAX_EXPRESSIONS, 2 * self._limits.emojis) - len(existing), 0),
        )
        self._losses.add("too_many_expressions", count=len(new) - capacity)
        return new[:capacity]

    def _check_available(self, number: int, limit: int) -> bool:
        if number > limit:
            self._losses.add("expression_unavailable")
        return number <= limit

    # Threads

    def build_threads(
        self,
        candidates: Sequence[ForeignChannel],
        existing: Collection[int],
        user_ids: Mapping[int, int],
    ) -> list[Channel]:
        """Return the threads whose IDs are not among `existing`. `user_ids` has local user IDs."""
        result: list[Channel] = []
        for thread in self._filter_new(candidates, existing):
            parent = self._snapshot.channels.get(thread.parent_id or 0)
            if thread.type not in _THREAD_TYPES:
                self._losses.add("channel_type_unknown", thread.name)
            elif parent is None or parent.type not in (*_TEXT_TYPES, *FORUM_TYPES):
                self._losses.add("thread_without_channel", thread.name)
            else:
                result.append(
                    self._build_thread(thread, parent, user_ids.get(thread.owner_id or 0, 0))
                )
        return result

    def _build_thread(self, thread: ForeignChannel, parent: Channel, owner_id: int) -> Channel:
        state = thread.thread_metadata or ForeignThreadState()
        name = self._losses.clean_name(thread.name, 100, "thread")
        report_channel_restrictions(thread, self._losses)
        kind = thread.type
        if kind != _T.PRIVATE_THREAD:
            is_announcement = parent.type == _T.GUILD_ANNOUNCEMENT
            kind = int(_T.ANNOUNCEMENT_THREAD if is_announcement else _T.PUBLIC_THREAD)
        candidates = {tag.id for tag in parent.available_tags}
        tags = [id for id in dict.fromkeys(thread.applied_tags) if id in candidates]
        self._losses.add("too_many_tags", name, len(tags) - MAX_APPLIED_TAGS)
        # The post counts as solved only once its answer has arrived too.
        answer_id = answer_post_id = None
        if parent.type in FORUM_TYPES:
            answer_id = valid_id(thread.answer_id)
            answer_post_id = None if answer_id else valid_id(thread.answer_post_id)
        first_ms, now_ms = raw_ms(thread.id), raw_ms(self._future)
        begun_ms = clamp(as_timestamp_ms(state.create_timestamp) or 0, first_ms, now_ms)
        return Channel(
            id=thread.id,
            guild_id=self._guild_id,
            type=kind,
            name=name,
            name_words=searchable_name(name),
            parent_id=parent.id,
            owner_id=owner_id,
            rate_limit_per_user=clamp(thread.rate_limit_per_user, 0, _MAX_SLOWMODE_S),
            flags=thread.flags & PINNED if parent.type in FORUM_TYPES and not state.archived else 0,
            archived=state.archived,
            locked=state.locked,
            invitable=state.invitable,
            contact=thread.contact and kind == _T.PRIVATE_THREAD,
            auto_archive_duration=_valid_choice(
                state.auto_archive_duration, ArchiveMinutes, DEFAULT_ARCHIVE_MINUTES
            ),
            archive_changed_ms=clamp(
                as_timestamp_ms(state.archive_timestamp) or 0, begun_ms, now_ms
            ),
            created_at_ms=begun_ms,
            applied_tags=tuple(tags[:MAX_APPLIED_TAGS]),
            answer_id=answer_id,
            answer_post_id=answer_post_id,
        )


def _valid_color(color: int | None) -> int | None:
    return color if color is not None and 0 <= color <= _MAX_COLOR else None


def sanitize_emoji_name(name: str | None) -> str:
    """Sanitize a custom emoji name to the allowed characters and length."""
    return re.sub(r"[^A-Za-z0-9_]", "_", (name or "")[:32]).ljust(2, "_")


def build_tag(tag: ForeignTag, losses: LossTracker) -> ForumTag:
    """Return a forum's tag."""
    return ForumTag(
        id=tag.id,
        name=losses.clean_name(tag.name, 50, "tag"),
        moderated=tag.moderated,
        emoji_id=valid_id(tag.emoji_id),
        emoji_name=normalize_emoji(tag.emoji_name or ""),
    )
