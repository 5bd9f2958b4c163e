"""Permission bits, permission resolution and the role hierarchy.

Source: Discord reference, "Permissions" (bitwise flags, hierarchy, overwrites, implicit
permissions, inherited permissions, timed-out members) and "Threads". Bits are plain ints, because
IntFlag is eight times slower.
"""

from collections.abc import Mapping
from enum import IntEnum
from typing import Final

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.guilds.channels import Channel, ChannelType, Overwrite, OverwriteType
from hearth.core.guilds.members import Hold, Member
from hearth.core.guilds.models import ADULT_LEVELS, Snapshot
from hearth.core.guilds.roles import Role


class P:
    """Every permission, as a bit. Bit 47 has no name."""

    CREATE_INSTANT_INVITE: Final = 1 << 0
    KICK_MEMBERS: Final = 1 << 1
    BAN_MEMBERS: Final = 1 << 2
    ADMINISTRATOR: Final = 1 << 3
    MANAGE_CHANNELS: Final = 1 << 4
    MANAGE_GUILD: Final = 1 << 5
    ADD_REACTIONS: Final = 1 << 6
    VIEW_AUDIT_LOG: Final = 1 << 7
    PRIORITY_SPEAKER: Final = 1 << 8
    STREAM: Final = 1 << 9
    VIEW_CHANNEL: Final = 1 << 10
    SEND_MESSAGES: Final = 1 << 11
    SEND_TTS_MESSAGES: Final = 1 << 12
    MANAGE_MESSAGES: Final = 1 << 13
    EMBED_LINKS: Final = 1 << 14
    ATTACH_FILES: Final = 1 << 15
    READ_MESSAGE_HISTORY: Final = 1 << 16
    MENTION_EVERYONE: Final = 1 << 17
    USE_EXTERNAL_EMOJIS: Final = 1 << 18
    VIEW_GUILD_INSIGHTS: Final = 1 << 19
    CONNECT: Final = 1 << 20
    SPEAK: Final = 1 << 21
    MUTE_MEMBERS: Final = 1 << 22
    DEAFEN_MEMBERS: Final = 1 << 23
    MOVE_MEMBERS: Final = 1 << 24
    USE_VAD: Final = 1 << 25
    CHANGE_NICKNAME: Final = 1 << 26
    MANAGE_NICKNAMES: Final = 1 << 27
    MANAGE_ROLES: Final = 1 << 28
    MANAGE_WEBHOOKS: Final = 1 << 29
    MANAGE_GUILD_EXPRESSIONS: Final = 1 << 30
    USE_APPLICATION_COMMANDS: Final = 1 << 31
    REQUEST_TO_SPEAK: Final = 1 << 32
    MANAGE_EVENTS: Final = 1 << 33
    MANAGE_THREADS: Final = 1 << 34
    CREATE_PUBLIC_THREADS: Final = 1 << 35
    CREATE_PRIVATE_THREADS: Final = 1 << 36
    USE_EXTERNAL_STICKERS: Final = 1 << 37
    SEND_MESSAGES_IN_THREADS: Final = 1 << 38
    USE_EMBEDDED_ACTIVITIES: Final = 1 << 39
    MODERATE_MEMBERS: Final = 1 << 40
    VIEW_CREATOR_MONETIZATION_ANALYTICS: Final = 1 << 41
    USE_SOUNDBOARD: Final = 1 << 42
    CREATE_GUILD_EXPRESSIONS: Final = 1 << 43
    CREATE_EVENTS: Final = 1 << 44
    USE_EXTERNAL_SOUNDS: Final = 1 << 45
    SEND_VOICE_MESSAGES: Final = 1 << 46
    SET_VOICE_CHANNEL_STATUS: Final = 1 << 48
    SEND_POLLS: Final = 1 << 49
    USE_EXTERNAL_APPS: Final = 1 << 50
    PIN_MESSAGES: Final = 1 << 51
    BYPASS_SLOWMODE: Final = 1 << 52
    # Hearth's own count down from the highest bit that SQL can store, away from Discord's.
    USE_CHARACTERS: Final = 1 << 61
    INVITE_GUESTS: Final = 1 << 62


