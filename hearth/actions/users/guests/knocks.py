"""Knocking with a guest link, and the answer of the members in the call.

A visitor repeats one request until it is answered. The knock's ID and the guest's token follow from
its key, so a lost response, a reload or a new leader changes nothing.
"""

import asyncio
from itertools import count

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.guilds.invites import find_invite, locate_invite
from hearth.actions.guilds.join import require_invites_enabled
from hearth.actions.guilds.raid_detection import is_raid_active
from hearth.actions.messages.automod import find_profile_violation
from hearth.actions.users.auth.tokens import format_token, hash_ip_address, request_info
from hearth.core.encryption import keyed_hash
from hearth.core.errors import (
    BANNED,
    CALL_FULL,
    INVITES_PAUSED,
    MAX_KNOCKS,
    MISSING_PERMISSIONS,
    UNKNOWN_INVITE,
    UNKNOWN_KNOCK,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.invites import Invite
from hearth.core.guilds.members import Member
from hearth.core.ids import created_ms
from hearth.core.operations import ANONYMOUS, SYSTEM, operation
from hearth.core.patch import FieldChange
from hearth.core.rate_limits import Rate
from hearth.core.text.words import fold
from hearth.core.users.auth.login_methods import base64url
from hearth.core.users.models import Token, User
from hearth.core.users.usernames import RESERVED
from hearth.core.voice.guests import (
    MAX_GUEST_NAME_LENGTH,
    GuestKnocksUpdate,
    GuestVisit,
    Knock,
    KnockForm,
    KnockKey,
    KnockObject,
    KnockStatusObject,
    host_sessions,
    is_host,
    name_shapes,
)
from hearth.core.voice.permissions import is_full
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.caches.tokens import GUEST_TOKEN_SUFFIX, hash_token
from hearth.runtime.dispatch import dispatch
from hearth.runtime.rate_limits import count_call
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import (
    AuditDraft,
    ChannelScope,
    GuildScope,
    PublicScope,
    SystemGuildScope,
)
from hearth.util.hosts import is_private

KNOCK_TTL_S = 90.0
"""How long a knock lasts without a repetition. A background tab may wake only once a minute."""

MAX_WAITING_KNOCKS = 50

_ADDRESS_RATE = Rate(20, per=600)
_LINK_RATE = Rate(100, per=600)

_ENDED = KnockStatusObject(state="ended")


class KnockRequest(Struct, kw_only=True):
    """A knock on its way to the guild's leader."""

    code: str
    key: str
    name: str = ""
    address: str = ""


# The visitor


@operation(
    "PUT", "/invites/{code}/knock", rate=Rate(300, per=10), runs_on=locate_invite, extension=True
)
async def knock(scope: PublicScope, code: str, body: KnockForm) -> KnockStatusObject:
    """Ask to enter a call as a guest. Repeat the request every second until it is answered."""
    runtime = scope.runtime
    knock_id, secret = _derive(runtime, code, body.key)
    if visit := await runtime.metadata.find_guest_visit(knock_id):
        return await _render_visit(runtime, visit, secret)
    address = request_info(scope, "address")
    request = KnockRequest(code=code, key=body.key, name=body.name, address=address)
    return await dispatch(runtime, renew_knock, SYSTEM, await _guild_params(runtime, code), request)


@operation("POST", "/invites/{code}/knock/withdraw", runs_on=locate_invite, extension=True)
async def withdraw_knock(scope: PublicScope, code: str, body: KnockKey) -> None:
    """Stop waiting."""
    runtime, request = scope.runtime, KnockRequest(code=code, key=body.key)
    await dispatch(runtime, drop_knock, SYSTEM, await _guild_params(runtime, code), request)


async def _guild_params(runtime: Runtime, code: str) -> dict[str, int]:
    invite = await runtime.metadata.invite(code)
    if invite is None or not invite.guest:
        raise ApiError(UNKNOWN_INVITE)
    return {"guild_id": invite.guild_id}


def _derive(runtime: Runtime, code: str, key: str) -> tuple[str, str]:
    """Return a knock's public ID, and the secret part of its guest's token."""
    source = f"{code} {key}".encode()
    knock_id = keyed_hash(runtime.settings.key, "knock", source)[:16].hex()
    return knock_id, base64url(keyed_hash(runtime.settings.key, "guest token", source))


def _guest_token(user_id: int, secret: str) -> tuple[str, bytes]:
    """Return a guest's token and its hash."""
    text = format_token(user_id, created_ms(user_id) / 1000, secret) + GUEST_TOKEN_SUFFIX
    return text, hash_token(text)


async def _render_visit(runtime: Runtime, visit: GuestVisit, secret: str) -> KnockStatusObject:
    snapshot = (await runtime.load_aggregate(visit.guild_id, members=[visit.user_id])).snapshot
    member = None if snapshot is None else snapshot.members.get(visit.user_id)
    token, digest = _guest_token(visit.user_id, secret)
    if await runtime.metadata.token(digest) is None:
        return _ENDED
    if member is None:  # The admission is stored, and about to be published.
        return KnockStatusObject(state="waiting", has_host=True)
    return KnockStatusObject(
        state="admitted",
        has_host=True,
        token=token,
        guild_id=str(visit.guild_id),
        channel_id=str(member.guest_channel_id),
    )


@operation()
async def renew_knock(scope: SystemGuildScope, body: KnockRequest) -> KnockStatusObject:
    """Add a knock or keep it alive, and tell the hosts who don't know of it yet."""
    runtime = scope.runtime
    knock_id, secret = _derive(runtime, body.code, body.key)
    known = _find_knock(scope, knock_id)
    try:
        invite = await require_open_link(runtime, body.code)
    except ApiError:
        # This visitor's own admission may have just used up the link.
        if visit := await runtime.metadata.find_guest_visit(knock_id):
            return await _render_visit(runtime, visit, secret)
        raise
    known = known or await _add_knock(scope, invite, body)
    known.seen_at = runtime.clock.now()
    if known.state == "denied":
        return KnockStatusObject(state="denied")
    if known.state == "admitted":
        visit = await runtime.metadata.find_guest_visit(knock_id)
        return await _render_visit(runtime, visit, secret) if visit else _ENDED
    sessions = host_sessions(scope.aggregate.snapshot or scope.snapshot, known.channel_id)
    if not sessions <= known.notified_sessions:
        announce_knocks(runtime, scope.aggregate, known.channel_id)
    return KnockStatusObject(state="waiting", has_host=bool(sessions))


@operation(lock="call")
async def drop_knock(scope: SystemGuildScope, body: KnockRequest) -> None:
    """Forget a knock that is still waiting."""
    known = _find_knock(scope, _derive(scope.runtime, body.code, body.key)[0])
    if known is not None and known.state == "waiting":
        del scope.runtime.voice.knocks[scope.guild.id][known.id]
        announce_knocks(scope.runtime, scope.aggregate, known.channel_id)


def _find_knock(scope: GuildScope, knock_id: str) -> Knock | None:
    return scope.runtime.voice.knocks.get(scope.guild.id, {}).get(knock_id)


def _list_waiting(runtime: Runtime, guild_id: int, channel_id: int) -> list[Knock]:
    knocks = runtime.voice.knocks.get(guild_id, {}).values()
    return [each for each in knocks if each.state == "waiting" and each.channel_id == channel_id]


async def require_open_link(runtime: Runtime, code: str) -> Invite:
    """Return a guest link that works. Pauses and raids stop guests too."""
    invite, snapshot, _ = await find_invite(runtime, code, allow_guest_link=True)
    require_invites_enabled(snapshot, runtime.wall_ms())
    if is_raid_active(snapshot.required_guild, runtime.wall_ms()):
        raise ApiError(INVITES_PAUSED)
    return invite


async def _require_not_banned(scope: GuildScope, address: bytes | None) -> None:
    if address and await scope.runtime.metadata.is_address_banned(scope.guild.id, address):
        raise ApiError(BANNED)


async def _add_knock(scope: GuildScope, invite: Invite, body: KnockRequest) -> Knock:
    runtime, guild_id = scope.runtime, scope.guild.id
    address = hash_ip_address(runtime, body.address)
    # Refused names count too, or a visitor could probe for AutoMod's words.
    if address is not None:
        count_call(
            runtime, scope.aggregate, "knock address", _ADDRESS_RATE, ANONYMOUS, address.hex()
        )
    link_hash = keyed_hash(runtime.settings.key, "guest link", body.code.encode()).hex()
    count_call(runtime, scope.aggregate, "knock link", _LINK_RATE, ANONYMOUS, link_hash)
    # Behind a proxy or a published port, all visitors share one private address.
    if is_private(body.address.partition("/")[0]):
        address = None
    await _require_not_banned(scope, address)
    await _check_name(scope, body.name)
    if len(_list_waiting(runtime, guild_id, invite.channel_id)) >= MAX_WAITING_KNOCKS:
        raise ApiError(MAX_KNOCKS)
    knock_id, secret = _derive(runtime, body.code, body.key)
    new = Knock(
        id=knock_id,
        code=body.code,
        channel_id=invite.channel_id,
        name=body.name,
        secret=secret,
        address=address,
        seen_at=runtime.clock.now(),
    )
    runtime.voice.guest_arrived.set()
    return runtime.voice.knocks.setdefault(guild_id, {}).setdefault(knock_id, new)


async def _check_name(scope: GuildScope, name: str) -> None:
    """Reject a name that AutoMod objects to, or that looks official."""
    shape = name_shapes(fold(name))
    if not shape:
        raise invalid_form((("name",), "NAME_INVALID_CHARACTERS", "Use a letter or a digit."))
    visitor = Member(guild_id=scope.guild.id, user_id=0, joined_at_ms=0)
    user = User(id=0, username=name)
    if await find_profile_violation(scope, visitor, user=user):
        raise invalid_form((("name",), "NAME_BLOCKED", "This community doesn't allow this name."))
    if shape in map(name_shapes, RESERVED):
        message = "This name is taken. Add your last name or an initial."
        raise invalid_form((("name",), "NAME_TAKEN", message))


async def _distinguish_name(scope: GuildScope, name: str) -> str:
    """Add a number to a name that looks like a member's.

    This waits for the admission, or anybody with a link could find out who is a member.
    """
    candidate, numbers = name, count(2)
    while await _is_members_name(scope, candidate):
        suffix = f" ({next(numbers)})"
        candidate = name[: MAX_GUEST_NAME_LENGTH - len(suffix)] + suffix
    return candidate


async def _is_members_name(scope: GuildScope, name: str) -> bool:
    shape = name_shapes(fold(name))  # Members' names are folded too.
    # Guests don't count: one who has closed their tab must be able to use their name again.
    for shapes in scope.aggregate.member_cache.name_shapes(scope.snapshot):
        if f"\n{shape}\n" in shapes:
            return True
        await asyncio.sleep(0)
    return False


def announce_knocks(runtime: Runtime, aggregate: Aggregate, channel_id: int) -> None:
    """Send a call's hosts the list of waiting visitors."""
    if aggregate.snapshot is None or channel_id not in aggregate.snapshot.channels:
        return
    waiting = _list_waiting(runtime, aggregate.id, channel_id)
    sessions = host_sessions(aggregate.snapshot, channel_id)
    for each in waiting:
        each.notified_sessions = sessions
    knocks = [KnockObject(each.id, each.name) for each in waiting]
    runtime.publish(aggregate, events=[GuestKnocksUpdate(channel_id, knocks)])


# The hosts


def _require_knock(scope: ChannelScope, knock_id: str, answer: str) -> Knock:
    """Return a knock at the caller's call that is waiting, or already has this answer."""
    if not is_host(scope.snapshot, scope.caller.user_id, scope.channel.id):
        raise ApiError(MISSING_PERMISSIONS)
    known = _find_knock(scope, knock_id)
    if known is None or known.channel_id != scope.channel.id:
        raise ApiError(UNKNOWN_KNOCK)
    if known.state not in ("waiting", answer):
        raise ApiError(UNKNOWN_KNOCK)
    return known


@operation("DELETE", "/channels/{channel_id}/knocks/{knock}", lock="call", extension=True)
async def deny_knock(scope: ChannelScope, knock: str) -> None:
    """Turn a visitor away. The caller must be a member in the call."""
    _require_knock(scope, knock, "denied").state = "denied"
    announce_knocks(scope.runtime, scope.aggregate, scope.channel.id)


@operation("PUT", "/channels/{channel_id}/knocks/{knock}", lock="call", extension=True)
async def admit_guest(scope: ChannelScope, knock: str) -> None:
    """Let a visitor in, which creates their account. The caller must be a member in the call."""
    known = _require_knock(scope, knock, "admitted")
    if known.state == "waiting" and not await scope.runtime.metadata.find_guest_visit(knock):
        invite = await require_open_link(scope.runtime, known.code)
        await _require_not_banned(scope, known.address)  # The ban may be newer than the knock.
        if is_full(scope.snapshot, scope.channel, user_id=0):
            raise ApiError(CALL_FULL)
        await _create_guest(scope, known, invite)
    known.state = "admitted"
    announce_knocks(scope.runtime, scope.aggregate, scope.channel.id)


async def _create_guest(scope: ChannelScope, known: Knock, invite: Invite) -> None:
    """Store the account, its token and the link's use in one transaction."""
    name = await _distinguish_name(scope, known.name)
    runtime, guild_id, user_id = scope.runtime, scope.guild.id, scope.runtime.make_id()
    # No chosen username has a capital or a hyphen.
    user = User(id=user_id, username=f"Guest-{user_id:x}", global_name=name, guest=True)
    host = scope.get_member(scope.caller.user_id)
    member = Member(
        guild_id=guild_id,
        user_id=user_id,
        joined_at_ms=runtime.wall_ms(),
        guest_channel_id=known.channel_id,
        guest_host_id=host.user_id,
        # A muted member could otherwise let themselves in under another name.
        mute=host.mute,
        deaf=host.deaf,
    )
    _, digest = _guest_token(user_id, known.secret)
    token = Token(hash=digest, user_id=user_id, created_at_ms=runtime.wall_ms(), session_id=user_id)
    visit = GuestVisit(user_id=user_id, guild_id=guild_id, knock_id=known.id, address=known.address)
    change = FieldChange("guest_channel_id", None, str(known.channel_id))
    await scope.commit(
        save=[user, member],
        # A used-up link keeps its row, through which the visitor's request finds the guild.
        store_only=[token, visit, replace(invite, uses=invite.uses + 1)],
        audit=[AuditDraft(AuditAction.MEMBER_UPDATE, user_id, [change], channel=scope.channel)],
        recorded=True,
    )
