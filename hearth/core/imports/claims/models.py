"""Stored models for imported authors, claims and objections."""

from msgspec import Struct

from hearth.core.wire_names import wire_name

DISCORD = "discord"
"""The only service that supports verification by bot message or login."""

PRESENT, ANONYMIZED, ERASED = range(3)
"""Author states: shown by name, shown without a name, or removed with all messages."""


@wire_name("Origin")
class ImportOrigin(Struct, frozen=True, gc=False, kw_only=True):
    """The service that a guild was imported from, and the guild's ID there.

    `bot_token` is encrypted. It sends codes and the invitation until `bot_until_ms`.
    """

    guild_id: int
    service: str
    foreign_id: int
    bot_token: bytes | None = None
    bot_until_ms: int = 0
    invite_code: str | None = None


class ImportedAuthor(Struct, frozen=True, gc=False, kw_only=True):
    """A user or bot in an imported guild.

    The `User` with the same `id` holds the name and avatar.

    `mark` is the keyed hash of the foreign ID, and is all that remains when `state` is not PRESENT.
    `username` is the normalized former username, and `folded` holds all former names for search.
    `roles` are local role IDs. `banned` and `pictured` record that the ban and avatar were already
    imported.
    """

    id: int
    guild_id: int
    mark: str
    foreign_id: int | None = None
    username: str = ""
    folded: str = ""
    nick: str | None = None
    roles: tuple[int, ...] = ()
    banned: bool = False
    pictured: bool = False
    state: int = PRESENT


class FormerAccess(Struct, frozen=True, gc=False, kw_only=True):
    """An author's overwrite in a channel, or their membership in a private `thread`."""

    author_id: int
    channel_id: int
    thread: bool = False
    allow: int = 0
    deny: int = 0


@wire_name("Claim")
class AuthorClaim(Struct, frozen=True, gc=False, kw_only=True):
    """The account that an author's messages belong to.

    `proof` is code, link, login or administrator. With `restored`, the account got the old roles.
    """

    author_id: int
    guild_id: int
    user_id: int
    proof: str
    at_ms: int
    restored: bool = False


class AuthorReassignment(Struct, frozen=True, gc=False, array_like=True):
    """An imported author whom a claim has replaced in a message: as author, editor or mention."""

    author_id: int
    user_id: int
    wrote: bool
    mentioned: bool


class ClaimRequest(Struct, frozen=True, gc=False, kw_only=True):
    """A claim awaiting an administrator. It has a `proof` if only a ban is blocking it."""

    author_id: int
    user_id: int
    guild_id: int
    at_ms: int
    note: str = ""
    proof: str | None = None


class ClaimSecret(Struct, frozen=True, gc=False, kw_only=True):
    """The keyed hash of an author's newest code or personal link (`kind`).

    `made` counts the secrets so far, and `guesses` the wrong guesses at this one.
    """

    author_id: int
    kind: str
    hash: bytes
    expires_at_ms: int
    made_at_ms: int
    made: int = 1
    guesses: int = 0
    issuer_id: int | None = None
    """The administrator who got the link. It works only while they are one."""


class AuthorSweep(Struct, frozen=True, gc=False, kw_only=True):
    """A change to an author's claim or state that has not been applied to messages yet.

    `user_id` is the account that gains or loses the messages.
    """

    id: int
    author_id: int
    guild_id: int
    user_id: int | None = None


class Objection(Struct, frozen=True, gc=False, kw_only=True):
    """A deletion request, and the `state` that future imports give that user.

    `mark` is a keyed hash of the foreign ID, for one source guild or for all.
    """

    mark: str
    state: int
