"""Process metrics in the Prometheus text format.

Counting a message must be nearly free, so it only increments an int. Other values are read at
scrape time. Labels never identify a user or a message.
"""

import logging
import os
from bisect import bisect_left
from collections.abc import Callable, Iterable, Mapping, Sequence
from operator import add
from typing import Literal

LATENCY_BUCKETS = (0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0)
SIZE_BUCKETS = (1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024)

CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"


class Histogram:
    """Counts the values at or below each of `bounds`."""

    __slots__ = ("bounds", "counts", "total")

    def __init__(self, bounds: Sequence[float]) -> None:
        self.bounds = bounds
        self.counts = [0] * (len(bounds) + 1)
        self.total = 0.0

    def observe(self, value: float) -> None:
        """Count one value."""
        self.counts[bisect_left(self.bounds, value)] += 1
        self.total += value

    def lines(self, name: str, labels: str = "") -> Iterable[str]:
        """Yield the samples. `labels` are text such as `a="b"`."""
        comma = "," if labels else ""
        sum_labels = f"{{{labels}}}" if labels else ""
        count = 0
        for bound, bucket_count in zip(
            (*map(_format_number, self.bounds), "+Inf"), self.counts, strict=True
        ):
            count += bucket_count
            yield f'{name}_bucket{{{labels}{comma}le="{bound}"}} {count}'
        yield f"{name}_sum{sum_labels} {_format_number(self.total)}"
        yield f"{name}_count{sum_labels} {count}"


class _OperationStats:
    """The requests of one operation."""

    __slots__ = ("seconds", "statuses")

    def __init__(self) -> None:
        self.statuses: dict[int, int] = {}
        self.seconds = Histogram(LATENCY_BUCKETS)


class Metrics:
    """All metrics of one process."""

    def __init__(self) -> None:
        self.commits = Histogram(SIZE_BUCKETS)
        self._operations: dict[str, _OperationStats] = {}
        self._collectors: list[tuple[str, str, str, Callable[[], float]]] = []
        self._labeled_collectors: list[tuple[str, str, str, Callable[[], Mapping[str, float]]]] = []

    def record_request(self, operation: str, status: int, seconds: float) -> None:
        """Count a finished request."""
        stats = self._operations.get(operation)
        if stats is None:
            stats = self._operations[operation] = _OperationStats()
        statuses = stats.statuses
        statuses[status] = statuses.get(status, 0) + 1
        stats.seconds.observe(seconds)

    def register(
        self, name: str, kind: Literal["gauge", "counter"], text: str, value: Callable[[], float]
    ) -> None:
        """Register a metric that calls `value` on each scrape. `text` is its help text."""
        self._collectors.append((name, kind, text, value))

    def register_labeled(
        self,
        name: str,
        kind: Literal["gauge", "counter"],
        text: str,
        values: Callable[[], Mapping[str, float]],
    ) -> None:
        """Register a metric with one value per label set, such as `process="0"`."""
        self._labeled_collectors.append((name, kind, text, values))

    def render(self) -> str:
        """Render all metrics in the Prometheus text format."""
        lines: list[str] = []
        for name, kind, text, value in self._collectors:
            lines += [*_header(name, kind, text), f"{name} {_format_number(value())}"]
        for name, kind, text, values in self._labeled_collectors:
            lines += _header(name, kind, text)
            lines += [
                f"{name}{{{labels}}} {_format_number(sample)}"
                for labels, sample in values().items()
            ]
        name = "hearth_commit_messages"
        lines += _header(name, "histogram", "Entries per message log commit.")
        lines += self.commits.lines(name)
        operations = sorted(self._operations.items())
        name = "hearth_requests_total"
        lines += _header(name, "counter", "Requests by operation and status.")
        for operation, stats in operations:
            for status, count in sorted(stats.statuses.items()):
                lines.append(f'{name}{{operation="{operation}",status="{status}"}} {count}')
        name = "hearth_request_seconds"
        lines += _header(name, "histogram", "Request latency, from headers to response.")
        for operation, stats in operations:
            lines += stats.seconds.lines(name, f'operation="{operation}"')
        return "\n".join(lines) + "\n"


_MERGE_FUNCTIONS: Mapping[str, Callable[[float, float], float]] = {
    "hearth_cluster_clock_offset_seconds": lambda a, b: max(a, b, key=abs),
    "hearth_cluster_engine_round_trip_seconds": max,
    "hearth_cluster_epoch": max,
    "hearth_cluster_lag_seconds": max,
    "hearth_cluster_linked": min,
    "hearth_cluster_broken_links": max,
    "hearth_cluster_mtu_links": max,
    "hearth_cluster_node_fault": max,
    "hearth_cluster_owner": max,
    "hearth_cluster_stepped_down": max,
    "hearth_homes": max,
    "hearth_loop_lag_minute_seconds": max,
    "hearth_loop_lag_seconds": max,
    "hearth_ready": min,
    "hearth_worker_crashes_total": max,
}
"""Metrics that are not summed across processes."""


def merge_metrics(texts: Sequence[str]) -> str:
    """Merge the reports of several processes."""
    families: dict[str, dict[str, float]] = {}
    heads: dict[str, list[str]] = {}
    for text in texts:
        family = ""
        for line in text.splitlines():
            if line.startswith("# "):
                family = line.split(" ", 3)[2]
                if line not in heads.setdefault(family, []):
                    heads[family].append(line)
                continue
            name, _, value = line.rpartition(" ")
            values, number = families.setdefault(family, {}), float(value)
            combine = _MERGE_FUNCTIONS.get(family, add)
            values[name] = combine(values[name], number) if name in values else number
    lines: list[str] = []
    for family, head in heads.items():
        lines += head
        lines += [
            f"{name} {_format_number(value)}" for name, value in families.get(family, {}).items()
        ]
    return "\n".join(lines) + "\n"


class ErrorCounter(logging.Handler):
    """Counts the errors in the log."""

    def __init__(self) -> None:
        super().__init__(logging.ERROR)
        self.count = 0

    def emit(self, record: logging.LogRecord) -> None:
        """Count an error."""
        self.count += 1


def resident_bytes() -> int:
    """Return this process's resident memory, or 0 if unavailable."""
    try:
        with open("/proc/self/statm", "rb") as file:
            return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")
    except OSError:
        return 0


def _header(name: str, kind: str, text: str) -> list[str]:
    return [f"# HELP {name} {text}", f"# TYPE {name} {kind}"]


def _format_number(value: float) -> str:
    return str(int(value)) if value == int(value) else repr(round(value, 6))
