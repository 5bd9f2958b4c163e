"""Guilds, and snapshots with everything that a permission check needs."""

from collections.abc import Iterable, Mapping, MutableMapping
from typing import Annotated

from msgspec import UNSET, Meta, Struct, UnsetType
from msgspec.structs import replace

from hearth.core.community.role_menus.models import AutoRole, RoleMenu
from hearth.core.community.scheduled_events.models import ScheduledEvent
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.members import Hold, Member
from hearth.core.guilds.roles import Role, RoleObject, role_object
from hearth.core.guilds.settings import Setting
from hearth.core.messages.dms.models import DmChannel, Recipient, as_member
from hearth.core.messages.expressions.emojis import Emoji, EmojiObject, emoji_object
from hearth.core.messages.expressions.stickers import Sticker, StickerObject, sticker_object
from hearth.core.moderation.automod.models import AutomodRule
from hearth.core.moderation.raids import IncidentsObject
from hearth.core.oauth.integrations import Integration
from hearth.core.serialization import Snowflake, timestamp
from hearth.core.threads.models import Thread
from hearth.core.users.gateway import MAX_CONCURRENCY
from hearth.core.users.models import User
from hearth.core.users.presence import SharedPresence
from hearth.core.voice.models import Call, StageInstance, VoiceChannel, VoiceState
from hearth.core.voice.soundboard import Sound
from hearth.core.webhooks.models import Webhook

ADULT_LEVELS = (1, 3)
"""The values of `nsfw_level` for an age-restricted guild."""

PRUNE_REQUIRES_ADMIN = "PRUNE_REQUIRES_ADMIN"
"""The feature with which an owner limits prunes to administrators."""

_MODERATORS = -1
"""Stands for the moderators in `Snapshot.joined`. No user has this ID."""

GUILD_SETTINGS = (
    Setting("verification_level"),
    Setting("default_message_notifications"),
    Setting("explicit_content_filter"),
    Setting("preferred_locale"),
    Setting("afk_timeout"),
    Setting("system_channel_flags"),
    Setting("premium_progress_bar_enabled", in_templates=False),
    Setting("issue_url", in_templates=False),
)
"""The plain settings of guilds. docs/develop/recipes.md has the steps for a new one."""


class Guild(Struct, frozen=True, gc=False, kw_only=True):
    """A guild (Discord reference, "Guild resource"). The @everyone role has the ID of the guild."""

    id: int
    name: str
    owner_id: int
    icon: str | None = None
    description: str | None = None
    afk_channel_id: int | None = None
    afk_timeout: int = 300
    system_channel_id: int | None = None
    system_channel_flags: int = 0
    rules_channel_id: int | None = None
    verification_level: int = 0
    default_message_notifications: int = 0
    explicit_content_filter: int = 0
    preferred_locale: str = "en-US"
    mfa_level: int = 0
    nsfw_level: int = 0
    features: tuple[str, ...] = ()
    public_updates_channel_id: int | None = None
    safety_alerts_channel_id: int | None = None
    premium_progress_bar_enabled: bool = False
    splash: str | None = None
    discovery_splash: str | None = None
    banner: str | None = None
    widget_enabled: bool = False
    widget_channel_id: int | None = None
    widget_code: str | None = None
    """The invite that the widget shows."""
    bots_capped: bool = True
    """A former setting, which stored formats keep. See `Snapshot.sponsor_id`."""
    home_header: str | None = None
    vanity_code: str | None = None
    invites_disabled_until_ms: int | None = None
    dms_disabled_until_ms: int | None = None
    raid_protection: bool = True
    raid_limit: int | None = None
    """Joins in a minute that raise the alarm; None to follow the guild's normal rate."""
    raid_detected_at_ms: int | None = None
    raid_until_ms: int | None = None
    """Until this time, newcomers wait in the queue."""
    raid_counts_from_ms: int | None = None
    """Joins before this time raise no alarm, because a moderator has dealt with them."""
    greeting_text: str | None = None
    greeting_channel_id: int | None = None
    greeting_sender_id: int | None = None
    """Set instead of the channel if the greeting is a DM: the manager who saved it."""
    auto_role: AutoRole | None = None
    greeting_inherited: bool = False
    """Whether the greeting's sender is a former owner, who needs no permission for it."""
    contact_channel_id: int | None = None
    """Where members open private threads with the role `contact_role_id`."""
    contact_role_id: int | None = None
    issue_url: str | None = None
    """The target of `#1234` in messages, with `{number}` in place of the digits."""


class MemberSummary(Struct, frozen=True, gc=False, array_like=True):
    """Stands in for a guild's members. `digest` is the XOR of their hashes."""

    count: int
    digest: int


