"""The settings of a provider for single sign-on. Each provider has a section `[sso.ID]`."""

from typing import Annotated, Literal

from msgspec import Meta, Struct

PROVIDER_ID_PATTERN = r"[a-z0-9]{1,32}"
"""IDs have no underscores, because these separate the parts of an environment variable."""

IssuerUrl = Annotated[
    str,
    Meta(
        pattern=r"^(https://[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)*|https://\[[0-9A-Fa-f:]+\]"
        r"|http://(localhost|127(\.[0-9]{1,3}){3}|\[::1\]))"
        r"(:([1-5]?[0-9]{1,4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?"
        r"(/[!$-;=@-~]*)?\Z",
        max_length=500,
        description="a URL with https://, or with http:// on this machine",
        examples=["https://login.example.org/realms/club"],
    ),
]
ClientId = Annotated[
    str,
    Meta(pattern=r"^[ -~]{1,500}\Z", description="the text from the provider", examples=["hearth"]),
]
ClientSecret = Annotated[
    str,
    Meta(
        pattern=r"^[ -~]{1,2000}\Z",
        description="the text from the provider",
        examples=["a-long-random-text"],
    ),
]
ProviderName = Annotated[
    str,
    Meta(min_length=1, max_length=40, description="text of 1 to 40 characters", examples=["Club"]),
]


class SsoConfig(Struct, frozen=True, kw_only=True):
    """A provider for [single sign-on](sign-in.md#single-sign-on) by OpenID Connect.

    Each provider has a section of its own. Replace `ID` with up to 32 lowercase letters and digits.
    `hearth doctor sso` checks the providers, and prints the redirect address that each one needs.
    """

    issuer: IssuerUrl | None = None
    """The address of the provider, without `/.well-known/openid-configuration`. It is required.
    Accounts are linked to this address: if it changes, people must link them again."""

    client_id: ClientId | None = None
    """The ID under which the provider knows this server. It is required."""

    client_secret: ClientSecret | None = None
    """The secret of this client. Leave it out for a public client. The environment variable keeps
    it out of the settings file."""

    name: ProviderName | None = None
    """The name on the button of the log-in page. If it is not set, the button shows the ID."""

    new_accounts: Literal["registration", "open", "invite", "closed"] = "registration"
    """The people of this provider who can create an account. `open` means all of them, `invite`
    those with an invite, and `closed` no one. `registration` means the `mode` in `[registration]`.
    Choose `open` only if you decide who has an account at the provider."""
