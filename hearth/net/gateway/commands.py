"""The commands of a session's client. Each opcode calls an operation, and sends its answer."""

from contextlib import suppress
from typing import Any

import msgspec
from msgspec import Struct

from hearth.actions.bots.refusals import note_refused
from hearth.actions.people.gateway import (
    ChannelInfo,
    LastMessages,
    MembersAsked,
    RequestGuildMembers,
    SoundboardSounds,
)
from hearth.actions.voice.calls import CallConnect
from hearth.core.errors import Refused
from hearth.core.models.presence import PresencePut, read_presence
from hearth.core.models.subscriptions import Subscription
from hearth.core.models.voice import UpdateVoiceState
from hearth.core.operations import OPERATIONS, Operation, Principal
from hearth.net.gateway import ready
from hearth.net.gateway.codec import Payload
from hearth.net.gateway.conversation import (
    CALL_CONNECT,
    CHANNEL_STATUSES,
    PRESENCE_UPDATE,
    SUBSCRIBE_GUILD,
    SUBSCRIBE_GUILDS,
    Command,
)
from hearth.net.gateway.hub import Hub
from hearth.net.gateway.refusals import note_member_request
from hearth.net.gateway.session import Session
from hearth.world.gate import call

_encode = msgspec.json.Encoder().encode

_OF_OP: dict[int, Operation] = {}


def commands() -> dict[int, Operation]:
    """Return the operations that are commands, by opcode."""
    if not _OF_OP:
        _OF_OP.update({each.op: each for each in OPERATIONS.values() if each.op is not None})
    return _OF_OP


def guilds_of(body: Struct) -> list[int]:
    """Return the guilds that a command is about."""
    asked: int | list[int] | None = getattr(body, "guild_ids", None)
    if asked is None:
        asked = getattr(body, "guild_id", None)
    if asked is None:
        return []
    return [asked] if isinstance(asked, int) else list(dict.fromkeys(asked))


def read_body(form: Any, command: Command) -> Any:
    """Return a command's data as a `form`; None if it is a presence that cannot be read.

    Null means the default for each optional field. Raises `msgspec.DecodeError`.
    """
    if command.op == PRESENCE_UPDATE:
        with suppress(msgspec.DecodeError, UnicodeDecodeError, RecursionError):
            return read_presence(msgspec.json.decode(command.d))
        return None
    try:
        return msgspec.json.decode(command.d, type=form, strict=False)
    except msgspec.ValidationError:
        said = msgspec.json.decode(command.d, type=dict[str, Any])
        given = {name: value for name, value in said.items() if value is not None}
        return msgspec.convert(given, form, strict=False, str_keys=True)


async def obey(hub: Hub, session: Session, command: Command, endpoint: str) -> bool:
    """Run a client's command and send the answer; return False if the command is invalid.

    `endpoint` is the address of the voice gateway for this client.
    """
    operation = commands().get(command.op)
    if operation is None:
        return True
    if command.op in (SUBSCRIBE_GUILD, SUBSCRIBE_GUILDS) and not session.wants_all:
        return True  # Bots cannot follow lists. They get events by intent.
    try:
        body = read_body(operation.body, command)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
        return False
    if body is None:
        return True
    who = Principal(
        kind="user" if session.wants_all else "bot", user_id=session.user_id, token=session.token
    )
    params: dict[str, int | str] = {"session_id": session.id, "client": session.client}
    if isinstance(body, PresencePut):
        if not session.may_be_seen:
            params["unseen"] = 1
        session.hiding, session.presence = session.may_be_seen, body
        if await _ask(hub, session, operation, who, params, body):
            session.hiding = False
        return True
    if isinstance(body, CallConnect):
        params["channel_id"] = body.channel_id
        await _ask(hub, session, operation, who, params, body)
        return True
    guild_ids = guilds_of(body)
    if isinstance(body, UpdateVoiceState):
        params["endpoint"] = endpoint
        if not guild_ids:
            await _ask_for_call(hub, session, who, params, body)
            return True
        if body.channel_id is None:
            with hub.voices.leaving(session, guild_ids[0]):
                await _ask(hub, session, operation, who, params | {"guild_id": guild_ids[0]}, body)
            return True
    if isinstance(body, RequestGuildMembers):
        if not session.wants_all and len(guild_ids) != 1:
            return False  # Bots ask for one guild at a time.
        if not ready.may_ask(session, body):
            note_member_request(hub.world, session.user_id)
            return True
    for guild_id in guild_ids:
        params["guild_id"] = guild_id
        await _ask(hub, session, operation, who, params, body)
    return True


async def _ask_for_call(
    hub: Hub,
    session: Session,
    who: Principal,
    params: dict[str, int | str],
    body: UpdateVoiceState,
) -> None:
    """Handle opcode 4 without a guild: join the call of a channel, or leave the call."""
    if body.channel_id is None:
        hub.voices.leave(session, calls=True)
        return
    params["channel_id"] = body.channel_id
    await _ask(hub, session, OPERATIONS["request_call_state"], who, params, body)


async def _ask(
    hub: Hub,
    session: Session,
    operation: Operation,
    who: Principal,
    params: dict[str, int | str],
    body: Struct,
) -> bool:
    """Call an operation and send the answer. Return False for a refusal.

    Of refusals, only RATE_LIMITED is sent.
    """
    op = operation.op or 0
    try:
        value = (await call(hub.world, operation, who, params, body)).value
    except Refused as refused:
        if who.kind == "bot":
            note_refused(hub.world, who.user_id, "gateway", operation.name, refused)
        told = ready.rate_limited(op, body, params.get("guild_id"), refused)
        if told is not None:
            hub.tell(session, told)
        return False
    if isinstance(value, MembersAsked):
        home = await hub.world.home(value.guild_id)
        for chunk in ready.chunks(session, home, value):
            hub.tell(session, chunk)
    elif isinstance(value, Subscription):
        guild_id = int(params["guild_id"])
        hub.subscriptions.follow(session, guild_id, value)
        if value.threads and session.cohort(guild_id) is not None:
            hub.audience.threads.sync([session], hub.world.homes[guild_id], None)
    elif op == CALL_CONNECT:
        if value is not None:
            hub.tell(session, Payload.of("CALL_CREATE", _encode(value)))
    elif isinstance(value, SoundboardSounds):
        hub.tell(session, Payload.of("SOUNDBOARD_SOUNDS", _encode(value)))
    elif isinstance(value, LastMessages):
        hub.tell(session, Payload.of("LAST_MESSAGES", _encode(value)))
    elif isinstance(value, ChannelInfo) and op == CHANNEL_STATUSES:
        hub.tell(session, Payload.of("CHANNEL_STATUSES", _encode(value)))
    elif isinstance(value, ChannelInfo):
        hub.tell(session, Payload.of("CHANNEL_INFO", _encode(value)))
    return True
