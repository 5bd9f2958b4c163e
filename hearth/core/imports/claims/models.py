"""The stored people of imported communities: authors, claims on them, and objections."""

from msgspec import Struct

from hearth.core.wire_names import wire_name

DISCORD = "discord"
"""The service whose accounts a bot can reach, and with which people can log in."""

PRESENT, ANONYMIZED, ERASED = range(3)
"""The states of an author: shown by name, shown without a name, or left out with all messages."""


@wire_name("Origin")
class ImportOrigin(Struct, frozen=True, gc=False, kw_only=True):
    """The service that a guild was imported from, and the guild's ID there.

    `bot_token` is sealed. It sends codes and the invitation until `bot_until_ms`.
    """

    guild_id: int
    service: str
    foreign_id: int
    bot_token: bytes | None = None
    bot_until_ms: int = 0
    invite_code: str | None = None


@wire_name("ImportedAuthor")
class ImportedAuthor(Struct, frozen=True, gc=False, kw_only=True):
    """A person or bot of one imported guild. The `User` with the same `id` has name and image.

    `mark` is the keyed hash of the foreign ID. Only it stays when `state` is not PRESENT.
    `username` is the old one in normal form, and `folded` has all old names for a search. `roles`
    are IDs of this guild. `banned` and `pictured` say that ban and image were imported once.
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


@wire_name("FormerAccess")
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
    """An imported author whom a claim has replaced in a message: as its author, or in mentions."""

    author_id: int
    user_id: int
    wrote: bool
    mentioned: bool


@wire_name("ClaimRequest")
class ClaimRequest(Struct, frozen=True, gc=False, kw_only=True):
    """A claim that waits for an administrator. It has a `proof` if only a ban stands in its way."""

    author_id: int
    user_id: int
    guild_id: int
    at_ms: int
    note: str = ""
    proof: str | None = None


@wire_name("ClaimSecret")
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


@wire_name("AuthorSweep")
class AuthorSweep(Struct, frozen=True, gc=False, kw_only=True):
    """A change of an author's claim or state that the messages do not show yet.

    `user_id` is the account that gets or loses the messages.
    """

    id: int
    author_id: int
    guild_id: int
    user_id: int | None = None


@wire_name("Objection")
class Objection(Struct, frozen=True, gc=False, kw_only=True):
    """The `state` in which imports bring a person who asked for deletion.

    `mark` is a keyed hash of the foreign ID, for one foreign community or for all.
    """

    mark: str
    state: int