class Snapshot(Struct, kw_only=True):
    """One guild or DM in memory, after commit `n`.

    A DM has no guild and no roles, and its `recipients` are also its `members`. `voice_states` are
    kept by user; `voice_channels`, `stages` and `calls` by channel.

    Most tables are replaced by each commit and never change in place. `members`, `recipients`,
    `users` and `presences` do change in place, because copying 50,000 rows would block the event
    loop. After an `await`, read them again.
    """

    guild: Guild | None
    channels: Mapping[int, Channel]
    """A dict, or a `ChannelTable` in a worker that can have partial replicas."""
    roles: dict[int, Role]
    members: MutableMapping[int, Member]
    """A dict or a `MemberTable`. To scan them all, see `member_table.py`."""
    users: dict[int, User]
    presences: dict[int, SharedPresence]
    recipients: dict[int, Recipient] = {}
    integrations: dict[int, Integration] = {}
    """By the ID of the bot."""
    emojis: dict[int, Emoji] = {}
    stickers: dict[int, Sticker] = {}
    automod_rules: dict[int, AutomodRule] = {}
    sounds: dict[int, Sound] = {}
    scheduled_events: dict[int, ScheduledEvent] = {}
    webhooks: dict[int, Webhook] = {}
    voice_states: dict[int, VoiceState] = {}
    voice_channels: dict[int, VoiceChannel] = {}
    stages: dict[int, StageInstance] = {}
    calls: dict[int, Call] = {}
    threads: dict[int, Thread] = {}
    """The active threads. `channels` has no threads."""
    archived: dict[int, Thread] = {}
    """Recently used archived threads."""
    joined: dict[int, list[int]] | None = None
    """A lazily built index of active thread IDs by member, and by `_MODERATORS` for requests."""
    n: int = 0
    summary: MemberSummary | None = None
    """Set if the guild's replicas can be partial."""
    is_partial: bool = False
    """Whether this replica has only some `members`, and no `presences`. See `partial.py`."""
    counts: tuple[int, int] | None = None
    """`member_count` and `online_count` of another leader's guild, in a copy with few members."""
    role_menus: dict[int, RoleMenu] = {}
    """By the ID of the message."""
    guests: dict[int, Member] = {}
    """Those of `members` who are guests. Lists and counts leave them out."""

    @classmethod
    def of_dm(cls, dm: DmChannel, users: Iterable[User]) -> "Snapshot":
        """Return the snapshot of a DM."""
        return cls(
            guild=None,
            channels={dm.channel.id: dm.channel},
            roles={},
            members={recipient.user_id: as_member(recipient) for recipient in dm.recipients},
            users={user.id: user for user in users},
            presences={},
            recipients={recipient.user_id: recipient for recipient in dm.recipients},
        )

    @property
    def member_count(self) -> int:
        """The number of members without guests, including those that a partial replica lacks."""
        if self.summary is not None:
            return self.summary.count - len(self.guests)
        return len(self.members) - len(self.guests) if self.counts is None else self.counts[0]

    @property
    def listed_members(self) -> Mapping[int, Member]:
        """The members without guests. This may copy them, so use it only in a small guild."""
        if not self.guests:
            return self.members
        return {i: member for i, member in self.members.items() if i not in self.guests}

    @property
    def online_count(self) -> int:
        """The number of members who appear online. A partial replica does not know it."""
        return len(self.presences) if self.counts is None else self.counts[1]

    @property
    def required_guild(self) -> Guild:
        """The guild, for code that never runs in a DM."""
        assert self.guild is not None
        return self.guild

    def without_deleted_roles(self, member: Member) -> Member:
        """Return a member without the deleted roles that a pending batch has yet to remove."""
        for role_id in member.roles:
            if role_id not in self.roles:
                return replace(member, roles=tuple(filter(self.roles.__contains__, member.roles)))
        return member

    def thread(self, thread_id: int) -> Thread | None:
        """Return an active thread, or an archived one that is in use."""
        return self.threads.get(thread_id) or self.archived.get(thread_id)

    def channel(self, channel_id: int) -> Channel | None:
        """Return a channel, an active thread, or an archived thread that is in use."""
        channel = self.channels.get(channel_id)
        if channel is None and (thread := self.thread(channel_id)) is not None:
            return thread.channel
        return channel

    def is_age_restricted(self, channel_id: int) -> bool:
        """Return whether a channel is age-restricted. Threads inherit this from their parent."""
        channel = self.channel(channel_id)
        if channel is not None and channel.is_thread:
            channel = self.channels.get(channel.parent_id or 0)
        return channel is not None and channel.nsfw

    def joined_threads(self, user_id: int) -> list[Thread]:
        """Return the active threads that a user has joined."""
        if not self.threads:
            return []
        if self.joined is None:
            self.joined = {}
            for thread_id, thread in self.threads.items():
                for member_id in thread.members:
                    self.joined.setdefault(member_id, []).append(thread_id)
                if thread.channel.contact:
                    self.joined.setdefault(_MODERATORS, []).append(thread_id)
        return [self.threads[thread_id] for thread_id in self.joined.get(user_id, ())]

    def contact_threads(self) -> list[Thread]:
        """Return the open requests to the moderators."""
        return self.joined_threads(_MODERATORS)

    def has_joined(self, user_id: int, thread_id: int) -> bool:
        """Return whether a user is a member of a thread that this snapshot has."""
        thread = self.thread(thread_id)
        return thread is not None and user_id in thread.members

    def with_threads(self, threads: Iterable[Thread]) -> "Snapshot":
        """Return a copy for one read that also has these threads, if their channels exist."""
        added = {t.channel.id: t for t in threads if t.channel.parent_id in self.channels}
        return replace(self, archived=added | self.archived)

    def sponsor_id(self, bot_id: int) -> int | None:
        """Return the user whose permissions limit a bot. The operator's bots have none."""
        added = self.integrations.get(bot_id)
        return None if added is None or added.is_cap_deferred else added.user_id

    def sponsors(self) -> dict[int, int]:
        """Map each capped bot's ID to its sponsor."""
        capped = (added for added in self.integrations.values() if not added.is_cap_deferred)
        return {added.bot_id: added.user_id for added in capped}

    def has_independent_sponsor(self, bot_id: int, owner_id: int) -> bool:
        """Return whether someone other than its owner added a bot or took it over."""
        added = self.integrations.get(bot_id)
        return added is not None and added.user_id != owner_id

    def is_stranded(self, bot_id: int) -> bool:
        """Return whether a member is a paused bot, or a capped bot whose sponsor has left."""
        member = self.members.get(bot_id)
        if member is not None and member.holds & Hold.OWNER_EXPELLED:
            return True
        sponsor_id = self.sponsor_id(bot_id)
        return member is not None and sponsor_id is not None and sponsor_id not in self.members

    def can_access(self, user_id: int) -> bool:
        """Return whether a user is a member, and not a stranded bot."""
        return user_id in self.members and not self.is_stranded(user_id)


