"""The outside of encrypted messages and files, which is all that the server can check."""

import re
from collections.abc import Iterator
from typing import Annotated

from msgspec import Meta

from hearth.core.validation import FormProblem

MAX_CIPHERTEXT_BYTES = 128 << 10

MAX_READERS = 10
"""A group's size. Each further stanza would cost every reader a key exchange."""

MAX_OPAQUE_ATTACHMENTS = 20
"""Maximum attachments of an encrypted message, in which each file can have a preview."""

AGE_INTRO = b"age-encryption.org/v1\n"
OPAQUE_TYPE = "application/octet-stream"

PLACEHOLDER = "This message is end-to-end encrypted. Open it in Hearth."
"""The `content` for clients that can't decrypt."""

Ciphertext = Annotated[bytes, Meta(min_length=1, max_length=MAX_CIPHERTEXT_BYTES)]
RosterHash = Annotated[str, Meta(max_length=64)]

_OPAQUE_NAME = re.compile(r"[0-9a-z]{1,64}\.age")
_READER = rb"-> X25519 [A-Za-z0-9+/]{43}\n[A-Za-z0-9+/]{43}\n"
# Some age libraries add a meaningless stanza, to keep parsers tolerant.
_GREASE = rb"-> [!-~]{1,16}-grease[ -~]{0,64}\n(?:[A-Za-z0-9+/]{0,64}\n){1,4}"
_HEADER = re.compile(
    rb"%b(?:%b){1,%d}(?:%b)?--- [A-Za-z0-9+/]{43}\n"
    % (re.escape(AGE_INTRO), _READER, MAX_READERS, _GREASE)
)

_MAX_FILE_HEADER_BYTES = 1024
_CHUNK_BYTES, _TAG_BYTES = 64 << 10, 16


def ciphertext_problems(ciphertext: bytes | None) -> Iterator[FormProblem]:
    """Check that a request's ciphertext is an age file for a conversation's readers."""
    if ciphertext is not None and not _HEADER.match(ciphertext):
        text = f"Must be an age file for 1 to {MAX_READERS} X25519 recipients."
        yield ("ciphertext",), "CIPHERTEXT_INVALID", text


def is_opaque_name(filename: str) -> bool:
    """Return whether a name has the form of an encrypted file's, such as `3f9a.age`."""
    return _OPAQUE_NAME.fullmatch(filename) is not None


def max_encrypted_bytes(plain_bytes: int) -> int:
    """Return how large a file can become when age encrypts it."""
    chunks = plain_bytes // _CHUNK_BYTES + 1
    return _MAX_FILE_HEADER_BYTES + plain_bytes + chunks * _TAG_BYTES
