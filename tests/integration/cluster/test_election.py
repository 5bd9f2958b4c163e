"""Leader election and failover among three nodes with a real PostgreSQL."""

import asyncio

from hearth.core.cluster.leases import Voters
from hearth.core.cluster.nodes import NodeAddress
from hearth.net.cluster.election import Owner, Ownership
from hearth.net.cluster.encryption import ClusterKey
from hearth.net.cluster.node import LocalNode
from hearth.store.sql.postgres_slots import PostgresSlotStore
from hearth.util.tasks import BackgroundTasks
from tests.support.harness import wait_until
from tests.support.services.coturn import free_port
from tests.support.services.postgres import server

KEY = ClusterKey("the secret of this cluster")


class Machine:
    """One node. `told` has every leader that it heard of."""

    def __init__(self, name: str, address: NodeAddress) -> None:
        self.address, self.tasks = address, BackgroundTasks()
        self.node = LocalNode(name, KEY)
        self.told: list[Owner] = []

    async def start(self, database: str, seeds: list[NodeAddress]) -> None:
        await self.node.join(self.address, seeds)
        self.places = await PostgresSlotStore.open(database, 1, seeds[0])
        self.ownership = Ownership(self.node, self.places, self.tasks, self.told.append)
        await self.ownership.open()

    async def stop(self) -> None:
        """End without a goodbye."""
        self.node.close()
        await self.tasks.close()
        await self.places.close()

    @property
    def owns(self) -> bool:
        return self.ownership.epoch(0) is not None


async def test_another_node_replaces_the_leader() -> None:
    database, port = server().create(), free_port()
    addresses = [NodeAddress(f"127.0.0.{number}", port) for number in (1, 2, 3)]
    places = await PostgresSlotStore.open(database, 1, addresses[0])
    # All three vote from the beginning, so that the test need not wait until they do.
    assert await places.change(Voters(2, tuple(addresses)))
    machines = [Machine(f"node{at.host[-1]}", at) for at in addresses]
    for machine in machines:
        await machine.start(database, addresses[:1])

    def agreed() -> bool:
        """Return whether all nodes know the same leader, and it knows itself."""
        known = {
            machine.ownership.owners[0].address for machine in machines if machine.ownership.owners
        }
        return (
            known == {machine.address for machine in machines if machine.owns} and len(known) == 1
        )

    await wait_until(agreed)
    killed = next(machine for machine in machines if machine.owns)
    epoch = killed.ownership.epoch(0)
    machines.remove(killed)
    await killed.stop()
    await wait_until(lambda: all(len(machine.node.gossip.running) == 2 for machine in machines))
    await wait_until(agreed)
    assert all(machine.ownership.owners[0].epoch > epoch for machine in machines)

    # Two of three voters are enough. A node that ends in order is replaced at once.
    left = next(machine for machine in machines if machine.owns)
    machines.remove(left)
    await left.ownership.close()
    assert not left.owns
    await wait_until(lambda: machines[0].owns)
    assert [item.here for item in machines[0].told][-1]
    await asyncio.gather(*(item.stop() for item in (left, *machines)))
    await places.close()