PERMISSION_BITS: Final[Mapping[str, int]] = {
    name: bit for name, bit in vars(P).items() if name.isupper()
}
"""Every permission by name, from the lowest bit."""

ALL_PERMISSIONS: Final = sum(PERMISSION_BITS.values())
"""Owners and administrators have all permissions."""

HEARTH_PERMISSIONS: Final = P.USE_CHARACTERS | P.INVITE_GUESTS
"""Permissions that Discord lacks. Only people grant them: no bot, install or Discord import."""

DISCORD_PERMISSIONS: Final = ALL_PERMISSIONS & ~HEARTH_PERMISSIONS
"""Apps get only these as computed permissions. Many read them as a double, which has 53 bits."""

MFA_PERMISSIONS: Final = (
    P.KICK_MEMBERS
    | P.BAN_MEMBERS
    | P.ADMINISTRATOR
    | P.MANAGE_CHANNELS
    | P.MANAGE_GUILD
    | P.MANAGE_MESSAGES
    | P.MANAGE_ROLES
    | P.MANAGE_WEBHOOKS
    | P.MANAGE_GUILD_EXPRESSIONS
    | P.MANAGE_THREADS
)
"""Permissions that require two-factor authentication if the guild enforces it."""

GUILD_ONLY: Final = (
    P.KICK_MEMBERS
    | P.BAN_MEMBERS
    | P.ADMINISTRATOR
    | P.MANAGE_GUILD
    | P.VIEW_AUDIT_LOG
    | P.VIEW_GUILD_INSIGHTS
    | P.CHANGE_NICKNAME
    | P.MANAGE_NICKNAMES
    | P.MANAGE_GUILD_EXPRESSIONS
    | P.MODERATE_MEMBERS
    | P.VIEW_CREATOR_MONETIZATION_ANALYTICS
    | P.CREATE_GUILD_EXPRESSIONS
)
"""Permissions that no overwrite can allow or deny."""

CHANNEL_PERMISSIONS: Final = ALL_PERMISSIONS & ~GUILD_ONLY
"""Permissions that an overwrite can allow or deny."""

VOICE_PERMISSIONS: Final = (
    P.PRIORITY_SPEAKER
    | P.STREAM
    | P.CONNECT
    | P.SPEAK
    | P.MUTE_MEMBERS
    | P.DEAFEN_MEMBERS
    | P.MOVE_MEMBERS
    | P.USE_VAD
    | P.REQUEST_TO_SPEAK
    | P.USE_EMBEDDED_ACTIVITIES
    | P.USE_SOUNDBOARD
    | P.USE_EXTERNAL_SOUNDS
    | P.SET_VOICE_CHANNEL_STATUS
    | P.INVITE_GUESTS
)
"""Permissions for actions in voice and stage channels."""

MESSAGE_PERMISSIONS: Final = (
    P.ADD_REACTIONS
    | P.SEND_MESSAGES
    | P.SEND_TTS_MESSAGES
    | P.MANAGE_MESSAGES
    | P.EMBED_LINKS
    | P.ATTACH_FILES
    | P.READ_MESSAGE_HISTORY
    | P.MENTION_EVERYONE
    | P.USE_EXTERNAL_EMOJIS
    | P.USE_EXTERNAL_STICKERS
    | P.SEND_VOICE_MESSAGES
    | P.SEND_POLLS
    | P.PIN_MESSAGES
    | P.BYPASS_SLOWMODE
    | P.USE_CHARACTERS
)
"""Permissions that have no effect without access to a channel's messages."""

