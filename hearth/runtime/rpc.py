"""Serializes operation calls from a follower to the leader.

The caller uses `encode_call`, the leader `handle_call`, and the caller `decode_result`. The
placement provides the transport.
"""

import sys
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import cache
from typing import Any, TypeVar, cast

import msgspec
from msgspec import Raw, Struct
from msgspec.structs import force_setattr

from hearth.core import errors
from hearth.core.errors import ApiError, ErrorRow
from hearth.core.guilds.channel_table import unpack_channels
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.partial import members_required_by
from hearth.core.messages.files.attachments import Upload
from hearth.core.operations import (
    OPERATIONS,
    UNSUPPORTED,
    CalendarFile,
    FileDownload,
    OperationResult,
    PngImage,
    Principal,
)
from hearth.core.rate_limits import RateLimitStatus
from hearth.core.users.models import User
from hearth.core.users.presence import SharedPresence, intern_presence
from hearth.runtime.dispatch import (
    ADMISSION_PARAM,
    charge_rate_limit,
    dispatch_operation,
    dispatch_request,
)
from hearth.runtime.runtime import Runtime

S = TypeVar("S", bound=Struct)


class RpcRequest(Struct, array_like=True):
    """A serialized call. `body` and `query` are encoded forms."""

    name: str
    who: Principal
    params: dict[str, int | str]
    body: bytes | None
    query: bytes | None
    reason: str | None
    uploads: list[Upload] = []
    only_count: bool = False
    """Whether to only charge the rate limit, because the follower ran or rejected the call
    itself.
    """


class _RpcResponse(Struct, array_like=True):
    """A response. `value` is JSON; `refused` has the error's name, extra fields and headers."""

    value: bytes | None
    limit: RateLimitStatus | None
    refused: ErrorRow | None
    created: bool = False
    missing: int = 0
    gaps: str = ""


_encode = msgspec.msgpack.encode
decode_request = msgspec.msgpack.Decoder(RpcRequest).decode
_decode_response = msgspec.msgpack.Decoder(_RpcResponse).decode
_ERROR_NAMES = {id(row): name for name, row in errors.ERRORS.items()}


def encode_call(
    name: str,
    caller: Principal,
    params: dict[str, int | str],
    body: Struct | None,
    query: Struct | None,
    reason: str | None,
    uploads: Sequence[Upload] = (),
) -> bytes:
    """Serialize a validated call."""
    packed = [None if part is None else _encode(part) for part in (body, query)]
    return _encode(RpcRequest(name, caller, params, packed[0], packed[1], reason, [*uploads]))


def encode_count(name: str, caller: Principal, params: dict[str, int | str]) -> bytes:
    """Serialize a call that only counts against its rate limit."""
    return _encode(RpcRequest(name, caller, params, None, None, None, only_count=True))


def has_nonce(body: Struct | None) -> bool:
    """Return whether a request has an enforced nonce, which makes it safe to repeat."""
    return bool(getattr(body, "enforce_nonce", False) and getattr(body, "nonce", None))


async def handle_call(
    runtime: Runtime,
    frame: bytes,
    before_call: Callable[[RpcRequest, Struct | None], None] = lambda request, body: None,
) -> bytes:
    """Run a serialized call in the leader; return the serialized result or error.

    `before_call` receives the decoded body first, and may reject the call.
    """
    request = decode_request(frame)
    operation = OPERATIONS.get(request.name) or UNSUPPORTED.get(request.name)
    # The caller runs a newer version, and this process has not been upgraded yet.
    if operation is None:
        return _encode(_RpcResponse(None, None, (_ERROR_NAMES[id(errors.SHUTTING_DOWN)], {}, {})))
    body = _decode_form(request.body, operation.body)
    query = _decode_form(request.query, operation.query)
    try:
        before_call(request, body)
        if request.only_count:
            result = OperationResult(
                None, await charge_rate_limit(runtime, operation, request.who, request.params)
            )
        else:
            run = dispatch_request if request.params.pop(ADMISSION_PARAM, 0) else dispatch_operation
            result = await run(
                runtime,
                operation,
                request.who,
                request.params,
                body,
                query,
                request.reason,
                request.uploads,
            )
    except ApiError as exc:
        return encode_error(exc)
    return _encode(
        _RpcResponse(
            msgspec.json.encode(result.value), result.limit, None, result.created, gaps=result.gaps
        )
    )


def pack_error(exc: ApiError) -> ErrorRow:
    """Return an error in the form that another process can read."""
    return _ERROR_NAMES[id(exc.error)], dict(exc.extra), dict(exc.headers)


def unpack_error(row: ErrorRow) -> ApiError:
    """Reverse `pack_error`."""
    name, extra, headers = row
    return ApiError(errors.ERRORS[name], extra, headers)


