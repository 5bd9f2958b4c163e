"""Decides whether a client that was cut off may return to voice, and with which state."""

from contextlib import suppress
from hashlib import sha256

from msgspec.structs import replace

from hearth.core.errors import UNKNOWN_VOICE_STATE, ApiError
from hearth.core.idempotency import Receipt
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.voice.models import RejoinRefusal, VoiceState
from hearth.runtime.scopes import GuildScope
from hearth.runtime.voice import occasion_of


def refuse_rejoin(reason: RejoinRefusal) -> ApiError:
    """Return the error that the gateway reports as VOICE_REJOIN_REFUSED."""
    return ApiError(UNKNOWN_VOICE_STATE, {"rejoin_refusal": reason})


def _removal_hash(user_id: int, session_id: str) -> bytes:
    return sha256(f"voice removal/{user_id}/{session_id}".encode(errors="replace")).digest()


def removal_receipt(state: VoiceState, at_ms: int) -> Receipt:
    """Return the stored proof of a moderator's disconnect. Departures don't outlast a crash."""
    hash = _removal_hash(state.user_id, state.session_id)
    return Receipt(hash=hash, fingerprint=b"", at_ms=at_ms, result="")


async def require_not_removed(scope: GuildScope, session_id: str | None) -> None:
    """Refuse the rejoin of a session that a moderator has disconnected."""
    if session_id is None:
        return
    with suppress(DatabaseUnavailableError):  # Calls outlast an outage, and departures still count.
        if await scope.runtime.metadata.receipt(_removal_hash(scope.caller.user_id, session_id)):
            raise refuse_rejoin("moderator")


def find_previous_state(scope: GuildScope, session_id: str | None) -> VoiceState | None:
    """Return the state that a rejoin continues, or None for a plain join.

    Raises `ApiError` if a decision that the client has missed overrules it.
    """
    if session_id is None:
        return None
    log, now = scope.runtime.voice.departures, scope.runtime.clock.now()
    current = scope.snapshot.voice_states.get(scope.caller.user_id)
    if current is not None:
        if current.session_id != session_id and current.session != scope.params["session_id"]:
            raise refuse_rejoin("elsewhere")
        return current
    departure = log.find(scope.aggregate.id, scope.caller.user_id, session_id)
    if departure is None:
        return None
    state = departure.state
    if departure.by_moderator:
        raise refuse_rejoin("moderator")
    if log.is_superseded(state):
        raise refuse_rejoin("elsewhere")
    occasion_id = occasion_of(scope.snapshot, state.channel_id)
    is_same_occasion = occasion_id == departure.occasion_id
    if scope.snapshot.guild is None and not is_same_occasion:
        # An outage on the server's side ends a call that nobody has hung up.
        is_wanted = occasion_id is not None or log.expects_others(state, now)
        if not (is_wanted and departure.is_recent(now)):
            raise refuse_rejoin("ended")
    if not departure.is_recent(now):
        state = replace(state, let_in=False)
    if not (departure.is_recent(now) and is_same_occasion):
        state = replace(state, suppress=True, request_to_speak_ms=None)
    return replace(state, self_stream=False)
