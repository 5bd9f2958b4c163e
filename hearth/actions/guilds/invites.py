"""Invites: create, show, revoke and accept (Discord reference, "Invite resource")."""

import secrets
import string

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.guilds.invite_targets import read_targets
from hearth.actions.guilds.joining import Way, check_open, join
from hearth.actions.guilds.roles import check_role_change
from hearth.core.commits import Noun
from hearth.core.errors import (
    MAX_INVITES,
    MISSING_PERMISSIONS,
    NOT_INVITED,
    REGISTRATION_CLOSED,
    UNAUTHORIZED,
    UNKNOWN_INVITE,
    USERS_ONLY,
    WRONG_CHANNEL_TYPE,
    Refused,
    invalid_form,
    lacking,
)
from hearth.core.events.guilds import InviteCreate as InviteCreated
from hearth.core.events.guilds import InviteDelete
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.channels import Channel, ChannelType
from hearth.core.models.event_objects import scheduled_event_object
from hearth.core.models.guilds import Snapshot
from hearth.core.models.invites import (
    STREAM,
    Invite,
    InviteCreate,
    InviteObject,
    InviteQuery,
    invite_object,
    invite_role_object,
)
from hearth.core.models.members import Hold, Member
from hearth.core.models.users import user_json
from hearth.core.models.welcome import JoinRequest, VanityAddress
from hearth.core.operations import Principal, operation
from hearth.core.outsiders import open_to_all
from hearth.core.patch import Change
from hearth.core.permissions import P, resolve
from hearth.world.paused import is_invite_paused
from hearth.world.scopes import Audit, InChannel, InGuild, Open, Params
from hearth.world.world import World

MOST_INVITES = 1000

CODE_LETTERS = string.ascii_letters + string.digits
CODE_LENGTH = 10
"""Characters of a code. They hold 60 random bits, so nobody can guess a code."""

INVITABLE = frozenset(
    {
        ChannelType.GUILD_TEXT,
        ChannelType.GUILD_VOICE,
        ChannelType.GUILD_ANNOUNCEMENT,
        ChannelType.GUILD_STAGE_VOICE,
        ChannelType.GUILD_FORUM,
        ChannelType.GUILD_MEDIA,
    }
)


async def _guild_of(world: World, params: Params) -> int:
    code = str(params["code"])
    found = await world.directory.invite(code) or await world.directory.vanity_address(code.lower())
    if found is None:
        raise Refused(UNKNOWN_INVITE)
    return found.guild_id


class ByInvite(InGuild):
    """For members of the guild that the invite `code` leads to."""

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        return await _guild_of(world, params)


class AsGuest(InGuild):
    """For people with an invite, members or not. Guests have no permissions in the guild."""

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        return await _guild_of(world, params)

    def admit(self) -> None:
        if self.who.kind != "user":
            raise Refused(USERS_ONLY if self.who.kind == "bot" else UNAUTHORIZED)
        if self.home.snapshot is None:
            raise Refused(UNKNOWN_INVITE)
        self.snapshot = self.home.snapshot
        self.member = self.snapshot.members.get(self.who.user_id)
        self._permissions = 0

    def permissions_in(self, channel: Channel | None) -> int:
        return 0 if self.member is None else super().permissions_in(channel)


