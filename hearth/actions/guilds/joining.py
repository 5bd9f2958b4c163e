"""The one path by which a person joins a guild: invite, vanity address, discovery or OAuth2."""

from collections.abc import Sequence
from contextlib import suppress

from msgspec import Struct, json
from msgspec.structs import replace

from hearth.actions.guilds.raid_alarm import count_join, is_alarmed, waiting_in
from hearth.actions.messages.automod import screen_profile
from hearth.core.commits import Noun
from hearth.core.errors import BANNED, INVITES_PAUSED, MAX_GUILDS, MAX_MEMBERS, Refused
from hearth.core.events.base import Event
from hearth.core.events.guilds import ChannelUpdate, GuildMemberAdd, GuildUpdate
from hearth.core.events.messages import MessageCreate
from hearth.core.ids import created_ms
from hearth.core.models.channels import TEXT_CHANNELS
from hearth.core.models.desk import Arrival
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import (
    BYPASSES_VERIFICATION,
    MAX_TIMEOUT_MS,
    STARTED_ONBOARDING,
    Hold,
    Member,
)
from hearth.core.models.messages import Message, MessageType
from hearth.core.models.raids import MOST_WAITING
from hearth.core.models.welcome import APPROVAL, APPROVED, GATE, ONBOARDING, JoinRequest
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.permissions import P, outranks, resolve
from hearth.core.personal_access import without_access
from hearth.core.ports.message_log import Entry, Kind
from hearth.core.record import encode
from hearth.core.wire import parse_timestamp
from hearth.world.gate import call
from hearth.world.scopes import Audit, InGuild
from hearth.world.user_settings import kept_settings

MOST_MEMBERS = 500_000
MOST_GUILDS = 100
"""Maximum number of guilds per person."""

NO_JOIN_MESSAGES = 1 << 0
"""System channel flag that turns off messages about new members."""


class Way(Struct, frozen=True, kw_only=True):
    """How a person comes in, and what changes in the same commit, such as an invite's uses."""

    invite_code: str | None = None
    inviter_id: int | None = None
    role_ids: tuple[int, ...] = ()
    """Roles from the inviter, who must still be able to give them."""
    member: Member | None = None
    """The new member, if a bot adds the person with a profile of its choice."""
    temporary: bool = False
    expected: bool = False
    """Whether a manager named this person, who then is no part of a raid."""
    approved: bool = False
    """Whether a moderator approved the person's request, which no pause and no rule stops."""
    beside: Sequence[Noun] = ()
    delete: Sequence[Noun] = ()
    audit: Sequence[Audit] = ()


async def join(here: InGuild, user_id: int, way: Way) -> Member | None:
    """Add a person who is no member yet, or return None if the person must apply first.

    The caller holds the guild's lock. The new member is held back if the guild has rules to accept
    or a raid is going on.
    """
    world = here.world
    await _check(here, user_id, way)
    if APPROVAL in here.guild.features and not way.approved and way.member is None:
        await _start_request(here, user_id, way)
        return None
    holds = 0
    departure = await world.standing.departure(here.guild.id, user_id)
    screened = not way.approved and not way.expected
    if screened and (await count_join(here, user_id) or (departure and departure.queued)):
        holds |= Hold.QUEUE
    now, features = world.wall_ms(), here.guild.features
    member = way.member or Member(
        guild_id=here.guild.id,
        user_id=user_id,
        joined_at_ms=now,
        temporary=way.temporary,
        roles=_givable(here.snapshot, way, now),
    )
    if GATE in features and not way.approved and not member.flags & BYPASSES_VERIFICATION:
        holds |= Hold.RULES
    flags = member.flags | (STARTED_ONBOARDING if ONBOARDING in features else 0)
    member = replace(member, holds=member.holds | holds, flags=flags)
    member = replace(member, communication_disabled_until_ms=await _running_timeout(here, user_id))
    if departure is not None:
        member = replace(
            member, mute=member.mute or departure.mute, deaf=member.deaf or departure.deaf
        )
    await world.load_users([user_id])
    here.tell((), save=[world.user(user_id)])
    member = await screen_profile(here, member)
    settings = await kept_settings(world, user_id)
    arrival = Arrival(
        guild_id=member.guild_id, user_id=user_id, code=way.invite_code, inviter_id=way.inviter_id
    )
    save: list[Noun] = [member]
    tell: list[Event] = [GuildMemberAdd(member)]
    if holds & Hold.QUEUE and not here.guild.raid_detected_at_ms:
        # Moderators see the queue only while the guild has this time.
        save.append(replace(here.guild, raid_detected_at_ms=now))
        tell.append(GuildUpdate())
    if stale := without_access(here.snapshot.channels.values(), {user_id}):
        # Older versions and restored channels keep the personal access of former members.
        await here.commit(save=stale, tell=[*map(ChannelUpdate, stale)])
    await here.commit(
        save=save,
        delete=way.delete,
        beside=[arrival, *way.beside],
        audit=way.audit,
        tell=tell,
    )
    if settings.default_guilds_restricted:
        # In a task, because other calls take the user's lock before the guild's.
        at = {"user_id": user_id, "guild_id": member.guild_id}
        world.tasks.start(
            call(world, OPERATIONS["restrict_guild"], SYSTEM, at), name="restrict-guild"
        )
    await greet(here, member)
    return member