# `resolve_permissions` is a hot path, and globals are faster than attributes.
_ADMINISTRATOR: Final = P.ADMINISTRATOR
_VIEW: Final = P.VIEW_CHANNEL
_SEND: Final = P.SEND_MESSAGES
_SEND_IN_THREADS: Final = P.SEND_MESSAGES_IN_THREADS
_CONNECT: Final = P.CONNECT
_MANAGE_THREADS: Final = P.MANAGE_THREADS
_NEEDS_SEND: Final = P.MENTION_EVERYONE | P.SEND_TTS_MESSAGES | P.ATTACH_FILES | P.EMBED_LINKS
# The reference names MANAGE_CHANNELS as an example. discord.py adds MANAGE_ROLES.
# A member who was moved into a channel can set its status without CONNECT.
_NEEDS_CONNECT: Final = (
    VOICE_PERMISSIONS & ~P.SET_VOICE_CHANNEL_STATUS | P.MANAGE_CHANNELS | P.MANAGE_ROLES
)
_TIMED_OUT: Final = P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY
_MEMBER: Final = int(OverwriteType.MEMBER)
_GROUP: Final = int(ChannelType.GROUP_DM)
_FIRST_THREAD: Final = int(ChannelType.ANNOUNCEMENT_THREAD)
_PRIVATE_THREAD: Final = int(ChannelType.PRIVATE_THREAD)
_VOICE_TYPES: Final = (int(ChannelType.GUILD_VOICE), int(ChannelType.GUILD_STAGE_VOICE))
_AFTER_TIMEOUTS: Final = 1 << 63
"""A time in milliseconds at which every timeout is over."""


DEFAULT_PERMISSIONS: Final = (
    P.CREATE_INSTANT_INVITE
    | P.ADD_REACTIONS
    | P.STREAM
    | P.VIEW_CHANNEL
    | P.SEND_MESSAGES
    | P.EMBED_LINKS
    | P.ATTACH_FILES
    | P.READ_MESSAGE_HISTORY
    | P.USE_EXTERNAL_EMOJIS
    | P.CONNECT
    | P.SPEAK
    | P.USE_VAD
    | P.CHANGE_NICKNAME
    | P.USE_APPLICATION_COMMANDS
    | P.REQUEST_TO_SPEAK
    | P.CREATE_PUBLIC_THREADS
    | P.CREATE_PRIVATE_THREADS
    | P.USE_EXTERNAL_STICKERS
    | P.SEND_MESSAGES_IN_THREADS
    | P.USE_EMBEDDED_ACTIVITIES
    | P.USE_SOUNDBOARD
    | P.USE_EXTERNAL_SOUNDS
    | P.SEND_VOICE_MESSAGES
    | P.SEND_POLLS
    | P.USE_EXTERNAL_APPS
)
"""Permissions of @everyone in a new guild."""


DM_PERMISSIONS: Final = (
    P.ADD_REACTIONS
    | P.STREAM
    | P.VIEW_CHANNEL
    | P.SEND_MESSAGES
    | P.EMBED_LINKS
    | P.ATTACH_FILES
    | P.READ_MESSAGE_HISTORY
    | P.USE_EXTERNAL_EMOJIS
    | P.CONNECT
    | P.SPEAK
    | P.USE_VAD
    | P.USE_APPLICATION_COMMANDS
    | P.USE_EXTERNAL_STICKERS
    | P.USE_EMBEDDED_ACTIVITIES
    | P.USE_SOUNDBOARD
    | P.USE_EXTERNAL_SOUNDS
    | P.SEND_VOICE_MESSAGES
    | P.SEND_POLLS
    | P.USE_EXTERNAL_APPS
    | P.PIN_MESSAGES
    | P.USE_CHARACTERS
)
"""Permissions of both users in a DM."""

GROUP_DM_PERMISSIONS: Final = DM_PERMISSIONS | P.MENTION_EVERYONE
"""Permissions of all users in a group DM."""

GROUP_DM_OWNER_PERMISSIONS: Final = GROUP_DM_PERMISSIONS | P.KICK_MEMBERS
"""Permissions of the owner of a group DM, who can remove others."""


