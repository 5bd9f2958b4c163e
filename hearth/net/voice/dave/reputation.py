"""Limits the harm of members whose faults the server cannot prove.

Only members can tell whether a commit is valid, so a report implicates both its sender and the
committer. A culprit is party to every dispute, and so collects the most suspicion.
"""

from dataclasses import dataclass

FREE_RESETS = 2
MAX_BACKOFF_S = 32.0
RECORD_TTL_S = 300.0


@dataclass(slots=True)
class _Record:
    suspicion: int = 0
    resets: int = 0
    admit_at: float = 0.0
    updated_at: float = 0.0


class Reputation:
    """The recent faults in one call. Leaving and rejoining does not clear them."""

    def __init__(self) -> None:
        self._records: dict[int, _Record] = {}

    def suspicion(self, user_id: int) -> int:
        """Return a user's rank as a committer. The lowest is preferred."""
        return self._records[user_id].suspicion if user_id in self._records else 0

    def admit_at(self, user_id: int) -> float:
        """Return the earliest time to add a user to the group."""
        return self._records[user_id].admit_at if user_id in self._records else 0.0

    def suspect(self, user_id: int, now: float) -> None:
        """Record a disputed or missing commit."""
        self._update(user_id, now).suspicion += 1

    def record_reset(self, user_id: int, now: float) -> None:
        """Record that a user caused an extra key change. Repeats back off exponentially."""
        record = self._update(user_id, now)
        record.resets += 1
        if (excess := record.resets - FREE_RESETS) > 0:
            record.admit_at = max(record.admit_at, now + min(1 << excess - 1, MAX_BACKOFF_S))

    def quarantine(self, user_id: int, now: float) -> None:
        """Keep a user out of the group for a while."""
        self._update(user_id, now).admit_at = now + MAX_BACKOFF_S

    def expire(self, now: float) -> None:
        """Forget the users without a recent fault."""
        for user_id, record in list(self._records.items()):
            if now - record.updated_at >= RECORD_TTL_S:
                del self._records[user_id]

    def _update(self, user_id: int, now: float) -> _Record:
        record = self._records.setdefault(user_id, _Record())
        record.updated_at = now
        return record
