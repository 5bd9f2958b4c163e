"""Measures a node's load, for `hearth cluster`, the console and the metrics."""

import hashlib
import time
from collections import deque
from collections.abc import Sequence

import msgspec

from hearth.config import Config
from hearth.core.cluster.status import NodeLoad
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.net.cluster.leader_discovery import DiscoveryServer
from hearth.runtime.periodic import run_periodically
from hearth.runtime.runtime import Runtime
from hearth.server.operator.statistics import count_in_voice
from hearth.server.operator.stored_settings import get_live_settings
from hearth.util.metrics import Metrics

SAMPLE_INTERVAL_S, SAMPLES = 2.0, 5
"""A leader's load is averaged over about ten seconds."""


class LoadReporter:
    """Reports this node's load to its peers."""

    def __init__(self, config: Config, workers: DiscoveryServer) -> None:
        self._config, self._workers = config, workers
        self._runtime: Runtime | None = None
        self._writes = self._messages = 0
        self._samples = deque([self._measure()], SAMPLES)

    def watch(self, runtime: Runtime, metrics: Metrics) -> None:
        """Include the load of this node's leader."""
        self._runtime = runtime
        runtime.before_batch_hooks.append(self._count)
        self._samples[0] = self._measure()
        sampling = run_periodically(
            "load", SAMPLE_INTERVAL_S, lambda: self._samples.append(self._measure())
        )
        runtime.tasks.start(sampling, name="load")
        metrics.register("hearth_cluster_partitions", "gauge", "Partitions that this node leads.",
                         lambda: len(runtime.partitions.epochs))  # fmt: skip
        metrics.register("hearth_cluster_writes_total", "counter",
                         "Message changes that this node's leader has stored.",
                         lambda: self._writes)  # fmt: skip
        metrics.register("hearth_cluster_leader_cpu_seconds_total", "counter",
                         "CPU time of this node's leader.", time.process_time)  # fmt: skip

    async def report(self, request: bytes) -> bytes:
        """Return the encoded `NodeLoad`."""
        cluster, workers = self._config.cluster, [*self._workers.loads.values()]
        lags = [worker.lag_s for worker in workers if worker.lag_s is not None]
        elapsed_s, cpu_s, writes = (
            last - first for first, last in zip(self._samples[0], self._measure(), strict=True)
        )
        runtime = self._runtime
        load = NodeLoad(
            cluster.roles,
            cluster.region,
            sessions=sum(worker.sessions for worker in workers),
            lag_s=round(max(lags), 4) if lags and len(lags) == len(workers) else None,
            counters=self._config.storage.counters is not None,
            rules=None if runtime is None else _settings_checksums(runtime),
            leader_cpu=0.0 if runtime is None else round(cpu_s / elapsed_s, 3),
            writes_per_s=round(writes / elapsed_s, 1),
            messages=self._messages,
            in_voice=0 if runtime is None else count_in_voice(runtime),
        )
        return msgspec.msgpack.encode(load)

    def _count(self, results: Sequence[tuple[LogEntry, Exception | None]]) -> None:
        for entry, error in results:
            if error is None:
                self._writes += 1
                self._messages += entry.kind is EntryKind.CREATE

    def _measure(self) -> tuple[float, float, int]:
        return time.monotonic(), time.process_time(), self._writes


def _settings_checksums(runtime: Runtime) -> tuple[str, str]:
    def checksum(*settings: object) -> str:
        return hashlib.sha256(msgspec.msgpack.encode(settings, enc_hook=str)).hexdigest()[:8]

    live = get_live_settings(runtime)
    config, media = live.config, live.config.media
    return (
        checksum(config.previews, config.outside, media.allowed_types, media.denied_types),
        checksum(live.initial.push, live.initial.outside),
    )
