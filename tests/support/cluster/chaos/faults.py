"""The faults. A kind is `ACTION-TARGET`, and `+` starts one during another."""

import asyncio
import signal
from collections.abc import Sequence
from contextlib import AsyncExitStack
from itertools import product
from random import Random

from hearth.core.cluster.partitions import COORDINATOR_PARTITION
from tests.support.cluster.chaos.deployment import Deployment
from tests.support.cluster.chaos.machines import Machine, send_signal

RELOAD_TIMEOUT_S = 120

VERDICT_S = 25
"""The time in which one end of a broken link leaves."""

_PROCESSES = "leader", "worker", "helper", "supervisor"
_LOCAL_ACTIONS = "cut", "skew", "reload", "pause"
_ENGINES = "postgres", "valkey", "cassandra", "s3"

CUTS_WITH_RESTART = (
    "reload-node+cut-peer",
    "reload-peer+cut-peers",
    "cut-peers+pause-peer",  # A slow reload, during which the wrong one of two leaders stays.
)
"""These can need a second verdict on who leaves, which takes as long as the first."""

KINDS = (
    *(f"kill-{target}" for target in ("node", "nodes", *_PROCESSES, *_ENGINES, "standby")),
    *(f"freeze-{target}" for target in ("node", "nodes", *_PROCESSES, *_ENGINES, "standby")),
    *(f"restart-{target}" for target in ("node", "leader", "worker", *_ENGINES)),
    *(f"cut-{target}" for target in ("peer", "peers", "everything", *_ENGINES)),
    *(f"isolate-{target}" for target in (*_ENGINES, "standby")),
    *(f"skew-{target}" for target in ("node", "postgres", "valkey", "cassandra")),
    *(f"freeze-{target}+kill-leader" for target in _ENGINES),
    "skew-node+kill-leader",
    "reload-node",
    *CUTS_WITH_RESTART,
    "promote-postgres",
    "promote-valkey",
    "kill-node+promote-postgres",
    "kill-node+promote-valkey",
    "cut-everything+kill-node",  # A power failure, which leaves connections half open.
)


