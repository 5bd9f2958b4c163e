"""Joining a guild. Invites, vanity URLs, discovery, SSO and OAuth2 all go through here."""

from collections.abc import Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.guilds.memberships import begin_memberships, load_join_facts, require_not_banned
from hearth.actions.guilds.raid_detection import count_join, count_queued_members, is_raid_active
from hearth.actions.messages.automod import compile_profile_rules, find_profile_violation, with_hold
from hearth.actions.messages.automod_actions import executing_after
from hearth.actions.messages.system_messages import (
    system_message_step,
)
from hearth.core.commits import Entity
from hearth.core.community.models import (
    APPROVED,
    MANUAL_APPROVAL_FEATURE,
    ONBOARDING_FEATURE,
    SCREENING_FEATURE,
    JoinRequest,
)
from hearth.core.errors import INVITES_PAUSED, MAX_GUILDS, MAX_MEMBERS, ApiError
from hearth.core.events.base import Event
from hearth.core.guilds.channels import TEXT_CHANNELS
from hearth.core.guilds.events import ChannelUpdate, GuildMemberAdd, GuildUpdate
from hearth.core.guilds.join_facts import JoinFacts
from hearth.core.guilds.member_overwrites import without_access
from hearth.core.guilds.members import (
    BYPASSES_VERIFICATION,
    STARTED_ONBOARDING,
    Hold,
    Member,
)
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.models import MessageType
from hearth.core.moderation.member_records import GreetingState, JoinSource
from hearth.core.moderation.raids import MAX_RAID_QUEUE_SIZE
from hearth.core.permissions import P, outranks, resolve_permissions
from hearth.runtime.follow_ups import follow_up
from hearth.runtime.outbox import Step
from hearth.runtime.scopes import AuditDraft, GuildScope

MAX_GUILD_MEMBERS = 500_000
MAX_GUILDS_PER_USER = 100

NO_JOIN_MESSAGES = 1 << 0
"""System channel flag that turns off messages about new members."""


class JoinOptions(Struct, frozen=True, kw_only=True):
    """How a user joins, and what else to commit, such as an invite's use count."""

    invite_code: str | None = None
    inviter_id: int | None = None
    role_ids: tuple[int, ...] = ()
    """Roles from the inviter, who must still be able to give them."""
    member: Member | None = None
    """The new member, if a bot adds the user with a profile of its choice."""
    temporary: bool = False
    expected: bool = False
    """Whether a manager invited this specific user, which exempts them from raid protection."""
    approved: bool = False
    """Whether a moderator approved the join request, which bypasses pauses and screening."""
    store_only: Sequence[Entity] = ()
    delete: Sequence[Entity] = ()
    audit: Sequence[AuditDraft] = ()
    events: Sequence[Event] = ()


async def join_guild(
    scope: GuildScope, user_id: int, options: JoinOptions, facts: JoinFacts | None = None
) -> Member | None:
    """Add a new member, or return None if the user must apply first.

    The caller must hold the guild lock, and may have loaded the `facts` under it. The member is put
    on hold if the guild has rules to accept or is being raided.
    """
    runtime = scope.runtime
    facts = facts or await load_join_facts(runtime, scope.guild.id, user_id)
    _validate_join(scope, facts, options)
    if (
        MANUAL_APPROVAL_FEATURE in scope.guild.features
        and not options.approved
        and options.member is None
    ):
        await _start_join_request(scope, user_id, options)
        return None
    await compile_profile_rules(scope)  # The join must count only once toward a raid.
    holds = 0
    departure = facts.departure
    screened = not options.approved and not options.expected
    if screened and (await count_join(scope, user_id) or (departure and departure.queued)):
        holds |= Hold.QUEUE
    now, features = runtime.wall_ms(), scope.guild.features
    member = options.member or Member(
        guild_id=scope.guild.id,
        user_id=user_id,
        joined_at_ms=now,
        temporary=options.temporary,
        roles=_grantable_roles(scope.snapshot, options, now),
    )
    if (
        SCREENING_FEATURE in features
        and not options.approved
        and not member.flags & BYPASSES_VERIFICATION
    ):
        holds |= Hold.RULES
    flags = member.flags | (STARTED_ONBOARDING if ONBOARDING_FEATURE in features else 0)
    member = replace(member, holds=member.holds | holds, flags=flags)
    async with begin_memberships(scope, [member], facts=[facts]) as admission:
        return await _commit_join(scope, admission.members[0], facts, options, admission.entries)


