"""Registers the gauges and counters behind /metrics."""

import logging
import time
from collections.abc import Callable
from functools import partial
from typing import Literal

from hearth.core.messages.log import LogHealth
from hearth.net.gateway.connection import Gateway
from hearth.net.rest.app import HttpApp
from hearth.net.rest.http_server import HttpServer
from hearth.net.voice.gateway import VoiceGateway
from hearth.runtime.runtime import Runtime
from hearth.server.storage.outages import OutageMonitor
from hearth.server.workers.supervisor import Worker
from hearth.store.metadata import SqlMetadataStore
from hearth.util.loop_lag import LoopLagMonitor
from hearth.util.metrics import ErrorCounter, Metrics, resident_bytes


def register_worker_metrics(
    metrics: Metrics, runtime: Runtime, gateway: Gateway, server: HttpServer, worker: Worker | None
) -> None:
    """Register this process's session, connection and memory metrics."""
    errors, lag = ErrorCounter(), LoopLagMonitor()
    logging.getLogger().addHandler(errors)

    gauge = partial(_register, metrics, "gauge")
    counter = partial(_register, metrics, "counter")
    gauge("hearth_workers", "Processes that serve clients.",
          lambda: int(worker is None or bool(worker.sockets)))  # fmt: skip
    counter("hearth_worker_crashes_total", "Processes that exited with an error and were replaced.",
            lambda: 0 if worker is None else worker.crashes[0])  # fmt: skip
    gauge("hearth_sessions", "Gateway sessions, including disconnected ones that can be resumed.",
          lambda: len(gateway.sessions))  # fmt: skip
    gauge("hearth_gateway_connections", "Open gateway connections.",
          lambda: len(gateway.connections))  # fmt: skip
    counter("hearth_events_total", "Events sent to gateway sessions.", gateway.event_count)
    gauge("hearth_http_connections", "Open HTTP connections.", lambda: len(server.clients()))
    counter("hearth_connections_refused_total",
            "Connections refused because their address had too many.",
            lambda: server.rejected)  # fmt: skip
    counter("hearth_connections_slow_total", "Connections closed because they were too slow.",
            lambda: server.slow)  # fmt: skip
    gauge("hearth_homes", "Guilds, DMs and users in memory.",
          lambda: len(runtime.aggregates))  # fmt: skip
    counter("hearth_errors_total", "Errors in the log of this process.", lambda: errors.count)
    gauge("hearth_resident_bytes", "Resident memory of this process.", resident_bytes)
    gauge("hearth_loop_lag_seconds", "Maximum event loop lag in the last ten seconds.",
          lambda: lag.worst_s)  # fmt: skip
    gauge("hearth_loop_lag_minute_seconds", "Maximum event loop lag in the last minute.",
          lambda: lag.worst_of_minute_s)  # fmt: skip
    gauge("hearth_overloaded", "Processes that are shedding load.",
          lambda: int(runtime.shedder.is_overloaded))  # fmt: skip
    metrics.register_labeled(
        "hearth_shed_total", "counter",
        "Typing indicators dropped, presences delayed and requests refused because of overload.",
        lambda: {f'kind="{kind}"': count for kind, count in runtime.shedder.shed.items()},
    )  # fmt: skip
    counter("hearth_processor_seconds_total", "CPU time of this process.", time.process_time)


def register_store_metrics(
    metrics: Metrics, runtime: Runtime, rest: HttpApp, outages: OutageMonitor
) -> None:
    """Register the storage metrics, which only the leader has."""
    log = runtime.log
    metadata = runtime.metadata
    assert isinstance(log, LogHealth)
    assert isinstance(metadata, SqlMetadataStore)
    gauge = partial(_register, metrics, "gauge")
    gauge("hearth_log_queue", "Message changes waiting to be written to disk.",
          log.queue_length)  # fmt: skip
    gauge("hearth_search_lag", "Seconds by which the search index is behind.",
          lambda: runtime.search.lag_s(runtime.clock.now()))  # fmt: skip
    gauge("hearth_outbox_age_seconds", "Age of the oldest unfinished step of a change.",
          lambda: runtime.outbox.oldest_age_s(runtime.clock.now()))  # fmt: skip
    register_readiness(
        metrics, lambda: not (rest.closing or log.rejection_reason() or outages.reasons())
    )
    metrics.register_labeled(
        "hearth_storage_away", "gauge",
        "1 if the database or the cluster with this data could not be reached at its last use.",
        lambda: {'data="messages"': int(log.is_upstream_unavailable()),
                 'data="metadata"': int(metadata.is_unavailable()
                                        or "database away" in outages.reasons())},
    )  # fmt: skip
    if runtime.has_peers:
        metrics.register_labeled(
            "hearth_cluster_jobs_total", "counter",
            "Searches, link previews and push notifications that this leader has handled.",
            lambda: {f'job="{name}"': count for name, count in runtime.jobs.completed.items()},
        )  # fmt: skip
    gauge("hearth_alerts", "Active operator alerts.",
          lambda: len(runtime.alerts.active()))  # fmt: skip
    gauge("hearth_damaged", "Damaged messages and files that were found.",
          lambda: len(log.damaged()) + len(runtime.blobs.damaged()))  # fmt: skip


def register_readiness(metrics: Metrics, is_ready: Callable[[], bool]) -> None:
    """Register `hearth_ready`. A machine reports the lowest value of its processes."""
    text = "1 if /readyz reports that the server is ready."
    metrics.register("hearth_ready", "gauge", text, lambda: int(is_ready()))


def register_voice_metrics(metrics: Metrics, voice: VoiceGateway) -> None:
    """Register the voice metrics, labeled by process. `main` is the server process."""
    metrics.register("hearth_voice_sessions", "gauge", "Users and bots connected to voice.",
                 lambda: len(voice.participants))  # fmt: skip

    def each(name: str, kind: Literal["gauge", "counter"], text: str, field: str) -> None:
        metrics.register_labeled(name, kind, text, lambda: {
            f'process="{health.process}"': getattr(health, field) for health in voice.health()
        })  # fmt: skip

    each("hearth_voice_rooms", "gauge", "Voice channels in use.", "rooms")
    each("hearth_voice_peers", "gauge", "Media connections in these channels.", "peers")
    each("hearth_voice_lag_seconds", "gauge",
         "Maximum event loop lag of the process in the last ten seconds.", "lag_s")  # fmt: skip
    each("hearth_voice_resident_bytes", "gauge", "Resident memory of the process.",
         "resident_bytes")  # fmt: skip
    each("hearth_voice_drops_total", "counter",
         "Datagrams that the media socket failed to send or receive.", "drops")  # fmt: skip
    each("hearth_voice_video_bits_per_second", "gauge", "Video sent to all viewers.",
         "video_bitrate")  # fmt: skip
    each("hearth_voice_capped_viewers", "gauge",
         "Viewers who get less video because of a server limit.", "capped_viewers")  # fmt: skip
    each("hearth_voice_upload_limit_bits_per_second", "gauge",
         "The machine's upload limit as last found, or 0 if there is none.",
         "upload_limit")  # fmt: skip
    each("hearth_voice_restarts_total", "counter", "Restarts of the process after it died.",
         "restarts")  # fmt: skip


def _register(
    metrics: Metrics,
    kind: Literal["gauge", "counter"],
    name: str,
    text: str,
    value: Callable[[], float],
) -> None:
    metrics.register(name, kind, text, value)
