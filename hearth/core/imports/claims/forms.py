"""Request and response models for imported authors and the claims on them."""

from typing import Annotated, Literal

from msgspec import Meta, Struct

from hearth.core.serialization import Snowflake
from hearth.core.users.models import UserObject

Name = Annotated[str, Meta(max_length=100)]
Secret = Annotated[str, Meta(max_length=500)]


class ClaimGreetingForm(Struct, kw_only=True):
    """Body of greet_imported_author: a personal `link`, or the `username` to send one to."""

    link: Secret = ""
    username: Name = ""


class ClaimGreetingObject(Struct, kw_only=True):
    """The response to a visitor: whether the bot sends links, and the author of their link."""

    service: str
    bot: bool
    author: UserObject | None = None


class ClaimForm(Struct, kw_only=True):
    """Body of claim_imported_author.

    `send_code`, `code` and `request` identify the author by `author_id` or `username`. `secret` is
    the verification code, the personal link's secret, or the OAuth2 code, which also requires
    `state`.
    """

    step: Literal["send_code", "code", "link", "start_login", "login", "request"]
    author_id: Snowflake | None = None
    username: Name = ""
    secret: Secret = ""
    state: Secret = ""
    note: Annotated[str, Meta(max_length=300)] = ""


class ClaimOutcome(Struct, kw_only=True):
    """The result of a step: `sent`, `started` with the `url` to open, `requested` or `claimed`."""

    result: str
    author: UserObject | None = None
    url: str | None = None


class MyAuthorObject(Struct, kw_only=True):
    """An author that the caller has claimed or requested. `moving` is set during reassignment."""

    author: UserObject
    claimed: bool
    moving: bool = False


class MyClaimsObject(Struct, kw_only=True):
    """The caller's authors in a guild, and the available verification methods."""

    service: str
    bot: bool
    login: bool
    authors: list[MyAuthorObject]


class AuthorsQuery(Struct, kw_only=True):
    """Query parameters for list_imported_authors.

    `with_counts` asks for each author's `message_count`.
    """

    query: Name = ""
    claimed: bool | None = None
    after: Snowflake = 0
    limit: Annotated[int, Meta(ge=1, le=200)] = 50
    with_counts: bool = False


class AuthorObject(Struct, kw_only=True):
    """An imported author as administrators see them. `roles` are the old ones that still exist.

    `message_count` stops at 10,000. It is null for claimed authors, and while the search index is
    behind. `foreign_id` is a claimed author's user ID on the old service.
    """

    id: str
    user: UserObject
    roles: list[str]
    banned: bool
    claimed_by: UserObject | None = None
    proof: str | None = None
    restored: bool = False
    moving: bool = False
    message_count: int | None = None
    foreign_id: str | None = None


class ClaimRequestObject(Struct, kw_only=True):
    """A pending claim. If it has a `proof`, it is pending only because the author is banned."""

    author: AuthorObject
    user: UserObject
    note: str
    proof: str | None
    created_at: str


class InvitationObject(Struct, kw_only=True):
    """The public invitation URL, if any, and when the import bot's token expires."""

    url: str | None
    bot_until: str | None


class AuthorsObject(Struct, kw_only=True):
    """A page of a guild's authors. The first page also has the open requests."""

    service: str
    total: int
    claimed: int
    authors: list[AuthorObject]
    requests: list[ClaimRequestObject]
    invitation: InvitationObject


class AuthorActionForm(Struct, kw_only=True):
    """Body of steer_imported_author. `assign` and `decline` need the `user_id`."""

    step: Literal["assign", "decline", "release", "restore", "link", "erase"]
    user_id: Snowflake | None = None


class AuthorActionResult(Struct, kw_only=True):
    """The `url` of a personal link, or the names of what `restore` granted and skipped."""

    url: str | None = None
    given: list[str] = []
    skipped: list[str] = []


class InvitationActionForm(Struct, kw_only=True):
    """Body of steer_invitation. `post` needs `channel_id` and `content`, `set_bot` a `token`."""

    step: Literal["create", "post", "set_bot", "forget_bot"]
    channel_id: Snowflake | None = None
    content: Annotated[str, Meta(max_length=2000)] = ""
    token: Annotated[str, Meta(max_length=200)] = ""
