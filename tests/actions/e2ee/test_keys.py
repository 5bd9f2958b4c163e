"""Only an account's owner publishes a card, and only its key changes a key file."""

import asyncio
import json
import zipfile
from base64 import b64decode

import pytest

from hearth.actions.users.auth.history import load_history
from hearth.actions.users.dm_keys import NEW_CARD_RATE
from hearth.core.e2ee import keys as key_rules
from hearth.core.e2ee.keys import MAX_KEY_FILE_BYTES
from hearth.core.errors import KEYS_CHANGED, RATE_LIMITED, ROUTE_NOT_FOUND, UNKNOWN_USER, ApiError
from hearth.core.operations import OPERATIONS, BearerGrant, Principal
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.accounts import (
    PASSWORD,
    add_passkey,
    call_with_token,
    expect_error,
    field_error,
    register,
)
from tests.support.actions.app import ANN
from tests.support.actions.exports import folder, made
from tests.support.e2ee import Keys, base64, publish_card

__all__ = ["folder"]

PUBLISH, SAVE = "publish_dm_card", "save_dm_key_file"


@pytest.fixture
async def dan(app):
    return await register(app, "dan")


async def load_files(app, token, keys):
    """Return the version and the data of a card's files, by name."""
    files = (await call_with_token(app, token, "get_dm_keys"))["files"]
    return {
        file["name"]: (file["version"], b64decode(file["data"]))
        for file in files
        if file["card"] == keys.hash
    }


async def load_card(app, token, user_id):
    return (await call_with_token(app, token, "get_dm_card", user_id=int(user_id)))["card"]


async def save_passkey_copy(app, token, keys):
    _, passkey_id = await add_passkey(app, token)
    name = f"passkey-{passkey_id}"
    await call_with_token(app, token, SAVE, keys.file_body(name, 1, b"copy"), file_name=name)
    return passkey_id


async def test_a_card_is_published_once_and_others_see_it(app, dan):
    eve = await register(app, "eve")
    own = await call_with_token(app, dan, "get_my_user")
    assert "dm_card" not in own
    assert await load_card(app, eve, own["id"]) is None
    app.take_events()

    keys = Keys(own["id"])
    stored = await call_with_token(app, dan, PUBLISH, keys.card_body())
    card = {"user": own["id"], "key": keys.card.key, "recipient": keys.card.recipient}
    assert stored["cards"] == [card]
    assert app.take_events() == ["DM_KEYS_UPDATE"]
    assert await load_card(app, eve, own["id"]) == card
    assert (await call_with_token(app, dan, "get_my_user"))["dm_card"] == keys.hash
    assert await call_with_token(app, eve, "get_dm_keys") == {"cards": [], "files": []}

    retry = keys.card_body(keyring=base64(b"other"))
    assert await call_with_token(app, dan, PUBLISH, retry) == stored
    assert app.take_events() == []
    await expect_error(app, UNKNOWN_USER, eve, "get_dm_card", None, user_id=1)


async def test_an_application_does_not_see_the_card(app, dan):
    keys = await publish_card(app, dan)
    grant = BearerGrant(1, ("identify",), 1 << 50)
    bearer = Principal(kind="user", user_id=int(keys.user), bearer=grant)
    reply = await dispatch_operation(app.entry, OPERATIONS["get_my_user"], bearer, {}, None)
    assert not reply.value.dm_card


async def test_publishing_takes_the_password_or_a_proof_and_raises_an_alert(app, dan):
    first = await publish_card(app, dan)
    second = Keys(first.user)
    for body in (second.card_body(first), first.card_body()):
        error = await field_error(app, dan, PUBLISH, body | {"password": "wrong horse"})
        assert error == "PASSWORD_DOES_NOT_MATCH"
    device, _ = await add_passkey(app, dan)
    answer = device.get(await call_with_token(app, dan, "start_passkey_proof"))
    proof = (await call_with_token(app, dan, "prove_with_passkey", answer))["proof"]
    await call_with_token(app, dan, PUBLISH, second.card_body(first, password=proof))
    history = await load_history(app.leader, int(first.user), None, 10)
    alerts = [event.type for event in history if event.alert]
    assert alerts == ["dm_key_replaced", "passkey_added", "dm_key_created"]


