"""Pairs voice remotes, relays their signals to the user's browser, and its status back.

Remote tokens have their own table, so nothing that authenticates a login can accept one. A foreign
key deletes a remote with the login that paired it, however that login ends.
"""

import secrets

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.users.auth.mfa import qr_code_uri
from hearth.actions.users.auth.tickets import require_active_session, require_unspent
from hearth.actions.users.auth.tokens import session_id_hash
from hearth.actions.users.auth.typed_codes import generate_typed_code, normalize_typed_code
from hearth.core.encryption import keyed_hash
from hearth.core.errors import (
    INVALID_PAIRING_CODE,
    MISSING_ACCESS,
    TOO_MANY_VOICE_REMOTES,
    UNKNOWN_VOICE_REMOTE,
    ApiError,
)
from hearth.core.operations import SYSTEM, Principal, operation
from hearth.core.ports.errors import ConflictError
from hearth.core.ports.preconditions import Insert
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.core.users.events import VoiceRemoteSignal
from hearth.core.voice.remote_status import RemoteStatus
from hearth.core.voice.remotes import (
    RemoteActivity,
    RemoteActivityForm,
    RemoteCodeForm,
    RemoteCodeObject,
    RemotePairForm,
    RemoteReceiptObject,
    RemoteSignalForm,
    RemoteTokenForm,
    RemoteTokenObject,
    VoiceRemote,
    VoiceRemoteObject,
)
from hearth.runtime.dispatch import dispatch
from hearth.runtime.rate_limits import count_call
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, PublicScope, SystemUserScope

MAX_REMOTES = 10
CODE_TTL_S = 300
MAX_SIGNAL_AGE_MS = 1500

REMOTE_RATE = Rate(30, per=1)
"""The limit per remote and route. The one per address is higher, because players share networks."""

ACTIVITY_RATE = Rate(10, per=20)
"""Each change reaches everybody who sees the user."""

_SILENCING_ACTIONS = frozenset({"release", "mute", "deafen"})


class StatusRequest(Struct, gc=False):
    """A remote, and the login session whose status it polls."""

    remote_id: int
    session: str


def _hash_code(runtime: Runtime, code: str) -> bytes:
    return keyed_hash(runtime.settings.key, "remote code", normalize_typed_code(code).encode())


def _hash_token(runtime: Runtime, token: str) -> bytes:
    return keyed_hash(runtime.settings.key, "remote token", token.encode())


async def _authenticate(
    scope: PublicScope, token: str, bucket: str, rate: Rate = REMOTE_RATE
) -> VoiceRemote:
    """Return a token's remote, and charge its rate limit."""
    runtime = scope.runtime
    remote = await runtime.metadata.voice_remote(_hash_token(runtime, token))
    if remote is None:
        raise ApiError(UNKNOWN_VOICE_REMOTE)
    owner = Principal(kind="user", user_id=remote.user_id)
    count_call(runtime, scope.aggregate, bucket, rate, owner, remote.id)
    return remote


async def load_voice_remotes(runtime: Runtime, user_id: int) -> list[VoiceRemoteObject]:
    """Return a user's paired remotes."""
    return [
        VoiceRemoteObject(
            id=str(remote.id),
            name=remote.name,
            created_at=timestamp(remote.created_at_ms),
            auth_session_id_hash=session_id_hash(remote.login),
            mobile=remote.mobile,
            sets_activity=remote.sets_activity,
        )
        for remote in await runtime.metadata.voice_remotes(user_id)
        if remote.is_paired
    ]


@operation("GET", "/voice/remotes", extension=True)
async def list_voice_remotes(scope: HumanScope) -> list[VoiceRemoteObject]:
    """Return the caller's paired remotes, oldest first."""
    return await load_voice_remotes(scope.runtime, scope.caller.user_id)


@operation("POST", "/voice/remote-codes", rate=Rate(10, per=60), lock="call", extension=True)
async def create_voice_remote_code(scope: HumanScope, body: RemoteCodeForm) -> RemoteCodeObject:
    """Create a code that pairs one remote with this login. It replaces the previous code."""
    runtime, caller = scope.runtime, scope.caller
    await require_active_session(scope)
    remotes = await runtime.metadata.voice_remotes(caller.user_id)
    if sum(remote.is_paired for remote in remotes) >= MAX_REMOTES:
        raise ApiError(TOO_MANY_VOICE_REMOTES)
    code = generate_typed_code(3)
    pending = VoiceRemote(
        id=runtime.make_id(),
        user_id=caller.user_id,
        login=caller.token,
        hash=_hash_code(runtime, code),
        created_at_ms=runtime.wall_ms(),
        expires_at_ms=runtime.wall_ms() + CODE_TTL_S * 1000,
    )
    await runtime.write([pending], [remote for remote in remotes if not remote.is_paired])
    url = f"{body.origin or runtime.settings.origin}/remote#code={code}"
    return RemoteCodeObject(
        id=str(pending.id), code=code, url=url, qr_code=qr_code_uri(url), expires_in=CODE_TTL_S
    )