@operation(
    "POST",
    "/channels/{channel_id}/invites",
    needs=P.CREATE_INSTANT_INVITE,
    commits=True,
    rate=Rate(5, per=15),
    files=P.CREATE_INSTANT_INVITE,
)
async def create_channel_invite(here: InChannel, body: InviteCreate) -> InviteObject:
    """Create an invite to a channel.

    An unused one with equal settings is returned unless `unique` is set. Giving roles needs
    MANAGE_ROLES.
    """
    world, guild = here.world, here.guild
    if here.channel.type not in INVITABLE:
        raise Refused(WRONG_CHANNEL_TYPE)
    now = world.wall_ms()
    known = await world.directory.invites_of(guild.id)
    # Each new invite deletes the expired ones.
    lapsed = [invite for invite in known if invite.lapsed(now)]
    invite = Invite(
        code="".join(secrets.choice(CODE_LETTERS) for _ in range(CODE_LENGTH)),
        guild_id=guild.id,
        channel_id=here.channel.id,
        inviter_id=here.who.user_id or None,
        created_at_ms=now,
        streamer_id=_streamer(here, body),
        **body.values(),
    )
    if invite.role_ids:
        if not here.permissions_in(None) & P.MANAGE_ROLES:
            raise lacking(P.MANAGE_ROLES)
        here.require(P.MANAGE_ROLES)
        check_role_change(here, (), invite.role_ids)
    targets = await read_targets(here, invite.code, body.target_users_file)
    if targets is not None:
        invite = replace(invite, targeted=True)
    elif body.unique is UNSET or not body.unique:
        for other in known:
            alike = replace(invite, code=other.code, created_at_ms=other.created_at_ms)
            if other == alike and other not in lapsed:
                return await _shown(here, other)
    if len(known) - len(lapsed) >= MOST_INVITES:
        raise Refused(MAX_INVITES)
    await here.commit(
        save=[invite],
        delete=lapsed,
        beside=[] if targets is None else [targets],
        audit=[Audit(AuditAction.INVITE_CREATE, None, _changes(None, invite))],
        tell=[InviteCreated(invite)],
    )
    return await _shown(here, invite)


@operation("GET", "/channels/{channel_id}/invites", needs=P.MANAGE_CHANNELS)
async def list_channel_invites(here: InChannel) -> list[InviteObject]:
    """Return the invites to a channel with their number of uses."""
    alive = await _alive(here)
    return [await _shown(here, each) for each in alive if each.channel_id == here.channel.id]


@operation("GET", "/guilds/{guild_id}/invites")
async def list_guild_invites(here: InGuild) -> list[InviteObject]:
    """Return the invites of a guild. The number of uses needs MANAGE_GUILD."""
    if not here.permissions & (P.MANAGE_GUILD | P.VIEW_AUDIT_LOG):
        raise Refused(MISSING_PERMISSIONS)
    whole = here.may(P.MANAGE_GUILD)
    visible = [each for each in await _alive(here) if here.sees_place(each.channel_id)]
    return [await _shown(here, each, with_metadata=whole) for each in visible]


@operation("GET", "/invites/{code}")
async def invite_resolve(here: Open, code: str, query: InviteQuery) -> InviteObject:
    """Show where an invite leads. Anybody with its code can ask.

    The reply has the scheduled event of the query if members without roles see it.
    """
    invite, snapshot, _ = await find_invite(here.world, code)
    counts = len(snapshot.members), len(snapshot.presences)
    world = here.world
    shown = await _object(world, invite, snapshot, counts=counts if query.with_counts else None)
    event = snapshot.scheduled_events.get(query.guild_scheduled_event_id or 0)
    if event is not None and open_to_all(snapshot, event.channel_id, P.VIEW_CHANNEL):
        shown.guild_scheduled_event = scheduled_event_object(event)
        shown.guild_scheduled_event.user_count = await world.directory.attendee_count(event.id, 0)
    return shown


@operation("POST", "/invites/{code}", commits=True, rate=Rate(10, per=60))
async def accept_invite(here: AsGuest, code: str) -> InviteObject:
    """Join the guild that an invite leads to. Members do not use up the invite.

    If the guild asks questions, the caller gets a join request instead.
    """
    world, me = here.world, here.who.user_id
    # The guild's lock is held, so of two people at once the second sees the first one's use.
    invite, snapshot, vanity = await find_invite(world, code)
    if invite.guild_id != here.guild.id or "INVITES_DISABLED" in here.guild.features:
        raise Refused(UNKNOWN_INVITE)
    counts = len(snapshot.members), len(snapshot.presences)
    member = here.member or await join(here, me, await _way(here, invite, vanity))
    shown = await _object(world, invite, snapshot, counts=counts)
    shown.new_member = here.member is None and member is not None
    if member is None or member.holds & Hold.RULES:
        shown.show_verification_form = True
    return shown


