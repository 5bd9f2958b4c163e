"""Users, their credentials, tokens and bot applications (Discord reference, "User resource")."""

import hashlib
import hmac
from functools import lru_cache
from typing import Annotated

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.ids import raw_id
from hearth.core.serialization import Form, to_raw_json


class User(Struct, frozen=True, gc=False, cache_hash=True, kw_only=True):
    """A human or bot user. `flags` are the public user flags.

    `skeleton` is the name's unique confusable skeleton (see `usernames.py`).

    An imported author belongs to the guild `imported_in` and cannot log in. Others see
    `imported_name`, which does not have to be unique.

    A `guest` has no way to log in, and exists only for one call.
    """

    id: int
    username: str
    global_name: str | None = None
    avatar: str | None = None
    bot: bool = False
    flags: int = 0
    skeleton: str | None = None
    imported_in: int | None = None
    imported_name: str | None = None
    guest: bool = False
    dm_card: str | None = None
    """The hash of the current card for encrypted DMs."""

    @property
    def is_deleted(self) -> bool:
        """Whether this is what remains of a deleted account."""
        return self.username == deleted_username(self.id)

    @property
    def is_anonymized(self) -> bool:
        """Whether this is a deleted account, or an imported author who requested deletion."""
        return self.is_deleted or self.imported_name == "deleted_user"


def deleted_username(user_id: int) -> str:
    """Return the name of a deleted account. Nobody can choose such a name."""
    return f"deleted_user_{user_id:x}"


class Credential(Struct, frozen=True, gc=False, kw_only=True):
    """The argon2id hash of a user's password, in PHC form.

    It is empty for accounts without a password: before the first one is set, and after deletion.
    """

    user_id: int
    password_hash: str


class Token(Struct, frozen=True, gc=False, kw_only=True):
    """A token. Only the SHA-256 of its text is stored.

    `os` and `platform` describe its client. `address` is a keyed hash of the client's address.
    `method_id` is the passkey or identity that has opened the session, or 0. Bots' tokens and those
    of earlier versions have neither that nor a `session_id`.
    """

    hash: bytes
    user_id: int
    created_at_ms: int
    os: str | None = None
    platform: str | None = None
    address: bytes | None = None
    session_id: int | None = None
    method_id: int | None = None

    @property
    def session(self) -> int:
        """The session's ID, which survives a new token. The first session has its user's ID."""
        return self.session_id or raw_id(self.created_at_ms)


CONTENT_INTENT_FLAGS = 1 << 18 | 1 << 19
"""Either of these application flags enables the MESSAGE_CONTENT intent."""


class Application(Struct, frozen=True, gc=False, kw_only=True):
    """A bot's application. `flags` has the privileged intents that it may use.

    The Ed25519 keys sign interactions. `private_key` is sealed with the server's key. Both are
    None in applications of older versions until their first use. `secret_hash` is the SHA-256 of
    the client secret, if there is one. `install_scopes` and `install_permissions` are the defaults
    of the link that adds the bot.
    """

    id: int
    bot_id: int
    owner_id: int
    name: str
    flags: int = 0
    public_key: bytes | None = None
    private_key: bytes | None = None
    description: str = ""
    icon: str | None = None
    cover_image: str | None = None
    tags: tuple[str, ...] = ()
    bot_public: bool = False
    bot_require_code_grant: bool = False
    redirect_uris: tuple[str, ...] = ()
    secret_hash: bytes | None = None
    interactions_endpoint_url: str | None = None
    install_scopes: tuple[str, ...] = ()
    install_permissions: int = 0
    custom_install_url: str | None = None

    @property
    def user_urls(self) -> list[str]:
        """The URLs to which the application sends users."""
        urls = (*self.redirect_uris, self.custom_install_url)
        return [url for url in dict.fromkeys(urls) if url]


def hash_client_secret(secret: str) -> bytes:
    """Return the stored form of a client secret."""
    return hashlib.sha256(secret.encode(errors="replace")).digest()


def is_client_secret(application: Application, secret: str) -> bool:
    """Return whether this is the application's client secret."""
    stored = application.secret_hash
    return stored is not None and hmac.compare_digest(stored, hash_client_secret(secret))


