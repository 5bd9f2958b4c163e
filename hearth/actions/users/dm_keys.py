"""A user's cards and key files for encrypted DMs."""

from hashlib import sha256

from msgspec.structs import replace

from hearth.actions.users.auth.history import build_security_event
from hearth.actions.users.auth.login import reauthenticate
from hearth.actions.users.auth.tickets import require_active_session
from hearth.core.e2ee.keys import (
    CONTACTS,
    KEYRING,
    MAX_KEY_FILE_BYTES,
    DmCard,
    DmCardCreate,
    DmCardObject,
    DmKeyFile,
    DmKeyFileObject,
    DmKeyFileWrite,
    DmKeysObject,
    KeyFileProof,
    is_valid_recipient,
    is_valid_signing_key,
    select_obsolete_files,
)
from hearth.core.e2ee.signed import Card, card_hash, verify_signed
from hearth.core.errors import KEYS_CHANGED, ROUTE_NOT_FOUND, UNKNOWN_USER, ApiError, invalid_form
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.users.events import DmKeysUpdate
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope

PATH = "/users/@me/dm-keys"

KEYS_BODY_BYTES = 2 << 20
"""Room for the largest files in Base64."""

NEW_CARD_RATE = Rate(10, per=3600)
"""Counts only published cards, so that a stolen token can't use it up."""


@operation("GET", PATH, rate=Rate(30, per=10), runs_on="any_worker", extension=True)
async def get_dm_keys(scope: HumanScope) -> DmKeysObject:
    """Return the caller's cards for encrypted DMs, oldest first, and their key files."""
    return await _load_keys(scope.runtime, scope.caller.user_id)


@operation(
    "POST",
    PATH,
    rate=Rate(10, per=60),
    lock="call",
    body_bytes=KEYS_BODY_BYTES,
    per_session=True,
    extension=True,
)
async def publish_dm_card(scope: HumanScope, body: DmCardCreate) -> DmKeysObject:
    """Publish the caller's next card, with its keyring and contacts, and retire the current one.

    The passkeys' copies of the retired key are deleted. Repeating the current card changes nothing.
    """
    runtime, user_id = scope.runtime, scope.caller.user_id
    card = _parse_card(user_id, body)
    await reauthenticate(scope, body.password)
    await require_active_session(scope)
    cards = await runtime.metadata.dm_cards(user_id)
    current = cards[-1] if cards else None
    if current is not None and current.card == card:
        return await _load_keys(runtime, user_id)
    is_reused = any(old.key == card.key or old.recipient == card.recipient for old in cards)
    if is_reused or body.previous != (current and current.hash):
        raise ApiError(KEYS_CHANGED)
    scope.rate_limit("publish_dm_card new", NEW_CARD_RATE)

    row = DmCard(
        user_id=user_id,
        hash=card_hash(card),
        key=card.key,
        recipient=card.recipient,
        published_at_ms=max(runtime.wall_ms(), current.published_at_ms + 1 if current else 0),
    )
    keyring = DmKeyFile(user_id=user_id, card=row.hash, name=KEYRING, data=body.keyring)
    contacts = DmKeyFile(user_id=user_id, card=row.hash, name=CONTACTS, data=body.contacts)
    event = await build_security_event(scope, "dm_key_replaced" if cards else "dm_key_created")
    await runtime.users.refresh([user_id])  # The whole row is written back.
    await runtime.commit(
        scope.aggregate,
        save=[replace(runtime.user(user_id), dm_card=row.hash)],
        delete=select_obsolete_files(cards, await runtime.metadata.dm_key_files(user_id)),
        events=[DmKeysUpdate(user_id, row.hash), event],
        store_only=[row, keyring, contacts, event.row],
    )
    return await _load_keys(runtime, user_id)


@operation(
    "PUT",
    PATH + "/{file_name}",
    rate=Rate(60, per=60),
    lock="call",
    body_bytes=KEYS_BODY_BYTES,
    extension=True,
)
async def save_dm_key_file(scope: HumanScope, file_name: str, body: DmKeyFileWrite) -> None:
    """Store the next version of the current card's `keyring`, `contacts` or `passkey-{id}`.

    The card's key must sign the write, so that a stolen token can't destroy a keyring.
    """
    runtime, user_id = scope.runtime, scope.caller.user_id
    passkey_id = None
    if file_name not in (KEYRING, CONTACTS):
        passkey_id = await _require_passkey_id(scope, file_name)
    if file_name != CONTACTS and len(body.data) > MAX_KEY_FILE_BYTES:
        message = f"Must be {MAX_KEY_FILE_BYTES} or fewer in length."
        raise invalid_form((("data",), "BASE_TYPE_MAX_LENGTH", message))
    proof = verify_signed(body.proof, KeyFileProof, channel_id=None, user_id=user_id)
    if proof is None or proof.name != file_name or proof.sha256 != sha256(body.data).hexdigest():
        message = "The proof is not for this file. Sign the file's name, version and hash."
        raise invalid_form((("proof",), "INVALID_PROOF", message))
    card = (await runtime.metadata.current_dm_cards([user_id])).get(user_id)
    if card is None or proof.key != card.key:
        raise ApiError(KEYS_CHANGED)
    version = await runtime.metadata.dm_key_file_version(user_id, card.hash, file_name)
    if proof.version != version + 1:
        raise ApiError(KEYS_CHANGED)
    file = DmKeyFile(
        user_id=user_id,
        card=card.hash,
        name=file_name,
        version=proof.version,
        passkey_id=passkey_id,
        data=body.data,
    )
    events = [DmKeysUpdate(user_id, card.hash)]
    await runtime.commit(scope.aggregate, store_only=[file], events=events)


@operation("GET", "/users/{user_id}/dm-card", runs_on="any_worker", extension=True)
async def get_dm_card(scope: HumanScope, user_id: int) -> DmCardObject:
    """Return a user's current card for encrypted DMs."""
    if not await scope.runtime.metadata.users([user_id]):
        raise ApiError(UNKNOWN_USER)
    row = (await scope.runtime.metadata.current_dm_cards([user_id])).get(user_id)
    return DmCardObject(card=row and row.card)


async def _load_keys(runtime: Runtime, user_id: int) -> DmKeysObject:
    # In the other order, a card published between the two reads would lack its keyring.
    cards = await runtime.metadata.dm_cards(user_id)
    files = [
        DmKeyFileObject(card=file.card, name=file.name, version=file.version, data=file.data)
        for file in await runtime.metadata.dm_key_files(user_id)
    ]
    return DmKeysObject(cards=[row.card for row in cards], files=files)


def _parse_card(user_id: int, body: DmCardCreate) -> Card:
    """Return a card that others can use. One that they can't would stop a whole group."""
    if not is_valid_signing_key(body.key):
        raise invalid_form((("key",), "INVALID_KEY", "This is not an Ed25519 public key."))
    if not is_valid_recipient(body.recipient):
        raise invalid_form((("recipient",), "INVALID_KEY", "This is not an X25519 age recipient."))
    return Card(user=str(user_id), key=body.key, recipient=body.recipient)


async def _require_passkey_id(scope: HumanScope, name: str) -> int:
    for passkey in await scope.runtime.metadata.passkeys(scope.caller.user_id):
        if name == f"passkey-{passkey.id}":
            return passkey.id
    raise ApiError(ROUTE_NOT_FOUND)
