"""Scopes of the calls that concern one application."""

from hearth.core.errors import (
    MISSING_ACCESS,
    UNAUTHORIZED,
    UNKNOWN_APPLICATION,
    USERS_ONLY,
    ApiError,
)
from hearth.core.operations import Principal
from hearth.core.users.models import Application
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Params, Scope


def can_manage_application(caller: Principal, application: Application) -> bool:
    """Return whether the caller is the application's bot, its owner, or the server itself."""
    if caller.bearer is not None and caller.bearer.application_id != application.id:
        return False
    if caller.kind == "bot":
        return caller.user_id == application.bot_id
    if caller.kind == "user":
        return caller.user_id == application.owner_id
    return caller.kind == "system"


class ApplicationScope(Scope):
    """For the bot and the owner of the application `application_id`. The aggregate is the bot's."""

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        application = await runtime.applications.find(int(params["application_id"]))
        if application is None:
            raise ApiError(UNAUTHORIZED if caller.kind == "anonymous" else UNKNOWN_APPLICATION)
        return application.bot_id

    def authorize(self) -> None:
        if self.caller.kind == "anonymous":
            raise ApiError(UNAUTHORIZED)
        if not can_manage_application(self.caller, self.application):
            raise ApiError(MISSING_ACCESS)

    @property
    def application(self) -> Application:
        """The application as it is now. Raises 10002 if it was deleted meanwhile."""
        application = self.runtime.applications.get(int(self.params["application_id"]))
        if application is None:
            raise ApiError(UNKNOWN_APPLICATION)
        return application


class ApplicationOwnerScope(ApplicationScope):
    """For the person who owns the application `application_id`. The aggregate is the bot's."""

    def authorize(self) -> None:
        super().authorize()
        if self.caller.kind == "bot":
            raise ApiError(USERS_ONLY)
