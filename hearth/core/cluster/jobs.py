"""The port through which the leader of a cluster hands jobs to other nodes."""

from hearth.core.messages.previews.embeds import LinkPreview
from hearth.core.messages.search.index import SearchCriteria
from hearth.core.messages.search.models import SearchHits
from hearth.core.notifications.push.ports import DeliveryResult, Device, Notification


class NoJobWorkerError(Exception):
    """No other node has done the job, so the caller must do it."""


class JobDispatcher:
    """The other nodes with the role `jobs`. This base class is for a server that has none."""

    def node_count(self) -> int:
        """Return the number of machines that do jobs. Without helpers, that is this one."""
        return 1

    async def find(self, wanted: SearchCriteria, row: int, user_id: int) -> SearchHits:
        """Search for a user, in an index that has the journal at least up to `row`."""
        raise NoJobWorkerError

    async def preview(self, url: str) -> LinkPreview | None:
        """Read a page and store its image; return None if it has nothing to show."""
        raise NoJobWorkerError

    async def send(self, device: Device, notification: Notification) -> DeliveryResult:
        """Send a notification to one device."""
        raise NoJobWorkerError

    async def clear_search(self) -> None:
        """Let every node that answers build its search index again."""