GUEST_PERMISSIONS: Final = (
    P.VIEW_CHANNEL
    | P.CONNECT
    | P.SPEAK
    | P.STREAM
    | P.USE_VAD
    | P.SEND_MESSAGES
    | P.ADD_REACTIONS
    | P.READ_MESSAGE_HISTORY
)
"""The most that a guest has in their channel. Their history begins with their arrival."""


def permission_names(bits: int) -> list[str]:
    """Return the names of the permissions in `bits`, lowest bit first. Skip unnamed bits."""
    return [name for name, bit in PERMISSION_BITS.items() if bits & bit]


def requested_permissions(bits: int, *, before: int, by_bot: bool) -> int:
    """Return what a request to replace the permissions `before` with `bits` stores.

    Bot libraries drop or set the bits that they don't know, so a bot leaves Hearth's own unchanged.
    """
    if by_bot:
        return bits & DISCORD_PERMISSIONS | before & HEARTH_PERMISSIONS
    return bits & ALL_PERMISSIONS


def parse_permission(name: str) -> int:
    """Return the permission with this name, or raise ValueError.

    Matching is case-insensitive, and treats spaces, hyphens and underscores alike.
    """
    bit = PERMISSION_BITS.get(name.strip().upper().replace(" ", "_").replace("-", "_"))
    if bit is None:
        raise ValueError(f"there is no permission {name!r}")
    return bit


class PermissionRule(IntEnum):
    """The parts of the algorithm, in the order in which they apply."""

    OWNER = 0
    ROLE = 1
    ADMINISTRATOR = 2
    ORPHAN = 3
    EVERYONE_OVERWRITE = 4
    ROLE_OVERWRITE = 5
    MEMBER_OVERWRITE = 6
    PRIVATE_THREAD = 7
    HIDDEN = 8
    THREAD = 9
    MUTE = 10
    DISCONNECTED = 11
    TIMEOUT = 12
    SPONSOR = 13
    HELD = 14


# Globals are faster than members of an enum.
_EVERYONE_RULE: Final = PermissionRule.EVERYONE_OVERWRITE
_ROLE_RULE: Final = PermissionRule.ROLE_OVERWRITE
_MEMBER_RULE: Final = PermissionRule.MEMBER_OVERWRITE


class PermissionStep(Struct, frozen=True, gc=False):
    """The effect of one rule: the permissions that it allowed and denied.

    `id` is the role, member or channel of the rule. `because` are other permissions that caused it.
    """

    rule: PermissionRule
    id: int
    allow: int = 0
    deny: int = 0
    because: int = 0


def overwrites_of(
    channels: Mapping[int, Channel], channel: Channel
) -> tuple[Overwrite, ...] | None:
    """Return the overwrites for a channel: for a thread, its parent's, or None without a parent."""
    if not channel.is_thread:
        return channel.overwrites
    parent = None if channel.parent_id is None else channels.get(channel.parent_id)
    return None if parent is None else parent.overwrites


