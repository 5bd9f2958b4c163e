"""Rejects a change that arrives after its client has given up on it and made a newer one.

A client can't recall bytes that its operating system has accepted. After a tunnel, those can arrive
behind the requests of a new connection.
"""

from hearth.core.caches import BoundedDict
from hearth.core.errors import CHANGE_ABANDONED, ApiError

MAX_CHANGES = 10_000


# On a crash: only state in memory is lost.
class AbandonedChanges:
    """The changes that clients have abandoned. Changes that conflict have the same leader."""

    def __init__(self) -> None:
        self._changes = BoundedDict[tuple[int, str], None](MAX_CHANGES)

    def admit(self, user_id: int, change_ids: str) -> None:
        """Raise if the first of these comma-separated IDs is abandoned, and abandon the others."""
        own_id, *abandoned_ids = change_ids.split(",")
        if (user_id, own_id) in self._changes:
            raise ApiError(CHANGE_ABANDONED)
        for change_id in abandoned_ids:
            self._changes[user_id, change_id] = None
