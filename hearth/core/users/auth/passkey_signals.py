"""The arguments of WebAuthn's signal methods. IDs and user handles are in base64url."""

from msgspec import Struct

from hearth.core.users.auth.login_methods import CredentialJson


class PasskeySignalsObject(Struct, gc=False, kw_only=True):
    """The caller's account, as their devices should know it.

    `origin` is null if the server can have no passkeys. `credential_ids` is null while the data is
    unconfirmed, because a newer copy may have more passkeys.
    """

    origin: str | None
    user_handle: str
    name: str
    display_name: str
    credential_ids: list[str] | None


class PasskeyCheck(Struct, kw_only=True):
    """Request body for check_passkey: the credential of a request that the server has rejected."""

    credential: CredentialJson


class PasskeyStatusObject(Struct, gc=False, kw_only=True):
    """A passkey is `obsolete` if it can never work, so that the device may delete it."""

    obsolete: bool
