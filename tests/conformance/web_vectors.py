"""Writes test data for the permissions of the web client: random guilds and the right results.

`PYTHONPATH=. .venv/bin/python tests/conformance/web_vectors.py`
"""

import json
from typing import Any

from hearth.core.permissions import resolve_permissions
from tests.support.conformance.random_guilds import GUILD_ID, NOW_MS, random_guild, to_snapshot
from tests.support.paths import ROOT

FILE = ROOT / "hearth/web/tests/vectors/permissions.json"
GUILD_COUNT = 24


def vectors() -> list[dict[str, Any]]:
    """Return guilds in the API's format. Timeouts are in hours from now. `bits` has the results."""
    return [_vector(f"web-{number}") for number in range(GUILD_COUNT)]


def _vector(seed: str) -> dict[str, Any]:
    spec = random_guild(seed)
    snapshot = to_snapshot(spec)
    places = [None, *snapshot.channels.values()]
    return {
        "guild": str(GUILD_ID),
        "owner": str(spec["owner"]),
        "roles": [
            {"id": str(x["id"]), "name": x["name"], "permissions": str(x["permissions"])}
            for x in spec["roles"]
        ],
        "members": [
            {"id": str(x["id"]), "roles": [str(role) for role in x["roles"]], "out": x["out"]}
            for x in spec["members"]
        ],
        "channels": [
            {
                "id": str(x["id"]),
                "type": x["type"],
                "parent_id": None if x["parent"] is None else str(x["parent"]),
                "owner_id": str(x.get("owner", 0)),
                "permission_overwrites": [
                    {
                        "id": str(overwrite["id"]),
                        "type": overwrite["type"],
                        "allow": str(overwrite["allow"]),
                        "deny": str(overwrite["deny"]),
                    }
                    for overwrite in x["overwrites"]
                ],
            }
            for x in spec["channels"] + spec["threads"]
        ],
        "bits": [
            [str(resolve_permissions(snapshot, member, place, NOW_MS)) for place in places]
            for member in snapshot.members.values()
        ],
    }


def text() -> str:
    """Return the file's content, one guild per line."""
    return "[\n" + ",\n".join(json.dumps(item) for item in vectors()) + "\n]\n"


if __name__ == "__main__":
    FILE.write_text(text())