def resolve_permissions(
    snapshot: Snapshot,
    member: Member,
    channel: Channel | None,
    wall_ms: int,
    trace: list[PermissionStep] | None = None,
    capped: bool = True,
    muted: bool = True,
    masked: bool = True,
) -> int:
    """Return the permissions of `member` in `channel`, or in the guild if `channel` is None.

    In a thread, SEND_MESSAGES has the value of SEND_MESSAGES_IN_THREADS, so one bit always says who
    may post. A category has only its own overwrites: its channels have copies of them (reference,
    "Permission syncing"). If `trace` is given, it receives every step; overwrites appear in the
    order of the channel. Without `capped`, the sponsor of a bot does not count. Without `muted`,
    a member who cannot send messages keeps the permissions that depend on that. Without `masked`,
    the same goes for VIEW_CHANNEL and CONNECT.
    """
    guild = snapshot.guild
    user_id = member.user_id
    if guild is None:
        return _dm_permissions(snapshot, user_id, channel)
    if member.guest_channel_id is not None:
        if channel is None or channel.id != member.guest_channel_id:
            return 0
        bits = guest_permissions(snapshot, member)
        return bits & _TIMED_OUT if member.is_read_only(wall_ms) else bits
    guild_id = guild.id
    if user_id == guild.owner_id:
        if trace is not None:
            trace.append(PermissionStep(PermissionRule.OWNER, user_id, ALL_PERMISSIONS))
        return ALL_PERMISSIONS
    added = snapshot.integrations.get(user_id)
    if added is not None and capped and not added.is_cap_deferred:
        own = resolve_permissions(
            snapshot, member, channel, wall_ms, trace, capped=False, muted=muted, masked=masked
        )
        sponsor_id = added.user_id
        sponsor = snapshot.members.get(sponsor_id)
        sponsor_bits = 0
        if sponsor is not None:
            sponsor_bits = resolve_permissions(
                snapshot, sponsor, channel, wall_ms, muted=muted, masked=masked
            )
        if trace is not None:
            trace.append(PermissionStep(PermissionRule.SPONSOR, sponsor_id, 0, own & ~sponsor_bits))
        return own & sponsor_bits

    roles = snapshot.roles
    member_roles = member.roles
    everyone = roles.get(guild_id)
    bits = 0
    if everyone is not None:
        bits = everyone.permissions
        if trace is not None:
            trace.append(PermissionStep(PermissionRule.ROLE, guild_id, bits))
    for role_id in member_roles:
        role = roles.get(role_id)
        if role is not None:
            bits |= role.permissions
            if trace is not None:
                trace.append(PermissionStep(PermissionRule.ROLE, role_id, role.permissions))
    if bits & _ADMINISTRATOR:
        if trace is not None:
            trace.append(
                PermissionStep(
                    PermissionRule.ADMINISTRATOR, user_id, ALL_PERMISSIONS, 0, _ADMINISTRATOR
                )
            )
        return ALL_PERMISSIONS

    if channel is not None:
        kind = channel.type
        is_thread = _FIRST_THREAD <= kind <= _PRIVATE_THREAD
        overwrites = overwrites_of(snapshot.channels, channel) if is_thread else channel.overwrites
        if overwrites is None:
            if trace is not None:
                trace.append(PermissionStep(PermissionRule.ORPHAN, channel.id, 0, ALL_PERMISSIONS))
            return 0
        if overwrites:
            everyone_allow = everyone_deny = allow = deny = own_allow = own_deny = 0
            for overwrite in overwrites:
                target = overwrite.id
                if overwrite.type == _MEMBER:
                    if target != user_id:
                        continue
                    own_allow = overwrite.allow
                    own_deny = overwrite.deny
                    rule = _MEMBER_RULE
                elif target == guild_id:
                    everyone_allow = overwrite.allow
                    everyone_deny = overwrite.deny
                    rule = _EVERYONE_RULE
                elif target in member_roles:
                    allow |= overwrite.allow
                    deny |= overwrite.deny
                    rule = _ROLE_RULE
                else:
                    continue
                if trace is not None:
                    trace.append(
                        PermissionStep(
                            rule,
                            target,
                            overwrite.allow & CHANNEL_PERMISSIONS,
                            overwrite.deny & CHANNEL_PERMISSIONS,
                        )
                    )
            base = bits
            bits = (bits & ~everyone_deny | everyone_allow) & ~deny | allow
            bits = bits & ~own_deny | own_allow
            # Overwrites cannot change permissions of the guild, even if a stored one has such bits.
            bits = bits & CHANNEL_PERMISSIONS | base & GUILD_ONLY

        # Checked before the timeout, so that moderators who are timed out still see the thread.
        private = kind == _PRIVATE_THREAD and not bits & _MANAGE_THREADS
        if private and not _is_admitted(snapshot, user_id, channel):
            if trace is not None:
                trace.append(
                    PermissionStep(
                        PermissionRule.PRIVATE_THREAD,
                        channel.id,
                        0,
                        ALL_PERMISSIONS,
                        _MANAGE_THREADS,
                    )
                )
            return 0
        if not bits & _VIEW and masked:
            if trace is not None:
                trace.append(
                    PermissionStep(
                        PermissionRule.HIDDEN, channel.id, 0, ALL_PERMISSIONS & ~_VIEW, _VIEW
                    )
                )
            return 0
        if is_thread:
            can_send = bits & _SEND_IN_THREADS
            bits = bits | _SEND if can_send else bits & ~_SEND
            if trace is not None:
                granted, denied = (_SEND, 0) if can_send else (0, _SEND)
                trace.append(
                    PermissionStep(
                        PermissionRule.THREAD, channel.id, granted, denied, _SEND_IN_THREADS
                    )
                )
        if not bits & _SEND and muted:
            bits &= ~_NEEDS_SEND
            if trace is not None:
                trace.append(PermissionStep(PermissionRule.MUTE, channel.id, 0, _NEEDS_SEND, _SEND))
        if kind in _VOICE_TYPES and not bits & _CONNECT and masked:
            bits &= ~_NEEDS_CONNECT
            if trace is not None:
                denied = _NEEDS_CONNECT & ~_CONNECT
                trace.append(
                    PermissionStep(PermissionRule.DISCONNECTED, channel.id, 0, denied, _CONNECT)
                )

    until_ms = member.communication_disabled_until_ms
    if until_ms is not None and until_ms > wall_ms:
        retained = _TIMED_OUT | (_SEND if may_answer(snapshot, user_id, channel) else 0)
        bits &= retained
        if trace is not None:
            trace.append(
                PermissionStep(PermissionRule.TIMEOUT, user_id, 0, ALL_PERMISSIONS & ~retained)
            )
    if member.holds:
        # Changing the nickname is how a member lifts an automod hold.
        retained = _TIMED_OUT | (P.CHANGE_NICKNAME if member.holds == Hold.AUTOMOD else 0)
        retained |= _SEND if may_answer(snapshot, user_id, channel) else 0
        bits &= retained
        if trace is not None:
            trace.append(
                PermissionStep(PermissionRule.HELD, user_id, 0, ALL_PERMISSIONS & ~retained)
            )
    return bits


