"""A machine behind one router, with real `UplinkControl`s and traffic that is only a rate."""

import math
import random
from collections.abc import Callable
from heapq import heappop, heappush
from itertools import count
from typing import Any, cast

from hearth.sfu.bandwidth import BandwidthEstimator
from hearth.sfu.uplink.control import UplinkControl
from hearth.util.shared_uplink import SharedUplink

STEP_S, STEPS_PER_TICK = 0.01, 5
LATE_S = 0.06
"""Audio that queues for longer is late."""

_SOCKET_BITS = 6e6
"""What sockets and a proxy accept of a download. They send it whenever the router has room."""

_PLANNED_SHARE = 0.77
"""What a screen uses of its limit, after the margins of the allocator and of its budget."""


class Caller:
    """A peer and its connection. `extra_s` gives its own delay at a time, or infinity for loss."""

    def __init__(self, process: "Process", host: str, rtt_s: float) -> None:
        self.remote_host = host
        self.rtt_s = rtt_s
        self.extra_s: Callable[[float], float] = lambda _: 0.0
        self.loss = 0.0
        self.pings = 0
        self.connection = self
        self.bandwidth = BandwidthEstimator()
        self.process = process

    def ping(self, token: int) -> None:
        machine = self.process.machine
        self.pings += 1
        delay_s = self.rtt_s + self.extra_s(machine.now)
        if not self.remote_host.startswith("192.168."):
            delay_s += machine.queue_s + machine.foreign_delay_s
        heappush(machine.pongs, (machine.now + delay_s, next(machine.numbers), self, token))


class Process:
    """A media process, which is its own pacer. Its viewers want `demand` bits/s in all."""

    def __init__(self, machine: "Machine") -> None:
        self.machine = machine
        self.callers: list[Caller] = []
        self.demand = 0.0
        self.sent_bits = 0.0
        self.lan_peers: set[Caller] = set()
        self.control = UplinkControl(cast(Any, self), machine.random)
        self.control.shared = machine.shared
        self.control.process_index = len(machine.processes)
        self._pace = math.inf
        self._backlog_bits = self._unreported_bits = 0.0

    def set_pace(self, pace: float, now: float) -> None:
        self._pace = pace

    def take_sent_bytes(self) -> int:
        bits, self._unreported_bits = self._unreported_bits, 0.0
        return int(bits / 8)

    def send(self) -> float:
        """Return the bits of one step. A backlog of over a second is skipped."""
        bitrate = min(self.demand, _PLANNED_SHARE * self.control.video_limit)
        self._backlog_bits = min(bitrate, self._backlog_bits + bitrate * STEP_S)
        bits = min(self._backlog_bits, self._pace * STEP_S)
        self._backlog_bits -= bits
        self._unreported_bits += bits
        self.sent_bits += bits
        return bits


class Machine:
    """The processes, one download and the router. `run` returns the share of late audio."""

    def __init__(self, seed: int, capacity: float, max_queue_s: float = 0.3) -> None:
        self.random = random.Random(seed)
        self.capacity = capacity
        self.max_queue_s = max_queue_s
        self.foreign_delay_s = self.foreign_loss = self.lag_s = 0.0
        self.download_bitrate = self.downloaded_bits = 0.0
        self.shared = SharedUplink()
        self.processes: list[Process] = []
        self.now = 1000.0
        self.queue_s = 0.0
        self.pongs: list[tuple[float, int, Caller, int]] = []
        self.numbers = count(1)
        self.lowest_limit = math.inf
        self._offered_bits = self._dropped_bits = self._buffered_bits = 0.0

    @property
    def limit(self) -> float:
        return self.shared.state.limit or math.inf

    def add_process(self, callers: int) -> Process:
        """Start a process with callers in networks of their own."""
        process = Process(self)
        self.processes.append(process)
        for _ in range(callers):
            self.add_caller(process)
        return process

    def add_caller(self, process: Process, host: str = "", rtt_s: float = 0.0) -> Caller:
        number = next(self.numbers)
        host = host or f"203.0.{number // 250}.{number % 250}"
        caller = Caller(process, host, rtt_s or self.random.uniform(0.015, 0.08))
        caller.extra_s = lambda _: self.random.uniform(0, 0.003)
        process.callers.append(caller)
        return caller

    def run(self, seconds: float) -> float:
        steps, late = round(seconds / STEP_S), 0
        for step in range(steps):
            self.now += STEP_S
            while self.pongs and self.pongs[0][0] <= self.now:
                at, _, caller, token = heappop(self.pongs)
                caller.process.control.on_pong(cast(Any, caller), token, at)
            self._send()
            late += self.queue_s > LATE_S
            if step % 100 == 99:
                self._report_loss()
            for index, process in enumerate(self.processes):
                if (step - index) % STEPS_PER_TICK == 0 and process.callers:
                    process.control.demand = process.demand / _PLANNED_SHARE
                    process.control.tick(cast(Any, process.callers), self.lag_s, self.now)
            self.lowest_limit = min(self.lowest_limit, self.limit)
        return late / steps

    def _send(self) -> None:
        download_bits = min(self.download_bitrate, self.shared.transfer_bitrate(self.now)) * STEP_S
        download_bits = min(download_bits, _SOCKET_BITS - self._buffered_bits)
        if self.shared.transfer_bitrate(self.now) < math.inf:
            self.shared.count_transfer(int(download_bits / 8))
        self._buffered_bits += download_bits
        bits = sum(process.send() for process in self.processes)
        room_bits = (self.max_queue_s - self.queue_s + STEP_S) * self.capacity - bits
        download_bits = max(0.0, min(self._buffered_bits, room_bits))
        self._buffered_bits -= download_bits
        self.downloaded_bits += download_bits
        bits += download_bits
        queue_s = max(0.0, self.queue_s + bits / self.capacity - STEP_S)
        self.queue_s = min(queue_s, self.max_queue_s)
        self._offered_bits += bits
        self._dropped_bits += (queue_s - self.queue_s) * self.capacity

    def _report_loss(self) -> None:
        loss = self._dropped_bits / max(1.0, self._offered_bits) + self.foreign_loss
        self._offered_bits = self._dropped_bits = 0.0
        for process in self.processes:
            for caller in process.callers:
                caller.bandwidth.rate = process.demand
                caller.bandwidth.latest_loss = min(1.0, loss + caller.loss), self.now
