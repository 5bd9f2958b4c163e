"""Feed models. A feed has the ID of its webhook, which holds everything that managers set."""

from enum import IntEnum
from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.serialization import Snowflake
from hearth.core.webhooks.models import Name

MAX_FEEDS_PER_GUILD = 100

MAX_FEED_BYTES = 2 << 20
"""Only the start of a larger feed is read, which usually has its newest entries."""

MAX_URL_LENGTH = 2048

PastedUrl = Annotated[str, Meta(min_length=1, max_length=MAX_URL_LENGTH)]

FeedProblem = Literal[
    "disabled", "invalid_url", "blocked", "unreachable", "certificate", "forbidden", "not_found",
    "gone", "busy", "server_error", "no_feed", "too_large", "too_complex", "url_lost",
    "tag_required", "rejected", "malformed", "duplicate", "no_entries", "too_slow", "delayed",
    "playlist_full", "playlist_personal", "youtube_unavailable", "github_webhook", "https_required",
]  # fmt: skip
"""Why a check has failed. Clients translate these, because details could reveal the URL."""


class FeedError(Exception):
    """A feed could not be read or posted."""

    def __init__(self, problem: FeedProblem, retry_after_s: float = 0.0) -> None:
        super().__init__(problem)
        self.problem: FeedProblem = problem
        self.retry_after_s = retry_after_s


class Feed(Struct, frozen=True, gc=False, kw_only=True):
    """A feed's URL and polling state. The URL is encrypted, because it may contain a token."""

    id: int
    guild_id: int
    sealed_url: bytes
    is_public: bool
    """Whether a manager has said that the URL has no secret, or it has no room for one."""
    due_at_ms: int | None
    """None if the site has said that the feed is gone for good."""
    checked_at_ms: int | None = None
    succeeded_at_ms: int | None = None
    """None until the first successful check, before which the URL may be that of a web page."""
    failures: int = 0
    problem: str | None = None
    etag: str | None = None
    last_modified: str | None = None
    digest: bytes = b""
    """The hash of the last body, which saves parsing for sites without conditional requests."""
    seen: bytes = b""
    """The encoded `FeedHistory`."""
    public_parts: str = ""
    """Words that are known not to be the URL's secret, and hosts without secrets in their paths."""


class IdKind(IntEnum):
    """Whether a site gives an entry an ID, and whether that is more than its link."""

    MISSING = 0
    LINK = 1
    OWN = 2


class Signature(Struct, frozen=True, gc=False, array_like=True):
    """The hashes and the date by which an entry is recognized. A missing field is 0."""

    id: int = 0
    """That of the whole link, if the entry has no ID."""
    id_kind: IdKind = IdKind.MISSING
    link: int = 0
    title: int = 0
    text: int = 0
    date_ms: int = 0

    @property
    def content(self) -> tuple[int, ...]:
        """Everything but the ID."""
        return self.link, self.title, self.text, self.date_ms


class FeedEntry(Struct, frozen=True, gc=False, kw_only=True):
    """An entry as plain text. Its URLs are absolute, and use HTTP or HTTPS."""

    fingerprint: bytes
    title: str = ""
    summary: str = ""
    url: str = ""
    image_url: str = ""
    published_ms: int | None = None
    signature: Signature = Signature()
    position: int = 0
    """Its place in the feed, counted from the end where the newer entries are."""


class FeedDocument(Struct, kw_only=True):
    """A parsed response: a feed, a web page that may link to one, or a problem."""

    problem: FeedProblem | None = None
    title: str = ""
    icon_url: str = ""
    entries: list[FeedEntry] = []
    """Newest first, as far as the feed tells."""
    feed_urls: list[str] = []
    """The feeds that a web page links to, best first."""
    listed_dates_ms: list[int] = []
    """The entries' dates in the feed's own order, which shows at which end a playlist grows."""
    author_url: str = ""
    """A playlist's channel."""
    has_withheld_links: bool = False
    """Whether an entry has lost its link because that repeats a part of a private URL."""


class FeedObject(Struct, gc=False, kw_only=True):
    """A feed. `id` is also that of its webhook. `url` is null unless it is public."""

    id: str
    channel_id: str
    name: str
    avatar: str | None
    role_id: str | None
    tag_id: str | None
    host: str
    url: str | None
    checked_at: str | None
    problem: str | None
    paused: bool
    """True while the member who answers for the feed is sanctioned."""
    mention_denied: bool
    """True if that member can no longer mention the role."""
    waiting_until: str | None = None
    """When the next check gets its turn, if it waits for the site's rate limit."""


class FeedEntryObject(Struct, gc=False, kw_only=True):
    """An entry as plain text."""

    title: str
    summary: str
    published_at: str | None
    url: str | None = None
    """Where its post would link to."""


class FeedPreviewObject(Struct, gc=False, kw_only=True):
    """The name and the newest entry of a feed, or the reason why it can't be read."""

    problem: FeedProblem | None = None
    name: str | None = None
    entry: FeedEntryObject | None = None
    channel_ids: list[str] = []
    """The channels that already have this feed, among those where the caller manages webhooks."""
    may_be_secret: bool = False
    """Whether to ask for `is_public`."""
    is_site_feed: bool = False
    """Whether the page has no feed of its own, so that this is the feed of its site."""
    retry_after: float | None = None
    """With the problem "busy", the seconds after which a turn is kept for this preview."""
    suggested_url: str | None = None
    """With the problem "playlist_full", the playlist's channel."""


class FeedAddress(Struct, kw_only=True):
    """Body of preview_feed. `url` is that of a feed, a web page or an account."""

    url: PastedUrl
    is_public: bool | None = None
    """Whether the URL has no secret. Without an answer, any URL that could have one is private."""


class FeedCreate(FeedAddress, kw_only=True):
    """Body of create_feed. The name defaults to the URL's host. `tag_id` is a forum's tag."""

    name: Name | None = None
    role_id: Snowflake | None = None
    tag_id: Snowflake | None = None


class FeedPatch(Struct, kw_only=True):
    """Body of update_feed."""

    name: Name | UnsetType = UNSET
    channel_id: Snowflake | UnsetType = UNSET
    role_id: Snowflake | UnsetType | None = UNSET
    tag_id: Snowflake | UnsetType | None = UNSET
    url: PastedUrl | UnsetType = UNSET
    is_public: bool | None = None
    """Making a private feed public needs `url`, so that only those who know it can reveal it."""