def check_open(snapshot: Snapshot, wall_ms: int, *, by_bot: bool = False) -> None:
    """Raise 40069 if moderators have paused invites. Turning them off for good spares bots."""
    guild = snapshot.the_guild
    off = "INVITES_DISABLED" in guild.features and not by_bot
    if off or (guild.invites_disabled_until_ms or 0) > wall_ms:
        raise Refused(INVITES_PAUSED)


async def _check(here: InGuild, user_id: int, way: Way) -> None:
    """Raise a refusal if a person is banned, or if a pause or a limit keeps them out."""
    directory, now = here.world.directory, here.world.wall_ms()
    if await directory.bans_among(here.guild.id, [user_id]):
        raise Refused(BANNED)
    if not way.approved:
        check_open(here.snapshot, now, by_bot=way.member is not None)
        if not way.expected and is_alarmed(here.guild, now) and waiting_in(here) >= MOST_WAITING:
            raise Refused(INVITES_PAUSED)
    if len(here.snapshot.members) >= MOST_MEMBERS:
        raise Refused(MAX_MEMBERS)
    if len(await directory.guilds_of(user_id)) >= MOST_GUILDS:
        raise Refused(MAX_GUILDS)


async def _start_request(here: InGuild, user_id: int, way: Way) -> None:
    """Store an empty join request. A person who has one already does not use up the invite."""
    known = await here.world.directory.join_request_of(here.guild.id, user_id)
    if known is None or known.status == APPROVED:
        request = JoinRequest(
            id=here.world.make_id(),
            guild_id=here.guild.id,
            user_id=user_id,
            invite_code=way.invite_code,
            inviter_id=way.inviter_id,
            role_ids=way.role_ids,
        )
        await here.commit(beside=[request, *way.beside], delete=way.delete)


async def _running_timeout(here: InGuild, user_id: int) -> int | None:
    """Return the end of a timeout from an earlier stay. The audit log has each change of one."""
    now, before = here.world.wall_ms(), None
    while page := await here.world.directory.audit_entries(
        here.guild.id, 200, before=before, target_id=user_id
    ):
        for entry in page:
            if created_ms(entry.id) < now - MAX_TIMEOUT_MS:
                return None
            for change in json.decode(entry.changes or b"[]"):
                if change["key"] == "communication_disabled_until":
                    until_ms = parse_timestamp(change.get("new_value") or "") or 0
                    return until_ms if until_ms > now else None
        before = page[-1].id
    return None


def _givable(snapshot: Snapshot, way: Way, wall_ms: int) -> tuple[int, ...]:
    """Return those roles of an invite that its inviter could give by hand now."""
    inviter = snapshot.members.get(way.inviter_id or 0) if way.role_ids else None
    if inviter is None or not resolve(snapshot, inviter, None, wall_ms) & P.MANAGE_ROLES:
        return ()
    roles = (snapshot.roles.get(role_id) for role_id in way.role_ids)
    return tuple(role.id for role in roles if role and outranks(snapshot, inviter, role))


async def greet(here: InGuild, member: Member) -> None:
    """Announce a new member in the system channel, if the guild wants that."""
    guild, world = here.guild, here.world
    channel = here.snapshot.channels.get(guild.system_channel_id or 0)
    if channel is None or channel.type not in TEXT_CHANNELS:
        return
    if guild.system_channel_flags & NO_JOIN_MESSAGES or member.only_reads(world.wall_ms()):
        return
    message = Message(
        id=world.make_id(),
        channel_id=channel.id,
        author_id=member.user_id,
        type=MessageType.USER_JOIN,
        content="",
    )
    entry = Entry(Kind.CREATE, channel.id, message.id, encode(message))
    with suppress(Refused):  # The greeting is optional: with a full disk, people can still join.
        await world.post(here.home, entry, MessageCreate(message))
