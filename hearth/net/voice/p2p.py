"""Peer-to-peer connections between the two browsers in a DM call.

Each user learns the other's IP address, so the operator and both users must opt in. The connection
ends as soon as either user opts out, disconnects or loses access. The server relays signaling only
to the other user, and neither stores nor logs it.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping, Sequence
from itertools import count
from typing import Any

import msgspec

from hearth.core.commits import Commit
from hearth.core.users.relationships import Relationship
from hearth.net.voice.p2p_signals import P2P_OPCODE, AllowSignal, FlowsSignal, P2pSignal
from hearth.net.voice.participants import Participant
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

MAX_SIGNALS = 16
"""Maximum descriptions and candidate lists per side and connection."""

_encode = msgspec.json.Encoder().encode


class P2pPair:
    """A P2P connection between two users. The first one makes the offer."""

    def __init__(self, id: int, first: Participant, second: Participant) -> None:
        self.id = id
        self.participants = first, second
        self.signal_counts = {first: 0, second: 0}

    def other(self, participant: Participant) -> Participant:
        """Return the other user's participant."""
        return self.participants[1] if participant is self.participants[0] else self.participants[0]


class P2pSignaling:
    """This process's P2P connections, at most one per DM.

    `enabled` is the operator's setting. `participants` returns an aggregate's participants by user.
    `stun` lists the servers (RFC 7064) that browsers may ask for their public address.
    """

    def __init__(
        self,
        runtime: Runtime,
        participants: Callable[[int], Mapping[int, Participant]],
        *,
        enabled: bool = False,
        stun: Sequence[str] = (),
    ) -> None:
        self._runtime = runtime
        self._participants = participants
        self._enabled = enabled
        self._servers = [{"urls": list(stun)}] if stun else []
        self._pairs: dict[int, P2pPair] = {}
        self._ids = count(1)
        self._relationship_version = 0
        """Incremented on every block and unblock, to detect changes across an `await`."""

    def handle_signal(self, participant: Participant, signal: P2pSignal) -> None:
        """Handle a signaling message. Sending too many ends the connection."""
        if isinstance(signal, AllowSignal):
            self.allow(participant, on=signal.on)
            return
        pair = self._pairs.get(participant.aggregate_id)
        if pair is None or participant not in pair.participants or signal.id != pair.id:
            return  # The message is about an earlier connection.
        if not isinstance(signal, FlowsSignal):
            pair.signal_counts[participant] += 1
            if pair.signal_counts[participant] > MAX_SIGNALS:
                self.allow(participant, on=False)
                return
        _send(pair.other(participant), signal)

    def allow(self, participant: Participant, *, on: bool) -> None:
        """Record whether a user allows a direct connection."""
        participant.allows_p2p = on
        self.reconcile(participant.aggregate_id)

    def reconcile(self, aggregate_id: int) -> None:
        """Start or end a DM's P2P connection to match the current conditions."""
        pair, eligible = self._pairs.get(aggregate_id), self._eligible_pair(aggregate_id)
        if pair is not None and pair.participants != eligible:
            self._end(aggregate_id, pair)
            pair = None
        if pair is None and eligible is not None:
            self._runtime.tasks.start(self._start(aggregate_id, eligible), name="direct")

    def apply_commit(self, commit: Commit) -> None:
        """End the connection of two users if one blocks the other."""
        for entity in (*commit.save, *commit.delete):
            if isinstance(entity, Relationship):
                self._relationship_version += 1
                for aggregate_id, pair in list(self._pairs.items()):
                    if {entity.user_id, entity.other_id} == {
                        participant.user_id for participant in pair.participants
                    }:
                        self._end(aggregate_id, pair)
                        self.reconcile(aggregate_id)

    def _eligible_pair(self, aggregate_id: int) -> tuple[Participant, Participant] | None:
        """Return a DM's two participants if the in-memory checks allow a connection."""
        aggregate = self._runtime.aggregates.get(aggregate_id)
        snapshot = None if aggregate is None else aggregate.snapshot
        if not self._enabled or snapshot is None or snapshot.guild is not None:
            return None
        participants = self._participants(aggregate_id)
        # Users who are joining count as soon as others see them.
        if len(participants) != 2 or participants.keys() != snapshot.voice_states.keys():
            return None
        for participant in participants.values():
            state = snapshot.voice_states[participant.user_id]
            if (
                not participant.allows_p2p
                or not participant.is_browser
                or participant.connection is None
            ):
                return None
            if (state.session_id, state.channel_id) != (
                participant.session_id,
                participant.channel_id,
            ):
                return None
        first, second = sorted(participants.values(), key=lambda participant: participant.user_id)
        return first, second

    async def _start(self, aggregate_id: int, eligible: tuple[Participant, Participant]) -> None:
        version = -1
        while version != self._relationship_version:
            version = self._relationship_version
            if await self._runtime.relationships.is_blocked(
                eligible[0].user_id, eligible[1].user_id
            ):
                return
        # Never await below.
        if aggregate_id in self._pairs or self._eligible_pair(aggregate_id) != eligible:
            return
        pair = self._pairs[aggregate_id] = P2pPair(next(self._ids), *eligible)
        logger.info("direct connection started channel=%d id=%d", aggregate_id, pair.id)
        for participant in eligible:
            _send(
                participant,
                {
                    "type": "begin",
                    "id": pair.id,
                    "user_id": str(pair.other(participant).user_id),
                    "offers": participant is eligible[0],
                    "ice_servers": self._servers,
                },
            )

    def _end(self, aggregate_id: int, pair: P2pPair) -> None:
        del self._pairs[aggregate_id]
        logger.info("direct connection ended channel=%d id=%d", aggregate_id, pair.id)
        for participant in pair.participants:
            _send(participant, {"type": "end", "id": pair.id})


def _send(participant: Participant, d: Any) -> None:
    """Send a message that is never replayed: a resume restarts the P2P connection."""
    if participant.connection is not None:
        participant.connection.write(b'{"op":%d,"d":%b}' % (P2P_OPCODE, _encode(d)))
