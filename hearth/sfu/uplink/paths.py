"""Measures the delay and loss that the paths to all callers have in common. Sans-I/O.

A path leads to one network, however many callers are in it. A queue at the server's router delays
every path, so the smallest delay is an upper bound for it. One healthy path therefore outvotes any
number of bad ones, and a caller can make its own path look worse, but never better.
"""

import math
import random
from collections import deque
from collections.abc import Iterable, Mapping
from typing import NamedTuple

QUEUE_THRESHOLD_S = 0.01
"""Less delay is no queue. A router with a short queue never shows much more."""

LOSS_THRESHOLD = 0.04

PINGS_PER_ROUND, PINGS_PER_SURVEY = 3, 32
"""A survey is one larger round. It looks for a healthy path when all others are delayed."""

_SURVEY_INTERVAL_S = 1.0

_LAN_RTT_S = 0.008
"""A private address that is farther away belongs to a VPN or a relay."""

_SAMPLE_TTL_S = 0.1
"""A delay must last this long to count, because a pong is remembered for as long."""

_PING_TIMEOUT_S = 2.0
_BASE_RTT_PERIOD_S = 30.0
"""The shortest round trip is remembered for one to two periods, because the route may change."""

_NOISE_GAIN, _NOISE_MARGIN = 1 / 16, 3.0
_WARM_UP_PONGS, _WARM_UP_PINGS = 3, 60
"""A baseline takes this many pongs. The server stops hurrying after this many pings."""


class Probe(NamedTuple):
    """The queue that one ping met."""

    delay_s: float = math.inf
    sent_at: float = 0.0


class Observation(NamedTuple):
    """The delay and loss that some paths share. Each set is a sample of the networks' IDs."""

    networks: frozenset[int] = frozenset()
    """The remote networks that answer pings."""
    delayed: frozenset[int] = frozenset()
    """Those whose delay is more than their usual jitter."""
    lossy: frozenset[int] = frozenset()
    """Those that lose video."""
    delay_s: float = math.inf
    """The smallest queuing delay, or infinity without a recent ping."""
    loss: float = math.inf
    """The smallest share of lost video, or infinity without a recent report."""
    newest: Probe = Probe()
    """The least delayed of the paths' newest pings. It's earlier, but less sure than `delay_s`."""

    @property
    def has_quorum(self) -> bool:
        """Whether the server's link can be told from a caller's."""
        return len(self.networks) >= 2

    @property
    def shared_delay_s(self) -> float:
        """The queuing delay that is the server's."""
        is_shared = len(self.delayed) >= 2 and self.delay_s > QUEUE_THRESHOLD_S
        return self.delay_s if is_shared else 0.0

    @property
    def shared_loss(self) -> float:
        """The loss that is the server's. Callers without video can't object, so it takes three."""
        is_shared = len(self.lossy) >= max(2, min(3, len(self.networks)))
        return self.loss if is_shared else 0.0


def merge_observations(observations: Iterable[Observation]) -> Observation:
    """Return what the paths of several processes have in common."""
    merged = Observation()
    for each in observations:
        merged = Observation(
            merged.networks | each.networks,
            merged.delayed | each.delayed,
            merged.lossy | each.lossy,
            min(merged.delay_s, each.delay_s),
            min(merged.loss, each.loss),
            min(merged.newest, each.newest),
        )
    return merged


class _Path:
    """The round trips to one network."""

    def __init__(self, may_be_lan: bool) -> None:
        self.may_be_lan = may_be_lan
        self.pings = self.pongs = 0
        self.pending: dict[int, float] = {}
        """Token → the send time of each ping since the newest answered one, oldest first."""
        self.noise_s = 0.0
        """The average delay that the other paths didn't share."""
        self.unsteadiness = 0.0
        """The share of its recent pings that were lost, or delayed on their own."""
        self.base_rtt_s = math.inf
        self._period_rtt_s = math.inf
        self._period_ends = -math.inf
        self._samples: deque[tuple[float, float]] = deque(maxlen=4)
        """The arrival time and the round trip of the latest pongs."""

    @property
    def is_lan(self) -> bool:
        return self.may_be_lan and self.base_rtt_s < _LAN_RTT_S

    def waiting_s(self, now: float) -> float:
        return now - next(iter(self.pending.values()), now)

    def add_sample(self, rtt_s: float, now: float) -> None:
        if now >= self._period_ends:
            self._period_ends = now + _BASE_RTT_PERIOD_S
            self.base_rtt_s = self._period_rtt_s
            self._period_rtt_s = math.inf
        self._period_rtt_s = min(self._period_rtt_s, rtt_s)
        self.base_rtt_s = min(self.base_rtt_s, rtt_s)
        self._samples.append((now, rtt_s))
        self.pongs += 1

    def delay_s(self, now: float) -> float | None:
        """Return its queuing delay, or None if that is unknown."""
        recent = [rtt_s for at, rtt_s in self._samples if now - at <= _SAMPLE_TTL_S]
        if recent:
            return min(recent) - self.base_rtt_s
        # A queue that grows fast holds back the pongs that would reveal it.
        overdue_s = self.waiting_s(now) - self.base_rtt_s
        return overdue_s if overdue_s > QUEUE_THRESHOLD_S else None

    def newest_probe(self, now: float) -> Probe:
        at, rtt_s = self._samples[-1]
        answered = Probe(rtt_s - self.base_rtt_s, at - rtt_s)
        waiting_s = self.waiting_s(now)
        return max(answered, Probe(waiting_s - self.base_rtt_s, now - waiting_s))


