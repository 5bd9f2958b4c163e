"""Lists and revokes the authorizations that users have granted to applications."""

from hearth.core.errors import INVALID_OAUTH2_TOKEN, UNAUTHORIZED, UNKNOWN_APPLICATION, ApiError
from hearth.core.oauth.models import AuthorizationObject, BearerObject, public_application_object
from hearth.core.operations import ANY_SCOPE, BearerGrant, operation
from hearth.core.serialization import timestamp
from hearth.core.users.models import user_object
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, SystemUserScope, UserScope


class BearerScope(UserScope):
    """Admits applications with a Bearer token. Runs in the authorizing user's aggregate."""

    bearer: BearerGrant

    def authorize(self) -> None:
        if self.caller.bearer is None:
            # Libraries discard their bot token on a 401.
            raise ApiError(INVALID_OAUTH2_TOKEN if self.caller.token else UNAUTHORIZED)
        self.bearer = self.caller.bearer


@operation("GET", "/oauth2/@me", oauth=ANY_SCOPE)
async def get_my_oauth2_authorization(scope: BearerScope) -> BearerObject:
    """Return the application, the scopes and the expiry of the caller's Bearer token."""
    runtime, bearer = scope.runtime, scope.bearer
    application = await runtime.applications.find(bearer.application_id)
    if application is None:
        raise ApiError(UNAUTHORIZED)
    await runtime.load_users([application.bot_id, scope.caller.user_id])
    result = BearerObject(
        application=public_application_object(application, runtime.user(application.bot_id)),
        scopes=bearer.scopes,
        expires=timestamp(bearer.expires_at_ms),
    )
    if "identify" in bearer.scopes:
        result.user = user_object(runtime.user(scope.caller.user_id))
    return result


async def list_user_authorizations(runtime: Runtime, user_id: int) -> list[AuthorizationObject]:
    """Return the applications that a user has authorized."""
    authorizations: list[AuthorizationObject] = []
    for authorization in await runtime.metadata.list_authorizations(user_id):
        application = await runtime.applications.find(authorization.application_id)
        if application is not None:
            await runtime.load_users([application.bot_id])
            result = public_application_object(application, runtime.user(application.bot_id))
            created_at = timestamp(authorization.created_at_ms)
            authorizations.append(
                AuthorizationObject(
                    id=result.id,
                    application=result,
                    scopes=authorization.scopes,
                    created_at=created_at,
                )
            )
    return authorizations


@operation("GET", "/oauth2/tokens", extension=True)
async def list_my_authorizations(scope: HumanScope) -> list[AuthorizationObject]:
    """Return the applications that the caller has authorized."""
    return await list_user_authorizations(scope.runtime, scope.caller.user_id)


@operation("DELETE", "/oauth2/tokens/{application_id}", lock="call", extension=True)
async def delete_my_authorization(scope: HumanScope, application_id: int) -> None:
    """Revoke all codes and tokens that the caller gave an application. Its bots stay."""
    if not await _delete_authorization(scope.runtime, scope.caller.user_id, application_id):
        raise ApiError(UNKNOWN_APPLICATION)


@operation(name="end_authorization", lock="call")
async def revoke_authorization(scope: SystemUserScope, application_id: int) -> None:
    """Revoke an authorization under the user's lock."""
    await _delete_authorization(scope.runtime, int(scope.params["user_id"]), application_id)


async def _delete_authorization(runtime: Runtime, user_id: int, application_id: int) -> bool:
    """Delete an authorization; return whether there was one."""
    authorization = await runtime.metadata.get_authorization(user_id, application_id)
    if authorization is not None:
        await runtime.write([], [authorization])
    return authorization is not None
