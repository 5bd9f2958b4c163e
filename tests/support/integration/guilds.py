"""A guild with users on a real server."""

from itertools import count
from typing import Any

from tests.support.harness import Client, Server

_names = count()


class GuildEnv:
    """A guild for one test: `ann` owns it, `bob` is a member, and tests can add bots."""

    def __init__(self, server: Server, password: str | None = None) -> None:
        self.server = server
        self.clients: list[Client] = []
        self.ann = self.create_user("ann", password)
        self.bob = self.create_user("bob", password)
        self.guild, self.channel = server.guild("Den", self.ann.name)
        server.join(self.guild, self.bob.name)

    def create_user(self, name: str, password: str | None = None) -> Client:
        """Create a user with a unique name."""
        client = self.server.create_user(f"{name}{next(_names)}", password)
        self.clients.append(client)
        return client

    def member(self, name: str) -> Client:
        """Create a user who is a member."""
        client = self.create_user(name)
        self.server.join(self.guild, client.name)
        return client

    def bot(self, permissions: int = 0) -> Client:
        """Create a bot that is a member."""
        client = self.server.bot(f"bot{next(_names)}", self.ann.name, self.guild, permissions)
        self.clients.append(client)
        return client

    async def say(self, who: Client, content: str, **more: Any) -> Any:
        """Send a message, and return its object."""
        response = await who.post(
            f"/channels/{self.channel}/messages", {"content": content, **more}
        )
        assert response.status == 200, response.body
        return response.body
