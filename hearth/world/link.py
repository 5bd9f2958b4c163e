"""Calls from one process to the owner of a home in another process, as bytes.

The caller uses `pack_call`, the owner `answer`, and the caller `unpack_reply`. The placement
provides the transport.
"""

from collections.abc import Callable, Iterator, Sequence
from functools import cache
from typing import Any, TypeVar, cast

import msgspec
from msgspec import Raw, Struct
from msgspec.structs import force_setattr

from hearth.core import errors
from hearth.core.errors import Refused
from hearth.core.limits import Limit
from hearth.core.models.attachments import Upload
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import Member
from hearth.core.models.presence import Showing, showing
from hearth.core.models.users import User
from hearth.core.operations import OPERATIONS, UNSUPPORTED, File, Png, Principal, Reply
from hearth.world.gate import call, count
from hearth.world.world import World

S = TypeVar("S", bound=Struct)


class Asked(Struct, array_like=True):
    """A call on its way. `body` and `query` are packed forms."""

    name: str
    who: Principal
    params: dict[str, int | str]
    body: bytes | None
    query: bytes | None
    reason: str | None
    uploads: list[Upload] = []
    only_count: bool = False
    """Whether the caller runs or has refused the call, which only counts against its limit."""


class _Answer(Struct, array_like=True):
    """A reply. `value` is JSON; `refused` is the name of the error, more fields, and headers."""

    value: bytes | None
    limit: Limit | None
    refused: tuple[str, dict[str, Any], dict[str, str]] | None
    created: bool = False
    missing: int = 0


_encode = msgspec.msgpack.encode
_decode_asked = msgspec.msgpack.Decoder(Asked).decode
_decode_answer = msgspec.msgpack.Decoder(_Answer).decode
_ROW_NAMES = {id(row): name for name, row in errors.ROWS.items()}


def pack_call(
    name: str,
    who: Principal,
    params: dict[str, int | str],
    body: Struct | None,
    query: Struct | None,
    reason: str | None,
    uploads: Sequence[Upload] = (),
) -> bytes:
    """Return a decoded call as bytes."""
    packed = [None if part is None else _encode(part) for part in (body, query)]
    return _encode(Asked(name, who, params, packed[0], packed[1], reason, [*uploads]))


def pack_count(name: str, who: Principal, params: dict[str, int | str]) -> bytes:
    """Return a call that only counts against its rate limit as bytes."""
    return _encode(Asked(name, who, params, None, None, None, only_count=True))


async def answer(
    world: World,
    frame: bytes,
    note: Callable[[Asked, Struct | None], None] = lambda asked, body: None,
) -> bytes:
    """Run a packed call in the process that owns the home; return the packed reply or refusal.

    `note` gets the decoded body before the operation, and can refuse the call.
    """
    asked = _decode_asked(frame)
    operation = OPERATIONS.get(asked.name) or UNSUPPORTED.get(asked.name)
    if operation is None:  # The caller has a newer version, and this process is updated later.
        return _encode(_Answer(None, None, (_ROW_NAMES[id(errors.SHUTTING_DOWN)], {}, {})))
    body = _decoded(asked.body, operation.body)
    query = _decoded(asked.query, operation.query)
    try:
        note(asked, body)
        if asked.only_count:
            reply = Reply(None, await count(world, operation, asked.who, asked.params))
        else:
            reply = await call(
                world, operation, asked.who, asked.params, body, query, asked.reason, asked.uploads
            )
    except Refused as refused:
        row = _ROW_NAMES[id(refused.error)], dict(refused.more), dict(refused.headers)
        return _encode(_Answer(None, refused.limit, row, missing=refused.missing))
    return _encode(_Answer(msgspec.json.encode(reply.value), reply.limit, None, reply.created))


def _decoded(raw: bytes | None, form: type[Struct] | None) -> Struct | None:
    return None if raw is None or form is None else _decoder(form)(raw)


@cache
def _decoder(form: type[Struct]) -> Callable[[bytes | Raw], Struct]:
    return msgspec.msgpack.Decoder(form).decode


def unpack_reply(name: str, frame: bytes) -> Reply:
    """Return the reply to a packed call, or raise the refusal that the owner sent.

    The value of an operation with a path stays JSON (`Raw`), because the HTTP door sends it on. For
    commands, the value is decoded.
    """
    told = _decode_answer(frame)
    if told.refused is not None:
        row, more, headers = told.refused
        refused = Refused(errors.ROWS[row], more, headers)
        refused.limit, refused.missing = told.limit, told.missing
        raise refused
    operation = OPERATIONS.get(name) or UNSUPPORTED[name]
    value: Any = msgspec.Raw(told.value or b"null")
    if value == msgspec.Raw(b"null"):
        value = None
    elif not operation.path or operation.returns in (File, Png, str):
        value = msgspec.json.decode(value, type=operation.returns)
    return Reply(value, told.limit, told.created)


def pack_snapshot(snapshot: Snapshot | None, n: int) -> bytes:
    """Return a snapshot with its number as bytes, for a process that starts to follow the home."""
    if snapshot is None:
        return _encode(None)
    known = snapshot.users  # All users of this process.
    users = {i: known[i] for i in snapshot.members if i in known}
    # Workers of earlier versions read the user of each presence.
    presences = {user_id: each.of(user_id) for user_id, each in snapshot.presences.items()}
    whole = msgspec.structs.replace(snapshot, users=users, presences=presences, joined=None, n=n)
    return _encode(whole)


_decode_parts = msgspec.msgpack.Decoder(dict[str, Raw] | None).decode
_decode_table = msgspec.msgpack.Decoder(dict[int, Raw]).decode


def unpack_snapshot(frame: bytes) -> Snapshot | None:
    """Return the snapshot that `pack_snapshot` turned into bytes.

    The large tables are decoded row by row, so that equal IDs, names and roles become one object at
    once. Duplicates would take 300 bytes for each member, and leave gaps in memory if freed later.
    """
    parts = _decode_parts(frame)
    if parts is None:
        return None
    small = _encode({**parts, "members": {}, "users": {}, "presences": {}})
    snapshot = cast(Snapshot, _decoder(Snapshot)(small))
    members, values = snapshot.members, dict[object, object]()
    # The structs are frozen, but nobody else has them yet.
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
    for id, shown in _rows(parts["presences"], Showing):
        snapshot.presences[members[id].user_id if id in members else id] = showing(shown)
    return snapshot


def _rows(table: Raw, form: type[S]) -> Iterator[tuple[int, S]]:
    decode = _decoder(form)
    return ((id, cast(S, decode(row))) for id, row in _decode_table(table).items())
