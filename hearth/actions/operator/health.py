"""Facts about the running server, which `hearth doctor` judges."""

from msgspec import Struct

from hearth import __version__
from hearth.core.ids import created_ms
from hearth.core.operations import operation
from hearth.world.scopes import AsOperator


class HealthReport(Struct, frozen=True):
    """The server's version and URLs, and the time of the newest stored object.

    `listening` is empty in a cluster, where the owner has no clients.
    """

    version: str
    listening: list[str]
    newest_ms: int


@operation()
async def report_health(here: AsOperator) -> HealthReport:
    """Return the facts that only the running server knows."""
    world = here.world
    return HealthReport(__version__, world.settings.listening, created_ms(world.ids.last))
