"""A real Keycloak in its own network namespace."""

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

    def visit(self, started: dict[str, Any], name: str) -> dict[str, str]:
        """Fill in the login form, and return the body that finishes the flow."""
        self._http.cookies.clear()
        page = self._http.get(started["url"])
        cookies = "; ".join(item.split(";")[0] for item in page.headers.get_list("set-cookie"))
        action = unescape(re.findall(r'action="([^"]+)', page.text)[0])
        form = {"username": name, "password": PASSWORD}
        back = self._http.post(action, data=form, headers={"Cookie": cookies}).headers["location"]
        return {"ticket": started["ticket"], "provider": "club", **URL(back).query}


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
