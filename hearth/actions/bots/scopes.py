"""Scopes of the calls that concern one application."""

from hearth.core.errors import (
    MISSING_ACCESS,
    UNAUTHORIZED,
    UNKNOWN_APPLICATION,
    USERS_ONLY,
    Refused,
)
from hearth.core.models.users import Application
from hearth.core.operations import Principal
from hearth.world.scopes import Params, Scope
from hearth.world.world import World


def controls(who: Principal, application: Application) -> bool:
    """Return whether the caller is the application's bot, its owner, or the server itself."""
    if who.bearer is not None and who.bearer.application_id != application.id:
        return False
    if who.kind == "bot":
        return who.user_id == application.bot_id
    if who.kind == "user":
        return who.user_id == application.owner_id
    return who.kind == "system"


class OfApplication(Scope):
    """For the bot and the owner of the application `application_id`. The home is the bot's."""

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        application = await world.applications.find(int(params["application_id"]))
        if application is None:
            raise Refused(UNAUTHORIZED if who.kind == "anonymous" else UNKNOWN_APPLICATION)
        return application.bot_id

    def admit(self) -> None:
        if self.who.kind == "anonymous":
            raise Refused(UNAUTHORIZED)
        if not controls(self.who, self.application):
            raise Refused(MISSING_ACCESS)

    @property
    def application(self) -> Application:
        """The application as it is now. Raises 10002 if it was deleted meanwhile."""
        application = self.world.applications.get(int(self.params["application_id"]))
        if application is None:
            raise Refused(UNKNOWN_APPLICATION)
        return application


class AsApplicationOwner(OfApplication):
    """For the person who owns the application `application_id`. The home is the bot's."""

    def admit(self) -> None:
        super().admit()
        if self.who.kind == "bot":
            raise Refused(USERS_ONLY)
