"""Groups a guild's sessions into cohorts that see the same channels.

Members with the same roles share a cohort. The guild owner and members with personal overwrites
each get their own.
"""

from collections.abc import Hashable, Iterable, Iterator

from hearth.core.empty import EMPTY
from hearth.core.events.base import Event
from hearth.core.guilds.models import Snapshot
from hearth.core.users.subscriptions import LARGE_GUILD_THRESHOLD
from hearth.core.visibility import VisibilityIndex, cohort_key, diff_visibility
from hearth.net.gateway.guests import GuestCohort
from hearth.net.gateway.history_filter import HistoryFilter
from hearth.net.gateway.session import Cohort, Session


class GuildSessions:
    """The sessions of one guild in this process, by cohort."""

    __slots__ = (
        "_by_channel",
        "_by_messages",
        "cohorts",
        "guests",
        "guild_id",
        "history",
        "is_large",
        "last_snapshot",
        "visibility",
    )

    def __init__(self, guild_id: int, visibility: VisibilityIndex, snapshot: Snapshot) -> None:
        self.guild_id = guild_id
        self.visibility = visibility
        self.last_snapshot = snapshot
        """The guild with its channels and roles as the sessions know them."""
        self.is_large = snapshot.member_count > LARGE_GUILD_THRESHOLD
        """Whether the sessions know it as large. Commits change a snapshot's members in place."""
        self.cohorts: dict[Hashable, Cohort] = {}
        self.guests: dict[Session, GuestCohort] = EMPTY
        """Guests are in none of `cohorts`, and so not among `sessions()`."""
        self.history = HistoryFilter()
        self._by_channel: dict[int, list[Cohort]] = EMPTY
        self._by_messages: dict[int, list[Cohort]] = EMPTY

    def join(self, session: Session, snapshot: Snapshot) -> Cohort:
        """Move a session into the cohort for its member's current roles."""
        member = snapshot.members[session.user_id]
        key = cohort_key(self.visibility, snapshot.required_guild, member)
        cohort = self.cohorts.get(key)
        if cohort is None:
            cohort = Cohort(self.guild_id, key, member.roles, session.user_id, self.visibility)
            self.cohorts[key] = cohort
            self._clear_caches()
        if cohort not in session.cohorts:
            self._leave_cohort(session)
            peer = next(iter(cohort.sessions), session)
            cohort.add(session)
            # Most sessions are in the same cohorts as another one, and share its tuple.
            cohorts = (*session.cohorts, cohort)
            session.cohorts = peer.cohorts if peer.cohorts == cohorts else cohorts
        return cohort

    def join_as_guest(self, session: Session, cohort: GuestCohort) -> None:
        """Add a guest's session."""
        self.guests = {**self.guests, session: cohort}
        session.cohorts = (*session.cohorts, cohort)

    def leave(self, session: Session) -> None:
        if session in self.guests:
            del self.guests[session]
        self.history.forget(session)
        self._leave_cohort(session)

    def _leave_cohort(self, session: Session) -> None:
        cohort = session.cohort(self.guild_id)
        if cohort is None:
            return
        session.cohorts = tuple([other for other in session.cohorts if other is not cohort])
        cohort.remove(session)
        if not cohort.sessions and self.cohorts.get(cohort.key) is cohort:
            del self.cohorts[cohort.key]
            self._clear_caches()

    def regroup(
        self,
        after: VisibilityIndex,
        snapshot: Snapshot,
        changed_sessions: Iterable[Session],
        *,
        affects_all: bool,
    ) -> list[tuple[list[Session], list[int], list[int]]]:
        """Regroup after a change; return (sessions, channel IDs gained, channel IDs lost).

        `changed_sessions` are sessions whose member changed. `affects_all` is whether roles,
        overwrites or channels changed, so that every session may see other channels.
        """
        before = self.visibility
        # Sessions by (visible before, visible after). Changed sessions leave their old cohort.
        transitions: dict[tuple[int, int], list[Session]] = {}
        same_keys = (
            before.special_users == after.special_users and before.owner_id == after.owner_id
        )
        if affects_all and not same_keys:
            changed_sessions = self.sessions()
        moved = [
            (session, old_cohort.visible)
            for session in changed_sessions
            if (old_cohort := session.cohort(self.guild_id)) is not None
        ]
        if affects_all:
            self.visibility = after
            self._clear_caches()
            moving = {session for session, _ in moved}
            for cohort in self.cohorts.values() if same_keys else ():
                was_visible = cohort.visible
                cohort.update_visibility(after)
                if was_visible != cohort.visible or before.channel_ids != after.channel_ids:
                    staying = [session for session in cohort.sessions if session not in moving]
                    transitions.setdefault((was_visible, cohort.visible), []).extend(staying)
            if not same_keys:
                self.cohorts = {}
        for session, was_visible in moved:
            transitions.setdefault((was_visible, self.join(session, snapshot).visible), []).append(
                session
            )
        diffs: list[tuple[list[Session], list[int], list[int]]] = []
        for (was_visible, now_visible), sessions in transitions.items():
            gained, lost = diff_visibility(before, was_visible, after, now_visible)
            for session in sessions if lost else ():
                self.history.forget(session)
            if gained or lost:
                diffs.append((sessions, gained, lost))
        return diffs

    def viewers(self, channel_id: int) -> list[Cohort]:
        """Return the cohorts that can see a channel. The result is cached."""
        cohorts = self._by_channel.get(channel_id)
        if cohorts is None:
            if not (bit := self.visibility.bit(channel_id)):
                return []  # Possibly a thread; see `threads.py`.
            cohorts = [cohort for cohort in self.cohorts.values() if cohort.visible & bit]
            self._by_channel = self._by_channel or {}
            self._by_channel[channel_id] = cohorts
        return cohorts

    def readers(self, channel_id: int) -> list[Cohort]:
        """Return the cohorts that can access a channel's messages. The result is cached."""
        cohorts = self._by_messages.get(channel_id)
        if cohorts is None:
            if not (bit := self.visibility.bit(channel_id)):
                return []  # Possibly a thread; see `threads.py`.
            cohorts = [cohort for cohort in self.cohorts.values() if cohort.readable & bit]
            self._by_messages = self._by_messages or {}
            self._by_messages[channel_id] = cohorts
        return cohorts

    def recipients(self, event: Event) -> list[Cohort]:
        """Return the cohorts that an event is for."""
        if event.to == "messages":
            return self.readers(event.channel_id)
        if event.to == "channel" or (event.to == "place" and event.channel_id):
            return self.viewers(event.channel_id)
        return list(self.cohorts.values())

    def _clear_caches(self) -> None:
        """Forget which cohorts see and read which channels."""
        self._by_channel = self._by_messages = EMPTY
        self.history.invalidate()

    def sessions(self) -> Iterator[Session]:
        for cohort in self.cohorts.values():
            yield from cohort.sessions
