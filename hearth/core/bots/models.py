"""Application request and response models (Discord reference, "Application resource")."""

from collections.abc import Iterator
from typing import Annotated, Any, Literal
from urllib.parse import urlsplit

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.guilds.display_names import name_limits
from hearth.core.oauth.models import OAUTH_SCOPES
from hearth.core.permissions import DISCORD_PERMISSIONS
from hearth.core.serialization import Bits, Form, Snowflake
from hearth.core.users.models import (
    CONTENT_INTENT_FLAGS,
    Application,
    User,
    UserObject,
    user_object,
)
from hearth.core.validation import FormProblem

PRIVILEGED_INTENT_FLAGS = {
    "GUILD_PRESENCES": 1 << 12 | 1 << 13,
    "GUILD_MEMBERS": 1 << 14 | 1 << 15,
    "MESSAGE_CONTENT": CONTENT_INTENT_FLAGS,
}
"""The two application flags of each privileged intent. One of them is enough."""

INTENT_FLAGS = 1 << 13 | 1 << 15 | 1 << 19
"""The flags that Hearth sets to allow privileged intents."""

GUILD_INSTALL = "0"
"""The key of `integration_types_config` for applications that are added to guilds."""

ELIGIBLE_SCOPES = tuple(scope for scope in OAUTH_SCOPES if scope != "profile")
"""The OAuth2 scopes that every application can request. Discord's API lacks `profile`."""


class InstallParamsObject(Struct, gc=False):
    """Default parameters for the bot's install link."""

    scopes: tuple[str, ...]
    permissions: str


class InstallConfigObject(Struct, gc=False):
    """Default settings for one installation context."""

    oauth2_install_params: InstallParamsObject | UnsetType = UNSET


class ApplicationObject(Struct, gc=False, kw_only=True):
    """An application, as shown to its bot and its owner."""

    id: str
    name: str
    owner: UserObject
    bot: UserObject
    flags: int
    flags_new: str
    icon: str | None = None
    cover_image: str | UnsetType = UNSET
    description: str = ""
    tags: tuple[str, ...] = ()
    type: int | None = None
    bot_public: bool = False
    bot_require_code_grant: bool = False
    summary: str = ""
    """Removed from Discord's reference, but interactions.py needs it to log in."""
    verify_key: str
    """The public key in hexadecimal form."""
    redirect_uris: tuple[str, ...] = ()
    rpc_origins: tuple[str, ...] = ()
    install_params: InstallParamsObject | UnsetType = UNSET
    integration_types_config: dict[str, InstallConfigObject] = {}
    custom_install_url: str | UnsetType = UNSET
    interactions_endpoint_url: str | None = None
    role_connections_verification_url: str | None = None
    event_webhooks_url: str | None = None
    event_webhooks_status: int = 1
    approximate_guild_count: int = 0
    approximate_user_install_count: int = 0
    approximate_user_authorization_count: int = 0
    explicit_content_filter: int = 0
    team: None = None
    eligible_oauth2_scopes: tuple[str, ...] = ELIGIBLE_SCOPES
    has_token: bool | UnsetType = UNSET
    """Whether the bot has a token. Only list_applications has this field and the next."""
    has_secret: bool | UnsetType = UNSET


def application_object(
    application: Application, bot: User, owner: User, guilds: int = 0
) -> ApplicationObject:
    """Return an application as JSON; `guilds` is the number of the bot's guilds."""
    scopes, permissions = application.install_scopes, str(application.install_permissions)
    install = InstallParamsObject(scopes, permissions) if scopes else UNSET
    return ApplicationObject(
        id=str(application.id),
        name=application.name,
        owner=user_object(owner),
        bot=user_object(bot),
        flags=application.flags,
        flags_new=str(application.flags),
        icon=application.icon,
        cover_image=application.cover_image or UNSET,
        description=application.description,
        tags=application.tags,
        bot_public=application.bot_public,
        bot_require_code_grant=application.bot_require_code_grant,
        verify_key=(application.public_key or bytes(32)).hex(),
        redirect_uris=application.redirect_uris,
        install_params=install,
        integration_types_config={GUILD_INSTALL: InstallConfigObject(install)},
        custom_install_url=application.custom_install_url or UNSET,
        interactions_endpoint_url=application.interactions_endpoint_url,
        approximate_guild_count=guilds,
    )


class ApplicationAllowance(Struct, gc=False):
    """Whether the operator lets the caller create applications, and how many."""

    allowed: bool
    most: int


class BotTokenObject(Struct, gc=False):
    """A new bot token. It is shown only once."""

    token: str


class ClientSecretObject(Struct, gc=False):
    """A new client secret. It is shown only once."""

    secret: str


# Requests

ApplicationName = Annotated[str, name_limits(2, 32)]
Description = Annotated[str, Meta(max_length=400)]
Url = Annotated[str, Meta(max_length=2048)]
Tags = Annotated[list[Annotated[str, Meta(max_length=20)]], Meta(max_length=5)]

_UNSAFE_SCHEMES = frozenset(
    {"javascript", "vbscript", "data", "blob", "file", "about", "filesystem"}
)
"""URL schemes that a browser would open in Hearth's own origin."""


class ApplicationCreate(Struct, kw_only=True):
    """Body of create_application. The bot gets the name as its username."""

    name: ApplicationName


class BotPatch(Struct, kw_only=True):
    """Body of update_application_bot. `avatar` is a data URI."""

    username: Annotated[str, Meta(min_length=2, max_length=32)] | UnsetType = UNSET
    avatar: str | UnsetType | None = UNSET