class ReadState(Struct, frozen=True, gc=False, kw_only=True):
    """The last message that a user has read in a channel."""

    user_id: int
    channel_id: int
    last_message_id: int
    unread_at_ms: int = 0
    """When the user marked the later messages as unread, or 0."""


class UserObject(Struct, gc=False, kw_only=True):
    """A user as others see them. `discriminator` is always "0"."""

    id: str
    username: str
    global_name: str | None = None
    avatar: str | None = None
    discriminator: str = "0"
    public_flags: int = 0
    flags: int = 0
    primary_guild: None = None
    avatar_decoration_data: None = None
    bot: bool | UnsetType = UNSET
    imported: bool | UnsetType = UNSET
    guest: bool | UnsetType = UNSET


class PrivateUserObject(UserObject, gc=False, kw_only=True):
    """A user as shown to themselves.

    `verified` is false while the user has not confirmed their email address. Accounts without an
    address count as verified.
    """

    mfa_enabled: bool = False
    locale: str = "en-US"
    verified: bool | UnsetType = True
    email: str | UnsetType | None = None
    premium_type: int = 0
    banner: str | None = None
    accent_color: int | None = None
    bio: str | UnsetType = ""
    pronouns: str | UnsetType = ""
    token: str | UnsetType = UNSET
    operator: bool | UnsetType = UNSET
    """Present for users who can open the console of the server."""
    dm_card: str | UnsetType = UNSET
    """The hash of the current card, for users who have set up encrypted DMs."""


def user_object(user: User) -> UserObject:
    """Return a user as others see them."""
    return UserObject(
        id=str(user.id),
        username=user.imported_name or user.username,
        global_name=user.global_name,
        avatar=user.avatar,
        public_flags=user.flags,
        flags=user.flags,
        bot=user.bot or UNSET,
        imported=user.imported_in is not None or UNSET,
        guest=user.guest or UNSET,
    )


@lru_cache(2048)
def user_json(user: User) -> UserObject:
    """Return `user_object` as encoded JSON, which is cached for those who are active."""
    return to_raw_json(user_object(user))


def private_user_object(
    user: User,
    *,
    mfa_enabled: bool = False,
    locale: str = "en-US",
    bio: str = "",
    pronouns: str = "",
    accent_color: int | None = None,
    banner: str | None = None,
    email: str | None = None,
    verified: bool = True,
    operator: bool | UnsetType = UNSET,
) -> PrivateUserObject:
    """Return a user as shown to themselves."""
    return PrivateUserObject(
        mfa_enabled=mfa_enabled,
        email=email,
        verified=verified,
        operator=operator,
        dm_card=user.dm_card or UNSET,
        locale=locale,
        bio=bio,
        pronouns=pronouns,
        accent_color=accent_color,
        banner=banner,
        id=str(user.id),
        username=user.username,
        global_name=user.global_name,
        avatar=user.avatar,
        public_flags=user.flags,
        flags=user.flags,
        bot=user.bot or UNSET,
        guest=user.guest or UNSET,
    )


class LoginForm(Form, kw_only=True):
    """Request body for login (discord-userdoccers, "Authentication").

    The limits keep hashing fast.
    """

    login: Annotated[str, Meta(min_length=1, max_length=320)]
    password: Annotated[str, Meta(min_length=1, max_length=1024)]
    undelete: bool = False


class LoginSettings(Struct, gc=False, kw_only=True):
    """The settings that a client needs right after the login."""

    locale: str = "en-US"
    theme: str = "dark"


class LoginObject(Struct, gc=False, kw_only=True):
    """The user and the token. With a second factor, a ticket replaces the token."""

    user_id: str
    token: str | UnsetType = UNSET
    user_settings: LoginSettings | UnsetType = UNSET
    mfa: bool | UnsetType = UNSET
    totp: bool | UnsetType = UNSET
    backup: bool | UnsetType = UNSET
    sms: bool | UnsetType = UNSET
    webauthn: UnsetType | None = UNSET
    ticket: str | UnsetType = UNSET
