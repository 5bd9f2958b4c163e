"""Checks the parameters of a link to the page that asks a person for authorization."""

import re

from msgspec import Struct

from hearth.core.errors import UNKNOWN_APPLICATION, Refused, invalid_form
from hearth.core.form_problems import MAX_ECHOED, Problem
from hearth.core.models.integrations import BOT, COMMANDS
from hearth.core.models.oauth import (
    INSTALLING,
    SCOPES,
    UPDATE_COMMANDS,
    AuthorizeQuery,
    scopes_in,
)
from hearth.core.models.users import Application
from hearth.core.permissions import ALL
from hearth.world.bearers import is_active
from hearth.world.world import World

_CHALLENGE = re.compile(r"[A-Za-z0-9_-]{43}")
"""A SHA-256 in base64url."""


class Asked(Struct, frozen=True, kw_only=True):
    """A valid request. `permissions` is None if the link names none."""

    application: Application
    scopes: tuple[str, ...]
    permissions: int | None
    redirect_uri: str | None
    wants_code: bool

    @property
    def installing(self) -> list[str]:
        """The scopes that add the application to a guild."""
        return [scope for scope in self.scopes if scope in INSTALLING]

    @property
    def installs_later(self) -> bool:
        """Whether the bot joins only when the application exchanges the code."""
        return BOT in self.scopes and self.application.bot_require_code_grant


async def check_request(world: World, query: AuthorizeQuery) -> Asked:
    """Return the request of a link. Faults are refused here and never sent to the redirect."""
    application = await world.applications.find(query.client_id)
    if application is None or not await is_active(world, application.bot_id):
        raise Refused(UNKNOWN_APPLICATION)
    scopes = scopes_in(query.scope)
    permissions = None if query.permissions == "" else query.permissions & ALL
    if not scopes and not query.response_type:
        scopes = application.install_scopes or (BOT, COMMANDS)
        if permissions is None:
            permissions = application.install_permissions & ALL
    wants_code = query.response_type == "code"
    default = application.redirect_uris[0] if wants_code and application.redirect_uris else None
    asked = Asked(
        application=application,
        scopes=scopes,
        permissions=permissions if BOT in scopes else None,
        redirect_uri=query.redirect_uri or default,
        wants_code=wants_code,
    )
    problems = [*_scope_problems(scopes), *_flow_problems(asked, query)]
    if problems:
        raise invalid_form(*problems)
    return asked


def _scope_problems(scopes: tuple[str, ...]) -> list[Problem]:
    unknown = [scope for scope in scopes if scope not in SCOPES]
    if unknown:
        text = f"This server does not have the scope {unknown[0][:MAX_ECHOED]}."
    elif UPDATE_COMMANDS in scopes:
        text = f"The scope {UPDATE_COMMANDS} needs the grant client_credentials."
    elif not scopes:
        text = "Name at least one scope."
    else:
        return []
    return [(("scope",), "INVALID_SCOPE", text)]


def _flow_problems(asked: Asked, query: AuthorizeQuery) -> list[Problem]:
    application = asked.application
    problems: list[Problem] = []
    needs_code = asked.installs_later or not INSTALLING.issuperset(asked.scopes)
    if not asked.wants_code and (needs_code or query.response_type):
        problems.append((("response_type",), "UNSUPPORTED_RESPONSE_TYPE", 'Must be "code".'))
    if (asked.wants_code or asked.redirect_uri) and (
        asked.redirect_uri not in application.redirect_uris
    ):
        text = "Must be exactly one of the application's redirect addresses."
        problems.append((("redirect_uri",), "INVALID_REDIRECT_URI", text))
    if query.code_challenge:
        if query.code_challenge_method != "S256":
            problems.append((("code_challenge_method",), "BASE_TYPE_CHOICES", 'Must be "S256".'))
        elif not _CHALLENGE.fullmatch(query.code_challenge):
            text = "Must be a SHA-256 in base64url, without padding."
            problems.append((("code_challenge",), "STRING_TYPE_REGEX", text))
    elif asked.wants_code and application.secret_hash is None:
        text = "An application without a client secret must use PKCE."
        problems.append((("code_challenge",), "BASE_TYPE_REQUIRED", text))
    return problems