async def check_new_account(world: World, code: str, *, needed: bool) -> None:
    """Refuse an invite that a new account could not accept. `needed`: accounts need an invite."""
    invite, snapshot, vanity = await find_invite(world, code)
    if "INVITES_DISABLED" in snapshot.the_guild.features:
        raise Refused(UNKNOWN_INVITE)
    if invite.targeted:
        raise Refused(NOT_INVITED)
    if needed and vanity is not None:
        raise Refused(REGISTRATION_CLOSED)  # Anybody can guess a vanity address.
    check_open(snapshot, world.wall_ms())


async def find_invite(world: World, code: str) -> tuple[Invite, Snapshot, VanityAddress | None]:
    """Return a valid invite with its guild. A vanity address is returned as an invite too."""
    invite = await world.directory.invite(code)
    vanity = None if invite else await world.directory.vanity_address(code.lower())
    found = invite or vanity
    # The guild may belong to another process. Its copy is enough, because nothing is changed.
    snapshot = None if found is None else (await world.home(found.guild_id)).snapshot
    if snapshot is not None and vanity is not None:
        landing = Invite(
            code=vanity.code,
            guild_id=vanity.guild_id,
            channel_id=first_open_channel(snapshot),
            inviter_id=None,
            created_at_ms=0,
        )
        return landing, snapshot, vanity
    if snapshot is None or invite is None or invite.lapsed(world.wall_ms()):
        raise Refused(UNKNOWN_INVITE)
    if invite.channel_id not in snapshot.channels or await is_invite_paused(
        world, snapshot, invite
    ):
        raise Refused(UNKNOWN_INVITE)
    return invite, snapshot, None


def first_open_channel(snapshot: Snapshot) -> int:
    """Return the ID of the first channel that a member without roles sees, or 0."""
    guild = snapshot.the_guild
    nobody = Member(guild_id=guild.id, user_id=0, joined_at_ms=0)
    seen = [
        (each.id != guild.system_channel_id, each.type, each.position, each.id)
        for each in snapshot.channels.values()
        if each.type in INVITABLE and resolve(snapshot, nobody, each, 0) & P.VIEW_CHANNEL
    ]
    return min(seen)[-1] if seen else 0


async def _way(here: AsGuest, invite: Invite, vanity: VanityAddress | None) -> Way:
    """Return what joining by an invite brings and changes. Refuse people whom it does not name."""
    if vanity is not None:
        return Way(invite_code=vanity.code, beside=[replace(vanity, uses=vanity.uses + 1)])
    now, expected = here.world.wall_ms(), False
    if invite.targeted:
        targets = await here.world.directory.invite_targets(invite.code)
        if targets is None or here.who.user_id not in targets.user_ids:
            raise Refused(NOT_INVITED)
        # A raider who is a member already could list the others.
        inviter = here.snapshot.members.get(invite.inviter_id or 0)
        rights = 0 if inviter is None else resolve(here.snapshot, inviter, None, now)
        expected = bool(rights & (P.MANAGE_GUILD | P.KICK_MEMBERS))
    used = replace(invite, uses=invite.uses + 1)
    rows: list[Noun] = [used]
    return Way(
        invite_code=invite.code,
        inviter_id=invite.inviter_id,
        role_ids=invite.role_ids,
        temporary=invite.temporary,
        expected=expected,
        delete=rows if used.lapsed(now) else [],
        beside=[] if used.lapsed(now) else rows,
    )


