"""Validates OAuth2 authorization requests."""

import re

from msgspec import Struct

from hearth.core.errors import UNKNOWN_APPLICATION, ApiError, invalid_form
from hearth.core.oauth.integrations import BOT_SCOPE, COMMANDS_SCOPE
from hearth.core.oauth.models import (
    INSTALL_SCOPES,
    OAUTH_SCOPES,
    UPDATE_COMMANDS_SCOPE,
    AuthorizeQuery,
    parse_scopes,
)
from hearth.core.permissions import DISCORD_PERMISSIONS
from hearth.core.users.models import Application
from hearth.core.validation import MAX_EXCERPT_LENGTH, FormProblem
from hearth.runtime.oauth import is_active
from hearth.runtime.runtime import Runtime

_CHALLENGE = re.compile(r"[A-Za-z0-9_-]{43}")
"""A SHA-256 in base64url."""


class AuthorizationRequest(Struct, frozen=True, kw_only=True):
    """A validated request. `permissions` is None if the URL does not specify any."""

    application: Application
    scopes: tuple[str, ...]
    permissions: int | None
    redirect_uri: str | None
    wants_code: bool

    @property
    def install_scopes(self) -> list[str]:
        """The scopes that add the application to a guild."""
        return [scope for scope in self.scopes if scope in INSTALL_SCOPES]

    @property
    def installs_on_exchange(self) -> bool:
        """Whether the bot joins only when the application exchanges the code."""
        return BOT_SCOPE in self.scopes and self.application.bot_require_code_grant


async def validate_authorization_request(
    runtime: Runtime, query: AuthorizeQuery
) -> AuthorizationRequest:
    """Validate a request. Errors are raised here and never sent to the redirect URI."""
    application = await runtime.applications.find(query.client_id)
    if application is None or not await is_active(runtime, application.bot_id):
        raise ApiError(UNKNOWN_APPLICATION)
    scopes = parse_scopes(query.scope)
    permissions = None if query.permissions == "" else query.permissions & DISCORD_PERMISSIONS
    if not scopes and not query.response_type:
        scopes = application.install_scopes or (BOT_SCOPE, COMMANDS_SCOPE)
        if permissions is None:
            permissions = application.install_permissions & DISCORD_PERMISSIONS
    wants_code = query.response_type == "code"
    default = application.redirect_uris[0] if wants_code and application.redirect_uris else None
    request = AuthorizationRequest(
        application=application,
        scopes=scopes,
        permissions=permissions if BOT_SCOPE in scopes else None,
        redirect_uri=query.redirect_uri or default,
        wants_code=wants_code,
    )
    problems = [*_scope_problems(scopes), *_flow_problems(request, query)]
    if problems:
        raise invalid_form(*problems)
    return request


def _scope_problems(scopes: tuple[str, ...]) -> list[FormProblem]:
    unknown = [scope for scope in scopes if scope not in OAUTH_SCOPES]
    if unknown:
        text = f"This server does not have the scope {unknown[0][:MAX_EXCERPT_LENGTH]}."
    elif UPDATE_COMMANDS_SCOPE in scopes:
        text = f"The scope {UPDATE_COMMANDS_SCOPE} needs the grant client_credentials."
    elif not scopes:
        text = "Name at least one scope."
    else:
        return []
    return [(("scope",), "INVALID_SCOPE", text)]


def _flow_problems(request: AuthorizationRequest, query: AuthorizeQuery) -> list[FormProblem]:
    application = request.application
    problems: list[FormProblem] = []
    needs_code = request.installs_on_exchange or not INSTALL_SCOPES.issuperset(request.scopes)
    if not request.wants_code and (needs_code or query.response_type):
        problems.append((("response_type",), "UNSUPPORTED_RESPONSE_TYPE", 'Must be "code".'))
    if (request.wants_code or request.redirect_uri) and (
        request.redirect_uri not in application.redirect_uris
    ):
        text = "Must be exactly one of the application's redirect URIs."
        problems.append((("redirect_uri",), "INVALID_REDIRECT_URI", text))
    if query.code_challenge:
        if query.code_challenge_method != "S256":
            problems.append((("code_challenge_method",), "BASE_TYPE_CHOICES", 'Must be "S256".'))
        elif not _CHALLENGE.fullmatch(query.code_challenge):
            text = "Must be a SHA-256 in base64url, without padding."
            problems.append((("code_challenge",), "STRING_TYPE_REGEX", text))
    elif request.wants_code and application.secret_hash is None:
        text = "An application without a client secret must use PKCE."
        problems.append((("code_challenge",), "BASE_TYPE_REQUIRED", text))
    return problems
