"""Reports the state of the running server to `hearth doctor`."""

from msgspec import Struct

from hearth import __version__
from hearth.core.ids import created_ms
from hearth.core.operations import operation
from hearth.runtime.scopes import OperatorScope


class HealthReport(Struct, frozen=True):
    """The server's version and URLs, and the time of the newest stored object.

    `listening` is empty in a cluster, where the leader has no clients. `backup_place` is None if
    the server makes no backups.
    """

    version: str
    listening: list[str]
    newest_ms: int
    backup_place: str | None
    warnings: tuple[str, ...]
    """The doubts about the settings. A service often has other variables than a shell."""


@operation()
async def report_health(scope: OperatorScope) -> HealthReport:
    """Return the facts that only the running server knows."""
    runtime = scope.runtime
    destination = None if runtime.backups.schedule is None else runtime.backups.schedule.destination
    return HealthReport(
        version=__version__,
        listening=runtime.settings.listening,
        newest_ms=created_ms(runtime.ids.last),
        backup_place=destination,
        warnings=runtime.settings.warnings,
    )