def _streamer(here: InChannel, body: InviteCreate) -> int | None:
    """Return the member whose stream a new invite leads to, if it has one."""
    if body.target_type != STREAM:
        if body.target_user_id:
            raise invalid_form((("target_type",), "BASE_TYPE_REQUIRED", "Send 1 for a stream."))
        return None
    state = here.snapshot.voice_states.get(body.target_user_id or 0)
    if state is None or state.channel_id != here.channel.id or not state.self_stream:
        text = "Name a member who is streaming in this channel."
        raise invalid_form((("target_user_id",), "GUILD_INVITE_INVALID_STREAMER", text))
    return state.user_id


@operation("DELETE", "/invites/{code}", commits=True)
async def invite_revoke(here: ByInvite, code: str) -> InviteObject:
    """Revoke an invite, with MANAGE_CHANNELS in its channel or MANAGE_GUILD."""
    invite = await here.world.directory.invite(code)
    channel = None if invite is None else here.snapshot.channels.get(invite.channel_id)
    if invite is None or channel is None:
        raise Refused(UNKNOWN_INVITE)
    if not here.may(P.MANAGE_GUILD):
        there = here.permissions_in(channel)
        if missing := (P.MANAGE_CHANNELS | P.VIEW_CHANNEL) & ~there:
            raise lacking(missing)
    here.require_factor(P.MANAGE_CHANNELS)
    shown = await _object(here.world, invite, here.snapshot)
    if shown.channel and not here.sees_place(channel.id):
        shown.channel.name = ""
    waiting: list[JoinRequest] = []
    if invite.role_ids:
        waiting = await here.world.directory.join_requests_by_invite(invite.guild_id, invite.code)
    await here.commit(
        delete=[invite],
        beside=[replace(each, role_ids=()) for each in waiting],
        audit=[Audit(AuditAction.INVITE_DELETE, None, _changes(invite, None))],
        tell=[InviteDelete(invite)],
    )
    return shown


async def _alive(here: InGuild) -> list[Invite]:
    """Return the guild's invites whose channel exists. An invite may be newer than the snapshot."""
    now = here.world.wall_ms()
    known = await here.world.directory.invites_of(here.guild.id)
    inviters = {invite.inviter_id for invite in known if invite.inviter_id is not None}
    await here.world.load_users(inviters)
    channels = here.snapshot.channels
    return [each for each in known if not each.lapsed(now) and each.channel_id in channels]


async def _shown(here: InGuild, invite: Invite, *, with_metadata: bool = True) -> InviteObject:
    shown = await _object(here.world, invite, here.snapshot, with_metadata=with_metadata)
    shown.paused = await is_invite_paused(here.world, here.snapshot, invite) or UNSET
    return shown


async def _object(
    world: World,
    invite: Invite,
    snapshot: Snapshot,
    *,
    counts: tuple[int, int] | None = None,
    with_metadata: bool = False,
) -> InviteObject:
    await world.load_users(each for each in (invite.inviter_id, invite.streamer_id) if each)
    inviter = None if invite.inviter_id is None else world.user(invite.inviter_id)
    channel = snapshot.channels.get(invite.channel_id)
    shown = invite_object(
        invite, snapshot.the_guild, channel, inviter, counts=counts, with_metadata=with_metadata
    )
    if invite.role_ids:
        roles = (snapshot.roles.get(role_id) for role_id in invite.role_ids)
        shown.roles = [invite_role_object(role) for role in roles if role is not None]
    if invite.streamer_id is not None:
        shown.target_type, shown.target_user = STREAM, user_json(world.user(invite.streamer_id))
    return shown


def _changes(before: Invite | None, after: Invite | None) -> list[Change]:
    one = before or after
    assert one is not None
    values = {
        "code": one.code,
        "channel_id": str(one.channel_id),
        "inviter_id": None if one.inviter_id is None else str(one.inviter_id),
        "uses": one.uses,
        "max_uses": one.max_uses,
        "max_age": one.max_age_s,
        "temporary": one.temporary,
        "role_ids": [str(role_id) for role_id in one.role_ids] or None,
    }
    if after is None:
        return [Change(key, value, None) for key, value in values.items()]
    return [Change(key, None, value) for key, value in values.items()]
