"""Facts about the running server, which `hearth doctor` judges."""

from msgspec import Struct

from hearth import __version__
from hearth.core.ids import created_ms
from hearth.core.operations import operation
from hearth.world.scopes import AsOperator


class HealthReport(Struct, frozen=True):
    """The server's version and URLs, and the time of the newest stored object.

    `listening` is empty in a cluster, where the owner has no clients. `backup_place` is None if
    the server makes no backups.
    """

    version: str
    listening: list[str]
    newest_ms: int
    backup_place: str | None


@operation(name="report_health")
async def report_health(here: AsOperator) -> HealthReport:
    """Return the facts that only the running server knows."""
    world = here.world
    place = None if world.backup_schedule is None else world.backup_schedule.place
    return HealthReport(__version__, world.settings.listening, created_ms(world.ids.last), place)
