"""Password hashing with Argon2id.

A hash takes tens of milliseconds and 64 MiB, so hashing runs in a small thread pool. When its queue
is full, these functions raise 429.
"""

import base64
import secrets
from collections.abc import Callable
from functools import cache
from typing import TYPE_CHECKING, TypeVar
from unicodedata import normalize

from hearth.core.errors import (
    rate_limited,
)
from hearth.core.users.auth.models import (
    normalize_password,
)
from hearth.core.users.models import Credential
from hearth.util.fair_queue import FairQueue

if TYPE_CHECKING:
    from argon2 import PasswordHasher

T = TypeVar("T")

MAX_PENDING_HASHES = 64

HASH_THREADS = 2

_hash_queue = FairQueue(HASH_THREADS)


def _random_base64(count: int) -> str:
    """Return random bytes as unpadded Base64, as in a PHC string."""
    return base64.b64encode(secrets.token_bytes(count)).decode().rstrip("=")


@cache
def _get_hasher() -> "PasswordHasher":
    """Return a hasher with the library's defaults, the low-memory profile of RFC 9106."""
    from argon2 import PasswordHasher

    return PasswordHasher()


def _make_dummy_hash() -> str:
    """Return a well-formed hash that matches no password."""
    hasher = _get_hasher()
    return (
        f"$argon2id$v=19$m={hasher.memory_cost},t={hasher.time_cost},p={hasher.parallelism}"
        f"${_random_base64(hasher.salt_len)}${_random_base64(hasher.hash_len)}"
    )


async def make_credential(user_id: int, password: str) -> Credential:
    """Return the credential row for a new password."""
    return Credential(user_id=user_id, password_hash=await hash_password(password))


async def hash_password(password: str) -> str:
    """Return a password's hash as a PHC string."""
    return await _run_hasher(lambda: _get_hasher().hash(normalize_password(password)))


async def verify_password(password: str, password_hash: str) -> bool:
    """Return whether a password matches a hash."""
    return await _match_password(password, password_hash) is not None


async def match_credential(password: str, credential: Credential | None) -> str | None:
    """Return the Unicode form of `password` that matches a credential, or None.

    Without a stored hash this checks a dummy, so that timing does not reveal which accounts exist.
    """
    dummy = _make_dummy_hash()
    stored = "" if credential is None else credential.password_hash
    return await _match_password(password, stored or dummy)


async def _match_password(password: str, password_hash: str) -> str | None:
    """Try each Unicode form, because older versions hashed passwords without normalizing them."""
    forms = dict.fromkeys((normalize_password(password), password, normalize("NFD", password)))
    return await _run_hasher(
        lambda: next((form for form in forms if _verify(password_hash, form)), None)
    )


def _verify(password_hash: str, password: str) -> bool:
    from argon2.exceptions import InvalidHashError, VerificationError

    try:
        return _get_hasher().verify(password_hash, password)
    except (VerificationError, InvalidHashError):
        return False


async def _run_hasher(work: Callable[[], T]) -> T:
    if _hash_queue.is_full(MAX_PENDING_HASHES):
        raise rate_limited(1.0)
    return await _hash_queue.run(work)