@pytest.mark.parametrize("field", ["key", "recipient"])
async def test_an_unusable_card_is_rejected(app, dan, field):
    assert await field_error(app, dan, PUBLISH, Keys(1).card_body(**{field: "x"})) == "INVALID_KEY"


async def test_only_one_of_two_setups_wins(app, dan):
    user_id = (await call_with_token(app, dan, "get_my_user"))["id"]
    calls = [call_with_token(app, dan, PUBLISH, Keys(user_id).card_body()) for _ in range(2)]
    results = await asyncio.gather(*calls, return_exceptions=True)
    assert [each.error for each in results if isinstance(each, ApiError)] == [KEYS_CHANGED]
    assert len((await call_with_token(app, dan, "get_dm_keys"))["cards"]) == 1


async def test_a_retired_card_keeps_its_files_and_never_returns(app, dan):
    first = await publish_card(app, dan)
    files = await load_files(app, dan, first)
    await save_passkey_copy(app, dan, first)
    app.clock.seconds -= 60
    second = await publish_card(app, dan, first)
    assert await load_files(app, dan, first) == files
    cards = (await call_with_token(app, dan, "get_dm_keys"))["cards"]
    assert [card["key"] for card in cards] == [first.card.key, second.card.key]

    third = Keys(first.user)
    for body in (
        third.card_body(),
        third.card_body(first),
        first.card_body(second),
        third.card_body(second, key=first.card.key),
        third.card_body(second, recipient=first.card.recipient),
    ):
        await expect_error(app, KEYS_CHANGED, dan, PUBLISH, body)
    late = first.file_body("keyring", 2, b"late")
    await expect_error(app, KEYS_CHANGED, dan, SAVE, late, file_name="keyring")


async def test_a_change_of_the_profile_keeps_the_card(app, dan):
    keys = await publish_card(app, dan)
    renamed = await call_with_token(app, dan, "update_my_user", {"global_name": "Dan"})
    assert renamed["dm_card"] == keys.hash


async def test_limits_delay_a_new_card_but_never_prevent_it(app, dan, monkeypatch):
    monkeypatch.setattr(key_rules, "MAX_RETIRED_BYTES", 2000)
    first = keys = await publish_card(app, dan)
    large = base64(bytes(900))
    for _ in range(NEW_CARD_RATE.limit - 1):
        app.clock.seconds += 60
        previous, keys = keys, Keys(keys.user)
        await call_with_token(app, dan, PUBLISH, keys.card_body(previous, contacts=large))
    await expect_error(app, RATE_LIMITED, dan, PUBLISH, Keys(keys.user).card_body(keys))
    app.clock.seconds += NEW_CARD_RATE.per
    await publish_card(app, dan, keys)

    files = await app.leader.metadata.dm_key_files(int(keys.user))
    assert sum(file.name == "keyring" for file in files) == NEW_CARD_RATE.limit + 1
    assert sum(len(file.data) == 900 for file in files) == 2
    assert len(await load_files(app, dan, first)) == 2


async def test_later_cards_cannot_push_out_an_early_keyring(app, dan, monkeypatch):
    monkeypatch.setattr(key_rules, "MAX_RETIRED_BYTES", 0)
    monkeypatch.setattr(key_rules, "LASTING_KEYRINGS", 2)
    cards = [await publish_card(app, dan)]
    for _ in range(3):
        cards.append(await publish_card(app, dan, cards[-1]))
    kept = [sorted(await load_files(app, dan, keys)) for keys in cards]
    assert kept == [["keyring"], ["keyring"], [], ["contacts", "keyring"]]


async def test_a_key_file_takes_only_its_next_version(app, dan):
    keys = await publish_card(app, dan)
    app.take_events()
    await call_with_token(
        app, dan, SAVE, keys.file_body("contacts", 2, b"new"), file_name="contacts"
    )
    assert app.take_events() == ["DM_KEYS_UPDATE"]
    for version in (1, 2, 4):
        body = keys.file_body("contacts", version, b"other")
        await expect_error(app, KEYS_CHANGED, dan, SAVE, body, file_name="contacts")
    assert (await load_files(app, dan, keys))["contacts"] == (2, b"new")


