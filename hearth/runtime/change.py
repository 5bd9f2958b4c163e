"""A commit while its rules complete it."""

from collections.abc import Callable, Sequence

from msgspec import Struct

from hearth.core.commits import Entity
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditEntry
from hearth.core.guilds.models import Snapshot
from hearth.core.operations import Principal
from hearth.core.ports.preconditions import Precondition
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.outbox import Step


class GuildCall(Struct, frozen=True, kw_only=True):
    """The call in a guild that makes a change."""

    before: Snapshot
    caller: Principal
    shown_reason: str | None
    """The reason that the affected users may read."""
    audit_entries: Sequence[AuditEntry]
    is_recorded: bool
    """Whether the change already has its rows for undo."""
    is_restoration: bool
    """Whether the change brings back what existed before, which may exceed the overwrite limit."""
    group_actions: Callable[[Sequence[Entity]], list[Entity]]
    """Makes the rows for undo of all commits of one request a single action."""
    message_id: object
    """The message that the call is about, if any."""


class Change(Struct, kw_only=True):
    """The arguments of `Runtime.commit`, and what only its rules add."""

    aggregate: Aggregate
    save: Sequence[Entity]
    delete: Sequence[Entity]
    hide: Sequence[Entity]
    events: Sequence[Event]
    store_only: Sequence[Entity | Precondition]
    call: GuildCall | None
    """None for bulk work, such as an import, which must trigger no greeting or other automation."""
    publish_only: Sequence[Entity] = ()
    """Unchanged objects from which every process must derive something again."""
    job_steps: list[Step] = []
    """Steps that the outbox's job runs, so that the caller doesn't wait for them."""
    on_stored: list[Callable[[], None]] = []

    @property
    def removed(self) -> list[Entity]:
        """The objects that leave the snapshot, whether or not their rows stay for undo."""
        return [*self.delete, *self.hide]
