"""Delivers signed interactions to an application's HTTP endpoint, and applies the response.

See the Discord reference, "Configuring an interactions endpoint URL".

A follow-up waits for an in-flight response, because bots often send it before their web framework
has responded.
"""

import asyncio
import secrets
from collections.abc import Callable
from functools import lru_cache, partial
from typing import Any

import msgspec

from hearth.actions.bots.interactions.callbacks import create_interaction_response
from hearth.actions.bots.interactions.timeouts import (
    describe_interaction,
    fail_interaction,
    is_unanswered,
)
from hearth.actions.bots.request_log import log_api_error
from hearth.actions.messages.files.attachments import receive_upload
from hearth.core.bots.interactions.forms import Callback, CallbackQuery
from hearth.core.bots.interactions.message_metadata import InteractionType
from hearth.core.bots.interactions.ports import EndpointResponse, FileReceiver
from hearth.core.bots.interactions.tokens import InteractionClaims, create_interaction_token
from hearth.core.encryption import NONCE_BYTES, unseal
from hearth.core.errors import ApiError, invalid_form
from hearth.core.messages.previews.ports import FetchError
from hearth.core.operations import ANONYMOUS
from hearth.core.serialization import decode, encode
from hearth.core.users.models import Application, user_json
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.state.interactions import PendingInteraction

_DEFERRED_STATUSES = (202, 204)
"""Status codes that mean the endpoint will respond through the callback route."""

_BAD_SIGNATURE_STATUSES = (400, 401, 403)
"""Status codes that count as rejecting an invalid signature. hikari uses 400."""


async def verify_endpoint(runtime: Runtime, application: Application, url: str) -> None:
    """Verify that an endpoint answers a signed PING and rejects a forged one."""
    if runtime.interactions.endpoints is None:
        raise _invalid_endpoint_error(
            "HTTP interactions are disabled on this server. The operator can enable them with"
            " interactions.by_http."
        )
    await runtime.load_users([application.owner_id])
    requests = [
        _post_signed(runtime, application, url, _build_ping(runtime, application), forged=forged)
        for forged in (False, True)
    ]
    responses: list[EndpointResponse] = []
    for result in await asyncio.gather(*requests, return_exceptions=True):
        if isinstance(result, BaseException):
            raise _invalid_endpoint_error(str(result)) if isinstance(result, FetchError) else result
        responses.append(result)
    genuine, forged = responses
    if genuine.status != 200:
        raise _invalid_endpoint_error(
            f"The endpoint answered a PING with status {genuine.status} instead of 200."
        )
    if not _is_pong(genuine.json):
        raise _invalid_endpoint_error('The endpoint must answer a PING with {"type": 1}.')
    if forged.status not in _BAD_SIGNATURE_STATUSES:
        raise _invalid_endpoint_error("The endpoint must answer a wrong signature with status 401.")


async def deliver_to_endpoint(
    runtime: Runtime, application: Application, pending: PendingInteraction, token: str, json: bytes
) -> None:
    """Send an interaction to the endpoint, and run the callback in its response."""
    url, store = (
        application.interactions_endpoint_url or "",
        partial(receive_upload, runtime, application.id),
    )
    failure = None
    try:
        response = await _post_signed(runtime, application, url, json, store)
        if response.status == 200 and response.json:
            await _run_callback(runtime, pending, token, response)
        elif response.status not in (200, *_DEFERRED_STATUSES):
            failure = (
                f"The endpoint answered with status {response.status}.",
                "Answer with 200 and the callback, or with 202. Hearth follows no redirects.",
            )
    except FetchError as error:
        failure = str(error), "Check that the endpoint runs, and that this server can reach it."
    except ApiError as exc:
        log_api_error(runtime, application.id, "interaction", describe_interaction(pending), exc)
        failure = "The endpoint's response was rejected.", "See the entry with the error."
    pending.by_http = False
    if failure is not None and is_unanswered(runtime, pending):
        fail_interaction(runtime, pending, *failure)


async def _run_callback(
    runtime: Runtime, pending: PendingInteraction, token: str, response: EndpointResponse
) -> None:
    params = {"interaction_id": pending.interaction.id, "interaction_token": token}
    form: Any = Callback
    body = decode(form, response.json)
    await dispatch(
        runtime,
        create_interaction_response,
        ANONYMOUS,
        params,
        body,
        CallbackQuery(),
        uploads=response.uploads,
    )


async def _post_signed(
    runtime: Runtime,
    application: Application,
    url: str,
    json: bytes,
    store: FileReceiver | None = None,
    *,
    forged: bool = False,
) -> EndpointResponse:
    """POST signed JSON. With `forged`, the signature is deliberately invalid."""
    assert runtime.interactions.endpoints is not None
    sign = _get_signer(runtime.settings.key, application.id, application.private_key or b"")
    timestamp = str(int(runtime.clock.wall()))
    signature = sign(timestamp.encode() + (b"" if forged else json))
    headers = {"X-Signature-Ed25519": signature.hex(), "X-Signature-Timestamp": timestamp}
    return await runtime.interactions.endpoints.post(
        url, json, headers, runtime.settings.answer_s, store
    )


@lru_cache(256)
def _get_signer(key: bytes, application_id: int, sealed: bytes) -> Callable[[bytes], bytes]:
    # Imported lazily because few processes need it, and the import takes 90 ms.
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

    private_key = unseal(key, f"application {application_id}", sealed)
    if private_key is None:
        raise FetchError("The private key of the application cannot be read.")
    return Ed25519PrivateKey.from_private_bytes(private_key).sign


def _build_ping(runtime: Runtime, application: Application) -> bytes:
    claims = InteractionClaims(runtime.make_id(), application.id, 0)
    return encode(
        {
            "id": str(claims.interaction_id),
            "application_id": str(application.id),
            "type": InteractionType.PING,
            "token": create_interaction_token(
                runtime.settings.key, claims, secrets.token_bytes(NONCE_BYTES)
            ),
            "version": 1,
            "user": user_json(runtime.user(application.owner_id)),
            "app_permissions": "0",
            "entitlements": [],
            "authorizing_integration_owners": {},
            "attachment_size_limit": runtime.settings.media.file_bytes,
        }
    )


class _Pong(msgspec.Struct):
    type: int


def _is_pong(json: bytes) -> bool:
    try:
        return decode(_Pong, json).type == InteractionType.PING
    except ApiError:
        return False


def _invalid_endpoint_error(text: str) -> ApiError:
    path = ("interactions_endpoint_url",)
    return invalid_form((path, "APPLICATION_INTERACTIONS_ENDPOINT_URL_INVALID", text))
