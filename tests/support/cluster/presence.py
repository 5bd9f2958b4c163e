"""One presence relay for runtimes in the test's process, as if messages took no time."""

import random
from collections.abc import Callable, Iterable

from hearth.core.cluster.presence.home import GRACE_S
from hearth.core.cluster.presence.records import Row
from hearth.core.cluster.presence.router import PresenceRouter
from hearth.net.gateway.connection import Gateway
from hearth.runtime.presence.uplink import PresenceUplink
from hearth.runtime.runtime import Runtime
from hearth.server.workers.partial_replicas import configure_leader, configure_worker

UPTIME_S = 1000.0


class SharedPresenceTable:
    """Stands in for the relays of all nodes."""

    def __init__(self) -> None:
        self.router = PresenceRouter(1, random.Random(0), lambda link, message: None)
        self.router.home.tick(UPTIME_S)
        self.table = self.router.home.table
        self.rows_sent = 0
        self._uplinks: dict[int, PresenceUplink] = {}
        self._sweeps: list[Callable[[], None]] = []
        self._requests = []
        self._is_pumping = False

    def connect(self, runtime: Runtime) -> PresenceUplink:
        """Connect a process of a single machine."""
        uplink = self._uplinks[runtime.presence.origin] = PresenceUplink(runtime)
        uplink.on_requests = self._pump
        self._sweeps += runtime.presence.sweep, uplink.sweep
        self.router.attach(runtime.presence.origin)
        self._pump()
        return uplink

    def add(
        self, runtime: Runtime, gateway: Gateway | None = None, *, is_partial: bool = True
    ) -> None:
        """Connect a cluster's leader, or a worker and its gateway."""
        uplink = self.connect(runtime)
        if runtime.is_leader:
            self._sweeps.append(configure_leader(runtime, uplink))
        elif gateway is not None and is_partial:
            self._sweeps.append(configure_worker(gateway, uplink))

    def sweep(self) -> None:
        """Run the periodic cleanup of every process."""
        for sweep in self._sweeps:
            sweep()

    def disconnect(self, runtime: Runtime) -> None:
        """Stop serving a process, but keep its rows."""
        if (uplink := self._uplinks.pop(runtime.presence.origin, None)) is None:
            return
        uplink.disconnect()
        self._requests = [sent for sent in self._requests if sent[0] != runtime.presence.origin]
        self.router.detach(runtime.presence.origin, GRACE_S)

    def expire(self, runtime: Runtime) -> None:
        """Remove the rows of a process, as its homes do some time after its crash."""
        self.disconnect(runtime)
        self.router.home.tick(UPTIME_S)
        self._pump()

    def _pump(self) -> None:
        if self._is_pumping:
            return
        self._is_pumping = True
        try:
            while self._step():
                pass
        finally:
            self._is_pumping = False

    def _step(self) -> bool:
        for origin, uplink in self._uplinks.items():
            while requests := uplink.take_requests():
                self.rows_sent += sum(type(request) is Row for request in requests)
                self._requests.append((origin, requests))
            if not self.rows_sent:  # Most tests have no session, and skip the empty responses.
                uplink._unanswered.clear()
        while self.rows_sent and self._requests:
            self.router.submit(*self._requests.pop(0))
        notices = self.router.flush()
        for origin, notice in notices.items():
            notice.people = self.router.home.count_people()
            self._uplinks[origin].receive(notice)
        return bool(notices)


def share_presence(runtimes: Iterable[Runtime]) -> SharedPresenceTable:
    """Give a cluster's runtimes one relay."""
    shared = SharedPresenceTable()
    for runtime in runtimes:
        shared.add(runtime)
    return shared
