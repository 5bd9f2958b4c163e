"""IDENTIFY payloads as client libraries send them. Each library writes its presence differently."""

from typing import Any

_UNPRIVILEGED = ~(1 << 1 | 1 << 8 | 1 << 15)
_DOCUMENTED = (1 << 17) - 1 | 0b11 << 20 | 0b11 << 24

LIBRARIES: dict[str, dict[str, Any]] = {
    # discordgo 0.29 without settings: an empty status, and a game without a name.
    "discordgo": {
        "properties": {
            "$os": "linux",
            "$browser": "DiscordGo v0.29.0",
            "$device": "",
            "$referer": "",
            "$referring_domain": "",
        },
        "compress": True,
        "large_threshold": 250,
        "presence": {
            "since": 0,
            "game": {
                "name": "",
                "type": 0,
                "created_at": "0001-01-01T00:00:00Z",
                "timestamps": {},
                "emoji": {
                    "id": "",
                    "name": "",
                    "roles": None,
                    "user": None,
                    "require_colons": False,
                    "managed": False,
                    "animated": False,
                    "available": False,
                },
                "party": {},
                "assets": {},
                "secrets": {},
            },
            "status": "",
            "afk": False,
        },
        "intents": ((1 << 17) - 1 | 0b11 << 20) & _UNPRIVILEGED,
    },
    # serenity writes `since` as Rust's SystemTime, and null for missing values.
    "serenity": {
        "compress": True,
        "large_threshold": 250,
        "shard": [0, 1],
        "intents": _DOCUMENTED & _UNPRIVILEGED,
        "capabilities": None,
        "properties": {"browser": "serenity", "device": "serenity", "os": "linux"},
        "presence": {
            "afk": False,
            "status": "online",
            "since": {"secs_since_epoch": 1_760_000_000, "nanos_since_epoch": 123_456_789},
            "activities": [],
        },
    },
    # interactions.py 5.16 with Intents.ALL, which has bit 17.
    "interactions.py": {
        "intents": 0b11_0011_0011_1111_1111_1111_1111,
        "shard": [0, 1],
        "large_threshold": 250,
        "properties": {"os": "linux", "browser": "interactions", "device": "interactions"},
        "presence": {"status": "online", "activities": []},
    },
    # discord.py 2.7 with `activity=` and without `status=`.
    "discord.py": {
        "properties": {"os": "linux", "browser": "discord.py", "device": "discord.py"},
        "compress": True,
        "large_threshold": 250,
        "presence": {
            "status": None,
            "game": {"type": 0, "name": "chess"},
            "since": 0,
            "afk": False,
        },
        "intents": _DOCUMENTED & _UNPRIVILEGED,
    },
    # Discord.Net after SetStatusAsync, without an activity.
    "Discord.Net": {
        "properties": {"$device": "Discord.Net", "$os": "Unix", "$browser": "Discord.Net"},
        "large_threshold": 100,
        "presence": {"status": "idle", "since": None, "afk": False, "activities": [None]},
        "intents": _DOCUMENTED & _UNPRIVILEGED,
    },
}

PRESENCES: dict[str, tuple[str, list[dict[str, Any]]]] = {
    "discordgo": ("online", []),
    "serenity": ("online", []),
    "interactions.py": ("online", []),
    "discord.py": ("online", [{"type": 0, "name": "chess"}]),
    "Discord.Net": ("idle", []),
}
"""The status and activities that others must see for each library."""