class PathMonitor:
    """The paths of one process. The work per round doesn't grow with their number."""

    def __init__(self, randomness: random.Random) -> None:
        self._random = randomness
        self._paths: dict[int, _Path] = {}
        self._turns: deque[int] = deque()
        self._pinged: dict[int, float] = {}
        """Network → when it was last pinged, if that was recently."""
        self._healthy: int | None = None
        """The steadiest network without delay. It's in every round, to outvote the bad ones."""
        self._shared_delay_s = 0.0
        self._is_survey_due = False
        self._surveyed_at = -math.inf
        self._losses: Mapping[int, float] = {}

    def set_networks(self, networks: Mapping[int, bool], losses: Mapping[int, float]) -> None:
        """Set each network with whether it may be the server's own, and the reported losses."""
        for network in self._paths.keys() - networks.keys():
            del self._paths[network]
            self._pinged.pop(network, None)
        if self._healthy not in networks:
            self._healthy = None  # If it returns, its path starts without round trips.
        added = [network for network in networks if network not in self._paths]
        self._random.shuffle(added)
        self._paths |= {network: _Path(networks[network]) for network in added}
        known = (network for network in self._turns if network in networks)
        self._turns = deque((*added, *known))
        remote = [(loss, network) for network, loss in losses.items() if not self.is_lan(network)]
        self._losses = {network: loss for loss, network in sorted(remote)[:3]}

    def is_lan(self, network: int) -> bool:
        """Return whether a network is reached without the uplink."""
        return self._paths[network].is_lan

    @property
    def is_warming_up(self) -> bool:
        """Whether a path that was just pinged needs more round trips for its baseline."""
        paths = (self._paths[network] for network in self._pinged)
        return any(path.pongs < _WARM_UP_PONGS and path.pings < _WARM_UP_PINGS for path in paths)

    def start_round(self, now: float) -> list[tuple[int, int]]:
        """Return the networks to ping now, each with a token that its pong must echo."""
        size = PINGS_PER_ROUND
        if self._is_survey_due and now - self._surveyed_at >= _SURVEY_INTERVAL_S:
            size = PINGS_PER_SURVEY
            self._surveyed_at = now
        chosen = [] if self._healthy is None else [self._healthy]
        for _ in range(len(self._turns)):
            if len(chosen) == size:
                break
            network = self._turns.popleft()
            if not self.is_lan(network):
                self._turns.append(network)
                if network not in chosen:
                    chosen.append(network)
        pings = [(network, self._random.getrandbits(32)) for network in chosen]
        for network, token in pings:
            path = self._paths[network]
            if path.waiting_s(now) > _PING_TIMEOUT_S:
                # The oldest ping stays, as the proof that the path is silent.
                path.pending = dict([next(iter(path.pending.items()))])
            path.pending[token] = now
            path.pings += 1
            self._pinged[network] = now
        return pings

    def on_pong(self, network: int, token: int, now: float) -> None:
        """Record the answer to a ping. Tokens are random, so nobody can answer early."""
        path = self._paths.get(network)
        if path is None or token not in path.pending:
            return
        sent_at = path.pending[token]
        has_lost_one = token != next(iter(path.pending))
        path.pending = {later: at for later, at in path.pending.items() if at > sent_at}
        path.add_sample(now - sent_at, now)
        delay_s = now - sent_at - path.base_rtt_s
        own_delay_s = max(0.0, delay_s - self._shared_delay_s)
        path.noise_s += _NOISE_GAIN * (own_delay_s - path.noise_s)
        is_unsteady = has_lost_one or own_delay_s > QUEUE_THRESHOLD_S
        path.unsteadiness += _NOISE_GAIN * (is_unsteady - path.unsteadiness)
        if delay_s <= QUEUE_THRESHOLD_S and not path.is_lan and self._is_steadiest(path, now):
            self._healthy = network

    def _is_steadiest(self, path: _Path, now: float) -> bool:
        rival = self._paths.get(self._healthy or 0)
        if rival is None or rival.is_lan or path.unsteadiness < rival.unsteadiness:
            return True
        return rival.newest_probe(now).delay_s > QUEUE_THRESHOLD_S

    def set_shared(self, seen: Observation) -> None:
        """Set what the whole machine sees. That delay isn't held against any path."""
        self._shared_delay_s = seen.newest.delay_s if seen.newest.delay_s < math.inf else 0.0
        self._is_survey_due = seen.shared_delay_s > 0

    def observe(self, now: float, lag_s: float = 0.0) -> Observation:
        """Return what the paths have in common. `lag_s` is how long pongs may have lain unread."""
        self._pinged = {key: at for key, at in self._pinged.items() if now - at < _PING_TIMEOUT_S}
        networks: list[int] = []
        delayed: list[int] = []
        least_s = math.inf
        newest = Probe()
        for network in self._pinged:
            path = self._paths[network]
            is_silent = path.waiting_s(now) > _PING_TIMEOUT_S
            if path.pongs < _WARM_UP_PONGS or path.is_lan or is_silent:
                continue
            networks.append(network)
            if (delay_s := path.delay_s(now)) is None:
                continue
            delay_s = max(0.0, delay_s - lag_s)
            least_s = min(least_s, delay_s)
            newest = min(newest, path.newest_probe(now))
            if delay_s > max(QUEUE_THRESHOLD_S, _NOISE_MARGIN * path.noise_s):
                delayed.append(network)
        lossy = [network for network, loss in self._losses.items() if loss > LOSS_THRESHOLD]
        return Observation(
            frozenset(networks[:3]),
            frozenset(delayed[:3]),
            frozenset(lossy),
            least_s,
            min(self._losses.values(), default=math.inf),
            newest._replace(delay_s=max(0.0, newest.delay_s - lag_s)),
        )