class LocalizedDescription(Struct, kw_only=True):
    """A description as Discord's OpenAPI spec defines it. Libraries send a plain string."""

    default: Description
    localizations: Annotated[dict[str, Description], Meta(max_length=1521)] | None = None


class InstallParams(Struct, kw_only=True):
    """Default parameters for the bot's install link."""

    scopes: (
        Annotated[list[Literal["applications.commands", "bot"]], Meta(max_length=100)] | None
    ) = None
    permissions: Bits | None = None


class InstallConfig(Struct, kw_only=True):
    """Default settings for one installation context."""

    oauth2_install_params: InstallParams | None = None


class ApplicationPatch(Form, kw_only=True):
    """Body of update_application. Only the owner can change the first four fields.

    `icon` and `cover_image` are data URIs. Of `flags`, only the privileged intents can change.
    """

    name: ApplicationName | UnsetType = UNSET
    bot_public: bool | UnsetType = UNSET
    bot_require_code_grant: bool | UnsetType = UNSET
    redirect_uris: Annotated[list[Url], Meta(max_length=10)] | UnsetType | None = UNSET
    description: Description | LocalizedDescription | UnsetType | None = UNSET
    icon: str | UnsetType | None = UNSET
    cover_image: str | UnsetType | None = UNSET
    tags: Tags | UnsetType | None = UNSET
    flags: Bits | None = None
    interactions_endpoint_url: Url | UnsetType | None = UNSET
    custom_install_url: Url | UnsetType | None = UNSET
    install_params: InstallParams | UnsetType | None = UNSET
    integration_types_config: (
        Annotated[dict[str, InstallConfig | None], Meta(max_length=10)] | None
    ) = None
    team_id: Snowflake | None = None
    type: int | None = None
    max_participants: int | None = None
    explicit_content_filter: int | None = None
    role_connections_verification_url: Url | None = None
    event_webhooks_status: Literal[1, 2] | None = None
    event_webhooks_url: Url | None = None
    event_webhooks_types: Annotated[list[str], Meta(max_length=100)] | None = None

    def problems(self) -> Iterator[FormProblem]:
        """Yield errors for invalid URLs and unsupported installation contexts."""
        for name in ("interactions_endpoint_url", "custom_install_url"):
            url = getattr(self, name)
            if url and _url_scheme(url) not in ("http", "https"):
                yield (name,), "URL_TYPE_INVALID_URL", "Use a URL that starts with https://."
        for index, url in enumerate(self.redirect_uris or ()):
            if _url_scheme(url) in ("", *_UNSAFE_SCHEMES) or "#" in url:
                message = "Use an absolute URL without #, such as https://example.org/callback."
                yield ("redirect_uris", index), "URL_TYPE_INVALID_URL", message
        for kind, config in (self.integration_types_config or {}).items():
            if kind != GUILD_INSTALL and config is not None:
                message = "Hearth adds applications to guilds only. Send the key 0 alone."
                yield ("integration_types_config",), "NOT_SUPPORTED_YET", message

    def values(self, before: Application) -> dict[str, Any]:
        """Return the fields of `Application` that this request sets, except its images."""
        values: dict[str, Any] = {}
        for name in ("name", "bot_public", "bot_require_code_grant"):
            if (value := getattr(self, name)) is not UNSET:
                values[name] = value
        for name in ("redirect_uris", "tags"):
            if (value := getattr(self, name)) is not UNSET:
                values[name] = tuple(dict.fromkeys(value or ()))
        for name in ("interactions_endpoint_url", "custom_install_url"):
            if (value := getattr(self, name)) is not UNSET:
                values[name] = value or None
        if (description := self.description) is not UNSET:
            text = (
                description.default
                if isinstance(description, LocalizedDescription)
                else description
            )
            values["description"] = (text or "").strip()
        if self.flags is not None:
            values["flags"] = _with_intents(before.flags, self.flags)
        if (install := self._guild_install_params()) is not UNSET:
            install = install or InstallParams()
            values["install_scopes"] = tuple(dict.fromkeys(install.scopes or ()))
            values["install_permissions"] = (install.permissions or 0) & DISCORD_PERMISSIONS
        return values

    def _guild_install_params(self) -> InstallParams | UnsetType | None:
        """Return the guild install parameters, which a request can set in two places."""
        config = (self.integration_types_config or {}).get(GUILD_INSTALL)
        if config is None or self.install_params is not UNSET:
            return self.install_params
        return config.oauth2_install_params


def _with_intents(flags: int, requested: int) -> int:
    """Return `flags` with the privileged intents that `requested` has."""
    for pair in PRIVILEGED_INTENT_FLAGS.values():
        if not requested & pair:
            flags &= ~pair
        elif not flags & pair:
            flags |= pair & INTENT_FLAGS
    return flags


def _url_scheme(url: str) -> str:
    """Return the scheme of an absolute URL, or "" for anything else."""
    if not (url.isascii() and url.isprintable()) or " " in url or "\\" in url:
        return ""
    try:
        parts = urlsplit(url)
        is_absolute = parts.scheme not in ("http", "https") or (parts.hostname and parts.port != 0)
    except ValueError:
        return ""
    return parts.scheme if is_absolute else ""


class BotStatusObject(Struct, kw_only=True):
    """Whether a bot is connected to the gateway."""

    connected: bool
