"""Users' cards, and the key files that the server stores for them but can't open."""

from base64 import b64decode, b64encode
from collections.abc import Iterable, Sequence
from typing import Annotated

from msgspec import Meta, Struct

from hearth.core.bech32 import decode_bech32
from hearth.core.e2ee.signed import Card, Signed
from hearth.core.users.auth.models import CurrentPassword

KEYRING, CONTACTS = "keyring", "contacts"

MAX_KEY_FILE_BYTES = 64 << 10
MAX_CONTACTS_BYTES = 1 << 20

MAX_RETIRED_BYTES = 4 << 20
"""The total size of the files of a user's retired cards, apart from the lasting keyrings."""

LASTING_KEYRINGS = 100
"""The keyrings of this many first cards are never deleted. Only abuse makes more cards."""

_KEY_BYTES = 32
_CURVE_PRIME = 2**255 - 19

KeyFileData = Annotated[bytes, Meta(min_length=1, max_length=MAX_KEY_FILE_BYTES)]
ContactsData = Annotated[bytes, Meta(min_length=1, max_length=MAX_CONTACTS_BYTES)]


class DmCard(Struct, frozen=True, gc=False, kw_only=True):
    """A card that a user has published. All but their newest one are retired."""

    user_id: int
    hash: str
    key: str
    recipient: str
    published_at_ms: int
    """Increases with each of the user's cards, even if the clock goes back."""

    @property
    def card(self) -> Card:
        """The card as clients see it."""
        return Card(user=str(self.user_id), key=self.key, recipient=self.recipient)


class DmKeyFile(Struct, frozen=True, gc=False, kw_only=True):
    """An age file that belongs to the card with the hash `card`."""

    user_id: int
    card: str
    name: str
    version: int = 1
    passkey_id: int | None = None
    """The passkey that opens it, and whose deletion deletes it."""
    data: bytes


class KeyFileProof(Signed, frozen=True, kw_only=True, tag="hearth.keyfile.1"):
    """The signed text that allows one write of a key file."""

    name: str
    version: int
    sha256: str


class DmCardCreate(Struct, kw_only=True):
    """Request body for publish_dm_card. `previous` is the hash of the card that it replaces."""

    key: Annotated[str, Meta(max_length=44)]
    recipient: Annotated[str, Meta(max_length=62)]
    previous: Annotated[str, Meta(max_length=64)] | None
    keyring: KeyFileData
    contacts: ContactsData
    password: CurrentPassword


class DmKeyFileWrite(Struct, kw_only=True):
    """Request body for save_dm_key_file. `proof` is signed text of the type `hearth.keyfile.1`."""

    data: ContactsData
    proof: Annotated[str, Meta(max_length=1000)]


class DmKeyFileObject(Struct, gc=False, kw_only=True):
    """An age file that belongs to the card with the hash `card`."""

    card: str
    name: str
    version: int
    data: bytes


class DmKeysObject(Struct, gc=False, kw_only=True):
    """A user's cards, of which the last is current, and their key files."""

    cards: list[Card]
    files: list[DmKeyFileObject]


class DmCardObject(Struct, gc=False, kw_only=True):
    """A user's current card, if they have one."""

    card: Card | None


def is_valid_signing_key(key: str) -> bool:
    """Return whether text is the canonical Base64 of an Ed25519 public key."""
    from nacl.bindings import crypto_core_ed25519_is_valid_point

    try:
        point = b64decode(key, validate=True)
    except ValueError:
        return False
    is_canonical = len(point) == _KEY_BYTES and b64encode(point).decode() == key
    return is_canonical and crypto_core_ed25519_is_valid_point(point)


def is_valid_recipient(recipient: str) -> bool:
    """Return whether text is a canonical X25519 recipient to which age can encrypt."""
    from nacl.bindings import crypto_scalarmult
    from nacl.exceptions import CryptoError

    point = decode_bech32("age", recipient)
    if point is None or int.from_bytes(point, "little") >= _CURVE_PRIME:
        return False
    try:
        crypto_scalarmult(bytes(_KEY_BYTES), point)
    except CryptoError:  # With a point of low order, every shared secret is zero.
        return False
    return True


def select_obsolete_files(cards: Sequence[DmCard], retired: Iterable[DmKeyFile]) -> list[DmKeyFile]:
    """Return the files of retired cards that must go: passkeys' copies, and any excess.

    Refusing a new card instead could leave a stolen key current. The largest files go first, and
    a real keyring is among the smallest.
    """
    lasting = {(card.hash, KEYRING) for card in cards[:LASTING_KEYRINGS]}
    obsolete: list[DmKeyFile] = []
    kept_bytes = 0
    for file in sorted(retired, key=lambda file: len(file.data)):
        if (file.card, file.name) in lasting:
            continue
        if file.passkey_id is None and kept_bytes + len(file.data) <= MAX_RETIRED_BYTES:
            kept_bytes += len(file.data)
        else:
            obsolete.append(file)
    return obsolete
