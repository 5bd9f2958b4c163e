"""Stored bridge state. A channel has the same ID on both sides, but messages and threads don't."""

from msgspec import Struct

from hearth.core.ids import created_ms
from hearth.core.wire_names import wire_name

STARTING, LIVE, PAUSED, OFF, FINISHED = "starting", "live", "paused", "off", "finished"

INBOUND, OUTBOUND = "inbound", "outbound"
"""Values of `Message.bridge`. Any other value says why a message isn't on Discord."""

ANNOUNCEMENT_ID, LAST_NOTICE_ID = 1, 2
"""The local IDs of the bridge's own posts, which have no local message."""

UNDELETED = "undeleted"
"""The version of a copy that Discord has refused to delete."""


@wire_name("BridgedChannel")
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
    first_id: int = 0
    """A local ID from when the bridge took the channel over from the import, or 0."""
    resumed_id: int = 0
    """A remote ID from when the channel last went live."""
    skipped_id: int = 0
    """Remote messages up to this ID never cross."""
    last_notice: str = ""

    @property
    def pause_notice_id(self) -> int:
        """The local ID of this pause's notice, below any message's. The next one ends the pause."""
        return 2 * created_ms(self.resumed_id)


@wire_name("BridgeStream")
class BridgeStream(Struct, frozen=True, gc=False, kw_only=True):
    """A bridged channel or one of its threads, and the last remote message read in it."""

    id: int
    channel_id: int
    remote_id: int
    last_id: int = 0


@wire_name("BridgePair")
class BridgePair(Struct, frozen=True, gc=False, kw_only=True):
    """A message's local and remote ID. It is stored before the copy is made."""

    channel_id: int
    id: int
    stream_id: int
    remote_id: int = 0
    """0 while a post has no response. The copy's ID would then be above `after_id`."""
    after_id: int = 0
    outbound: bool = False
    version: str = ""
    """Identifies the last edit that has crossed."""
    removed: bool = False


@wire_name("BridgeChange")
class BridgeChange(Struct, frozen=True, gc=False, kw_only=True):
    """A local message that must be compared with its copy. The queue holds no content."""

    id: int
    channel_id: int
    stream_id: int
    message_id: int


@wire_name("BridgeMember")
class BridgeMember(Struct, frozen=True, gc=False, kw_only=True):
    """An imported author as last seen on Discord, so that leaving it lifts no timeout or mute."""

    id: int
    roles: tuple[int, ...] = ()
    timeout_until_ms: int = 0


@wire_name("BridgeConsent")
class BridgeConsent(Struct, frozen=True, gc=False, kw_only=True):
    """Whether a user's messages cross. Text from before the choice never does."""

    guild_id: int
    user_id: int
    enabled: bool
    changed_at_ms: int