async def _commit_join(
    scope: GuildScope,
    member: Member,
    facts: JoinFacts,
    options: JoinOptions,
    entries: Sequence[Entity],
) -> Member:
    """Store and announce a new member, after AutoMod has checked their profile."""
    runtime, user_id = scope.runtime, member.user_id
    await runtime.load_users([user_id])
    scope.publish((), save=[runtime.user(user_id)])
    violation = await find_profile_violation(scope, member)
    member = with_hold(member, violation)
    arrival = JoinSource(
        guild_id=member.guild_id,
        user_id=user_id,
        code=options.invite_code,
        inviter_id=options.inviter_id,
        greeting=_greeting_state(scope, member, facts.earlier_source),
    )
    save: list[Entity] = [member]
    events: list[Event] = [GuildMemberAdd(member)]
    if member.holds & Hold.QUEUE and not scope.guild.raid_detected_at_ms:
        # Moderators see the queue only while this timestamp is set.
        save.append(replace(scope.guild, raid_detected_at_ms=runtime.wall_ms()))
        events.append(GuildUpdate())
    if stale := without_access(scope.snapshot.channels.values(), {user_id}):
        # Older versions and restored channels can leave overwrites for former members.
        await scope.commit(save=stale, events=[*map(ChannelUpdate, stale)])
    async with (
        executing_after(scope, user_id, [violation] if violation else [], None),
        follow_up(scope, *join_message_steps(scope, member, arrival)) as notices,
    ):
        await scope.commit(
            save=save,
            delete=options.delete,
            store_only=[arrival, *options.store_only, *notices, *entries],
            audit=options.audit,
            events=[*events, *options.events],
        )
    return member


def _greeting_state(scope: GuildScope, member: Member, earlier: JoinSource | None) -> int:
    """Return whether a joining member is to be greeted."""
    if scope.guild.greeting_text is None:
        # The guild may have a greeting by the time it admits the member.
        return GreetingState.DUE if member.holds else GreetingState.NONE
    was_greeted = earlier is not None and earlier.greeting == GreetingState.DONE
    return GreetingState.DONE if was_greeted else GreetingState.DUE


def require_invites_enabled(snapshot: Snapshot, wall_ms: int, *, by_bot: bool = False) -> None:
    """Raise 40069 if invites are paused. INVITES_DISABLED does not stop bots from adding users."""
    guild = snapshot.required_guild
    disabled = "INVITES_DISABLED" in guild.features and not by_bot
    if disabled or (guild.invites_disabled_until_ms or 0) > wall_ms:
        raise ApiError(INVITES_PAUSED)


def _validate_join(scope: GuildScope, facts: JoinFacts, options: JoinOptions) -> None:
    """Raise an error if a user is banned, or if a pause or a limit keeps them out."""
    now = scope.runtime.wall_ms()
    require_not_banned(facts)  # Nor can they apply.
    if not options.approved:
        require_invites_enabled(scope.snapshot, now, by_bot=options.member is not None)
        if (
            not options.expected
            and is_raid_active(scope.guild, now)
            and count_queued_members(scope) >= MAX_RAID_QUEUE_SIZE
        ):
            raise ApiError(INVITES_PAUSED)
    if len(scope.snapshot.members) >= MAX_GUILD_MEMBERS:
        raise ApiError(MAX_MEMBERS)
    if facts.guild_count >= MAX_GUILDS_PER_USER:
        raise ApiError(MAX_GUILDS)


async def _start_join_request(scope: GuildScope, user_id: int, options: JoinOptions) -> None:
    """Store an empty join request. A user who has one already does not use up the invite."""
    existing = await scope.runtime.metadata.user_join_request(scope.guild.id, user_id)
    if existing is None or existing.status == APPROVED:
        request = JoinRequest(
            id=scope.runtime.make_id(),
            guild_id=scope.guild.id,
            user_id=user_id,
            invite_code=options.invite_code,
            inviter_id=options.inviter_id,
            role_ids=options.role_ids,
        )
        await scope.commit(store_only=[request, *options.store_only], delete=options.delete)


def _grantable_roles(snapshot: Snapshot, options: JoinOptions, wall_ms: int) -> tuple[int, ...]:
    """Return the invite's roles that the inviter could still assign manually."""
    inviter = snapshot.members.get(options.inviter_id or 0) if options.role_ids else None
    if (
        inviter is None
        or not resolve_permissions(snapshot, inviter, None, wall_ms) & P.MANAGE_ROLES
    ):
        return ()
    roles = (snapshot.roles.get(role_id) for role_id in options.role_ids)
    return tuple(role.id for role in roles if role and outranks(snapshot, inviter, role))


def join_message_steps(
    scope: GuildScope, member: Member, arrival: JoinSource | None = None
) -> list[Step]:
    """Return the follow-up that announces a new member, unless a greeting in a channel does."""
    guild, runtime = scope.guild, scope.runtime
    channel = scope.snapshot.channels.get(guild.system_channel_id or 0)
    if channel is None or channel.type not in TEXT_CHANNELS:
        return []
    if guild.system_channel_flags & NO_JOIN_MESSAGES or member.is_read_only(runtime.wall_ms()):
        return []
    is_due = arrival is not None and arrival.greeting == GreetingState.DUE
    if is_due and guild.greeting_text and guild.greeting_channel_id:
        return []
    return [system_message_step(scope, channel.id, MessageType.USER_JOIN, author_id=member.user_id)]
