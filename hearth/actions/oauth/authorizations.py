"""Shows and ends what people have granted to applications."""

from hearth.core.errors import INVALID_OAUTH2_TOKEN, UNAUTHORIZED, UNKNOWN_APPLICATION, Refused
from hearth.core.models.oauth import AuthorizationObject, BearerObject, public_application_object
from hearth.core.models.users import user_object
from hearth.core.operations import ANY_SCOPE, Bearer, operation
from hearth.core.wire import timestamp
from hearth.world.scopes import AsPerson, OfUser, SignedIn
from hearth.world.world import World


class AsBearer(SignedIn):
    """For applications that call with a Bearer token. The home is that of the person."""

    bearer: Bearer

    def admit(self) -> None:
        if self.who.bearer is None:
            # On a 401, libraries discard the token of a bot.
            raise Refused(INVALID_OAUTH2_TOKEN if self.who.token else UNAUTHORIZED)
        self.bearer = self.who.bearer


@operation("GET", "/oauth2/@me", oauth=ANY_SCOPE)
async def get_my_oauth2_authorization(here: AsBearer) -> BearerObject:
    """Return the application, the scopes and the expiry of the caller's Bearer token."""
    world, bearer = here.world, here.bearer
    application = await world.applications.find(bearer.application_id)
    if application is None:
        raise Refused(UNAUTHORIZED)
    await world.load_users([application.bot_id, here.who.user_id])
    shown = BearerObject(
        application=public_application_object(application, world.user(application.bot_id)),
        scopes=bearer.scopes,
        expires=timestamp(bearer.expires_at_ms),
    )
    if "identify" in bearer.scopes:
        shown.user = user_object(world.user(here.who.user_id))
    return shown


async def authorizations_of(world: World, user_id: int) -> list[AuthorizationObject]:
    """Return the applications that a person has authorized."""
    found: list[AuthorizationObject] = []
    for each in await world.directory.authorizations(user_id):
        application = await world.applications.find(each.application_id)
        if application is not None:
            await world.load_users([application.bot_id])
            shown = public_application_object(application, world.user(application.bot_id))
            created_at = timestamp(each.created_at_ms)
            found.append(
                AuthorizationObject(
                    id=shown.id, application=shown, scopes=each.scopes, created_at=created_at
                )
            )
    return found


@operation("GET", "/oauth2/tokens")
async def list_my_authorizations(here: AsPerson) -> list[AuthorizationObject]:
    """Return the applications that the caller has authorized."""
    return await authorizations_of(here.world, here.who.user_id)


@operation("DELETE", "/oauth2/tokens/{application_id}", commits=True)
async def delete_my_authorization(here: AsPerson, application_id: int) -> None:
    """Revoke all codes and tokens that the caller gave an application. Its bots stay."""
    if not await _end(here.world, here.who.user_id, application_id):
        raise Refused(UNKNOWN_APPLICATION)


@operation(name="end_authorization", commits=True)
async def end_authorization(here: OfUser, application_id: int) -> None:
    """End an authorization under the person's lock."""
    await _end(here.world, int(here.params["user_id"]), application_id)


async def _end(world: World, user_id: int, application_id: int) -> bool:
    """Delete an authorization; return whether there was one."""
    found = await world.directory.authorization(user_id, application_id)
    if found is not None:
        await world.write([], [found])
    return found is not None
