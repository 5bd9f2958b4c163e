"""Pings a process's callers, and applies the machine's upload limit to its video.

Each media process publishes what its callers have in common. The first one that has a call runs the
estimator for all of them, and any other can continue from the shared state.
"""

import logging
import math
import random
from collections import deque
from collections.abc import Iterable, Sequence
from functools import lru_cache
from ipaddress import IPv6Address
from typing import Any
from zlib import crc32

from hearth.sfu.allocator import fair_shares
from hearth.sfu.room import Peer
from hearth.sfu.uplink.estimator import INITIAL_BITRATE, MIN_BITRATE, RateMeter, UplinkEstimator
from hearth.sfu.uplink.paths import Observation, PathMonitor, Probe, merge_observations
from hearth.sfu.upload import UploadPacer
from hearth.util.hosts import parse_ip
from hearth.util.shared_uplink import MediaReport, SharedUplink, is_lan_address

logger = logging.getLogger(__name__)

TRANSFER_SHARE = 0.2
"""Transfers get this much of a full uplink, and whatever video leaves."""

_PROVEN_SHARE = 0.02
"""Transfers keep this much of the proven rate, because a few bad links can mimic a full uplink."""

_FIRST_TRANSFER_BITRATE, _TRANSFER_STEP = 1e6, 1.25
"""Transfers exceed the highest rate so far only in steps: written bytes stay written."""

_IDLE_ROUND_S = 0.5
"""How often callers are pinged while there is only audio, to keep their baselines."""

_BUSY_S = 1.0
_SETTLE_S = 0.5
"""Running transfers pause at the start of a call, or the baselines would include their queue."""

_REFRESH_S = 0.25
_STATE_TTL_S = 1.0
"""A process that has crashed or has no calls left stops counting after this long."""

_LOSS_TTL_S = 1.5
_STALL_S, _LAG_TICKS = 0.015, 4
"""A stall of the event loop delays all pongs. Shorter lag does that only if it's constant."""


