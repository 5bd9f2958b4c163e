"""Classifies the errors of a token endpoint: RFC 6749 section 5.2, and providers' additions.

Anybody can make Hearth redeem a made-up code, so errors that a code can cause raise no alert.
"""

import re
from collections.abc import Mapping
from typing import Any

from hearth.core.retry import Failure, classify_status

_ERRORS = {
    "invalid_client": Failure.OPERATOR,
    "unauthorized_client": Failure.OPERATOR,  # Also Keycloak's reply to a wrong secret.
    "unsupported_grant_type": Failure.OPERATOR,
    "invalid_scope": Failure.OPERATOR,
    "invalid_grant": Failure.ITEM,
    "invalid_request": Failure.ITEM,
    "access_denied": Failure.ITEM,
    "server_error": Failure.TEMPORARY,
    "temporarily_unavailable": Failure.TEMPORARY,
    # Google
    "deleted_client": Failure.OPERATOR,
    "disabled_client": Failure.OPERATOR,
    "redirect_uri_mismatch": Failure.OPERATOR,
    "admin_policy_enforced": Failure.ITEM,
    "org_internal": Failure.ITEM,
    "internal_failure": Failure.TEMPORARY,
    "rate_limit_exceeded": Failure.TEMPORARY,
    # Microsoft Entra
    "invalid_resource": Failure.OPERATOR,
    "invalid_tenant": Failure.OPERATOR,
    "consent_required": Failure.ITEM,
    "interaction_required": Failure.ITEM,
}

_ENTRA_REFUSALS = {
    "90002": "the tenant does not exist",
    "700016": "the tenant has no application with this client_id",
    "700025": "register the redirect URI for the platform Web",
    "7000112": "the application is disabled",
    "7000215": "client_secret must be the secret's value, not its ID",
    "7000218": "client_secret is missing",
    "7000222": "the client secret has expired",
    "9002327": "register the redirect URI for the platform Web",
}
"""AADSTS codes that need the operator, whichever error carries them."""


def classify(status: int, answer: Mapping[str, Any]) -> Failure:
    """Return what a reply without an ID token means."""
    if _cause(answer):
        return Failure.OPERATOR
    by_status = Failure.OPERATOR if status in (404, 410) else classify_status(status)
    if by_status is Failure.TEMPORARY:
        return by_status
    return _ERRORS.get(str(answer.get("error")), by_status)


def problem_in(status: int, answer: Mapping[str, Any]) -> str:
    """Name the error of a reply. The provider's description stays out: it can quote secrets."""
    error = str(answer.get("error"))
    name = error if re.fullmatch(r"[a-z_]{1,40}", error) else f"status {status}"
    return f"{name} ({cause})" if (cause := _cause(answer)) else name


def _cause(answer: Mapping[str, Any]) -> str | None:
    description = str(answer.get("error_description"))
    if description.startswith("client_secret is missing"):  # Google calls it invalid_request.
        return "client_secret is missing"
    code = re.match(r"AADSTS(\d+)", description)
    return _ENTRA_REFUSALS.get(code[1]) if code else None
