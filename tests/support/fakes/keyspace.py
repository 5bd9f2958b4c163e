"""The stamp of a keyspace, without Cassandra."""

from hearth.core.operator.stamps import Stamp


class FakeKeyspace:
    """Implements the `StampedStore` port."""

    name = "the keyspace"

    def __init__(self, stamp: Stamp | None) -> None:
        self.stamp = stamp
        self.loses_writes = False

    async def read_stamp(self) -> Stamp | None:
        return self.stamp

    async def write_stamp(self, stamp: Stamp) -> None:
        if not self.loses_writes:
            self.stamp = stamp
