"""Invites: create, show, revoke and accept (Discord reference, "Invite resource")."""

import asyncio
import secrets
import string
from collections.abc import Sequence
from contextlib import suppress

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.guilds.invite_targets import read_new_targets
from hearth.actions.guilds.join import JoinOptions, join_guild, require_invites_enabled
from hearth.actions.guilds.memberships import load_join_facts
from hearth.actions.guilds.roles import check_role_change
from hearth.core.commits import Entity
from hearth.core.community.models import APPROVED, MANUAL_APPROVAL_FEATURE, JoinRequest, VanityUrl
from hearth.core.community.scheduled_events.objects import scheduled_event_object
from hearth.core.errors import (
    GUEST_LINK,
    GUESTS_NOT_ALLOWED,
    MAX_INVITES,
    MISSING_PERMISSIONS,
    NOT_INVITED,
    REGISTRATION_CLOSED,
    UNAUTHORIZED,
    UNKNOWN_INVITE,
    USERS_ONLY,
    WRONG_CHANNEL_TYPE,
    ApiError,
    invalid_form,
    missing_permissions,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.events import InviteCreate, InviteDelete
from hearth.core.guilds.invite_access import can_see_invite
from hearth.core.guilds.invites import (
    STREAM_TARGET,
    Invite,
    InviteCreateForm,
    InviteObject,
    InviteQuery,
    invite_object,
    invite_role_object,
)
from hearth.core.guilds.members import Hold, Member
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.public_access import is_open_to_everyone
from hearth.core.idempotency import Creation
from hearth.core.operations import Principal, operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P, resolve_permissions
from hearth.core.rate_limits import Rate
from hearth.core.users.models import user_json
from hearth.core.voice.guests import GUEST_LINK_PERMISSIONS, MAX_GUEST_LINK_AGE_S, accepts_knocks
from hearth.runtime.moderation.paused import is_invite_paused
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import (
    LOCATION_PARAM,
    AuditDraft,
    ChannelScope,
    GuildScope,
    Params,
    PublicScope,
)

MAX_GUILD_INVITES = 1000

CODE_ALPHABET = string.ascii_letters + string.digits
CODE_LENGTH = 10
"""Gives 60 random bits, so codes cannot be guessed."""

INVITABLE_TYPES = frozenset(
    {
        ChannelType.GUILD_TEXT,
        ChannelType.GUILD_VOICE,
        ChannelType.GUILD_ANNOUNCEMENT,
        ChannelType.GUILD_STAGE_VOICE,
        ChannelType.GUILD_FORUM,
        ChannelType.GUILD_MEDIA,
    }
)


async def _resolve_guild_id(runtime: Runtime, params: Params) -> int:
    if LOCATION_PARAM in params:  # Each handler reads the invite again, and checks its guild.
        return int(params[LOCATION_PARAM])
    code = str(params["code"])
    resolved = await runtime.metadata.invite(code) or await runtime.metadata.vanity_url(
        code.lower()
    )
    if resolved is None:
        raise ApiError(UNKNOWN_INVITE)
    return resolved.guild_id


class InviteScope(GuildScope):
    """Admits members of the invite's guild."""

    forwards_location = True

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        return await _resolve_guild_id(runtime, params)


class InviteeScope(GuildScope):
    """Admits any user with the invite code. Non-members have no permissions."""

    forwards_location = True

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        try:
            return await _resolve_guild_id(runtime, params)
        except ApiError as error:
            if error.error is not UNKNOWN_INVITE:
                raise
        invite, _ = await _require_accepted_invite(runtime, caller, str(params["code"]))
        return invite.guild_id

    def authorize(self) -> None:
        if self.caller.kind != "user":
            raise ApiError(USERS_ONLY if self.caller.kind == "bot" else UNAUTHORIZED)
        if self.aggregate.snapshot is None:
            raise ApiError(UNKNOWN_INVITE)
        self.snapshot = self.aggregate.snapshot
        self.member = self.snapshot.members.get(self.caller.user_id)
        self._permissions = 0

    def permissions_in(self, channel: Channel | None) -> int:
        return 0 if self.member is None else super().permissions_in(channel)


def is_invite_expired(runtime: Runtime, invite: Invite) -> bool:
    """Return whether an invite has expired, is used up, or has a deadline from a wrong clock."""
    return _is_expired_at(runtime, invite, runtime.wall_ms())


def _is_expired_at(runtime: Runtime, invite: Invite, now_ms: int) -> bool:
    if invite.is_expired(now_ms):
        return True
    return runtime.expiry_clock.is_postdated(invite.expires_at_ms or 0, invite.max_age_s * 1000)


async def _replay_invite(scope: GuildScope, code: str, body: object) -> InviteObject | None:
    """Return the invite that an earlier attempt has created, if it still works."""
    invite = await scope.runtime.metadata.invite(code)
    if invite is None or is_invite_expired(scope.runtime, invite):
        return None
    return await _render_for_member(scope, invite)


@operation(
    "POST",
    "/channels/{channel_id}/invites",
    needs=P.CREATE_INSTANT_INVITE,
    lock="call",
    rate=Rate(5, per=15),
    files=P.CREATE_INSTANT_INVITE,
    retry=Creation(Invite, _replay_invite, "code"),
)
async def create_channel_invite(scope: ChannelScope, body: InviteCreateForm) -> InviteObject:
    """Create an invite to a channel.

    An unused one with equal settings is returned unless `unique` is set. Giving roles needs
    MANAGE_ROLES. A guest link, which has the flag IS_GUEST_INVITE, needs INVITE_GUESTS.
    """
    runtime, guild = scope.runtime, scope.guild
    if scope.channel.type not in INVITABLE_TYPES:
        raise ApiError(WRONG_CHANNEL_TYPE)
    now = runtime.wall_ms()
    existing = await runtime.metadata.guild_invites(guild.id)
    # Each new invite deletes the expired ones.
    expired = [invite for invite in existing if is_invite_expired(runtime, invite)]
    invite = Invite(
        code="".join(secrets.choice(CODE_ALPHABET) for _ in range(CODE_LENGTH)),
        guild_id=guild.id,
        channel_id=scope.channel.id,
        inviter_id=scope.caller.user_id or None,
        created_at_ms=now,
        streamer_id=_resolve_streamer(scope, body),
        **body.values(),
    )
    if invite.guest:
        _check_guest_link(scope, invite, body)
    if invite.role_ids:
        if not scope.permissions_in(None) & P.MANAGE_ROLES:
            raise missing_permissions(P.MANAGE_ROLES)
        scope.require(P.MANAGE_ROLES)
        check_role_change(scope, (), invite.role_ids)
    targets = await read_new_targets(scope, invite.code, body)
    if targets is not None:
        invite = replace(invite, targeted=True)
    elif body.unique is UNSET or not body.unique:
        for other in existing:
            equivalent = replace(invite, code=other.code, created_at_ms=other.created_at_ms)
            if other == equivalent and other not in expired:
                return await _render_for_member(scope, other)
    if len(existing) - len(expired) >= MAX_GUILD_INVITES:
        raise ApiError(MAX_INVITES)
    erase_ms = runtime.expiry_clock.now_ms()
    await scope.commit(
        save=[invite],
        delete=[old for old in expired if _is_expired_at(runtime, old, erase_ms)],
        store_only=[] if targets is None else [targets],
        audit=[AuditDraft(AuditAction.INVITE_CREATE, None, _audit_changes(None, invite))],
        events=[InviteCreate(invite)],
    )
    return await _render_for_member(scope, invite)


def _check_guest_link(scope: ChannelScope, invite: Invite, body: InviteCreateForm) -> None:
    scope.require(GUEST_LINK_PERMISSIONS)
    if not scope.runtime.settings.guest_links or not accepts_knocks(scope.snapshot, scope.channel):
        raise ApiError(GUESTS_NOT_ALLOWED)
    if not 0 < invite.max_age_s <= MAX_GUEST_LINK_AGE_S:
        text = "A guest link must expire within 7 days."
        raise invalid_form((("max_age",), "NUMBER_TYPE_MAX", text))
    has_targets = body.target_user_ids is not None or body.target_users_file or scope.uploads
    if invite.role_ids or invite.temporary or invite.streamer_id or has_targets:
        text = "A guest link can't have roles, targets or a temporary membership."
        raise invalid_form((("flags",), "GUEST_INVITE_INVALID", text))


@operation("GET", "/channels/{channel_id}/invites", needs=P.MANAGE_CHANNELS)
async def list_channel_invites(scope: ChannelScope) -> list[InviteObject]:
    """Return the invites to a channel with their number of uses."""
    active = await _load_active_invites(scope)
    return [
        await _render_for_member(scope, invite)
        for invite in active
        if invite.channel_id == scope.channel.id
    ]


@operation("GET", "/guilds/{guild_id}/invites")
async def list_guild_invites(scope: GuildScope) -> list[InviteObject]:
    """Return a guild's invites. The number of uses needs MANAGE_GUILD."""
    if not scope.permissions & (P.MANAGE_GUILD | P.VIEW_AUDIT_LOG):
        raise ApiError(MISSING_PERMISSIONS)
    can_manage = scope.has_permission(P.MANAGE_GUILD)
    visible = [
        invite for invite in await _load_active_invites(scope) if scope.can_view(invite.channel_id)
    ]
    return [await _render_for_member(scope, invite, with_metadata=can_manage) for invite in visible]


async def locate_invite(runtime: Runtime, params: Params, body: object) -> int | None:
    """Return the guild of the invite `code`, if there is one."""
    code = str(params["code"])
    row = await runtime.metadata.invite(code) or await runtime.metadata.vanity_url(code.lower())
    return None if row is None else row.guild_id


@operation("GET", "/invites/{code}", runs_on=locate_invite)
async def invite_resolve(scope: PublicScope, code: str, query: InviteQuery) -> InviteObject:
    """Return an invite. No authentication is required.

    The response includes the requested scheduled event if @everyone can see it.
    `with_accepted` also finds an ended invite that the caller joined or applied with.
    """
    runtime = scope.runtime
    try:
        invite, snapshot, _ = await find_invite(runtime, code, allow_guest_link=True)
    except ApiError as error:
        if error.error is not UNKNOWN_INVITE or not query.with_accepted:
            raise
        invite, snapshot = await _require_accepted_invite(runtime, scope.caller, code)
    if invite.guest:  # Its holder learns nothing about members and events.
        query = InviteQuery()
    counts = snapshot.member_count, snapshot.online_count
    rendered = await _render_invite(
        runtime, invite, snapshot, counts=counts if query.with_counts else None
    )
    _hide_private_name(rendered, snapshot, invite, snapshot.members.get(scope.caller.user_id))
    event = snapshot.scheduled_events.get(query.guild_scheduled_event_id or 0)
    if event is not None and is_open_to_everyone(snapshot, event.channel_id, P.VIEW_CHANNEL):
        rendered.guild_scheduled_event = scheduled_event_object(event)
        rendered.guild_scheduled_event.user_count = await runtime.metadata.attendee_count(
            event.id, 0
        )
    return rendered


@operation("POST", "/invites/{code}", lock="call", rate=Rate(10, per=60), extension=True)
async def accept_invite(scope: InviteeScope, code: str) -> InviteObject:
    """Join the guild that an invite leads to. Members do not use up the invite.

    If the guild asks questions, the caller gets a join request instead. Repeating the request
    succeeds and changes nothing, even after the invite has ended.
    """
    runtime, snapshot, member = scope.runtime, scope.snapshot, scope.member
    counts = snapshot.member_count, snapshot.online_count
    if invite := await _find_accepted_invite(runtime, snapshot, scope.caller.user_id, code):
        with suppress(ApiError):
            invite, _, _ = await _require_usable(scope, code)
    elif member is not None:
        invite, _, _ = await _require_usable(scope, code)
    else:
        invite, member = await join_with_invite(scope, code)
    rendered = await _render_invite(runtime, invite, snapshot, counts=counts)
    _hide_private_name(rendered, snapshot, invite, member)
    rendered.new_member = scope.member is None and member is not None
    rendered.is_member = member is not None
    if member is None or member.holds & Hold.RULES:
        rendered.show_verification_form = True
    return rendered


def _hide_private_name(
    rendered: InviteObject, snapshot: Snapshot, invite: Invite, member: Member | None
) -> None:
    """Blank the channel's name if the reader can't see it, or wouldn't after joining."""
    reader = member or Member(
        guild_id=invite.guild_id, user_id=0, joined_at_ms=0, roles=invite.open_role_ids
    )
    channel = snapshot.channels.get(invite.channel_id)
    if rendered.channel and not resolve_permissions(snapshot, reader, channel, 0) & P.VIEW_CHANNEL:
        rendered.channel.name = ""


async def _find_accepted_invite(
    runtime: Runtime, snapshot: Snapshot, user_id: int, code: str
) -> Invite | None:
    """Rebuild the invite that a current member or applicant came with. Its row may be deleted."""
    guild, metadata = snapshot.required_guild, runtime.metadata
    if user_id in snapshot.members:
        source = await metadata.get_join_source(guild.id, user_id)
        is_accepted = source is not None and source.code == code
    elif MANUAL_APPROVAL_FEATURE not in guild.features:
        is_accepted = False
    else:
        request = await metadata.user_join_request(guild.id, user_id)
        is_accepted = (
            request is not None
            and request.invite_code == code
            and request.status != APPROVED
            and not await metadata.bans_for_users(guild.id, [user_id])
        )
    if not is_accepted:
        return None
    return Invite(code=code, guild_id=guild.id, channel_id=0, inviter_id=None, created_at_ms=0)


async def _require_accepted_invite(
    runtime: Runtime, caller: Principal, code: str
) -> tuple[Invite, Snapshot]:
    """Search the caller's guilds and join requests for an invite that has ended."""
    if caller.kind == "user":
        user_id = caller.user_id
        sources = await runtime.metadata.list_join_sources(user_id)
        requests = await runtime.metadata.user_join_requests(user_id)
        guild_ids = {source.guild_id for source in sources if source.code == code}
        guild_ids |= {request.guild_id for request in requests if request.invite_code == code}
        for guild_id in guild_ids:
            snapshot = (await runtime.load_aggregate(guild_id, members=[user_id])).snapshot
            if snapshot and (
                invite := await _find_accepted_invite(runtime, snapshot, user_id, code)
            ):
                return invite, snapshot
    raise ApiError(UNKNOWN_INVITE)


async def join_with_invite(
    scope: InviteeScope, code: str, save: Sequence[Entity] = (), delete: Sequence[Entity] = ()
) -> tuple[Invite, Member | None]:
    """Add the caller, as `join_guild` does. A new account's rows join the same transaction."""
    user_id = scope.caller.user_id
    (invite, _, vanity), facts = await asyncio.gather(
        _require_usable(scope, code), load_join_facts(scope.runtime, scope.guild.id, user_id)
    )
    options = await _join_options(scope, invite, vanity)
    options = replace(
        options, store_only=[*save, *options.store_only], delete=[*delete, *options.delete]
    )
    return invite, await join_guild(scope, user_id, options, facts)


async def _require_usable(
    scope: InviteeScope, code: str
) -> tuple[Invite, Snapshot, VanityUrl | None]:
    """Find an invite under the guild's lock, so that concurrent joins cannot exceed its limit."""
    invite, snapshot, vanity = await find_invite(scope.runtime, code)
    if invite.guild_id != scope.guild.id or "INVITES_DISABLED" in scope.guild.features:
        raise ApiError(UNKNOWN_INVITE)
    return invite, snapshot, vanity


async def validate_registration_invite(runtime: Runtime, code: str, *, needed: bool) -> None:
    """Reject an invite that a new account could not accept. `needed` means invite-only signup."""
    invite, snapshot, vanity = await find_invite(runtime, code)
    if "INVITES_DISABLED" in snapshot.required_guild.features:
        raise ApiError(UNKNOWN_INVITE)
    if invite.targeted:
        raise ApiError(NOT_INVITED)
    if needed and vanity is not None:
        raise ApiError(REGISTRATION_CLOSED)  # Anyone can guess a vanity URL.
    require_invites_enabled(snapshot, runtime.wall_ms())


async def find_invite(
    runtime: Runtime, code: str, *, allow_guest_link: bool = False
) -> tuple[Invite, Snapshot, VanityUrl | None]:
    """Return a valid invite with its guild. A vanity URL is returned as an invite too."""
    invite = await runtime.metadata.invite(code)
    resolved = invite or await runtime.metadata.vanity_url(code.lower())
    if resolved is None:
        raise ApiError(UNKNOWN_INVITE)
    inviters = [invite.inviter_id] if invite and invite.inviter_id else []
    snapshot = (await runtime.load_aggregate(resolved.guild_id, members=inviters)).snapshot
    if snapshot is None:
        raise ApiError(UNKNOWN_INVITE)
    if isinstance(resolved, VanityUrl):
        landing = Invite(
            code=resolved.code,
            guild_id=resolved.guild_id,
            channel_id=first_open_channel(snapshot),
            inviter_id=None,
            created_at_ms=0,
        )
        return landing, snapshot, resolved
    if (
        is_invite_expired(runtime, resolved)
        or resolved.channel_id not in snapshot.channels
        or await is_invite_paused(runtime, snapshot, resolved)
    ):
        raise ApiError(UNKNOWN_INVITE)
    if resolved.guest and not allow_guest_link:
        raise ApiError(GUEST_LINK)
    return resolved, snapshot, None


def first_open_channel(snapshot: Snapshot) -> int:
    """Return the ID of the first channel that a member without roles sees, or 0."""
    guild = snapshot.required_guild
    roleless = Member(guild_id=guild.id, user_id=0, joined_at_ms=0)
    seen = [
        (channel.id != guild.system_channel_id, channel.type, channel.position, channel.id)
        for channel in snapshot.channels.values()
        if channel.type in INVITABLE_TYPES
        and resolve_permissions(snapshot, roleless, channel, 0) & P.VIEW_CHANNEL
    ]
    return min(seen)[-1] if seen else 0


async def _join_options(
    scope: InviteeScope, invite: Invite, vanity: VanityUrl | None
) -> JoinOptions:
    """Return the join options for an invite. Reject users who are not on its target list."""
    if vanity is not None:
        return JoinOptions(
            invite_code=vanity.code, store_only=[replace(vanity, uses=vanity.uses + 1)]
        )
    now, expected = scope.runtime.wall_ms(), False
    if invite.targeted:
        targets = await scope.runtime.metadata.invite_targets(invite.code)
        if targets is None or scope.caller.user_id not in targets.user_ids:
            raise ApiError(NOT_INVITED)
        # Otherwise a raider who has already joined could exempt the others.
        inviter = scope.snapshot.members.get(invite.inviter_id or 0)
        permissions = (
            0 if inviter is None else resolve_permissions(scope.snapshot, inviter, None, now)
        )
        expected = bool(permissions & (P.MANAGE_GUILD | P.KICK_MEMBERS))
    used = replace(invite, uses=invite.uses + 1)
    rows: list[Entity] = [used]
    return JoinOptions(
        invite_code=invite.code,
        inviter_id=invite.inviter_id,
        role_ids=invite.role_ids,
        temporary=invite.temporary,
        expected=expected,
        delete=rows if used.is_expired(now) else [],
        store_only=[] if used.is_expired(now) else rows,
    )


def _resolve_streamer(scope: ChannelScope, body: InviteCreateForm) -> int | None:
    """Return the member whose stream a new invite leads to, if it has one."""
    if body.target_type != STREAM_TARGET:
        if body.target_user_id:
            raise invalid_form((("target_type",), "BASE_TYPE_REQUIRED", "Send 1 for a stream."))
        return None
    state = scope.snapshot.voice_states.get(body.target_user_id or 0)
    if state is None or state.channel_id != scope.channel.id or not state.self_stream:
        text = "Name a member who is streaming in this channel."
        raise invalid_form((("target_user_id",), "GUILD_INVITE_INVALID_STREAMER", text))
    return state.user_id


@operation("DELETE", "/invites/{code}", lock="call")
async def invite_revoke(scope: InviteScope, code: str) -> InviteObject:
    """Revoke an invite, with MANAGE_CHANNELS in its channel or MANAGE_GUILD."""
    invite = await scope.runtime.metadata.invite(code)
    channel = None if invite is None else scope.snapshot.channels.get(invite.channel_id)
    if invite is None or channel is None:
        raise ApiError(UNKNOWN_INVITE)
    if not scope.has_permission(P.MANAGE_GUILD):
        permissions = scope.permissions_in(channel)
        if missing := (P.MANAGE_CHANNELS | P.VIEW_CHANNEL) & ~permissions:
            raise missing_permissions(missing)
    scope.require_mfa(P.MANAGE_CHANNELS)
    rendered = await _render_invite(scope.runtime, invite, scope.snapshot)
    if rendered.channel and not scope.can_view(channel.id):
        rendered.channel.name = ""
    waiting: list[JoinRequest] = []
    if invite.role_ids:
        waiting = await scope.runtime.metadata.join_requests_by_invite(invite.guild_id, invite.code)
    await scope.commit(
        delete=[invite],
        store_only=[replace(request, role_ids=()) for request in waiting],
        audit=[AuditDraft(AuditAction.INVITE_DELETE, None, _audit_changes(invite, None))],
        events=[InviteDelete(invite)],
    )
    return rendered


async def _load_active_invites(scope: GuildScope) -> list[Invite]:
    """Return the invites whose code the caller may see. One may be newer than the snapshot."""
    existing = await scope.runtime.metadata.guild_invites(scope.guild.id)
    inviters = {invite.inviter_id for invite in existing if invite.inviter_id is not None}
    await scope.runtime.load_users(inviters)
    channels = scope.snapshot.channels
    return [
        invite
        for invite in existing
        if not is_invite_expired(scope.runtime, invite)
        and invite.channel_id in channels
        and can_see_invite(scope.snapshot, scope.member, invite)
    ]


async def _render_for_member(
    scope: GuildScope, invite: Invite, *, with_metadata: bool = True
) -> InviteObject:
    rendered = await _render_invite(
        scope.runtime, invite, scope.snapshot, with_metadata=with_metadata
    )
    rendered.paused = await is_invite_paused(scope.runtime, scope.snapshot, invite) or UNSET
    return rendered


async def _render_invite(
    runtime: Runtime,
    invite: Invite,
    snapshot: Snapshot,
    *,
    counts: tuple[int, int] | None = None,
    with_metadata: bool = False,
) -> InviteObject:
    await runtime.load_users(
        user_id for user_id in (invite.inviter_id, invite.streamer_id) if user_id
    )
    inviter = None if invite.inviter_id is None else runtime.user(invite.inviter_id)
    channel = snapshot.channels.get(invite.channel_id)
    rendered = invite_object(
        invite,
        snapshot.required_guild,
        channel,
        inviter,
        counts=counts,
        with_metadata=with_metadata,
    )
    if invite.role_ids:
        roles = (snapshot.roles.get(role_id) for role_id in invite.role_ids)
        rendered.roles = [invite_role_object(role) for role in roles if role is not None]
    if invite.streamer_id is not None:
        rendered.target_type, rendered.target_user = (
            STREAM_TARGET,
            user_json(runtime.user(invite.streamer_id)),
        )
    return rendered


def _audit_changes(before: Invite | None, after: Invite | None) -> list[FieldChange]:
    invite = before or after
    assert invite is not None
    values = {
        "code": invite.code,
        "channel_id": str(invite.channel_id),
        "inviter_id": None if invite.inviter_id is None else str(invite.inviter_id),
        "uses": invite.uses,
        "max_uses": invite.max_uses,
        "max_age": invite.max_age_s,
        "temporary": invite.temporary,
        "role_ids": [str(role_id) for role_id in invite.role_ids] or None,
        "flags": invite.flags if invite.guest else None,
    }
    if after is None:
        return [FieldChange(key, value, None) for key, value in values.items()]
    return [FieldChange(key, None, value) for key, value in values.items()]
