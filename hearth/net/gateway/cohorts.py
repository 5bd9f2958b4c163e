"""Groups the sessions of a guild by the channels that they see.

A cohort is all sessions whose members have the same roles. Owners, and members with channel rules
of their own, have cohorts of their own. There is no input or output here.
"""

from collections.abc import Hashable, Iterable, Iterator

from hearth.core.events.base import Event
from hearth.core.models.guilds import Snapshot
from hearth.core.visibility import Views, changes, cohort_key
from hearth.net.gateway.history import HistoryFilter
from hearth.net.gateway.session import Cohort, Session


class GuildSessions:
    """The sessions of one guild in this process, by cohort."""

    __slots__ = ("_by_channel", "_by_messages", "cohorts", "guild_id", "history", "known", "views")

    def __init__(self, guild_id: int, views: Views, known: Snapshot) -> None:
        self.guild_id = guild_id
        self.views = views
        self.known = known
        """The guild with its channels and roles as the sessions know them."""
        self.cohorts: dict[Hashable, Cohort] = {}
        self.history = HistoryFilter()
        self._by_channel: dict[int, list[Cohort]] = {}
        self._by_messages: dict[int, list[Cohort]] = {}

    def join(self, session: Session, snapshot: Snapshot) -> Cohort:
        """Move a member's session into the cohort of the member's present roles."""
        member = snapshot.members[session.user_id]
        key = cohort_key(self.views, snapshot.the_guild, member)
        cohort = self.cohorts.get(key)
        if cohort is None:
            cohort = Cohort(self.guild_id, key, member.roles, session.user_id, self.views)
            self.cohorts[key] = cohort
            self._forget()
        if cohort not in session.cohorts:
            self._leave_cohort(session)
            fellow = next(iter(cohort.sessions), session)
            cohort.add(session)
            # Most sessions are in the same cohorts as another one, and share its tuple.
            cohorts = (*session.cohorts, cohort)
            session.cohorts = fellow.cohorts if fellow.cohorts == cohorts else cohorts
        return cohort

    def leave(self, session: Session) -> None:
        """Remove a session from the guild."""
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
            self._forget()

    def regroup(
        self, after: Views, snapshot: Snapshot, movers: Iterable[Session], *, anybody: bool
    ) -> list[tuple[list[Session], list[int], list[int]]]:
        """Regroup after a change; return (sessions, channel IDs gained, channel IDs lost).

        `movers` are sessions whose member changed. `anybody` is whether roles, overwrites or
        channels changed, so that every session may see other channels.
        """
        before = self.views
        # Sessions by (sight before, sight after). Movers leave their old cohort.
        ways: dict[tuple[int, int], list[Session]] = {}
        alike = before.alone == after.alone and before.owner_id == after.owner_id
        if anybody and not alike:
            movers = self.sessions()
        moved = [
            (session, stood.sight)
            for session in movers
            if (stood := session.cohort(self.guild_id)) is not None
        ]
        if anybody:
            self.views = after
            self._forget()
            moving = {session for session, _ in moved}
            for cohort in self.cohorts.values() if alike else ():
                seen = cohort.sight
                cohort.look(after)
                if seen != cohort.sight or before.channel_ids != after.channel_ids:
                    staying = [session for session in cohort.sessions if session not in moving]
                    ways.setdefault((seen, cohort.sight), []).extend(staying)
            if not alike:
                self.cohorts = {}
        for session, seen in moved:
            ways.setdefault((seen, self.join(session, snapshot).sight), []).append(session)
        turned: list[tuple[list[Session], list[int], list[int]]] = []
        for (seen, sees), sessions in ways.items():
            gained, lost = changes(before, seen, after, sees)
            for session in sessions if lost else ():
                self.history.forget(session)
            if gained or lost:
                turned.append((sessions, gained, lost))
        return turned

    def seeing(self, channel_id: int) -> list[Cohort]:
        """Return the cohorts that see a channel. The answer is kept until something changes."""
        cohorts = self._by_channel.get(channel_id)
        if cohorts is None:
            if not (bit := self.views.bit(channel_id)):
                return []  # Perhaps a thread, which `threads.py` knows.
            cohorts = [cohort for cohort in self.cohorts.values() if cohort.sight & bit]
            self._by_channel[channel_id] = cohorts
        return cohorts

    def reading(self, channel_id: int) -> list[Cohort]:
        """Return the cohorts with access to the messages of a channel, kept like `seeing`."""
        cohorts = self._by_messages.get(channel_id)
        if cohorts is None:
            if not (bit := self.views.bit(channel_id)):
                return []  # Perhaps a thread, which `threads.py` knows.
            cohorts = [cohort for cohort in self.cohorts.values() if cohort.messages & bit]
            self._by_messages[channel_id] = cohorts
        return cohorts

    def hearing(self, event: Event) -> list[Cohort]:
        """Return the cohorts that an event is for."""
        if event.to == "messages":
            return self.reading(event.channel_id)
        if event.to == "channel" or (event.to == "place" and event.channel_id):
            return self.seeing(event.channel_id)
        return list(self.cohorts.values())

    def _forget(self) -> None:
        """Forget which cohorts see and read which channels."""
        self._by_channel.clear()
        self._by_messages.clear()
        self.history.invalidate()

    def sessions(self) -> Iterator[Session]:
        """Return every session of the guild."""
        for cohort in self.cohorts.values():
            yield from cohort.sessions
