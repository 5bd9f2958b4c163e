"""An OpenID provider with groups, whose refresh tokens work once, and which fails on demand."""

import secrets
from typing import Any

from aiohttp import web
from joserfc import jwk, jwt
from yarl import URL


class Directory:
    """Its authorization codes are `SUBJECT NONCE`."""

    def __init__(self) -> None:
        self.issuer = ""
        self.users: dict[str, dict[str, Any]] = {}
        """The claims of each enabled user."""
        self.tokens: dict[str, str] = {}
        self.failures: dict[str, tuple[int, Any]] = {}
        """Responses by path or grant type. Status 0 drops the connection."""
        self.processes_failures = False
        self.omitted: set[str] = set()
        """Fields that token responses lack."""
        self.extra: dict[str, Any] = {}
        self.claims_in = {"id_token", "userinfo"}
        self._key = jwk.ECKey.generate_key("P-256")

    def visit(self, started: dict[str, Any], subject: str) -> dict[str, str]:
        """Return the body that finishes a flow."""
        query = URL(started["url"]).query
        code = f"{subject} {query['nonce']}"
        return {
            "ticket": started["ticket"],
            "provider": "club",
            "state": query["state"],
            "code": code,
        }

    async def handle(self, request: web.BaseRequest) -> web.Response:
        grant = str((await request.post()).get("grant_type"))
        failure = self.failures.get(request.path) or self.failures.get(grant)
        if failure and self.processes_failures:
            await self._respond(request)
        status, body = failure or await self._respond(request)
        if not status and request.transport:
            request.transport.abort()
        if isinstance(body, str):
            return web.Response(status=status or 500, text=body, content_type="text/html")
        return web.json_response(body, status=status)

    async def _respond(self, request: web.BaseRequest) -> tuple[int, Any]:
        if request.path == "/keys":
            return 200, {"keys": [self._key.as_dict(private=False)]}
        if request.path == "/userinfo":
            return 200, self._claims(request.headers["Authorization"].split()[1], "userinfo")
        if request.path != "/token":
            return 200, {
                "issuer": self.issuer,
                "jwks_uri": f"{self.issuer}/keys",
                "scopes_supported": ["email", "groups", "offline_access"],
                **{
                    f"{n}_endpoint": f"{self.issuer}/{n}"
                    for n in ("authorization", "token", "userinfo")
                },
            }
        form = await request.post()
        code = form.get("code") or self.tokens.pop(str(form["refresh_token"]), "")
        subject, _, nonce = str(code).partition(" ")
        if subject not in self.users:
            return 400, {"error": "invalid_grant"}
        claims = {"iss": self.issuer, "aud": "hearth", "exp": 2**40, "nonce": nonce}
        claims |= self._claims(subject, "id_token")
        body = {
            "id_token": jwt.encode({"alg": "ES256"}, claims, self._key),
            "access_token": subject,
            "refresh_token": secrets.token_hex(2000),  # Entra's are long.
        }
        self.tokens[body["refresh_token"]] = subject
        return 200, {key: body[key] for key in body.keys() - self.omitted} | self.extra

    def _claims(self, subject: str, source: str) -> dict[str, Any]:
        return {"sub": subject, **(self.users[subject] if source in self.claims_in else {})}
