"""People with DM keys and encrypted conversations, prepared without the dialogs."""

import json
import secrets
from base64 import b32encode, b64decode
from collections.abc import Callable
from dataclasses import dataclass
from hashlib import sha256
from textwrap import wrap
from time import time
from typing import Any

from playwright.async_api import Browser

from hearth.core.e2ee.signed import signed_hash
from tests.support.e2e.browser import LARGE_AUDIO_BUFFER_JS, WebUser, befriend
from tests.support.e2ee import Keys, base64, pyrage
from tests.support.harness import Client, Server
from tests.support.javascript import map_in_node

NO_CONTACTS: dict[str, Any] = {"cards": {}, "conversations": {}}


@dataclass
class Member:
    """A person whose card is published."""

    name: str
    client: Client
    keys: Keys

    @property
    def script(self) -> str:
        """A page script that stores the DM key once, so that erasing it lasts."""
        state = {
            "dmKey": self.keys.dm_key,
            "isSaved": True,
            "identities": [self.keys.secret],
            "contacts": NO_CONTACTS,
        }
        return f"""if (window === top && !localStorage.seededDmKey) {{
          localStorage.seededDmKey = "yes";
          localStorage["hearth.dmKeys.{self.keys.user}"] = {json.dumps(json.dumps(state))};
        }}"""

    async def open(
        self, browser: Browser, server: Server, channel: str, script: str = "", **context: Any
    ) -> WebUser:
        """Open a conversation on a device that has the key. See `WebUser.open`."""
        script = f"{self.script};{script or LARGE_AUDIO_BUFFER_JS}"
        path = f"/channels/@me/{channel}"
        return await WebUser.open(browser, server, self.name, script, path=path, **context)

    async def encrypt(self, channel: str) -> None:
        """Turn encryption on in a conversation whose members all have cards."""
        listing = (await self.client.get(f"/channels/{channel}/rosters")).body
        cards = sorted((one["card"] for one in listing["members"]), key=lambda card: card["user"])
        start = listing["last_message_id"] or "0"
        fields: dict[str, Any] = {"previous": None, "members": cards, "added": [], "start": start}
        roster = self.keys.sign("hearth.roster.1", channel, **fields)
        response = await self.client.post(f"/channels/{channel}/rosters", {"roster": roster})
        assert response.status == 204, response.body

    async def send(
        self, channel: str, content: str, *, only_to_self: bool = False, **signed: Any
    ) -> dict[str, Any]:
        """Send an encrypted message without a browser. `signed` overrides its signed fields."""
        latest = (await self.client.get(f"/channels/{channel}/rosters")).body["rosters"][-1]
        roster = signed_hash(latest)
        fields: dict[str, Any] = {"id": secrets.token_hex(8), "at": int(time() * 1000)}
        fields |= {"roster": roster, "content": content, "files": [], "stickers": []}
        fields |= {"reply": None, "revision": 0} | signed
        text = self.keys.sign("hearth.message.1", channel, **fields)
        cards = json.loads(latest.partition("\n")[0])["members"]
        if only_to_self:
            cards = [card for card in cards if card["user"] == self.keys.user]
        readers = [pyrage.x25519.Recipient.from_str(card["recipient"]) for card in cards]
        body = {"ciphertext": base64(pyrage.encrypt(text.encode(), readers)), "roster": roster}
        response = await self.client.post(f"/channels/{channel}/messages", body)
        assert response.status == 200, response.body
        return response.body

    def read(self, message: dict[str, Any]) -> dict[str, Any]:
        """Return the signed fields of a message from the API."""
        text = pyrage.decrypt(b64decode(message["ciphertext"]), [self.keys.identity])
        return json.loads(text.partition(b"\n")[0])


def generate_dm_key() -> str:
    """Return a DM key that a person could type."""
    random = b32encode(secrets.token_bytes(20))[:26]
    checksum = b32encode(sha256(random).digest())[:2]
    return "-".join(wrap((random + checksum).decode(), 4))


async def give_keys(clients: Callable[[str], Client], *names: str) -> list[Member]:
    """Publish a first card for each user, with key files that the client can open."""
    members: list[Member] = []
    for name in names:
        client = clients(name)
        user_id = (await client.get("/users/@me")).body["id"]
        members.append(Member(name, client, Keys(user_id, generate_dm_key())))
    texts = [
        [text, member.keys.dm_key]
        for member in members
        for text in (f"# hearth.keyring.1\n{member.keys.secret}\n", json.dumps(NO_CONTACTS))
    ]
    # pyrage has no option for the work factor, and its own takes seconds.
    files = iter(map_in_node("(pair) => client.lockText(...pair)", texts, "e2ee/envelope.ts"))
    for member in members:
        body = member.keys.card_body(keyring=next(files), contacts=next(files))
        response = await member.client.post("/users/@me/dm-keys", body)
        assert response.status == 200, response.body
    return members


async def open_conversation(owner: Member, *others: Member) -> str:
    """Return the ID of a plain DM between friends, or of a group."""
    for other in others:
        await befriend(owner.client, other.client)
    recipients = [other.keys.user for other in others]
    response = await owner.client.post("/users/@me/channels", {"recipients": recipients})
    assert response.status == 200, response.body
    return response.body["id"]


async def encrypted_dm(clients: Callable[[str], Client]) -> tuple[str, Member, Member]:
    """Return the ID of an encrypted DM, and its members ann and bob."""
    ann, bob = await give_keys(clients, "ann", "bob")
    channel = await open_conversation(ann, bob)
    await ann.encrypt(channel)
    return channel, ann, bob
