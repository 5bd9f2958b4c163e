"""OAuth2 and OpenID Connect models (RFC 6749, 7009 and 7636)."""

from typing import Annotated, Any, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.guilds.models import GuildObject
from hearth.core.oauth.integrations import BOT_SCOPE, COMMANDS_SCOPE
from hearth.core.serialization import Bits, Snowflake
from hearth.core.users.models import Application, User, UserObject, user_object

WEBHOOK_SCOPE = "webhook.incoming"
UPDATE_COMMANDS_SCOPE = "applications.commands.update"

OAUTH_SCOPES = (
    "identify",
    "email",
    "guilds",
    "guilds.members.read",
    "guilds.join",
    "gdm.join",
    "connections",
    "openid",
    "profile",
    BOT_SCOPE,
    COMMANDS_SCOPE,
    "applications.commands.permissions.update",
    UPDATE_COMMANDS_SCOPE,
    WEBHOOK_SCOPE,
)
"""Every scope that Hearth knows. `profile` is OpenID's name for the claims of `identify`."""

INSTALL_SCOPES = frozenset({BOT_SCOPE, COMMANDS_SCOPE})
"""Scopes that add an application to a guild. They need no token."""


def parse_scopes(text: str) -> tuple[str, ...]:
    """Parse and deduplicate a scope parameter. Some links use a literal plus or a comma."""
    return tuple(dict.fromkeys(text.replace("+", " ").replace(",", " ").split()))


# Stored types


class Authorization(Struct, frozen=True, gc=False, kw_only=True):
    """All scopes that a user has granted an application. Its codes and tokens end with it."""

    user_id: int
    application_id: int
    scopes: tuple[str, ...]
    created_at_ms: int


class AuthorizationCode(Struct, frozen=True, gc=False, kw_only=True):
    """An authorization code. Only its SHA-256 hash is stored.

    `redirect_named` is whether the request included `redirect_uri`. `challenge` is the PKCE
    challenge. With `installs`, the application joins the guild when the code is exchanged.
    `channel_id` gets a webhook.
    """

    hash: bytes
    user_id: int
    application_id: int
    scopes: tuple[str, ...]
    expires_at_ms: int
    redirect_uri: str
    redirect_named: bool = True
    challenge: str | None = None
    nonce: str | None = None
    guild_id: int | None = None
    permissions: int | None = None
    installs: bool = False
    channel_id: int | None = None
    used: bool = False


class AccessToken(Struct, frozen=True, gc=False, kw_only=True):
    """SHA-256 hashes of an access token, its refresh token and the originating code.

    Client credentials tokens have neither of the latter.
    """

    hash: bytes
    user_id: int
    application_id: int
    scopes: tuple[str, ...]
    expires_at_ms: int
    refresh_hash: bytes | None = None
    code_hash: bytes | None = None


class SigningKey(Struct, frozen=True, gc=False, kw_only=True):
    """An RSA key that signs ID tokens: PKCS 8, encrypted with the server's key."""

    id: int
    private_key: bytes


# The consent page

Text = Annotated[str, Meta(max_length=2048)]


class AuthorizeQuery(Struct, kw_only=True):
    """Authorization request parameters. Empty values count as missing."""

    client_id: Snowflake
    scope: Text = ""
    response_type: Text = ""
    redirect_uri: Text = ""
    state: Annotated[str, Meta(max_length=4096)] = ""
    nonce: Annotated[str, Meta(max_length=512, pattern=r"^[^\x00]*$")] = ""
    code_challenge: Text = ""
    code_challenge_method: Text = ""
    permissions: Bits | Literal[""] = ""


class AuthorizeBody(Struct, kw_only=True):
    """The user's consent. `permissions` defaults to those in the authorization URL."""

    authorize: bool
    guild_id: Snowflake | None = None
    permissions: Bits | None = None
    webhook_channel_id: Snowflake | None = None


