"""The port to the database rows that say which node owns which slot, and which nodes vote."""

from typing import Protocol

from msgspec import Struct

from hearth.core.cluster.leases import Voters
from hearth.core.cluster.nodes import NodeAddress


class Place(Struct, frozen=True):
    """The leader of a slot."""

    slot: int
    holder: int
    """The holder of the lease, or 0 if the slot is free."""
    epoch: int
    owner: NodeAddress | None = None
    """The node of the last holder."""


class Places(Protocol):
    """The rows.

    Every method can raise `DatabaseUnavailableError`, and then the outcome is not known.
    """

    async def read(self) -> tuple[Voters, list[Place]]:
        """Return the voters and all slots."""
        ...

    async def take(self, place: Place, holder: int, owner: NodeAddress, voters: int) -> bool:
        """Give a slot to `holder` with the next epoch; return False if another node was faster.

        A majority of the voters with the number `voters` has confirmed that the lease of the
        previous holder is over.
        """
        ...

    async def release(self, slot: int, epoch: int) -> None:
        """Free a slot after the last write of its leader."""
        ...

    async def change(self, voters: Voters) -> bool:
        """Replace the voters; return False if another node was faster.

        A majority of the current ones has agreed to `Wish.SETTLE`.
        """
        ...
