"""Interactions by HTTP: signs them, sends them to an application's endpoint, and takes the answer.

(Discord reference, "Interactions", "Configuring an interactions endpoint URL".)
"""

import asyncio
import secrets
from collections.abc import Callable
from functools import lru_cache, partial
from typing import Any

import msgspec

from hearth.actions.bots.deadlines import fail, is_open, subject_of
from hearth.actions.bots.refusals import note_refused
from hearth.actions.messages.attachments import receive
from hearth.core.errors import Refused, invalid_form
from hearth.core.interaction_tokens import Claims, make_token
from hearth.core.models.interaction_forms import Callback, CallbackQuery
from hearth.core.models.interaction_metadata import InteractionType
from hearth.core.models.users import Application, user_json
from hearth.core.operations import ANONYMOUS, OPERATIONS
from hearth.core.ports.interactions import EndpointAnswer, FileReceiver
from hearth.core.ports.web import Unreachable
from hearth.core.seal import NONCE_BYTES, unseal
from hearth.core.wire import decode, encode
from hearth.world.gate import call
from hearth.world.interactions import Waiting
from hearth.world.world import World

_LATER = (202, 204)
"""Statuses by which an endpoint says that it uses the callback route."""

_REFUSING = (400, 401, 403)
"""Statuses by which an endpoint refuses a wrong signature. hikari uses 400."""


async def verify_endpoint(world: World, application: Application, url: str) -> None:
    """Refuse an address unless it answers a PING, and refuses one with a wrong signature."""
    if world.interactions.endpoints is None:
        raise _invalid(
            "This server sends no interactions by HTTP. Its operator can switch that on"
            " with `by_http` in [interactions]."
        )
    await world.load_users([application.owner_id])
    tries = [
        _post(world, application, url, _ping(world, application), forged=forged)
        for forged in (False, True)
    ]
    answers: list[EndpointAnswer] = []
    for each in await asyncio.gather(*tries, return_exceptions=True):
        if isinstance(each, BaseException):
            raise _invalid(str(each)) if isinstance(each, Unreachable) else each
        answers.append(each)
    genuine, forged = answers
    if genuine.status != 200:
        raise _invalid(f"The endpoint answered a PING with status {genuine.status} instead of 200.")
    if not _is_pong(genuine.json):
        raise _invalid('The endpoint must answer a PING with {"type": 1}.')
    if forged.status not in _REFUSING:
        raise _invalid("The endpoint must answer a wrong signature with status 401.")


async def deliver(
    world: World, application: Application, waiting: Waiting, token: str, json: bytes
) -> None:
    """Send an interaction to the endpoint, and run the callback in its response."""
    url, store = (
        application.interactions_endpoint_url or "",
        partial(receive, world, application.id),
    )
    failure = None
    try:
        answer = await _post(world, application, url, json, store)
        if answer.status == 200 and answer.json:
            await _run_callback(world, waiting, token, answer)
        elif answer.status not in (200, *_LATER):
            failure = (
                f"The endpoint answered with status {answer.status}.",
                "Answer with 200 and the callback, or with 202. Hearth follows no redirects.",
            )
    except Unreachable as error:
        failure = str(error), "Check that the endpoint runs, and that this server can reach it."
    except Refused as refused:
        note_refused(world, application.id, "interaction", subject_of(waiting), refused)
        failure = "The response of the endpoint was refused.", "See the entry with the error."
    waiting.by_http = False
    if failure is not None and is_open(world, waiting):
        fail(world, waiting, *failure)


async def _run_callback(world: World, waiting: Waiting, token: str, answer: EndpointAnswer) -> None:
    callback = OPERATIONS["create_interaction_response"]
    at = {"interaction_id": waiting.interaction.id, "interaction_token": token}
    form: Any = Callback
    body = decode(form, answer.json)
    await call(world, callback, ANONYMOUS, at, body, CallbackQuery(), uploads=answer.uploads)


async def _post(
    world: World,
    application: Application,
    url: str,
    json: bytes,
    store: FileReceiver | None = None,
    *,
    forged: bool = False,
) -> EndpointAnswer:
    """Send signed JSON. A `forged` signature is that of another text."""
    assert world.interactions.endpoints is not None
    sign = _signer(world.settings.key, application.id, application.private_key or b"")
    moment = str(int(world.clock.wall()))
    signature = sign(moment.encode() + (b"" if forged else json))
    headers = {"X-Signature-Ed25519": signature.hex(), "X-Signature-Timestamp": moment}
    return await world.interactions.endpoints.post(
        url, json, headers, world.settings.answer_s, store
    )


@lru_cache(256)
def _signer(key: bytes, application_id: int, sealed: bytes) -> Callable[[bytes], bytes]:
    # Imported here because few processes need it, and the import takes 90 ms.
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

    private = unseal(key, f"application {application_id}", sealed)
    if private is None:
        raise Unreachable("The private key of the application cannot be read.")
    return Ed25519PrivateKey.from_private_bytes(private).sign


def _ping(world: World, application: Application) -> bytes:
    claims = Claims(world.make_id(), application.id, 0)
    return encode(
        {
            "id": str(claims.interaction_id),
            "application_id": str(application.id),
            "type": InteractionType.PING,
            "token": make_token(world.settings.key, claims, secrets.token_bytes(NONCE_BYTES)),
            "version": 1,
            "user": user_json(world.user(application.owner_id)),
            "app_permissions": "0",
            "entitlements": [],
            "authorizing_integration_owners": {},
            "attachment_size_limit": world.settings.media.file_bytes,
        }
    )


class _Pong(msgspec.Struct):
    type: int


def _is_pong(json: bytes) -> bool:
    try:
        return decode(_Pong, json).type == InteractionType.PING
    except Refused:
        return False


def _invalid(text: str) -> Refused:
    path = ("interactions_endpoint_url",)
    return invalid_form((path, "APPLICATION_INTERACTIONS_ENDPOINT_URL_INVALID", text))