class Fault:
    """One round's fault, which ends when `undo` closes."""

    def __init__(self, deployment: Deployment, rng: Random, undo: AsyncExitStack) -> None:
        self._network, self._engines = deployment.network, deployment.engines
        self._deployment = deployment
        self._rng, self._undo = rng, undo
        self._node, *self._peers = rng.sample(deployment.nodes, len(deployment.nodes))
        self.details: list[str] = []
        self.is_local = deployment.is_cluster
        """Whether the other nodes have all that they need."""

    async def inject(self, kind: str) -> None:
        if "pause" in kind:  # Only the oldest leader wins a tie.
            name = (await self._deployment.leaders())[COORDINATOR_PARTITION]
            nodes = sorted([self._node, *self._peers], key=lambda node: node.name != name)
            self._node, *self._peers = nodes
        for step in kind.split("+"):
            if self.details:
                await asyncio.sleep(self._rng.random())
            action, target = step.split("-")
            self.is_local &= action in _LOCAL_ACTIONS or target in ("node", *_PROCESSES)
            await getattr(self, f"_{action}")(target)

    async def _kill(self, target: str) -> None:
        if target in _PROCESSES:
            self._signal(target, signal.SIGKILL)
            return
        machines = self._pick(target)
        for machine in machines:
            self._undo.push_async_callback(machine.start)
        await asyncio.gather(*(machine.kill() for machine in machines))

    async def _freeze(self, target: str) -> None:
        self._undo.callback(send_signal, self._signal(target, signal.SIGSTOP), signal.SIGCONT)

    async def _restart(self, target: str) -> None:
        if target in _PROCESSES:
            self._signal(target, signal.SIGTERM)
            return
        for machine in self._pick(target):
            self._undo.push_async_callback(machine.start)
            await machine.stop()

    async def _pause(self, target: str) -> None:
        [machine] = self._pick(target)
        await machine.stop()
        await asyncio.sleep(VERDICT_S)
        await machine.start()

    async def _reload(self, target: str) -> None:
        """Reload a node. It looks healthy during its dry run, so wait for the end."""
        node = self._peers[0] if target == "peer" else self._node
        self.details.append(node.name)

        def count_reloads() -> int:
            log = node.log.read_text()
            # A simultaneous fault, such as a wrong clock, can fail the dry run.
            return log.count("workers replaced") + log.count("workers not replaced reason=")

        async def finish(earlier: int) -> None:
            async with asyncio.timeout(RELOAD_TIMEOUT_S):
                while count_reloads() == earlier:  # noqa: ASYNC110
                    await asyncio.sleep(0.2)

        self._undo.push_async_callback(finish, count_reloads())
        send_signal(node.processes("supervisor"), signal.SIGHUP)

    async def _cut(self, target: str) -> None:
        """Cut one node from all servers of the target, or sometimes from just one."""
        others = self._machines(target)
        if target == "peer" or (target in _ENGINES and self._rng.random() < 0.3):
            others = self._rng.sample(others, 1)
        self._drop(self._pick("node"), others)

    async def _isolate(self, target: str) -> None:
        self._drop(self._pick(target), self._network.machines)

    async def _skew(self, target: str) -> None:
        [machine], offset_s = self._pick(target), self._rng.choice([-120, -20, -5, 5, 20, 120])
        self.details.append(f"{offset_s:+}s")
        machine.set_clock(offset_s)
        self._undo.callback(machine.set_clock, 0)

    async def _promote(self, target: str) -> None:
        """Replace a primary that has died or hangs. It returns as the replica."""
        engines, number = self._engines, self._rng.choice([signal.SIGKILL, signal.SIGSTOP])
        old = self._machines(target)[0]
        self.details += old.name, number.name
        send_signal(old.pids(), number)
        await asyncio.sleep(self._rng.random())
        if target == "postgres":
            engines.postgres.reverse()
            await engines.postgres[0].query("SELECT pg_promote()")
            self._undo.push_async_callback(engines.postgres[1].follow, engines.postgres[0])
        else:
            await engines.valkey[-1].promote()
            self._undo.push_async_callback(engines.valkey[0].follow, engines.valkey[-1])
            self._undo.push_async_callback(old.start)
            self._undo.callback(send_signal, old.pids(), signal.SIGCONT)

    def _drop(self, near: Sequence[Machine], far: Sequence[Machine]) -> None:
        outbound, inbound = [*product(near, far)], [*product(far, near)]
        directions = {"->": outbound, "<-": inbound, "<->": outbound + inbound}
        arrow = self._rng.choice([*directions])
        names = "all" if far is self._network.machines else ",".join(each.name for each in far)
        self.details += arrow, names
        self._undo.enter_context(self._network.dropping(directions[arrow]))

    def _signal(self, target: str, number: signal.Signals) -> list[int]:
        pids = [pid for machine in self._pick(target) for pid in machine.pids()]
        if target in _PROCESSES:
            pids = self._node.processes(target)
            pids = self._rng.sample(pids, 1) if target == "worker" else pids
            self.details.append(f"pids={pids}")
            if pids == self._node.processes("supervisor"):  # systemd restarts only this one.
                self._undo.push_async_callback(self._node.start)
                if number is signal.SIGTERM:
                    self._undo.push_async_callback(self._node.stop)
        send_signal(pids, number)
        return pids

    def _pick(self, target: str) -> Sequence[Machine]:
        machines = self._machines(target)
        picked = machines if target == "nodes" else self._rng.sample(machines, 1)
        self.details += (machine.name for machine in picked)
        return picked

    def _machines(self, target: str) -> Sequence[Machine]:
        engines = self._engines
        return {
            **{name: [self._node] for name in ("node", *_PROCESSES)},
            "nodes": [self._node, *self._peers],
            "peer": self._peers,
            "peers": self._peers,
            "everything": self._network.machines,
            "postgres": engines.postgres[:1],
            "standby": engines.postgres[1:],
            "valkey": engines.valkey[:-1],
            "cassandra": engines.cassandra,
            "s3": [engines.s3],
        }[target]
