"""Login codes, with which a logged-in device logs in another one."""

from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.e2ee.keys import KeyFileData
from hearth.core.users.auth.login_methods import Ticket
from hearth.core.users.auth.models import CurrentPassword


class LoginCode(Struct, frozen=True, gc=False, kw_only=True):
    """The code that the session with the token hash `login` shows."""

    login: bytes
    user_id: int
    link_hash: bytes
    """The keyed hash of the long code in the QR code."""
    code_hash: bytes
    """The keyed hash of the short code."""
    started_at_ms: int
    """When the wait for a claim began, or the wait for its approval."""
    address: bytes | None = None
    """The keyed hash of the address that created the code."""
    token: bytes | None = None
    """The hash of the token that the claiming device gets."""
    device: bytes | None = None
    """Encrypted details of that device, until it is approved."""
    approved: bool = False
    transfer: bytes | None = None
    """The DM key for the approved device, under a passphrase that the server never sees."""


class LoginCodeCreate(Struct, kw_only=True):
    """Request body for create_login_code. `origin` replaces the server's URL in the link."""

    password: CurrentPassword
    origin: Annotated[str, Meta(max_length=300, pattern=r"^https?://[!-.0-~]+$")] | None = None


class LoginCodeObject(Struct, gc=False, kw_only=True):
    """A short code to type, and a link with a long one for a QR code."""

    code: str
    url: str
    expires_in: int


class LoginCodeStatusObject(Struct, gc=False, kw_only=True):
    """The state of a session's code. A `claimed` one describes the device that waits.

    `same_network` is null unless that device has a public address.
    """

    state: Literal["none", "waiting", "claimed", "approved"]
    os: str | None = None
    platform: str | None = None
    same_network: bool | None = None


class LoginCodeApproval(Struct, kw_only=True):
    """Request body for approve_login_code: the number that the new device shows.

    `transfer` is an encrypted file that the new device gets along with its token.
    """

    number: Annotated[str, Meta(max_length=16)]
    transfer: KeyFileData | None = None


class LoginCodeClaim(Struct, kw_only=True):
    """A short or long code, and a random `secret` that the new device repeats in every retry."""

    code: Annotated[str, Meta(max_length=64)]
    secret: Annotated[str, Meta(min_length=32, max_length=128)]


class LoginCodeAccountObject(Struct, gc=False, kw_only=True):
    """The account that a code logs in to."""

    username: str


class LoginCodeTicketObject(Struct, gc=False, kw_only=True):
    """The ticket with which a device waits, and the number that it must show to its user."""

    ticket: str
    number: str


class LoginCodeFinish(Struct, kw_only=True):
    """Request body for login_with_code."""

    ticket: Ticket


class LoginCodeTokenObject(Struct, gc=False, kw_only=True):
    """The new device's token, and the approval's `transfer`. Both are absent until then."""

    token: str | UnsetType = UNSET
    transfer: bytes | UnsetType = UNSET
