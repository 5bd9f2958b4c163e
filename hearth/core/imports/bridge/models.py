"""Stored bridge state. A channel has the same ID on both sides, but messages and threads don't."""

from hashlib import sha256

from msgspec import Struct

from hearth.core.ids import raw_ms

STARTING, LIVE, PAUSED, OFF, FINISHED = "starting", "live", "paused", "off", "finished"

INBOUND, OUTBOUND = "inbound", "outbound"
"""Values of `Message.bridge`. Any other value says why a message isn't on Discord."""

EDIT_DROPPED = "edit_dropped"
"""The mark of a message whose copy stays on Discord, but may lack the last edit."""

SENT_MARKS = OUTBOUND, EDIT_DROPPED

ANNOUNCEMENT_ID, LAST_NOTICE_ID = 1, 2
"""The local IDs of the bridge's own posts, which have no local message."""

UNDELETED = "undeleted"
"""The version of a copy that Discord has refused to delete."""

OMITTED = 1
"""The `after_id` of a message that an unanswered edit takes out of a combined post."""

NO_THREAD = "no thread"
"""The digest of a title whose thread Hearth has refused, or which is the bridge's own notice."""

MOVED, COPIED = "moved", "copied"
"""Pauses of data that was moved cleanly, and of data whose original may have run since."""

OUTDATED_REASONS = "restored", "unknown_posts", MOVED, COPIED
"""Pauses after which Discord may know more than this data does. Nothing there is changed."""

CONSENT_EXPIRY_MARKER = "bridge_consent_expiry/"
"""With a guild's ID, names the cursor that holds when its data last proved outdated, in ms."""

BLOCKING_GAPS = "bridge_waiting", "bridge_unreadable"
"""The gaps that the owner can still close. They call off a finish."""

GAP_REASONS = (
    *BLOCKING_GAPS,
    "bridge_held",
    "bridge_dropped",
    "bridge_incomplete",
    "bridge_rejected",
    "bridge_undeleted",
)
"""The entries of an import's report that Finish writes."""

Difference = tuple[int, int, int]
"""A role, or 0 for everyone, with its access in Hearth and on Discord."""


class Audience(Struct, frozen=True, gc=False, kw_only=True):
    """The groups that can read a channel on one side. Access is a set of permission bits."""

    everyone: int
    roles: dict[int, int] = {}
    """The access of each role that has more or less than everyone."""
    exempt: tuple[int, ...] = ()
    """The roles of bots and administrators."""
    is_adult: bool = False


class Agreement(Struct, frozen=True, gc=False):
    """Discord's audience as last seen, and the ways in which Hearth's may differ from it."""

    remote: Audience
    accepted: tuple[Difference, ...] = ()


class BridgedChannel(Struct, frozen=True, gc=False, kw_only=True):
    """A channel that the owner has picked. It outlives the channel, because its webhook does."""

    id: int
    guild_id: int
    import_id: int
    state: str = STARTING
    reason: str = ""
    webhook_id: int = 0
    webhook_token: bytes | None = None
    """Encrypted."""
    local_audience: str = ""
    remote_audience: str = ""
    """Only earlier versions use these two digests."""
    first_id: int = 0
    """A local ID from when the bridge took the channel over from the import, or 0."""
    resumed_id: int = 0
    """A remote ID from when the channel last went live."""
    skipped_id: int = 0
    """The owner has dropped the unread remote messages up to this ID."""
    last_notice: str = ""
    agreement: Agreement | None = None
    one_sided_ids: tuple[int, ...] = ()
    """People and administrator roles with access on only one side. The owner was told of them."""
    withheld_id: int = 0
    """Local messages below this ID are no longer posted."""

    @property
    def is_outdated(self) -> bool:
        """Whether the channel is paused because this data may be old, or one of two copies."""
        return self.reason in OUTDATED_REASONS

    @property
    def has_stale_queue(self) -> bool:
        """Whether other data may have sent or withdrawn the posts and edits that wait here."""
        return self.is_outdated and self.reason != MOVED

    @property
    def awaits_resume(self) -> bool:
        """Whether the channel has been live, and messages wait for it to go live again."""
        is_waiting = self.state in (PAUSED, STARTING) and self.reason != "channel_deleted"
        return is_waiting and bool(self.first_id)

    @property
    def is_held(self) -> bool:
        """Whether the import skips this unconnected channel, as `agreement` has fewer readers."""
        return not self.first_id and self.agreement is not None

    @property
    def pause_notice_id(self) -> int:
        """The local ID of this pause's notice, below any message's. The next one ends the pause."""
        return 2 * raw_ms(self.resumed_id)


class BridgeStream(Struct, frozen=True, gc=False, kw_only=True):
    """A bridged channel or one of its threads, and the last remote message read in it."""

    id: int
    channel_id: int
    remote_id: int
    last_id: int = 0


class BridgeTitle(Struct, frozen=True, gc=False, kw_only=True):
    """The side that started a thread, and the last title from there that was handled."""

    id: int
    channel_id: int
    outbound: bool
    digest: str
    """Empty if unknown. The title itself would outlast its deletion here."""


def digest_title(title: str) -> str:
    """Return `BridgeTitle.digest` for a title."""
    return sha256(title.encode(errors="replace")).hexdigest()[:16]


class BridgePair(Struct, frozen=True, gc=False, kw_only=True):
    """A message's local and remote ID. It is stored before the copy is made.

    The messages of a combined post share a remote ID.
    """

    channel_id: int
    id: int
    stream_id: int
    remote_id: int = 0
    """0 while a post has no response. The copy's ID would then be above `after_id`."""
    after_id: int = 0
    """Later, the time of the post's last change. A value below `remote_id` means unknown."""
    outbound: bool = False
    version: str = ""
    """Identifies the last edit that has crossed."""
    removed: bool = False


class BridgeChange(Struct, frozen=True, gc=False, kw_only=True):
    """A local message that must be compared with its copy. The queue holds no content."""

    id: int
    channel_id: int
    stream_id: int
    message_id: int
    is_removal: bool = False
    """Whether the message was deleted or withdrawn. That goes first, even during a pause."""


class BridgeMember(Struct, frozen=True, gc=False, kw_only=True):
    """An imported author as last seen on Discord, so that leaving it lifts no timeout or mute."""

    id: int
    roles: tuple[int, ...] = ()
    timeout_until_ms: int = 0
    is_banned: bool = False


class BridgeConsent(Struct, frozen=True, gc=False, kw_only=True):
    """Whether a user's messages cross. Text from before the choice never does."""

    guild_id: int
    user_id: int
    enabled: bool
    changed_at_ms: int
