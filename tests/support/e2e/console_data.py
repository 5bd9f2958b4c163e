"""Sample data for the console."""

from collections.abc import Callable

from tests.support.harness import Client, Server
from tests.support.samples.images import data_uri, still

LONG_NAME = "<b>Wheel" + "e" * 60


async def seed_console(server: Server, clients: Callable[[str], Client]) -> None:
    """Make ann an operator, and give each page something to show."""
    server.admin_call("add_operator", {"user": "ann"})
    server.admin_call("create_person", {"username": "cat"})
    server.admin_call("create_bot_for", {"username": "kiln", "owner": "bob"})
    guild, channel = server.guild(LONG_NAME, "bob")
    server.join(guild, "cat")
    bob, cat = clients("bob"), clients("cat")
    sent = await cat.post(f"/channels/{channel}/messages", {"content": "<i>buy</i> " + "x" * 200})
    await bob.post(f"/channels/{channel}/messages/{sent.body['id']}/reports", {"category": "spam"})
    await bob.post(f"/channels/{channel}/invites", {})
    await bob.post(f"/guilds/{guild}/roles", {"name": "Potters"})
    await bob.post(f"/guilds/{guild}/emojis", {"name": "pot", "image": data_uri(still())})
