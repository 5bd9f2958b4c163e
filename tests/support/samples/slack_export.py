"""Writes exports in Slack's format. All content is invented."""

import json
from collections.abc import Iterable
from pathlib import Path
from typing import Any

Data = dict[str, Any]

START_S = 1_614_859_200

USERS = [
    {"id": "UANN", "team_id": "T1", "name": "ann", "is_primary_owner": True}
    | {"profile": {"display_name": "Ann", "email": "ann@example.org"}},
    {"id": "UBOB", "team_id": "T1", "name": "bob", "profile": {"real_name": "Bob"}},
    {"id": "UCAT", "team_id": "T1", "name": "cat", "deleted": True, "profile": {}},
]


def ts(seconds: int, micros: int = 100) -> str:
    """Return the timestamp of a message, so many seconds after the start."""
    return f"{START_S + seconds}.{micros:06}"


def channel(id: str, name: str, **more: Any) -> Data:
    """Return a row of `channels.json` or `groups.json`."""
    return {"id": id, "name": name, "created": START_S, "members": ["UANN", "UBOB"]} | more


def slack_message(seconds: int, text: str, user: str = "UANN", **more: Any) -> Data:
    """Return a message."""
    return {"type": "message", "user": user, "text": text, "ts": ts(seconds)} | more


GENERAL = channel("CGENERAL", "general", is_general=True)


def write_export(
    folder: Path, days: dict[str, list[Data]], channels: Iterable[Data] = (GENERAL,), **lists: Any
) -> Path:
    """Write an export. `days` has messages by paths such as "general/2021-03-04"."""
    for name, content in ({"users": USERS, "channels": [*channels]} | lists | days).items():
        path = folder / f"{name}.json"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(json.dumps(content, indent=4).replace("/", "\\/"))
    return folder