class PublicApplicationObject(Struct, gc=False, kw_only=True):
    """An application's public fields."""

    id: str
    name: str
    icon: str | None
    description: str
    bot: UserObject
    bot_public: bool
    bot_require_code_grant: bool
    verify_key: str
    flags: int
    flags_new: str
    type: None = None


def public_application_object(application: Application, bot: User) -> PublicApplicationObject:
    """Serialize an application's public fields."""
    return PublicApplicationObject(
        id=str(application.id),
        name=application.name,
        icon=application.icon,
        description=application.description,
        bot=user_object(bot),
        bot_public=application.bot_public,
        bot_require_code_grant=application.bot_require_code_grant,
        verify_key=(application.public_key or bytes(32)).hex(),
        flags=application.flags,
        flags_new=str(application.flags),
    )


class ChannelChoice(Struct, gc=False):
    """A channel in which the user can create a webhook."""

    id: str
    name: str


class GuildChoice(Struct, gc=False, kw_only=True):
    """A guild that the user can choose, with their `permissions` and those of @everyone."""

    id: str
    name: str
    icon: str | None
    permissions: str
    everyone_permissions: str
    has_bot: bool
    channels: list[ChannelChoice]


class AuthorizeObject(Struct, gc=False, kw_only=True):
    """The consent page's data. `authorized` means that these scopes were granted before."""

    application: PublicApplicationObject
    bot: UserObject
    owner: UserObject
    user: UserObject
    scopes: tuple[str, ...]
    permissions: str
    redirect_uri: str | None
    authorized: bool
    guilds: list[GuildChoice]


class OAuthRedirectObject(Struct, gc=False):
    """The URL to redirect the browser to."""

    location: str


# Tokens


class ClientForm(Struct, kw_only=True):
    """The credentials of an application, unless they are in the `Authorization` header."""

    client_id: str = ""
    client_secret: str = ""


class TokenForm(ClientForm, kw_only=True):
    """Body of create_oauth2_token. Missing fields produce OAuth2-style errors."""

    grant_type: str = ""
    code: str = ""
    redirect_uri: str = ""
    code_verifier: str = ""
    refresh_token: str = ""
    scope: str = ""


class RevokeForm(ClientForm, kw_only=True):
    """Body of revoke_oauth2_token. Both kinds of tokens are found without a hint."""

    token: str = ""


class OAuthTokenObject(Struct, gc=False, kw_only=True):
    """New tokens. `guild` and `webhook` come with the scopes `bot` and `webhook.incoming`."""

    access_token: str
    expires_in: int
    scope: str
    token_type: str = "Bearer"  # noqa: S105 - the name of a scheme
    refresh_token: str | UnsetType = UNSET
    id_token: str | UnsetType = UNSET
    guild: GuildObject | UnsetType = UNSET
    webhook: dict[str, Any] | UnsetType = UNSET


class BearerObject(Struct, gc=False, kw_only=True):
    """The grant behind a Bearer token. `user` needs the `identify` scope."""

    application: PublicApplicationObject
    scopes: tuple[str, ...]
    expires: str
    user: UserObject | UnsetType = UNSET


class AuthorizationObject(Struct, gc=False, kw_only=True):
    """An application that a user has authorized. `id` is that of the application."""

    id: str
    application: PublicApplicationObject
    scopes: tuple[str, ...]
    created_at: str


# OpenID Connect


class UserInfoObject(Struct, gc=False, kw_only=True):
    """The claims about a user that a token's scopes allow."""

    sub: str
    preferred_username: str | UnsetType = UNSET
    nickname: str | UnsetType | None = UNSET
    picture: str | UnsetType = UNSET
    locale: str | UnsetType = UNSET
    email: str | UnsetType | None = UNSET
    email_verified: bool | UnsetType = UNSET


class KeyObject(Struct, gc=False, kw_only=True):
    """A public RSA key as a JSON Web Key."""

    kid: str
    n: str
    e: str
    kty: str = "RSA"
    use: str = "sig"
    alg: str = "RS256"


class KeysObject(Struct, gc=False):
    """The keys that verify ID tokens."""

    keys: list[KeyObject]
