"""A real Keycloak in its own network namespace, and a mock that starts in a second."""

import asyncio
import json
import re
import subprocess
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from html import unescape
from pathlib import Path
from typing import Any

import httpx
from yarl import URL

from tests.support.cluster.namespaces import NamespaceBridge
from tests.support.harness import PASSWORD, reserve_port
from tests.support.requirements import CACHE, missing, probe, require_java
from tests.support.services.oidc import OidcProvider, provider

PROGRAM = CACHE / "keycloak-26.7.3" / "keycloak-26.7.3"
START_TIMEOUT_S, TIMEOUT_S = 600, 120

_HIDE_RUN = "--mount", "sh", "-c", 'mount -n -t tmpfs none /run && exec "$@"', "sh"
"""Keycloak looks for the system's D-Bus."""


def _build_realm(users: dict[str, list[str]]) -> dict[str, Any]:
    mapper = {
        "name": "groups",
        "protocol": "openid-connect",
        "protocolMapper": "oidc-group-membership-mapper",
        "config": {"claim.name": "groups", "full.path": "true", "id.token.claim": "true"},
    }
    client = {"clientId": "hearth", "secret": "secret", "redirectUris": ["*"]}
    return {
        "realm": "club",
        "enabled": True,
        "revokeRefreshToken": True,
        "groups": [{"id": name, "name": name} for name in ("members", "board")],
        "clients": [client | {"protocolMappers": [mapper]}],
        "users": [
            dict.fromkeys(("id", "username", "firstName", "lastName"), name)
            | {
                "enabled": True,
                "email": f"{name}@example.org",
                "groups": groups,
                "realmRoles": ["offline_access"],
                "credentials": [{"type": "password", "value": PASSWORD}],
            }
            for name, groups in users.items()
        ],
    }


class Keycloak:
    """The realm `club`, whose users and groups have their names as IDs."""

    def __init__(self, http: httpx.Client) -> None:
        self._http = http
        self.issuer = str(http.base_url.join("/realms/club"))

    def admin(self, method: str, path: str, body: Any = None) -> Any:
        """Call the realm's admin API."""
        form = {"grant_type": "client_credentials", "client_id": "root", "client_secret": PASSWORD}
        token = self._http.post("/realms/master/protocol/openid-connect/token", data=form).json()
        headers = {"Authorization": f"Bearer {token['access_token']}"}
        response = self._http.request(
            method, f"/admin/realms/club{path}", json=body, headers=headers
        )
        return response.raise_for_status().content and response.json()

    def enable_realm(self, is_enabled: bool) -> None:
        self.admin("PUT", "", {"enabled": is_enabled})

    def set_secret(self, secret: str) -> None:
        (client,) = self.admin("GET", "/clients?clientId=hearth")
        self.admin("PUT", f"/clients/{client['id']}", {"secret": secret})

    def set_membership(self, name: str, group: str, is_member: bool) -> None:
        self.admin("PUT" if is_member else "DELETE", f"/users/{name}/groups/{group}")

    def enable_user(self, name: str, is_enabled: bool) -> None:
        self.admin("PUT", f"/users/{name}", {"enabled": is_enabled})

    def delete_user(self, name: str) -> None:
        self.admin("DELETE", f"/users/{name}")

    def visit(self, started: dict[str, Any], name: str) -> dict[str, str]:
        """Fill in the login form, and return the body that finishes the flow."""
        self._http.cookies.clear()
        page = self._http.get(started["url"])
        cookies = "; ".join(item.split(";")[0] for item in page.headers.get_list("set-cookie"))
        action = unescape(re.findall(r'action="([^"]+)', page.text)[0])
        form = {"username": name, "password": PASSWORD}
        back = self._http.post(action, data=form, headers={"Cookie": cookies}).headers["location"]
        return {"ticket": started["ticket"], "provider": "club", **URL(back).query}


