"""A provider of OpenID Connect on this machine: oidc-provider-mock, which also checks PKCE here."""

import json
import os
import warnings
from base64 import urlsafe_b64decode
from collections.abc import Iterator
from contextlib import contextmanager
from hashlib import sha256
from threading import Thread
from typing import Any
from unittest.mock import patch

import aiohttp
from yarl import URL

from hearth.core.users.auth.login_methods import base64url


class OidcProvider:
    """A provider at which anybody can log in as any subject, by the form field `sub`."""

    def __init__(self) -> None:
        # These take a second to load, which tests without a provider need not wait for.
        with warnings.catch_warnings(record=True, action="ignore"):
            from oidc_provider_mock import app
        from werkzeug.serving import make_server

        self.app = app(require_nonce=True)
        self.app.before_request(self._check)
        self.app.after_request(self._change)
        self.server = make_server("127.0.0.1", 0, self.app)
        self.issuer = f"http://127.0.0.1:{self.server.server_port}"
        self._challenges: dict[str, str] = {}
        self.reset()

    def reset(self) -> None:
        """Behave well again."""
        self.claims: dict[str, Any] = {}
        """Claims that replace those of each ID token."""
        self.described: dict[str, Any] = {}
        """Values that replace those of the provider's description."""
        self.key: Any = None
        """The key that signs ID tokens with other claims. None means the one that is published."""
        self.secret = "secret"
        self.is_revoked = False
        """Whether all refresh tokens are rejected as those of disabled users."""

    def settings(self, id: str = "club", **more: str) -> dict[str, str]:
        """Return the environment of a server that uses this provider."""
        keys = {"issuer": self.issuer, "client_id": "hearth", "client_secret": "secret", **more}
        return {f"HEARTH_SSO_{id}_{key}".upper(): value for key, value in keys.items()}

    async def visit(self, started: dict[str, Any], subject: str) -> dict[str, str]:
        """Log in as a user does, and return what their client then sends to Hearth."""
        async with (
            aiohttp.ClientSession() as http,
            http.post(started["url"], data={"sub": subject}, allow_redirects=False) as response,
        ):
            back = URL(response.headers["Location"])
        assert str(back.with_query(None)) == started["redirect_uri"]
        return {"ticket": started["ticket"], "provider": back.name, **back.query}

    def _check(self) -> Any:
        from flask import request

        if request.path != "/oauth2/token":
            return None
        if request.authorization is None or request.authorization.password != self.secret:
            return {"error": "invalid_client"}, 401
        if "refresh_token" in request.form:
            disabled = {"error": "invalid_grant", "error_description": "User disabled"}
            return (disabled, 400) if self.is_revoked else None
        shown = base64url(sha256(request.form["code_verifier"].encode()).digest())
        if self._challenges.get(request.form["code"]) != shown:
            return {"error": "invalid_grant"}, 400
        return None

    def _change(self, response: Any) -> Any:
        from flask import request

        # The login page names a style sheet of another host, which browsers must not load.
        response.headers["Content-Security-Policy"] = "default-src 'none'"
        if response.location and (code := URL(response.location).query.get("code")):
            assert request.args["code_challenge_method"] == "S256"
            self._challenges[code] = request.args["code_challenge"]
        if response.status_code != 200 or not response.is_json:
            return response
        answer = response.json
        if "issuer" in answer:
            answer |= {"code_challenge_methods_supported": ["S256"], **self.described}
        elif self.claims and "keys" in answer:
            answer = {"keys": [self._next_key().as_dict(private=False)]}
        elif self.claims and "id_token" in answer:
            from joserfc import jwt

            claims = json.loads(urlsafe_b64decode(answer["id_token"].split(".")[1] + "=="))
            key = self.key or self._next_key()
            header = {"alg": "HS256" if key.key_type == "oct" else "ES256"}
            answer["id_token"] = jwt.encode(header, claims | self.claims, key)
        response.set_data(json.dumps(answer))
        return response

    def _next_key(self) -> Any:
        from joserfc.jwk import ECKey

        return self.app.config.setdefault("NEXT_KEY", ECKey.generate_key())


@contextmanager
def provider() -> Iterator[OidcProvider]:
    """Run a provider in a thread."""
    with patch.dict(os.environ, AUTHLIB_INSECURE_TRANSPORT="1"):  # It has no certificate.
        created = OidcProvider()
        thread = Thread(target=created.server.serve_forever, args=(0.05,))
        thread.start()
        try:
            yield created
        finally:
            created.server.shutdown()
            thread.join()
            created.server.server_close()
