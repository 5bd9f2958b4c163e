"""Email models: addresses, the outgoing queue, digests and known devices."""

import re
from typing import Annotated
from unicodedata import category

from msgspec import Meta, Struct

from hearth.core.text.addresses import deliverable_email
from hearth.core.validation import FormProblem
from hearth.core.wire_names import wire_name

MAX_ADDRESS_LENGTH = 254
"""Maximum length of an address (RFC 5321)."""

MAX_EMAIL_DELAY_MS = 3_600_000
"""The longest wait before a queued email is tried again."""

_LABEL = r"[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?"
_ADDRESS = re.compile(rf"[\w.!#$%&'*+/=?^`{{|}}~-]{{1,64}}@{_LABEL}(?:\.{_LABEL})*", re.A | re.I)


@wire_name("MailAddress")
class EmailAddress(Struct, frozen=True, gc=False, kw_only=True):
    """A user's email address, encrypted, with a keyed hash for lookups."""

    user_id: int
    address: bytes
    hash: bytes
    verified_at_ms: int | None = None
    """When the user confirmed the address; None until then."""


@wire_name("QueuedLetter")
class QueuedEmail(Struct, frozen=True, gc=False, kw_only=True):
    """An email in the outgoing queue. `content` is an encrypted `OutgoingEmail`."""

    id: int
    user_id: int
    content: bytes
    due_at_ms: int
    expires_at_ms: int
    tries: int = 0


class Digest(Struct, frozen=True, gc=False, kw_only=True):
    """The last digest that a user got, and the newest message in it."""

    user_id: int
    sent_at_ms: int
    message_id: int


class KnownDevice(Struct, frozen=True, gc=False, kw_only=True):
    """A device from which a user has logged in, as a keyed hash."""

    user_id: int
    hash: bytes
    seen_at_ms: int


EmailInput = Annotated[str, Meta(max_length=320)]
"""An email address, as someone types it."""


def email_address_problem(text: str) -> FormProblem | None:
    """Return the validation error for an email address, or None."""
    local, _, domain = deliverable_email(text).partition("@")
    dots = local.startswith(".") or local.endswith(".") or ".." in local
    # Email software decodes "=?…?=" (RFC 2047), and would write to another address.
    is_encoded = "=?" in local
    # Letters of all scripts are allowed (RFC 6531), and the limits count their bytes.
    shape = "".join("a" * len(c.encode()) if category(c)[0] in "LMN" else c for c in local)
    shape += f"@{domain}"
    if len(shape) <= MAX_ADDRESS_LENGTH and not (dots or is_encoded) and _ADDRESS.fullmatch(shape):
        return None
    return ("email",), "EMAIL_TYPE_INVALID_EMAIL", "Not a well formed email address."


class VerifyEmailForm(Struct, kw_only=True):
    """Body of verify_email: the code at the end of the link in the email."""

    token: Annotated[str, Meta(min_length=1, max_length=512)]


class VerifiedEmailObject(Struct, gc=False, kw_only=True):
    """The account whose address is confirmed now. The link does not log anyone in."""

    user_id: str
