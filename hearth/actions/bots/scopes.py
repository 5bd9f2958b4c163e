"""Scopes for operations on a single application."""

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
    """Admits the bot and the owner of `application_id`. Runs in the bot's aggregate."""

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
        """The current application. Raises 10002 if it has since been deleted."""
        application = self.runtime.applications.get(int(self.params["application_id"]))
        if application is None:
            raise ApiError(UNKNOWN_APPLICATION)
        return application


class ApplicationOwnerScope(ApplicationScope):
    """Admits only the owner of `application_id`. Runs in the bot's aggregate."""

    def authorize(self) -> None:
        super().authorize()
        if self.caller.kind == "bot":
            raise ApiError(USERS_ONLY)
