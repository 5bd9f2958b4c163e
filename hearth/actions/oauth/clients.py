"""Finds the application that calls a token route, and words errors as OAuth2 does (RFC 6749)."""

import base64
from urllib.parse import unquote_plus

from hearth.core.errors import INVALID_CLIENT, OAUTH2_REFUSED, Refused
from hearth.core.ids import MAX_ID
from hearth.core.models.oauth import ClientForm
from hearth.core.models.users import Application, is_client_secret
from hearth.world.bearers import is_active
from hearth.world.scopes import Open


def refusal(error: str, description: str) -> Refused:
    """Return an error of OAuth2 with the status 400."""
    return Refused(OAUTH2_REFUSED, {"error": error, "error_description": description})


def invalid_client(description: str) -> Refused:
    """Return the error for wrong credentials of an application."""
    more = {"error": "invalid_client", "error_description": description}
    return Refused(INVALID_CLIENT, more, {"WWW-Authenticate": 'Basic realm="oauth2"'})


async def client_of(here: Open, form: ClientForm) -> Application:
    """Return the calling application. One without a client secret needs only its ID."""
    client_id, secret = _basic(str(here.params.get("client", ""))) or (
        form.client_id,
        form.client_secret,
    )
    application = None
    if client_id.isascii() and client_id.isdecimal() and len(client_id) < 20:
        application = await here.world.applications.find(min(int(client_id), MAX_ID))
    if application is None or not await is_active(here.world, application.bot_id):
        raise invalid_client("No application has this client ID.")
    if (secret or application.secret_hash) and not is_client_secret(application, secret):
        raise invalid_client("The client secret is wrong or missing.")
    return application


def _basic(header: str) -> tuple[str, str] | None:
    """Return the name and the password of a header with the scheme Basic."""
    scheme, _, packed = header.partition(" ")
    if scheme.lower() != "basic":
        return None
    try:
        name, _, password = base64.b64decode(packed).decode().partition(":")
    except ValueError:
        raise invalid_client("The header Authorization is not valid base64.") from None
    return unquote_plus(name), unquote_plus(password)
