"""OAuth2 client authentication and error responses (RFC 6749)."""

import base64
from urllib.parse import unquote_plus

from hearth.core.errors import INVALID_CLIENT, OAUTH2_REFUSED, ApiError
from hearth.core.ids import MAX_ID
from hearth.core.oauth.models import ClientForm
from hearth.core.users.models import Application, is_client_secret
from hearth.runtime.oauth import is_active
from hearth.runtime.scopes import PublicScope


def oauth_error(error: str, description: str) -> ApiError:
    """Return an OAuth2 error with status 400."""
    return ApiError(OAUTH2_REFUSED, {"error": error, "error_description": description})


def invalid_client_error(description: str) -> ApiError:
    """Return the error for invalid client credentials."""
    details = {"error": "invalid_client", "error_description": description}
    return ApiError(INVALID_CLIENT, details, {"WWW-Authenticate": 'Basic realm="oauth2"'})


async def authenticate_client(scope: PublicScope, form: ClientForm) -> Application:
    """Authenticate the calling application. Public clients need only their ID."""
    client_id, secret = _parse_basic_auth(str(scope.params.get("client", ""))) or (
        form.client_id,
        form.client_secret,
    )
    application = None
    if client_id.isascii() and client_id.isdecimal() and len(client_id) < 20:
        application = await scope.runtime.applications.find(min(int(client_id), MAX_ID))
    if application is None or not await is_active(scope.runtime, application.bot_id):
        raise invalid_client_error("No application has this client ID.")
    if (secret or application.secret_hash) and not is_client_secret(application, secret):
        raise invalid_client_error("The client secret is wrong or missing.")
    return application


def _parse_basic_auth(header: str) -> tuple[str, str] | None:
    """Return the username and password from an HTTP Basic header."""
    scheme, _, encoded = header.partition(" ")
    if scheme.lower() != "basic":
        return None
    try:
        name, _, password = base64.b64decode(encoded).decode().partition(":")
    except ValueError:
        raise invalid_client_error("The Authorization header is not valid base64.") from None
    return unquote_plus(name), unquote_plus(password)
