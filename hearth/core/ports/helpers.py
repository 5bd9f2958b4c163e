"""The port through which the owner of a cluster hands jobs to other nodes."""

from hearth.core.models.search import Hits
from hearth.core.ports.ways import Device, Notice, Sent
from hearth.core.previews import Preview
from hearth.core.search import Wanted


class NoHelper(Exception):
    """No other node has done the job, so the caller must do it."""


class Helpers:
    """The other nodes with the role `jobs`. This base class is for a server that has none."""

    def node_count(self) -> int:
        """Return the number of machines that do jobs. Without helpers, that is this one."""
        return 1

    async def find(self, wanted: Wanted, row: int, user_id: int) -> Hits:
        """Search for a user, in an index that has the journal at least up to `row`."""
        raise NoHelper

    async def preview(self, url: str) -> Preview | None:
        """Read a page and store its picture; return None if it has nothing to show."""
        raise NoHelper

    async def send(self, device: Device, notice: Notice) -> Sent:
        """Send a notification to one device."""
        raise NoHelper

    async def clear_search(self) -> None:
        """Let every node that answers build its search index again."""
