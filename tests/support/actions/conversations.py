"""Encrypted conversations, from the side of their members."""

from typing import Any

import pytest

from hearth.actions.messages.files.assets import as_chunks
from hearth.actions.users.auth.passwords import hash_password
from hearth.core.e2ee.signed import signed_hash
from hearth.core.errors import ApiError, ErrorSpec
from hearth.core.operations import Principal
from hearth.core.users.models import Credential, Token
from tests.support.actions.accounts import PASSWORD
from tests.support.actions.app import ANN, BOB, CAT, AppHarness
from tests.support.actions.attachments import put_upload
from tests.support.e2ee import Keys, base64, pyrage


def sign_roster(signer: Keys, channel_id: int | str, members: list[Keys], **fields: Any) -> str:
    """Return a first roster, unless `fields` name the previous one."""
    cards = [
        {"user": keys.user, "key": keys.card.key, "recipient": keys.card.recipient}
        for keys in members
    ]
    values = {"previous": None, "members": cards, "added": [], "start": "0"} | fields
    return signer.sign("hearth.roster.1", channel_id, **values)


def encrypt(text: str, readers: list[Keys]) -> str:
    """Return an age file in Base64."""
    return base64(pyrage.encrypt(text.encode(), [keys.identity.to_public() for keys in readers]))


class Conversation:
    """A DM or group of Ann's, and the keys of its members."""

    def __init__(self, app: AppHarness, id: int, user_ids: list[int]) -> None:
        self.app = app
        self.id = id
        self.user_ids = user_ids
        self.keys: dict[int, Keys] = {}
        self.latest: str | None = None

    @classmethod
    async def open(cls, app: AppHarness, *others: int) -> "Conversation":
        """Return a plain conversation whose members have no cards."""
        created = await app.call("create_dm", ANN, {"recipients": [str(id) for id in others]})
        return cls(app, int(created["id"]), [ANN, *others])

    async def publish(self, *user_ids: int) -> None:
        """Give each of these users a new card."""
        for user_id in user_ids:
            runtime = self.app.leader_of(user_id)
            password_hash = await hash_password(PASSWORD)
            await runtime.write([Credential(user_id=user_id, password_hash=password_hash)])
            token = Token(hash=str(user_id).encode(), user_id=user_id, created_at_ms=1)
            await runtime.save([token])
            self.app.principals[user_id] = Principal(kind="user", user_id=user_id, token=token.hash)
            keys = Keys(user_id)
            await self.app.call("publish_dm_card", user_id, keys.card_body(self.keys.get(user_id)))
            self.keys[user_id] = keys

    async def call(self, name: str, who: int = ANN, body: Any = None, **more: Any) -> Any:
        self.app.clock.seconds += 2  # Stay within the rate limits.
        return await self.app.call(name, who, body, channel_id=self.id, **more)

    async def refused(
        self, error: ErrorSpec, name: str, who: int = ANN, body: Any = None, **more: Any
    ) -> ApiError:
        self.app.clock.seconds += 2
        self.app.take_events()
        return await self.app.expect_error(error, name, who, body, channel_id=self.id, **more)

    def roster(self, who: int = ANN, user_ids: list[int] | None = None, **fields: Any) -> str:
        """Return the next roster, by default with all members."""
        members = [self.keys[id] for id in user_ids or self.user_ids]
        return sign_roster(self.keys[who], self.id, members, **{"previous": self.latest} | fields)

    async def post_roster(self, who: int = ANN, **fields: Any) -> str:
        roster = self.roster(who, **fields)
        await self.call("create_roster", who, {"roster": roster})
        self.latest = signed_hash(roster)
        return roster

    def sign(self, who: int, content: str, **fields: Any) -> str:
        return self.keys[who].sign("hearth.message.1", self.id, content=content, **fields)

    def seal(self, text: str = "hi", **more: Any) -> dict[str, Any]:
        """Return the body of a request with a fresh ciphertext for all members."""
        readers = [self.keys[id] for id in self.user_ids]
        return {"ciphertext": encrypt(text, readers), "roster": self.latest, **more}

    async def send(self, who: int = ANN, **more: Any) -> Any:
        return await self.call("create_message", who, self.seal(**more))

    async def upload(self, data: bytes) -> dict[str, str]:
        """Upload a file as Ann, and return its entry for `attachments`."""
        body = {"files": [{"filename": "3f9a.age", "file_size": len(data)}]}
        [target] = (await self.call("create_attachments", ANN, body))["attachments"]
        await put_upload(self.app.entry, target["upload_filename"], as_chunks(data))
        return {"id": "0", "filename": "3f9a.age", "uploaded_filename": target["upload_filename"]}

    async def messages(self) -> list[Any]:
        """Return the messages, newest first, without those of the server."""
        listed = await self.call("list_messages")
        return [each for each in listed if each["type"] in (0, 19) and "encryption" not in each]


@pytest.fixture
async def plain(app: AppHarness) -> Conversation:
    """Return a plain DM of Ann and Bob, who have cards."""
    conversation = await Conversation.open(app, BOB)
    await conversation.publish(ANN, BOB)
    return conversation


@pytest.fixture
async def dm(plain: Conversation) -> Conversation:
    """Return an encrypted DM of Ann and Bob."""
    await plain.post_roster()
    return plain


@pytest.fixture
async def group(app: AppHarness) -> Conversation:
    """Return an encrypted group of Ann, Bob and Cat."""
    conversation = await Conversation.open(app, BOB, CAT)
    await conversation.publish(ANN, BOB, CAT)
    await conversation.post_roster()
    return conversation
