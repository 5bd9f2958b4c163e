"""A real server on a data directory of the lived-in server."""

from functools import cached_property
from pathlib import Path
from typing import Any

import msgspec

from tests.support.harness import Client, Server
from tests.support.lived_in.model import MANIFEST_FILE, LivedIn


class LivedInServer(Server):
    """A server that knows the IDs and tokens in its data."""

    def __init__(self, data: Path, **more: Any) -> None:
        # Its data is old, so a backup and an alert would begin a minute into a test.
        quiet: dict[str, Any] = {"HEARTH_BACKUPS_LOCAL": "false", "HEARTH_BACKUPS_EXTERNAL": "true"}
        super().__init__(data, **(quiet | more))

    @cached_property
    def manifest(self) -> LivedIn:
        """What the server contained at first."""
        return msgspec.json.decode((self.data / MANIFEST_FILE).read_bytes(), type=LivedIn)

    def client(self, name: str) -> Client:
        """Return a new client of one of the `ACCOUNTS`, or of the bot."""
        user_id = self.manifest.users[name]
        return Client(self, user_id, self.manifest.tokens[user_id], name=name, bot=name == "bot")