class GuildObject(Struct, gc=False, kw_only=True):
    """A guild in responses and events. Features that Hearth lacks have empty values."""

    id: str
    name: str
    owner_id: str
    icon: str | None
    description: str | None
    afk_channel_id: str | None
    afk_timeout: int
    system_channel_id: str | None
    system_channel_flags: int
    rules_channel_id: str | None
    verification_level: int
    default_message_notifications: int
    explicit_content_filter: int
    preferred_locale: str
    mfa_level: int
    nsfw_level: int
    nsfw: bool
    roles: list[RoleObject]
    emojis: list[EmojiObject]
    stickers: list[StickerObject]
    features: tuple[str, ...]
    public_updates_channel_id: str | None
    safety_alerts_channel_id: str | None
    premium_progress_bar_enabled: bool
    splash: str | None
    discovery_splash: str | None
    banner: str | None
    home_header: str | None
    application_id: None = None
    region: str = "deprecated"
    widget_enabled: bool = False
    widget_channel_id: str | None = None
    max_presences: None = None
    max_members: int = 500_000
    max_video_channel_users: int = 25
    max_stage_video_channel_users: int = 50
    vanity_url_code: str | None
    premium_tier: int = 0
    premium_subscription_count: int = 0
    incidents_data: IncidentsObject | None
    approximate_member_count: int | UnsetType = UNSET
    approximate_presence_count: int | UnsetType = UNSET
    contact_channel_id: str | UnsetType = UNSET
    """Present if members can contact the moderators. A Hearth extension, like the next field."""
    contact_role_id: str | UnsetType = UNSET
    issue_url: str | UnsetType = UNSET


def _optional_id(value: int | None) -> str | None:
    return None if value is None else str(value)


def incidents_object(guild: Guild) -> IncidentsObject | None:
    """Return a guild's pauses, which may be over by now. A raid alarm shows as paused invites."""
    invites_ms = max(guild.invites_disabled_until_ms or 0, guild.raid_until_ms or 0)
    dms_ms, raid_ms = guild.dms_disabled_until_ms, guild.raid_detected_at_ms
    if not (invites_ms or dms_ms or raid_ms):
        return None
    return IncidentsObject(
        invites_disabled_until=timestamp(invites_ms) if invites_ms else None,
        dms_disabled_until=timestamp(dms_ms) if dms_ms else None,
        raid_detected_at=timestamp(raid_ms) if raid_ms else UNSET,
    )


