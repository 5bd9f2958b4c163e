"""Finds the message that an earlier attempt of a request has created."""

import hashlib

from hearth.actions.messages.render import await_authorized, try_load_message
from hearth.core.errors import OUTCOME_UNKNOWN, UNKNOWN_MESSAGE, ApiError
from hearth.core.idempotency import KEY_PARAM
from hearth.core.ids import created_ms, first_id
from hearth.core.messages.log import LASTING_NONCE_TTL_MS, NONCE_TTL_MS
from hearth.core.messages.models import Message, MessageCreateForm
from hearth.runtime.scopes import ChannelScope


def get_retry_key(scope: ChannelScope, body: MessageCreateForm) -> bytes | None:
    """Return the log's key for a request with an enforced nonce or an idempotency key."""
    nonce = body.nonce if body.enforce_nonce else None
    nonce = nonce or scope.params.get(KEY_PARAM)
    if not nonce:
        return None
    identity = f"{scope.channel.id}/{scope.caller.user_id}/{nonce}"
    return hashlib.blake2b(identity.encode(), digest_size=16).digest()


def has_lasting_nonce(scope: ChannelScope) -> bool:
    """Return whether the log keeps a nonce for days. A user's retry may opt in only later."""
    return scope.caller.kind == "user" or KEY_PARAM in scope.params


async def find_original(scope: ChannelScope, body: MessageCreateForm, key: bytes) -> Message | None:
    """Return an earlier attempt's message, or None if the message has yet to be sent."""
    log = scope.runtime.log
    may_reuse = _may_reuse_nonce(scope, body)
    above_id = int(body.written_after_id or 0)
    if may_reuse:
        above_id = max(above_id, first_id(scope.runtime.wall_ms() - NONCE_TTL_MS))
    message_id = None
    if log.may_have_nonce(key, above_id):
        await await_authorized(scope, log.preload_nonce(scope.aggregate.id, key))
        message_id = log.find_nonce(key, scope.runtime.wall_ms())
    now_ms = scope.runtime.wall_ms()
    if message_id is None:
        since_ms = body.first_attempt_ms
        if since_ms is None or now_ms - since_ms < LASTING_NONCE_TTL_MS:
            return None
        # Its nonce would have expired. Equal text proves nothing, so only the author can decide.
        raise ApiError(OUTCOME_UNKNOWN)
    if may_reuse and now_ms - created_ms(message_id) >= NONCE_TTL_MS:
        return None
    message = await try_load_message(scope, message_id)
    if message is None and not may_reuse:
        raise ApiError(UNKNOWN_MESSAGE)
    return message


def _may_reuse_nonce(scope: ChannelScope, body: MessageCreateForm) -> bool:
    """Return whether a request has only a nonce, which may be a counter that has restarted."""
    return bool(body.nonce) and KEY_PARAM not in scope.params and body.first_attempt_ms is None