class UplinkControl:
    """The uplink as one media process sees it. Call `tick` about every 50 ms during calls."""

    def __init__(self, pacer: UploadPacer, randomness: random.Random) -> None:
        self.shared = SharedUplink()
        self.process_index = 0
        self.own_hosts: Sequence[str] = ()
        """The server's public addresses. Callers on its LAN can appear to come from there."""
        self.demand = 0.0
        """The bits/s that this process's remote viewers would use. Set by the caller."""
        self.video_limit = math.inf
        """This process's part of the limit, to plan its video with."""
        self._pacer = pacer
        self._random = randomness
        self._paths = PathMonitor(self._random)
        self._callers: dict[int, list[Peer]] = {}
        self._networks: dict[Peer, int] = {}
        self._estimator: UplinkEstimator | None = None
        self._video = RateMeter()
        self._transfers = RateMeter()
        self._refreshed_at = self._pinged_at = self._busy_at = self._excused_until = -math.inf
        self._settled_at = -math.inf
        self._transfer_ceiling = _FIRST_TRANSFER_BITRATE
        self._lags_s: deque[float] = deque(maxlen=_LAG_TICKS)

    @property
    def limit(self) -> float:
        """The machine's upload limit in bits/s as last found, or infinity."""
        return self.shared.state.limit or math.inf

    def on_pong(self, peer: Peer, token: int, now: float) -> None:
        """Record a caller's answer to a ping."""
        self._paths.on_pong(self._networks.get(peer, 0), token, now)

    def tick(self, peers: Iterable[Peer], lag_s: float, now: float) -> None:
        """Measure and adapt. `lag_s` is how late this call is."""
        if now - self._refreshed_at >= _REFRESH_S:
            self._refreshed_at = now
            self._refresh_callers(peers, now)
        self._lags_s.append(lag_s)
        lag_s = max(self._lags_s) if max(self._lags_s) > _STALL_S else min(self._lags_s)
        state = self.shared.state
        own = state.reports[self.process_index]
        _write_report(own, self._paths.observe(now, lag_s), self.demand, now)
        reports = {n: each for n, each in enumerate(state.reports) if now < each.expires_at}
        seen = merge_observations(map(_read_report, reports.values()))
        self._paths.set_shared(seen)
        state.video_bytes += self._pacer.take_sent_bytes()
        self._video.record(state.video_bytes, now)
        self._transfers.record(state.transfer_bytes, now)
        if self.process_index == min(reports):
            self._estimate(seen, sum(each.demand for each in reports.values()), now)
        else:
            self._estimator = None
        self._apply({index: each.demand for index, each in reports.items()}, now)
        if len(self._callers) > 1 or len(reports) > 1:
            self._ping(now)

    def reset(self, now: float) -> None:
        """Forget the callers after the last one has left. The limit stays for the next call."""
        self._refresh_callers((), now)
        self._pacer.set_pace(math.inf, now)
        self._estimator = None
        self.shared.state.reports[self.process_index].expires_at = now

    def _refresh_callers(self, peers: Iterable[Peer], now: float) -> None:
        own_networks = {_network_id(host) for host in self.own_hosts}
        may_be_lan: dict[int, bool] = {}
        losses: dict[int, float] = {}
        self._callers, self._networks = {}, {}
        for peer in peers:
            if peer.connection is None or not (host := peer.connection.remote_host):
                continue
            network = self._networks[peer] = _network_id(host)
            if network not in self._callers:
                may_be_lan[network] = network in own_networks or _is_lan(host)
            self._callers.setdefault(network, []).append(peer)
            loss, reported_at = peer.bandwidth.latest_loss
            if peer.bandwidth.rate and now - reported_at < _LOSS_TTL_S:
                losses[network] = min(loss, losses.get(network, 1.0))
        self._paths.set_networks(may_be_lan, losses)
        self._pacer.lan_peers = {
            peer for peer, network in self._networks.items() if self._paths.is_lan(network)
        }

    def _ping(self, now: float) -> None:
        if self._video.bitrate(0.1) + self._transfers.bitrate(0.1) > MIN_BITRATE / 2:
            self._busy_at = now
        is_idle = now - self._busy_at > _BUSY_S and not self._paths.is_warming_up
        if is_idle and now - self._pinged_at < _IDLE_ROUND_S:
            return
        self._pinged_at = now
        for network, token in self._paths.start_round(now):
            connection = self._random.choice(self._callers[network]).connection
            if connection is not None:
                connection.ping(token)

    def _estimate(self, seen: Observation, demand: float, now: float) -> None:
        state, earlier_limit = self.shared.state, self.limit
        if self._estimator is None:
            pace = state.pace or INITIAL_BITRATE
            self._estimator = UplinkEstimator(pace, earlier_limit, state.proven)
        estimator = self._estimator
        estimator.has_transfers = self._transfers.bitrate(0.5) > MIN_BITRATE / 2
        if seen.has_quorum and now >= state.expires_at:
            self._settled_at = now + _SETTLE_S
        sent_bytes = state.video_bytes + state.transfer_bytes
        estimator.update(
            seen if now >= self._settled_at else Observation(), sent_bytes, demand, now
        )
        if (estimator.limit == math.inf) != (earlier_limit == math.inf):
            logger.info("upload limit changed kbps=%.0f", estimator.limit / 1000)
        state.pace, state.limit, state.proven = estimator.pace, estimator.limit, estimator.proven
        state.excused_until = estimator.excused_until
        if not seen.has_quorum:
            return
        # The uplink may really have collapsed, and then its queue must be able to drain.
        floor = 0.0 if seen.shared_delay_s else _PROVEN_SHARE * estimator.proven
        state.transfer_bitrate = max(floor, self._plan_transfers(estimator, seen, demand, now))
        state.expires_at = now + _STATE_TTL_S

    def _plan_transfers(
        self, estimator: UplinkEstimator, seen: Observation, demand: float, now: float
    ) -> float:
        reserved = TRANSFER_SHARE * estimator.pace
        if now < self._settled_at:
            return min(reserved, MIN_BITRATE)
        if seen.shared_delay_s and not estimator.is_draining:
            # The delay is tolerated, but a proxy may only be sending what it has buffered.
            return min(reserved, self._transfer_ceiling) / 2
        video = self._video.bitrate(0.15)
        step = _TRANSFER_STEP * (video + self._transfers.bitrate(0.15))
        self._transfer_ceiling = max(self._transfer_ceiling, step)
        if now < estimator.excused_until:
            video = demand  # It has a backlog after congestion, so its recent rate says little.
        return min(self._transfer_ceiling, max(reserved, estimator.pace - video))

    def _apply(self, demands: dict[int, float], now: float) -> None:
        state = self.shared.state
        if now >= state.expires_at:
            self.video_limit = math.inf
            self._pacer.set_pace(math.inf, now)
            return
        pace = state.pace - min(TRANSFER_SHARE * state.pace, self._transfers.bitrate(0.15))
        self._pacer.set_pace(self._own_part(pace, demands), now)
        limit = state.limit - min(TRANSFER_SHARE * state.limit, self._transfers.bitrate(1.0))
        self.video_limit = self._own_part(limit, demands) if limit < math.inf else limit
        if state.excused_until > max(now, self._excused_until + _REFRESH_S):
            self._excused_until = state.excused_until
            for peer in self._networks.keys() - self._pacer.lan_peers:
                peer.bandwidth.excuse(state.excused_until)

    def _own_part(self, bitrate: float, demands: dict[int, float]) -> float:
        """Return this process's fair share. The spare rate goes to those that have video."""
        shares = dict(zip(demands, fair_shares([*demands.values()], bitrate), strict=True))
        others = sum(shares.values()) - shares[self.process_index]
        if not self.demand:
            return max(MIN_BITRATE, bitrate - others)
        spare = bitrate - sum(shares.values())
        return shares[self.process_index] + spare / sum(map(bool, demands.values()))


@lru_cache(4096)
def _network_id(host: str) -> int:
    """Return a number other than 0 for an IPv4 address, or for a customer's IPv6 prefix."""
    ip = parse_ip(host.removeprefix("::ffff:"))
    if isinstance(ip, IPv6Address):
        return crc32(ip.packed[:7]) or 1
    return crc32(ip.packed if ip else b"") or 1


_is_lan = lru_cache(4096)(is_lan_address)


def _write_report(report: MediaReport, seen: Observation, demand: float, now: float) -> None:
    report.demand, report.delay_s, report.loss = demand, seen.delay_s, seen.loss
    report.newest = seen.newest
    report.networks = tuple(seen.networks)
    report.delayed = tuple(seen.delayed)
    report.lossy = tuple(seen.lossy)
    report.expires_at = now + _STATE_TTL_S


def _read_report(report: MediaReport) -> Observation:
    def read(networks: Any) -> frozenset[int]:
        return frozenset(networks[:]) - {0}

    return Observation(
        read(report.networks),
        read(report.delayed),
        read(report.lossy),
        report.delay_s,
        report.loss,
        Probe(*report.newest),
    )