def allows_guests(snapshot: Snapshot, channel: Channel) -> bool:
    """Return whether guests may be in a channel. A lobby has no call, and guests state no age."""
    if channel.nsfw or snapshot.required_guild.nsfw_level in ADULT_LEVELS:
        return False
    return channel.type == ChannelType.GUILD_VOICE and not channel.creates_rooms


def guest_permissions(snapshot: Snapshot, guest: Member) -> int:
    """Return a guest's permissions in their channel, apart from timeouts and holds.

    They have no more than their host, who could be the same person. If the channel is open to
    @everyone, they have no more than that role either, and can stay after their host has left.
    """
    channel = snapshot.channels.get(guest.guest_channel_id or 0)
    if channel is None or not allows_guests(snapshot, channel):
        return 0
    everyone = Member(guild_id=guest.guild_id, user_id=0, joined_at_ms=0)
    bits = resolve_permissions(snapshot, everyone, channel, _AFTER_TIMEOUTS)
    if host := snapshot.members.get(guest.guest_host_id or 0):
        host_bits = resolve_permissions(snapshot, host, channel, _AFTER_TIMEOUTS)
        bits = bits & host_bits if bits & _CONNECT else host_bits
    return bits & GUEST_PERMISSIONS if bits & _CONNECT else 0


def _is_admitted(snapshot: Snapshot, user_id: int, channel: Channel) -> bool:
    thread = snapshot.thread(channel.id)
    return thread is not None and thread.admits(user_id)


def may_answer(snapshot: Snapshot, user_id: int, channel: Channel | None) -> bool:
    """Return whether a channel is a user's open request, in which a moderator has replied.

    No sanction keeps them from writing there. Archiving the request ends that.
    """
    if channel is None or not channel.contact or channel.owner_id != user_id:
        return False
    thread = snapshot.threads.get(channel.id)
    return thread is not None and thread.is_replied