async def test_a_token_alone_changes_no_key_file(app, dan):
    user_id = (await call_with_token(app, dan, "get_my_user"))["id"]
    thief = Keys(user_id)
    await expect_error(
        app, KEYS_CHANGED, dan, SAVE, thief.file_body("keyring", 1, b"x"), file_name="keyring"
    )
    keys = await publish_card(app, dan)
    await expect_error(
        app, KEYS_CHANGED, dan, SAVE, thief.file_body("keyring", 2, b"x"), file_name="keyring"
    )
    for body in (
        thief.file_body("keyring", 2, b"x", key=keys.card.key),
        keys.file_body("keyring", 2, b"x") | {"data": base64(b"y")},
        keys.file_body("contacts", 2, b"x"),
        keys.file_body("keyring", 2, b"x", user=str(ANN)),
        keys.file_body("keyring", 2, b"x") | {"proof": keys.sign("hearth.message.1", None)},
    ):
        assert await field_error(app, dan, SAVE, body, file_name="keyring") == "INVALID_PROOF"


async def test_only_contacts_may_be_large(app, dan):
    keys = await publish_card(app, dan)
    data = bytes(MAX_KEY_FILE_BYTES + 1)
    await call_with_token(app, dan, SAVE, keys.file_body("contacts", 2, data), file_name="contacts")
    error = await field_error(
        app, dan, SAVE, keys.file_body("keyring", 2, data), file_name="keyring"
    )
    assert error == "BASE_TYPE_MAX_LENGTH"
    await call_with_token(
        app, dan, SAVE, keys.file_body("keyring", 2, data[1:]), file_name="keyring"
    )


async def test_a_copy_needs_an_own_passkey_and_goes_with_it(app, dan):
    keys = await publish_card(app, dan)
    own_id = await save_passkey_copy(app, dan, keys)
    _, foreign_id = await add_passkey(app, await register(app, "eve"))
    for name in (f"passkey-{foreign_id}", f"passkey-0{own_id}", "passkey-", "other"):
        body = keys.file_body(name, 1, b"copy")
        await expect_error(app, ROUTE_NOT_FOUND, dan, SAVE, body, file_name=name)

    await call_with_token(app, dan, "update_passkey", {"name": "Key"}, passkey_id=own_id)
    assert f"passkey-{own_id}" in await load_files(app, dan, keys)
    await call_with_token(app, dan, "delete_passkey", {"password": PASSWORD}, passkey_id=own_id)
    assert (await load_files(app, dan, keys)).keys() == {"keyring", "contacts"}


async def test_a_deleted_account_keeps_only_its_cards(app, dan):
    first = await publish_card(app, dan)
    second = await publish_card(app, dan, first)
    await call_with_token(app, dan, "delete_my_account", {"password": PASSWORD})
    metadata, user_id = app.leader.metadata, int(first.user)
    assert [row.card for row in await metadata.dm_cards(user_id)] == [first.card, second.card]
    assert await metadata.dm_key_files(user_id) == []
    assert await load_card(app, await register(app, "eve"), user_id) is None


async def test_an_export_has_every_keyring(app, dan, folder):
    first = await publish_card(app, dan)
    second = await publish_card(app, dan, first)
    await call_with_token(app, dan, "create_harvest")
    await made(app)
    (path,) = folder.glob("*.zip")
    with zipfile.ZipFile(path) as archive:
        found = {name: archive.read(name) for name in archive.namelist() if name.endswith(".age")}
    assert found == {
        "earlier_keyrings/1.age": b64decode(first.card_body()["keyring"]),
        "keyring.age": b64decode(second.card_body()["keyring"]),
    }


async def test_every_new_passkey_can_hold_a_key(app, dan):
    added = await call_with_token(app, dan, "create_passkey", {"password": PASSWORD})
    signup = await call_with_token(app, None, "start_passkey_signup", {"username": "eve"})
    for started in (added, signup):
        assert json.loads(started["challenge"])["publicKey"]["extensions"] == {"prf": {}}


async def test_the_switch_reaches_clients_and_stops_no_card(app, dan):
    assert (await call_with_token(app, dan, "get_server_config"))["encrypted_dms"]
    app.entry.settings.encrypted_dms = False
    assert not (await call_with_token(app, dan, "get_server_config"))["encrypted_dms"]
    await publish_card(app, dan)