def guild_object(snapshot: Snapshot, *, with_counts: bool = False) -> GuildObject:
    """Serialize a guild with its roles, and optionally with member counts."""
    guild = snapshot.required_guild
    return GuildObject(
        id=str(guild.id),
        name=guild.name,
        owner_id=str(guild.owner_id),
        icon=guild.icon,
        description=guild.description,
        afk_channel_id=_optional_id(guild.afk_channel_id),
        afk_timeout=guild.afk_timeout,
        system_channel_id=_optional_id(guild.system_channel_id),
        system_channel_flags=guild.system_channel_flags,
        rules_channel_id=_optional_id(guild.rules_channel_id),
        verification_level=guild.verification_level,
        default_message_notifications=guild.default_message_notifications,
        explicit_content_filter=guild.explicit_content_filter,
        preferred_locale=guild.preferred_locale,
        mfa_level=guild.mfa_level,
        nsfw_level=guild.nsfw_level,
        nsfw=guild.nsfw_level in (1, 3),
        widget_enabled=guild.widget_enabled,
        widget_channel_id=_optional_id(guild.widget_channel_id),
        roles=[role_object(role) for role in snapshot.roles.values()],
        emojis=[emoji_object(emoji) for emoji in snapshot.emojis.values()],
        stickers=[sticker_object(sticker) for sticker in snapshot.stickers.values()],
        features=guild.features,
        public_updates_channel_id=_optional_id(guild.public_updates_channel_id),
        safety_alerts_channel_id=_optional_id(guild.safety_alerts_channel_id),
        premium_progress_bar_enabled=guild.premium_progress_bar_enabled,
        splash=guild.splash,
        discovery_splash=guild.discovery_splash,
        banner=guild.banner,
        home_header=guild.home_header,
        vanity_url_code=guild.vanity_code,
        incidents_data=incidents_object(guild),
        issue_url=guild.issue_url or UNSET,
        approximate_member_count=snapshot.member_count if with_counts else UNSET,
        approximate_presence_count=snapshot.online_count if with_counts else UNSET,
        contact_channel_id=_optional_id(guild.contact_channel_id) or UNSET,
        contact_role_id=_optional_id(guild.contact_role_id) or UNSET,
    )


class GuildPreviewObject(Struct, gc=False, kw_only=True):
    """The preview of a guild, without roles and settings."""

    id: str
    name: str
    icon: str | None
    description: str | None
    splash: str | None
    discovery_splash: str | None
    features: tuple[str, ...]
    approximate_member_count: int
    approximate_presence_count: int
    emojis: list[EmojiObject]
    stickers: list[StickerObject]
    home_header: str | None


def guild_preview_object(snapshot: Snapshot) -> GuildPreviewObject:
    """Return a guild's preview."""
    guild = snapshot.required_guild
    return GuildPreviewObject(
        id=str(guild.id),
        name=guild.name,
        icon=guild.icon,
        description=guild.description,
        splash=guild.splash,
        discovery_splash=guild.discovery_splash,
        home_header=guild.home_header,
        features=guild.features,
        approximate_member_count=snapshot.member_count,
        approximate_presence_count=snapshot.online_count,
        emojis=[emoji_object(emoji) for emoji in snapshot.emojis.values()],
        stickers=[sticker_object(sticker) for sticker in snapshot.stickers.values()],
    )


class MyGuildObject(Struct, gc=False, kw_only=True):
    """A guild in the list of the caller's guilds, with the caller's `permissions` in the guild."""

    id: str
    name: str
    icon: str | None
    owner: bool
    permissions: str
    features: tuple[str, ...]
    banner: str | None = None
    approximate_member_count: int | UnsetType = UNSET
    approximate_presence_count: int | UnsetType = UNSET


def my_guild_object(
    snapshot: Snapshot, user_id: int, permissions: int, with_counts: bool = False
) -> MyGuildObject:
    """Return a guild for the list of a member's guilds."""
    guild = snapshot.required_guild
    return MyGuildObject(
        id=str(guild.id),
        name=guild.name,
        icon=guild.icon,
        owner=guild.owner_id == user_id,
        permissions=str(permissions),
        features=guild.features,
        banner=guild.banner,
        approximate_member_count=snapshot.member_count if with_counts else UNSET,
        approximate_presence_count=snapshot.online_count if with_counts else UNSET,
    )


class MyGuildsQuery(Struct, kw_only=True):
    """Query parameters for list_my_guilds. `shard` is one of `max_concurrency` shards."""

    before: Snowflake | None = None
    after: Snowflake | None = None
    limit: Annotated[int, Meta(ge=1, le=200)] = 200
    with_counts: bool = False
    shard: Annotated[int, Meta(ge=0, le=MAX_CONCURRENCY - 1)] | None = None
