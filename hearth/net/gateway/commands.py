"""Gateway commands: dispatches each client opcode to its operation and sends the result."""

from contextlib import suppress
from http import HTTPStatus
from typing import Any

import msgspec
from msgspec import Struct

from hearth.actions.bots.request_log import log_api_error
from hearth.actions.users.gateway import (
    ChannelInfo,
    LastMessages,
    MemberRequestResult,
    RequestGuildMembers,
    SoundboardSounds,
)
from hearth.actions.voice.calls import CallConnect, request_call_state
from hearth.core.errors import ApiError
from hearth.core.operations import OPERATIONS, Operation, Principal, operation_of
from hearth.core.users.presence import PresencePut, parse_presence
from hearth.core.users.subscriptions import GuildSubscription, SubscribeGuilds
from hearth.core.voice.models import RejoinRefusal, UpdateVoiceState
from hearth.net.gateway import ready
from hearth.net.gateway.hub import Hub
from hearth.net.gateway.protocol import (
    CALL_CONNECT,
    CHANNEL_STATUSES,
    PRESENCE_UPDATE,
    SUBSCRIBE_GUILD,
    SUBSCRIBE_GUILDS,
    GatewayCommand,
)
from hearth.net.gateway.request_log import record_ignored_member_request
from hearth.net.gateway.session import Session
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.dispatch import dispatch_operation

_encode = msgspec.json.Encoder().encode

_BY_OPCODE: dict[int, Operation] = {}


def commands_by_opcode() -> dict[int, Operation]:
    """Return the operations that are commands, by opcode."""
    if not _BY_OPCODE:
        _BY_OPCODE.update(
            {
                operation.op: operation
                for operation in OPERATIONS.values()
                if operation.op is not None
            }
        )
    return _BY_OPCODE


def requested_guild_ids(body: Struct) -> list[int]:
    """Return the guilds that a command is about."""
    requested: int | list[int] | None = getattr(body, "guild_ids", None)
    if requested is None:
        requested = getattr(body, "guild_id", None)
    if requested is None:
        return []
    return [requested] if isinstance(requested, int) else list(dict.fromkeys(requested))


def read_body(form: Any, command: GatewayCommand) -> Any:
    """Return a command's data as a `form`; None if it is a presence that cannot be read.

    Null means the default for each optional field. Raises `msgspec.DecodeError`.
    """
    if command.op == PRESENCE_UPDATE:
        with suppress(msgspec.DecodeError, UnicodeDecodeError, RecursionError):
            return parse_presence(msgspec.json.decode(command.d))
        return None
    try:
        return msgspec.json.decode(command.d, type=form, strict=False)
    except msgspec.ValidationError:
        fields = msgspec.json.decode(command.d, type=dict[str, Any])
        non_null = {name: value for name, value in fields.items() if value is not None}
        return msgspec.convert(non_null, form, strict=False, str_keys=True)


async def handle_command(
    hub: Hub, session: Session, command: GatewayCommand, endpoint: str
) -> bool:
    """Run a client's command and send the response; return False if the command is invalid.

    `endpoint` is the address of the voice gateway for this client.
    """
    operation = commands_by_opcode().get(command.op)
    # Some commands act before they are dispatched.
    if operation is None or (session.is_guest and not operation.guests):
        return True
    if command.op in (SUBSCRIBE_GUILD, SUBSCRIBE_GUILDS) and not session.is_user:
        return True  # Bots cannot subscribe. They receive events by intent.
    try:
        body = read_body(operation.body, command)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
        return False
    if body is None:
        return True
    caller = Principal(
        kind="user" if session.is_user else "bot",
        user_id=session.user_id,
        token=session.token,
        guest=session.is_guest,
    )
    params: dict[str, int | str] = {"session_id": session.id, "client": session.client}
    if isinstance(body, PresencePut):
        try:
            hub.presences.update(session, caller, body)
        except ApiError as exc:
            _report_error(hub, session, operation, params, body, exc)
        return True
    if isinstance(body, CallConnect):
        params["channel_id"] = body.channel_id
        await _dispatch(hub, session, operation, caller, params, body)
        return True
    if isinstance(body, SubscribeGuilds) and body.focus:
        await hub.set_focus(session, body.focus)
    guild_ids = requested_guild_ids(body)
    if isinstance(body, UpdateVoiceState):
        params["endpoint"] = endpoint
        params["region"] = hub.runtime.voice.region
        home_id = body.guild_id or body.channel_id or 0
        if body.rejoin_session_id and hub.voice.is_elsewhere(session.user_id, home_id):
            _refuse_rejoin(hub, session, body, "elsewhere")
            return True
        if not guild_ids:
            await _handle_dm_call(hub, session, caller, params, body)
            return True
        if body.channel_id is None:
            with hub.voice.leaving(session, guild_ids[0]):
                await _dispatch(
                    hub, session, operation, caller, params | {"guild_id": guild_ids[0]}, body
                )
            return True
    if isinstance(body, RequestGuildMembers):
        if not session.is_user and len(guild_ids) != 1:
            return False  # Bots ask for one guild at a time.
        if not ready.can_request_members(session, body):
            record_ignored_member_request(hub.runtime, session.user_id)
            return True
    for guild_id in guild_ids:
        params["guild_id"] = guild_id
        await _dispatch(hub, session, operation, caller, params, body)
    return True