def encode_error(exc: ApiError) -> bytes:
    """Serialize the rejection of a call."""
    row = pack_error(exc)
    return _encode(_RpcResponse(None, exc.rate_limit, row, missing=exc.missing_permissions))


def _decode_form(raw: bytes | None, form: type[Struct] | None) -> Struct | None:
    return None if raw is None or form is None else _decoder(form)(raw)


@cache
def _decoder(form: type[Struct]) -> Callable[[bytes | Raw], Struct]:
    return msgspec.msgpack.Decoder(form).decode


def decode_result(name: str, frame: bytes) -> OperationResult:
    """Decode a call's result, or raise the error that the leader sent.

    For HTTP operations the value stays JSON (`Raw`), because it is passed straight to the client.
    For commands it is decoded.
    """
    response = _decode_response(frame)
    if response.refused is not None:
        exc = unpack_error(response.refused)
        exc.rate_limit, exc.missing_permissions = response.limit, response.missing
        raise exc
    operation = OPERATIONS.get(name) or UNSUPPORTED[name]
    value: Any = msgspec.Raw(response.value or b"null")
    if value == msgspec.Raw(b"null"):
        value = None
    elif not operation.path or operation.returns in (CalendarFile, FileDownload, PngImage, str):
        value = msgspec.json.decode(value, type=operation.returns)
    return OperationResult(value, response.limit, response.created, response.gaps)


def encode_snapshot(
    snapshot: Snapshot | None, version: int, members: Collection[int] | None = None
) -> bytes:
    """Serialize a snapshot and its version. With `members`, omit a guild's other members."""
    if snapshot is None:
        return _encode(None)
    if members is not None and snapshot.guild is not None:
        ids = {*members, *(bot.user_id for bot in snapshot.integrations.values())}
        ids.update(members_required_by(snapshot.guests.values()))
        selected = {id: snapshot.members[id] for id in ids if id in snapshot.members}
        counts = snapshot.member_count, snapshot.online_count
        snapshot = msgspec.structs.replace(snapshot, members=selected, presences={}, counts=counts)
    known = snapshot.users  # All users of this process.
    users = {i: known[i] for i in snapshot.members if i in known}
    portable = msgspec.structs.replace(
        snapshot,
        channels=unpack_channels(snapshot.channels),
        members=dict(snapshot.members.items()),
        users=users,
        joined=None,
        n=version,
    )
    return _encode(portable)


_decode_parts = msgspec.msgpack.Decoder(dict[str, Raw] | None).decode
_decode_table = msgspec.msgpack.Decoder(dict[int, Raw]).decode


def decode_snapshot(frame: bytes) -> Snapshot | None:
    """Deserialize the result of `encode_snapshot`.

    Large tables are decoded row by row, to intern IDs, names and roles right away. Duplicates would
    cost 300 bytes per member, and fragment the heap if freed later.
    """
    parts = _decode_parts(frame)
    if parts is None:
        return None
    small = _encode({**parts, "members": {}, "users": {}, "presences": {}})
    snapshot = cast(Snapshot, _decoder(Snapshot)(small))
    members, values = snapshot.members, dict[object, object]()
    # The structs are frozen, but not shared yet.
    if (guild := snapshot.guild) is not None:
        values[guild.id] = guild.id
        force_setattr(guild, "preferred_locale", sys.intern(guild.preferred_locale))
    for id, channel in snapshot.channels.items():
        force_setattr(channel, "id", id)
        force_setattr(channel, "parent_id", values.setdefault(channel.parent_id, channel.parent_id))
        force_setattr(channel, "guild_id", values.setdefault(channel.guild_id, channel.guild_id))
    for id, role in snapshot.roles.items():
        force_setattr(role, "id", id)
        force_setattr(role, "guild_id", values.setdefault(role.guild_id, role.guild_id))
        if id == role.guild_id:
            force_setattr(role, "name", sys.intern(role.name))
    for _, member in _rows(parts["members"], Member):
        force_setattr(member, "guild_id", values.setdefault(member.guild_id, member.guild_id))
        if member.roles:
            force_setattr(member, "roles", values.setdefault(member.roles, member.roles))
        members[member.user_id] = member
    for id, user in _rows(parts["users"], User):
        if id in members:
            force_setattr(user, "id", members[id].user_id)
        if user.skeleton == user.username:
            force_setattr(user, "skeleton", user.username)
        snapshot.users[user.id] = user
    for id, presence in _rows(parts["presences"], SharedPresence):
        snapshot.presences[members[id].user_id if id in members else id] = intern_presence(presence)
    return snapshot


def _rows(table: Raw, form: type[S]) -> Iterator[tuple[int, S]]:
    decode = _decoder(form)
    return ((id, cast(S, decode(row))) for id, row in _decode_table(table).items())
