"""The call status that browsers report for their voice remotes."""

from collections import OrderedDict

from msgspec import Struct

REFRESH_INTERVAL_S = 2.0
STATUS_TTL_S = 8.0


class RemoteStatus(Struct, frozen=True, gc=False, kw_only=True):
    """Whether a browser is in a call, and whether its user is muted or deafened there."""

    in_call: bool
    self_mute: bool
    self_deaf: bool


NO_CALL = RemoteStatus(in_call=False, self_mute=False, self_deaf=False)


class _Entry(Struct, gc=False):
    requested_at: float
    status: RemoteStatus = NO_CALL
    expires_at: float = 0.0


class RemoteStatusCache:
    """The statuses of login sessions that a remote polls. They expire, because a tab can crash."""

    def __init__(self) -> None:
        self._entries: OrderedDict[str, _Entry] = OrderedDict()

    def get(self, session: str, now: float) -> RemoteStatus:
        entry = self._entries.get(session)
        return entry.status if entry is not None and now < entry.expires_at else NO_CALL

    def update(self, session: str, status: RemoteStatus, now: float) -> None:
        """Store a browser's report, unless no remote has asked for one."""
        if (entry := self._entries.get(session)) is not None:
            entry.status = status if status.in_call else NO_CALL
            entry.expires_at = now + STATUS_TTL_S

    def start_refresh(self, session: str, now: float) -> bool:
        """Return whether it's time to ask the browser again, and record the request if so."""
        entries = self._entries
        if session in entries and now - entries[session].requested_at < REFRESH_INTERVAL_S:
            return False
        entries.setdefault(session, _Entry(now)).requested_at = now
        entries.move_to_end(session)
        while now - next(iter(entries.values())).requested_at > STATUS_TTL_S:
            entries.popitem(last=False)
        return True