class MockKeycloak:
    """The same realm at the mock provider, which refuses refresh tokens in Keycloak's words."""

    def __init__(self, mock: OidcProvider, users: dict[str, list[str]]) -> None:
        self._mock, self.issuer = mock, mock.issuer
        self._groups = {name: {*groups} for name, groups in users.items()}
        self._realm_error: tuple[dict[str, str], int] | None = None
        self._user_errors: dict[str, str] = {}
        mock.app.before_request(self._refuse)
        for name in users:
            self._store(name)

    def enable_realm(self, is_enabled: bool) -> None:
        self._realm_error = None if is_enabled else ({"error": "access_denied"}, 403)

    def set_secret(self, secret: str) -> None:
        self._realm_error = None if secret == "secret" else ({"error": "unauthorized_client"}, 401)

    def set_membership(self, name: str, group: str, is_member: bool) -> None:
        self._groups[name].discard(group)
        if is_member:
            self._groups[name].add(group)
        self._store(name)

    def enable_user(self, name: str, is_enabled: bool) -> None:
        self._user_errors[name] = "" if is_enabled else "User disabled"

    def delete_user(self, name: str) -> None:
        self._user_errors[name] = "Offline user session not found"

    def visit(self, started: dict[str, Any], name: str) -> dict[str, str]:
        return asyncio.run(self._mock.visit(started, name))

    def _store(self, name: str) -> None:
        claims = {"preferred_username": name, "groups": [f"/{each}" for each in self._groups[name]]}
        httpx.put(f"{self.issuer}/users/{name}", json=claims, trust_env=False).raise_for_status()

    def _refuse(self) -> Any:
        from flask import g, request

        if "refresh_token" not in request.form:
            return None
        token = g.oidc_provider_mock_storage.get_refresh_token(request.form["refresh_token"])
        if token and (reason := self._user_errors.get(token.user_id)):
            return {"error": "invalid_grant", "error_description": reason}, 400
        return self._realm_error


@contextmanager
def mock_keycloak(home: Path, users: dict[str, list[str]]) -> Iterator[MockKeycloak]:
    """Stand in for `run_keycloak`."""
    with provider() as mock:
        yield MockKeycloak(mock, users)


@contextmanager
def run_keycloak(home: Path, users: dict[str, list[str]]) -> Iterator[Keycloak]:
    """Start Keycloak with these users and their groups."""
    if not (PROGRAM.parent / ".whole").exists():
        missing("Keycloak")
    probe("namespaces", "unshare", "-rn", *_HIDE_RUN, "true")
    (home / "data/import").mkdir(parents=True)
    (home / "data/import/club-realm.json").write_text(json.dumps(_build_realm(users)))
    # Unlike kc.sh, this runs the distribution as it is, without rebuilding it first.
    command = (
        *(require_java(), "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"),
        *(f"-Dkc.home.dir={home}", f"-Djava.io.tmpdir={home}", "-Dkc.config.built=true"),
        "-Djava.util.concurrent.ForkJoinPool.common.threadFactory="
        "io.quarkus.bootstrap.forkjoin.QuarkusForkJoinWorkerThreadFactory",
        *("-jar", PROGRAM / "lib/quarkus-run.jar", "start", "--import-realm", "--cache=local"),
        *("--http-enabled=true", "--http-host=127.0.0.1", "--hostname-strict=false"),
        *("--bootstrap-admin-client-id=root", f"--bootstrap-admin-client-secret={PASSWORD}"),
    )
    port, log = reserve_port(), home / "log"
    with (
        closing(NamespaceBridge()) as bridge,
        log.open("w") as output,
        httpx.Client(
            base_url=f"http://127.0.0.1:{port}", timeout=TIMEOUT_S, trust_env=False
        ) as http,
    ):
        machine = bridge.machine()
        bridge.publish(machine, 8080, port)
        prefix = *machine.enter(), "unshare", *_HIDE_RUN
        process = subprocess.Popen([*prefix, *command], stdout=output, stderr=output, cwd=home)
        try:
            deadline = time.monotonic() + START_TIMEOUT_S
            while True:
                with suppress(httpx.HTTPError, ValueError, KeyError):
                    Keycloak(http).admin("GET", "")
                    break
                assert process.poll() is None, log.read_text()
                assert time.monotonic() < deadline, log.read_text()
                time.sleep(1)
            yield Keycloak(http)
        finally:
            process.kill()
            process.wait()