def is_read_only(snapshot: Snapshot, member: Member, wall_ms: int) -> bool:
    """Return whether a timeout or hold applies to a member. Administrators are exempt."""
    return (
        member.is_read_only(wall_ms)
        and not resolve_permissions(snapshot, member, None, wall_ms) & _ADMINISTRATOR
    )


def read_only_reason(member: Member) -> str:
    """Return the `reason` that errors give to a read-only member."""
    if member.holds & Hold.RULES:
        return "rules pending"
    if member.holds & Hold.QUEUE:
        return "raid queue"
    if member.holds & Hold.AUTOMOD:
        return "profile blocked"
    return "bot paused" if member.holds else "timed out"


def has_message_access(snapshot: Snapshot, member: Member, channel: Channel, bits: int) -> bool:
    """Return whether `member`, who has the permissions `bits` in `channel`, may use its messages.

    Access to messages needs VIEW_CHANNEL, and in voice and stage channels CONNECT as well. This is
    the rule for every route, event and search; `visibility.message_access` gives the same answer
    for all channels at once. A timeout or hold takes CONNECT away, but not the access.
    """
    if channel.type not in _VOICE_TYPES or bits & _CONNECT:
        return bool(bits & _VIEW)
    if member.holds:
        member = replace(member, holds=0)
    return bool(resolve_permissions(snapshot, member, channel, _AFTER_TIMEOUTS) & _CONNECT)


def has_permission(
    snapshot: Snapshot, member: Member, channel: Channel | None, permission: int, wall_ms: int
) -> bool:
    """Return whether `member` can use `permission` in `channel`, including access to messages."""
    bits = resolve_permissions(snapshot, member, channel, wall_ms)
    if bits & permission != permission:
        return False
    if channel is None or not permission & MESSAGE_PERMISSIONS:
        return True
    return has_message_access(snapshot, member, channel, bits)


def _dm_permissions(snapshot: Snapshot, user_id: int, channel: Channel | None) -> int:
    """Return the permissions of a recipient of a DM; others have none."""
    if user_id not in snapshot.recipients:
        return 0
    if channel is None or channel.type != _GROUP:
        return DM_PERMISSIONS
    return GROUP_DM_OWNER_PERMISSIONS if channel.owner_id == user_id else GROUP_DM_PERMISSIONS


def explain_access(
    snapshot: Snapshot, member: Member, channel: Channel | None, permission: int, wall_ms: int
) -> list[str]:
    """Return why `member` has or lacks `permission` in `channel`: a sentence for each step.

    The last sentence is the result. Steps without effect on this permission are left out.
    """
    trace: list[PermissionStep] = []
    bits = resolve_permissions(snapshot, member, channel, wall_ms, trace)
    trace.sort(key=lambda step: step.rule)
    # Backwards, because the permissions that caused a step were decided before it.
    relevant = permission
    chain: list[tuple[PermissionStep, int]] = []
    for step in reversed(trace):
        touched = (step.allow | step.deny) & relevant
        if touched:
            chain.append((step, touched))
            relevant |= step.because
    user = snapshot.users.get(member.user_id)
    name = str(member.user_id) if user is None else user.username
    location = "in the guild" if channel is None else f"in {_channel_label(channel)}"
    lines = [_describe_step(snapshot, name, step, touched) for step, touched in reversed(chain)]
    if not any(step.allow & permission for step, _ in chain):
        lines.insert(0, f"no role of {name} allows {_format_bits(permission)}")
    is_allowed = has_permission(snapshot, member, channel, permission, wall_ms)
    if not is_allowed and bits & permission == permission:
        blocked = _format_bits(permission & MESSAGE_PERMISSIONS)
        lines.append(f"CONNECT is missing, and required here for {blocked}")
    lines.append(
        f"{name} {'has' if is_allowed else 'does not have'} {_format_bits(permission)} {location}"
    )
    return lines


