"""Applications of bots: their keys, and the data that client libraries read at login."""

import asyncio
from typing import Any

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey

from hearth.core.encryption import unseal
from hearth.core.operations import OPERATIONS, OPERATOR
from hearth.core.serialization import decode
from hearth.core.users.models import Application, User
from hearth.runtime.dispatch import dispatch_operation
from hearth.store.sql.database import SqlConnection
from tests.support.actions.app import ANN, AppHarness

BOT = 5000
PATHS = ("get_my_application", "get_my_oauth2_application")


async def old_application(app: AppHarness, name: str = "Robot") -> None:
    """Save a bot's application as an older version did, without keys."""
    bot = User(id=BOT, username="robot", bot=True)
    await app.leader.save([bot, Application(id=BOT, bot_id=BOT, owner_id=ANN, name=name)])
    app.bots.add(BOT)


async def can_sign(app: AppHarness, bot_id: int, verify_key: str) -> None:
    """Check that the stored private key belongs to the key that the bot sees."""
    stored = await app.leader.metadata.bot_application(bot_id)
    assert stored is not None
    assert stored.private_key is not None
    private = unseal(app.leader.settings.key, f"application {bot_id}", stored.private_key)
    assert private is not None
    signature = Ed25519PrivateKey.from_private_bytes(private).sign(b"a request")
    Ed25519PublicKey.from_public_bytes(bytes.fromhex(verify_key)).verify(signature, b"a request")


async def test_each_new_application_has_its_own_key(app: AppHarness) -> None:
    keys: set[str] = set()
    for name in ("first", "second"):
        operation = OPERATIONS["create_bot"]
        assert operation.body is not None
        form = decode(operation.body, b'{"username":"%s","owner":"ann"}' % name.encode())
        created: Any = (
            await dispatch_operation(app.entry, operation, OPERATOR, {"uid": 7}, form)
        ).value
        bot_id = int(created.user_id)
        app.bots.add(bot_id)
        seen = {(await app.call(path, bot_id))["verify_key"] for path in PATHS}
        assert len(seen) == 1
        await can_sign(app, bot_id, *seen)
        keys |= seen
    assert len(keys) == 2


async def test_an_old_application_gets_its_key_at_the_first_read(app: AppHarness) -> None:
    await old_application(app)
    shown = await asyncio.gather(*(app.call(path, BOT) for path in PATHS * 3))
    (key,) = {item["verify_key"] for item in shown}
    await can_sign(app, BOT, key)
    assert (await app.call("get_my_application", BOT))["verify_key"] == key


async def test_bots_can_log_in_while_the_disk_is_full(app: AppHarness) -> None:
    # The name fills a page of the database, so that keys need another page.
    await old_application(app, "x" * 4000)

    def fill(connection: SqlConnection) -> None:
        # A new table takes a free page, if a migration has left one.
        while free := (connection.one("PRAGMA freelist_count") or (0,))[0]:
            connection.execute(f"CREATE TABLE filler{free} (x)")
        (pages,) = connection.one("PRAGMA page_count") or (0,)
        connection.execute(f"PRAGMA max_page_count = {pages}")

    await app.leader.metadata._database.write(fill)  # type: ignore[attr-defined]
    result = await app.call("get_my_oauth2_application", BOT)
    assert (result["id"], result["verify_key"]) == (str(BOT), "0" * 64)