async def _handle_dm_call(
    hub: Hub,
    session: Session,
    caller: Principal,
    params: dict[str, int | str],
    body: UpdateVoiceState,
) -> None:
    """Handle opcode 4 without a guild: join the call of a channel, or leave the call."""
    if body.channel_id is None:
        hub.voice.leave(session, calls=True)
        return
    params["channel_id"] = body.channel_id
    await _dispatch(hub, session, operation_of(request_call_state), caller, params, body)


async def _dispatch(
    hub: Hub,
    session: Session,
    operation: Operation,
    caller: Principal,
    params: dict[str, int | str],
    body: Struct,
) -> bool:
    """Run an operation and send its result. Return False on error.

    Only rate limit errors and refused rejoins or voice rooms are reported to the client.
    """
    op = operation.op or 0
    try:
        value = (await dispatch_operation(hub.runtime, operation, caller, params, body)).value
    except ApiError as exc:
        _report_error(hub, session, operation, params, body, exc)
        return False
    if isinstance(value, MemberRequestResult):
        await _send_members(hub, session, value)
    elif isinstance(value, GuildSubscription):
        guild_id = int(params["guild_id"])
        hub.subscriptions.subscribe(session, guild_id, value)
        if value.threads and session.cohort(guild_id) is not None:
            hub.router.threads.sync([session], hub.runtime.aggregates[guild_id], None)
    elif op == CALL_CONNECT:
        if value is not None:
            hub.send(session, Payload.from_json("CALL_CREATE", _encode(value)))
    elif isinstance(value, SoundboardSounds):
        hub.send(session, Payload.from_json("SOUNDBOARD_SOUNDS", _encode(value)))
    elif isinstance(value, LastMessages):
        hub.send(session, Payload.from_json("LAST_MESSAGES", _encode(value)))
    elif isinstance(value, ChannelInfo) and op == CHANNEL_STATUSES:
        hub.send(session, Payload.from_json("CHANNEL_STATUSES", _encode(value)))
    elif isinstance(value, ChannelInfo):
        hub.send(session, Payload.from_json("CHANNEL_INFO", _encode(value)))
    return True


def _report_error(
    hub: Hub,
    session: Session,
    operation: Operation,
    params: dict[str, int | str],
    body: Struct,
    exc: ApiError,
) -> None:
    if not session.is_user:
        log_api_error(hub.runtime, session.user_id, "gateway", operation.name, exc)
    payload = ready.build_rate_limited(operation.op or 0, body, params.get("guild_id"), exc)
    if payload is not None:
        hub.send(session, payload)
    if isinstance(body, UpdateVoiceState) and (reason := exc.extra.get("join_refusal")):
        d = {"channel_id": str(body.channel_id), "reason": reason}
        hub.send(session, Payload.from_json("VOICE_JOIN_REFUSED", _encode(d)))
    elif isinstance(body, UpdateVoiceState) and body.rejoin_session_id:
        if reason := exc.extra.get("rejoin_refusal"):
            _refuse_rejoin(hub, session, body, reason)
        elif exc.error.status == HTTPStatus.FORBIDDEN:
            _refuse_rejoin(hub, session, body, "permission")


def _refuse_rejoin(
    hub: Hub, session: Session, body: UpdateVoiceState, reason: RejoinRefusal
) -> None:
    """Tell a client to stop trying."""
    d = {"session_id": body.rejoin_session_id, "reason": reason}
    hub.send(session, Payload.from_json("VOICE_REJOIN_REFUSED", _encode(d)))


async def _send_members(hub: Hub, session: Session, request: MemberRequestResult) -> None:
    aggregate = await hub.runtime.load_aggregate(request.guild_id)
    if hub.members is not None and aggregate.snapshot and aggregate.snapshot.summary:
        await hub.members.send_chunks(session, request)
        return
    for chunk in ready.build_member_chunks(session, aggregate, request):
        hub.send(session, chunk)
