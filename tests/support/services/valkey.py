"""A real Valkey for tests, or Redis if there is none. `HEARTH_TEST_VALKEY` can name the program."""

import os
import shutil
import subprocess
import time
from collections.abc import Generator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, Self

from tests.support.harness import POLL_INTERVAL_S, reserve_port
from tests.support.requirements import missing, slow_only

PASSWORD = "se/cr@t"


def require_server() -> str:
    """Return the path of the program, or skip the test."""
    usual = shutil.which("valkey-server") or "redis-server"
    return shutil.which(os.environ.get("HEARTH_TEST_VALKEY", usual)) or missing("Valkey or Redis")


class Valkey:
    """A server with a password, which keeps nothing on disk. It runs during a `with` block."""

    def __init__(self, folder: Path, *options: str | int | Path) -> None:
        slow_only("Valkey")
        self.port = reserve_port()
        self._folder = folder / f"valkey-{self.port}"
        self._folder.mkdir()
        self.log = self._folder / "log"
        self._command = [
            require_server(), "--bind", "127.0.0.1", "--port", str(self.port),
            "--save", "", "--requirepass", PASSWORD, "--masterauth", PASSWORD,
            "--repl-diskless-sync-delay", "0", *map(str, options),
        ]  # fmt: skip

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *error: object) -> None:
        self.kill()

    def start(self) -> None:
        """Start the server, and wait until it accepts connections."""
        with self.log.open("wb") as file:
            self.process = subprocess.Popen(self._command, cwd=self._folder, stdout=file)
        while "Ready to accept" not in self.log.read_text():
            assert self.process.poll() is None, self.log.read_text()
            time.sleep(POLL_INTERVAL_S)

    def kill(self) -> None:
        """End the server at once."""
        self.process.kill()
        self.process.wait()

    def replica(self) -> "Valkey":
        """Return a server that follows this one once it runs."""
        return Valkey(self._folder, "--replicaof", "127.0.0.1", self.port)

    def ask(self, *command: str | bytes | int) -> Any:
        """Return the answer to a command. The driver waits while a replica loads its data."""
        import redis

        with redis.Redis("127.0.0.1", self.port, password=PASSWORD) as client:
            return client.execute_command(*command)

    def keys(self, group: str) -> list[bytes]:
        """Return the keys of all values of a group."""
        return self.ask("KEYS", f"hearth:*:{group}:*")


@contextmanager
def three_shards(folder: Path) -> Generator[list[Valkey]]:
    """Run three primaries in cluster mode, each with a third of the slots."""
    with ExitStack() as stack:
        shards: list[Valkey] = []
        for number in range(3):
            bus_port = reserve_port()
            options = "--cluster-enabled", "yes", "--cluster-port", bus_port
            shard = stack.enter_context(Valkey(folder, *options))
            first, end = 16384 * number // 3, 16384 * (number + 1) // 3
            shard.ask("CLUSTER", "SET-CONFIG-EPOCH", number + 1)
            shard.ask("CLUSTER", "ADDSLOTSRANGE", first, end - 1)
            for other in shards:
                other.ask("CLUSTER", "MEET", "127.0.0.1", shard.port, bus_port)
            shards.append(shard)
        while not all("cluster_state:ok" in str(each.ask("CLUSTER", "INFO")) for each in shards):
            time.sleep(0.2)
        yield shards


def address(*ports: int, scheme: str = "valkey") -> str:
    """Return the setting `counters` for servers on these ports."""
    return f"{scheme}://:se%2Fcr%40t@" + ",".join(f"127.0.0.1:{port}" for port in ports)
