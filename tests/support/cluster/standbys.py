"""PostgreSQL with a standby and Valkey with a replica, and the failures of their primaries."""

import asyncio
import signal
import socket
from collections.abc import AsyncGenerator, Generator
from contextlib import ExitStack, asynccontextmanager, contextmanager
from pathlib import Path
from typing import NamedTuple

from tests.support.harness import wait_until
from tests.support.services import postgres
from tests.support.services.valkey import Valkey, address

PROMOTE_DELAY_S = 1.0
"""Time between a failure and the promotion, in which Hearth tries the other server in vain."""

RESUME_TIMEOUT_S = 10.0
"""Maximum time between the promotion and the next write."""


class ReplicatedStorage(NamedTuple):
    """The four servers, and the settings that name them."""

    primary: postgres.PostgresServer
    standby: postgres.PostgresServer
    valkey: Valkey
    replica: Valkey
    metadata: str
    counters: str

    async def lose_valkey(self) -> None:
        """Let the primary hang, and promote the replica."""
        self.valkey.process.send_signal(signal.SIGSTOP)
        await asyncio.sleep(PROMOTE_DELAY_S)
        self.replica.ask("REPLICAOF", "NO", "ONE")

    @asynccontextmanager
    async def database_lost(self, *, hangs: bool = False) -> AsyncGenerator[None]:
        """End the primary and silence its port. Promote the standby during the block.

        A primary that `hangs` keeps its connections open instead.
        """

        async def promote() -> None:
            await asyncio.sleep(PROMOTE_DELAY_S)
            await asyncio.to_thread(self.standby.promote)

        await wait_until(lambda: self.standby.has_all_of(self.primary))
        with self.primary.hanging() if hangs else self._ended():
            async with asyncio.TaskGroup() as group:
                group.create_task(promote())
                yield

    def _ended(self) -> socket.socket:
        self.primary.stop("immediate")
        return socket.create_server(("127.0.0.1", self.primary.port))


@contextmanager
def replicated_storage(folder: Path) -> Generator[ReplicatedStorage]:
    """Run the servers during the block."""
    with ExitStack() as stack:
        stack.callback((primary := postgres.PostgresServer()).delete)
        stack.callback((standby := postgres.PostgresServer(follows=primary)).delete)
        valkey = stack.enter_context(Valkey(folder))
        replica = stack.enter_context(valkey.replica())
        metadata = standby.added_to(primary.create())
        yield ReplicatedStorage(
            primary, standby, valkey, replica, metadata, address(valkey.port, replica.port)
        )