def _describe_step(snapshot: Snapshot, name: str, step: PermissionStep, touched: int) -> str:
    names = _format_bits(touched)
    match step.rule:
        case PermissionRule.OWNER:
            return f"{name} owns the guild and has all permissions"
        case PermissionRule.ROLE:
            return f"role {_role_name(snapshot, step.id)} allows {names}"
        case PermissionRule.ADMINISTRATOR:
            return f"ADMINISTRATOR gives {name} all permissions, and no channel can deny them"
        case PermissionRule.ORPHAN:
            return "the thread's channel is deleted, so nobody has permissions here"
        case PermissionRule.PRIVATE_THREAD:
            return f"the thread is private, and {name} neither is a member nor has MANAGE_THREADS"
        case PermissionRule.HIDDEN:
            return f"{name} lacks VIEW_CHANNEL, so no other permission counts here"
        case PermissionRule.THREAD if step.allow:
            return "in a thread SEND_MESSAGES_IN_THREADS replaces SEND_MESSAGES, and is allowed"
        case PermissionRule.THREAD:
            return "in a thread SEND_MESSAGES_IN_THREADS replaces SEND_MESSAGES, and is missing"
        case PermissionRule.MUTE:
            return f"SEND_MESSAGES is missing, and required for {names}"
        case PermissionRule.DISCONNECTED:
            return f"CONNECT is missing, and required here for {names}"
        case PermissionRule.TIMEOUT:
            return f"{name} is timed out and keeps only {_format_bits(_TIMED_OUT)}"
        case PermissionRule.HELD:
            return f"{name} is held back by the rules, the raid queue or automod, and can only read"
        case PermissionRule.SPONSOR:
            return f"the person who added {name} lacks {names}, and a bot has no more than they do"
        case PermissionRule.MEMBER_OVERWRITE:
            subject = f"the overwrite for {name}"
        case _:
            subject = f"role {_role_name(snapshot, step.id)}"
    denied, allowed = step.deny & touched, step.allow & touched
    parts = [f"denies {_format_bits(denied)}"] if denied else []
    if allowed:
        parts.append(f"allows {_format_bits(allowed)}")
    return f"{subject} {' and '.join(parts)} in this channel"


def _format_bits(bits: int) -> str:
    return ", ".join(permission_names(bits))


def _role_name(snapshot: Snapshot, role_id: int) -> str:
    role = snapshot.roles.get(role_id)
    return str(role_id) if role is None else role.name


def _channel_label(channel: Channel) -> str:
    return f"the category {channel.name}" if channel.type == 4 else f"#{channel.name}"


def role_rank(role: Role) -> tuple[int, int]:
    """Return the rank of a role. Higher ranks compare as greater.

    At the same position, the older role is higher. @everyone is below all others. (Reference,
    "Permission hierarchy"; ties as in discord.py's `Role.__lt__`.)
    """
    return (-1, 0) if role.id == role.guild_id else (role.position, -role.id)


def top_role_rank(snapshot: Snapshot, member: Member) -> tuple[int, int]:
    """Return the rank of the highest role of a member."""
    member_roles = (snapshot.roles.get(role_id) for role_id in member.roles)
    return max((role_rank(role) for role in member_roles if role is not None), default=(-1, 0))


def outranks(snapshot: Snapshot, actor: Member, target: Member | Role) -> bool:
    """Return whether `actor` ranks above a member or role, and may change it.

    The owner ranks above all. Nobody ranks above the owner or above themselves. A capped bot ranks
    no higher than its sponsor.
    """
    owner_id = snapshot.required_guild.owner_id
    if (sponsor_id := snapshot.sponsor_id(actor.user_id)) is not None:
        sponsor = snapshot.members.get(sponsor_id)
        if sponsor is None or not outranks(snapshot, sponsor, target):
            return False
    if isinstance(target, Member):
        if target.user_id == owner_id:
            return False
        target_rank = top_role_rank(snapshot, target)
    else:
        target_rank = role_rank(target)
    return actor.user_id == owner_id or top_role_rank(snapshot, actor) > target_rank
