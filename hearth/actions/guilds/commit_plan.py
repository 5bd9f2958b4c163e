"""Changes that are checked and ready, so that several can share one commit."""

from msgspec import Struct

from hearth.core.commits import Entity
from hearth.core.events.base import Event
from hearth.runtime.scopes import AuditDraft, GuildScope


class CommitPlan(Struct):
    """The arguments of `GuildScope.commit`."""

    save: list[Entity] = []
    delete: list[Entity] = []
    audit: list[AuditDraft] = []
    events: list[Event] = []
    store_only: list[Entity] = []

    def extend(self, other: "CommitPlan") -> None:
        """Add the changes of a plan for other objects."""
        self.save += other.save
        self.delete += other.delete
        self.audit += other.audit
        self.events += other.events
        self.store_only += other.store_only

    async def commit(self, scope: GuildScope) -> None:
        """Commit the changes, if there are any."""
        if self.save or self.delete or self.store_only:
            await scope.commit(
                save=self.save,
                delete=self.delete,
                audit=self.audit,
                events=self.events,
                store_only=self.store_only,
            )
