"""The interface that a node's agent offers to the components it creates."""

from typing import Protocol

from hearth.core.cluster.nodes import NodeAddress
from hearth.net.cluster.encryption import ClusterKey
from hearth.net.cluster.services import NodeServices
from hearth.store.sql.postgres_claim import FencingToken


class ClusterMembership(Protocol):
    """This node's access to its peers and their shared notes. `NodeAgent` implements it."""

    url: str
    key: ClusterKey
    services: NodeServices
    leadership: FencingToken | None
    """Set once this node is the leader."""

    async def peer_addresses(self) -> list[NodeAddress]:
        """Return the addresses of the other running nodes."""
        ...

    async def wait_until_serving(self) -> None:
        """Wait until one of this node's workers serves clients."""
        ...

    async def read_note(self, name: str) -> bytes:
        """Return a value that a leader stored for all nodes, or empty bytes."""
        ...

    async def write_note(self, name: str, content: bytes) -> None:
        """Store a value for all nodes. Only the leader may call this."""
        ...