@operation("POST", "/voice/remotes", rate=Rate(60, per=60), runs_on="any_leader", extension=True)
async def pair_voice_remote(scope: PublicScope, body: RemotePairForm) -> RemoteTokenObject:
    """Exchange a pairing code for a remote's token."""
    runtime = scope.runtime
    pending = await runtime.metadata.voice_remote(_hash_code(runtime, body.code))
    # The distance counts, so that a code from a clock that ran ahead doesn't last for days.
    if pending is None or abs(runtime.wall_ms() - pending.created_at_ms) >= CODE_TTL_S * 1000:
        raise ApiError(INVALID_PAIRING_CODE)
    # Leaders share no lock, so this marker decides between concurrent uses of a code.
    marker = await require_unspent(runtime, pending.hash.hex(), CODE_TTL_S)
    token = secrets.token_urlsafe(32)
    paired = replace(
        pending,
        hash=_hash_token(runtime, token),
        name=body.name,
        mobile=body.mobile,
        sets_activity=body.sets_activity,
        expires_at_ms=None,
    )
    try:
        await runtime.write([Insert(marker), paired])
    except ConflictError:
        raise ApiError(INVALID_PAIRING_CODE) from None
    return RemoteTokenObject(token=token)


@operation("DELETE", "/voice/remotes/{remote_id}", lock="call", extension=True)
async def delete_voice_remote(scope: HumanScope, remote_id: int) -> None:
    """Revoke one of the caller's remotes or pairing codes."""
    remotes = await scope.runtime.metadata.voice_remotes(scope.caller.user_id)
    revoked = [remote for remote in remotes if remote.id == remote_id]
    if not revoked:
        raise ApiError(UNKNOWN_VOICE_REMOTE)
    runtime = scope.runtime
    await runtime.write([], revoked)
    (remote,) = revoked
    if remote.sets_activity:
        _report_activity(runtime, remote, None)


# On a crash: only state in memory is lost.
@operation(
    "POST", "/voice/remote-signals", rate=Rate(200, per=1), runs_on="any_leader", extension=True
)
async def send_voice_remote_signal(
    scope: PublicScope, body: RemoteSignalForm
) -> RemoteReceiptObject:
    """Talk, mute or deafen with a remote's token. A press lasts 1.5 seconds unless repeated."""
    runtime = scope.runtime
    arrived_at_ms = runtime.wall_ms()  # Concurrent queries can finish in any order.
    remote = await _authenticate(scope, body.token, "voice_remote")
    now_ms = runtime.wall_ms()
    sent_at_ms = arrived_at_ms if body.sent_at_ms is None else body.sent_at_ms
    on_time = abs(now_ms - sent_at_ms) <= MAX_SIGNAL_AGE_MS
    # A late signal may close the microphone, but never open it.
    action = body.action if on_time else body.action.removeprefix("toggle_")
    if action in _SILENCING_ACTIONS or (on_time and action != "ping"):
        session, at_ms = session_id_hash(remote.login), sent_at_ms if on_time else now_ms
        runtime.notify_user(VoiceRemoteSignal(remote.user_id, remote.id, session, action, at_ms))
    return RemoteReceiptObject(time_ms=now_ms, on_time=on_time)


@operation(
    "POST", "/voice/remote-activity", rate=Rate(200, per=1), runs_on="any_leader", extension=True
)
async def set_voice_remote_activity(scope: PublicScope, body: RemoteActivityForm) -> None:
    """Show a game in the user's presence with a remote's token. Repeat it every 10 seconds."""
    remote = await _authenticate(scope, body.token, "voice_remote_activity", ACTIVITY_RATE)
    if not remote.sets_activity:
        raise ApiError(MISSING_ACCESS)
    _report_activity(scope.runtime, remote, body.activity)


# On a crash: only state in memory is lost.
def _report_activity(
    runtime: Runtime, remote: VoiceRemote, activity: RemoteActivity | None
) -> None:
    # The user's pages add it to their own presence, so it never shows an invisible or offline user.
    session = session_id_hash(remote.login)
    runtime.notify_user(
        VoiceRemoteSignal(
            remote.user_id, remote.id, session, "activity", runtime.wall_ms(), activity
        )
    )


@operation(
    "POST", "/voice/remote-status", rate=Rate(200, per=1), runs_on="any_leader", extension=True
)
async def get_voice_remote_status(scope: PublicScope, body: RemoteTokenForm) -> RemoteStatus:
    """Return whether a remote's browser is in a call, muted or deafened. Poll it every second."""
    remote = await _authenticate(scope, body.token, "voice_remote_status")
    request = StatusRequest(remote.id, session_id_hash(remote.login))
    params = {"user_id": remote.user_id}
    return await dispatch(scope.runtime, poll_voice_remote_status, SYSTEM, params, request)


# On a crash: only state in memory is lost.
@operation()
async def poll_voice_remote_status(scope: SystemUserScope, body: StatusRequest) -> RemoteStatus:
    """Return the cached status in the user's leader, and ask the browser to refresh it."""
    runtime, user_id = scope.runtime, int(scope.params["user_id"])
    statuses, now = runtime.voice.remote_statuses, runtime.clock.now()
    if statuses.start_refresh(body.session, now):
        runtime.notify_user(
            VoiceRemoteSignal(user_id, body.remote_id, body.session, "report", runtime.wall_ms())
        )
    return statuses.get(body.session, now)


@operation("PUT", "/voice/remote-status", rate=Rate(20, per=1), extension=True)
async def update_voice_remote_status(scope: HumanScope, body: RemoteStatus) -> None:
    """Report this login's call status to its remotes."""
    runtime, session = scope.runtime, session_id_hash(scope.caller.token)
    runtime.voice.remote_statuses.update(session, body, runtime.clock.now())
