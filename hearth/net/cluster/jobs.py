"""The jobs that the leader hands to other nodes, as they travel over a connection.

An empty response declines the job. `FrameKind.FAILED` means that the node tried and failed.
"""

from collections.abc import Callable

import msgspec
from msgspec import Struct

from hearth.core.messages.search.index import SearchCriteria
from hearth.core.notifications.push.ports import Device, Notification


class _Job(Struct, gc=False, forbid_unknown_fields=True):
    """A job. A node declines one with a field that its version does not know."""

    @property
    def name(self) -> str:
        """The kind of this job, as logs and metrics show it."""
        return str(self.__struct_config__.tag)


class Find(_Job, tag="search"):
    """Search an index of this `format` that has the journal up to `row`.

    The response is `SearchHits`.
    """

    wanted: SearchCriteria
    format: int
    row: int
    confirmed: tuple[int, int]
    """The number and the time of the last change that the leader has stored in Cassandra."""


class ClearSearch(_Job, tag="clear_search"):
    """Build the search index again."""


class ReadPage(_Job, tag="preview"):
    """Read a page. The response is a `LinkPreview`, or None."""

    url: str
    rules: bytes
    """A hash of the leader's settings for previews. A node with other settings declines."""


class Push(_Job, tag="push"):
    """Send a notification. The response is the delivery result."""

    device: Device
    notice: Notification
    rules: bytes
    """A hash of the leader's settings for notifications."""
    asked_at: float
    """The leader's Unix time. A node that was frozen must not replace newer notifications."""


Job = Find | ClearSearch | ReadPage | Push

_decode: Callable[[bytes], Job] = msgspec.msgpack.Decoder(Job).decode


def job_of(data: bytes) -> Job | None:
    """Return the job in a frame, or None if this version does not know it."""
    try:
        return _decode(data)
    except msgspec.ValidationError:
        return None
