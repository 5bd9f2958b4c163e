"""The interface that a node's agent offers to the components it creates."""

from typing import Protocol

from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.partitions import LeaseHolder
from hearth.net.cluster.encryption import ClusterKey
from hearth.net.cluster.leader_discovery import Discovery
from hearth.net.cluster.services import NodeServices


class ClusterMembership(Protocol):
    """This node's access to its peers and their shared notes. `NodeAgent` implements it."""

    name: str
    address: NodeAddress
    url: str
    key: ClusterKey
    services: NodeServices
    discovery: Discovery
    """The same view that the workers get. Its hooks run on the main event loop."""

    @property
    def holder(self) -> LeaseHolder:
        """This process as the partition map names it. Only a leader has one."""
        ...

    async def wait_until_serving(self) -> None:
        """Wait until one of this node's workers serves clients."""
        ...

    async def read_note(self, name: str) -> bytes:
        """Return a value that a leader stored for all nodes, or empty bytes."""
        ...

    async def write_note(self, name: str, content: bytes) -> None:
        """Store a value for all nodes. Only a leader may call this."""
        ...
