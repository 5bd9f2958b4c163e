"""Users create, change and delete applications, and reset their secrets."""

import pytest

from hearth.actions.bots.request_log import find_application_by_token
from hearth.core import errors
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.users.auth.models import SUSPENDED, Account
from hearth.core.users.models import is_client_secret
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.app import ANN, BOB, GUILD, AppHarness
from tests.support.actions.commands import PROOF, create, field_errors, log_in
from tests.support.samples.images import data_uri, still


async def test_a_bot_keeps_the_capitals_of_its_name(app: AppHarness) -> None:
    await log_in(app, ANN)
    created = await app.call("create_application", ANN, {"name": "Pizza Bot"})
    assert (created["bot"]["username"], created["bot"]["global_name"]) == ("pizza bot", "Pizza Bot")
    for wish, shown in (("pizza bot", "Pizza Bot"), ("PIZZA bot", "PIZZA bot"), ("pasta", None)):
        bot = await app.call(
            "update_application_bot", ANN, {"username": wish}, application_id=int(created["id"])
        )
        assert (bot["username"], bot["global_name"]) == (wish.lower(), shown)


async def test_a_new_application_is_private_and_has_no_secrets(app: AppHarness) -> None:
    created = await create(app)
    (shown,) = await app.call("list_applications", BOB)
    assert (shown["id"], shown["name"], shown["owner"]["id"]) == (str(created), "Pinger", str(BOB))
    assert (shown["bot"]["id"], shown["bot"]["username"]) == (str(created), "pinger")
    assert not any(shown[key] for key in ("flags", "bot_public", "has_token", "has_secret"))
    assert await app.call("list_applications", ANN) == []
    await app.call("reset_application_token", BOB, PROOF, application_id=created)
    assert await app.call("list_applications", BOB) == [shown | {"has_token": True}]


@pytest.mark.parametrize(
    ("name", "code"), [("Ann", "USERNAME_ALREADY_TAKEN"), ("Hearth", "USERNAME_INVALID")]
)
async def test_a_bot_cannot_take_a_persons_or_the_servers_name(
    app: AppHarness, name: str, code: str
) -> None:
    await log_in(app, BOB)
    error = await app.expect_error(errors.INVALID_FORM, "create_application", BOB, {"name": name})
    assert field_errors(error) == {"name": code}


async def test_the_operator_limits_applications(app: AppHarness) -> None:
    settings = app.leader.settings
    settings.applications_per_person = 1
    await create(app)
    await app.expect_error(errors.MAX_APPLICATIONS, "create_application", BOB, {"name": "Second"})
    settings.applications_per_person, settings.application_creators = 2, "operators"
    assert await app.call("get_application_allowance", BOB) == {"allowed": False, "most": 2}
    await app.expect_error(
        errors.APPLICATIONS_CLOSED, "create_application", BOB, {"name": "Second"}
    )
    await app.leader.write([Account(user_id=BOB, operator=True)])
    await app.call("create_application", BOB, {"name": "Second"})
    settings.application_creators = "nobody"
    await app.expect_error(errors.APPLICATIONS_CLOSED, "create_application", BOB, {"name": "Third"})


async def test_changes_are_stored_and_can_be_undone(app: AppHarness) -> None:
    at = {"application_id": await create(app)}
    fresh = await app.call("get_application", BOB, **at)
    plain = {
        "name": "Ponger",
        "description": "Answers.",
        "tags": ["games"],
        "bot_public": True,
        "bot_require_code_grant": True,
        "redirect_uris": ["http://localhost:3000/back", "org.example.app:/back"],
        "custom_install_url": "https://example.org/add",
        "install_params": {"scopes": ["bot"], "permissions": "2048"},
    }
    images = {"icon": data_uri(still()), "cover_image": data_uri(still())}
    await app.call("update_application", BOB, plain | images, **at)
    result = await app.call("get_my_application", at["application_id"])
    assert plain.items() <= result.items()
    assert result["integration_types_config"]["0"]["oauth2_install_params"]["scopes"] == ["bot"]
    icon = await app.leader.metadata.asset(f"app-icons/{at['application_id']}")
    assert icon is not None
    assert icon.hash == result["icon"] == result["cover_image"]
    undo = dict.fromkeys([*plain, *images])
    undo |= {"name": "Pinger", "bot_public": False, "bot_require_code_grant": False}
    assert await app.call("update_application", BOB, undo, **at) == fresh
    assert await app.leader.metadata.filter_referenced_blobs([icon.blob]) == set()


async def test_a_bot_changes_its_description_and_intents_only(app: AppHarness) -> None:
    bot = await create(app)
    token = (await app.call("reset_application_token", BOB, PROOF, application_id=bot))["token"]

    async def reads_content() -> bool:
        who = await app.entry.tokens.authenticate(token)
        return who is not None and who.content

    assert not await reads_content()
    wish = {"description": {"default": "Hi"}, "flags": 1 << 18 | 1 << 16, "bot_public": False}
    result = await app.call("update_my_application", bot, wish)
    assert (result["description"], result["flags"]) == ("Hi", 1 << 19)
    assert await reads_content()
    wish = {"bot_public": True, "redirect_uris": ["https://example.org/"]}
    error = await app.expect_error(errors.INVALID_FORM, "update_my_application", bot, wish)
    assert field_errors(error) == dict.fromkeys(wish, "APPLICATION_OWNER_ONLY")


async def test_each_wrong_address_is_named(app: AppHarness) -> None:
    bad = [
        "javascript:alert(1)",
        "/back",
        "https://a.org/#x",
        "https://",
        "http://a.org:x",
        "ht tp://a",
    ]
    wish = {
        "redirect_uris": bad,
        "custom_install_url": "ftp://example.org",
        "integration_types_config": {"0": {}, "1": {}},
    }
    at = {"application_id": await create(app)}
    error = await app.expect_error(errors.INVALID_FORM, "update_application", BOB, wish, **at)
    assert field_errors(error) == {
        "redirect_uris": {str(i): "URL_TYPE_INVALID_URL" for i in range(len(bad))},
        "custom_install_url": "URL_TYPE_INVALID_URL",
        "integration_types_config": "NOT_SUPPORTED_YET",
    }


async def test_an_endpoint_that_cannot_be_tested_is_not_saved(app: AppHarness) -> None:
    bot = await create(app)
    wish = {"interactions_endpoint_url": "http://127.0.0.1:9/", "description": "Hi"}
    error = await app.expect_error(errors.INVALID_FORM, "update_my_application", bot, wish)
    assert [*field_errors(error)] == ["interactions_endpoint_url"]
    result = await app.call("get_my_application", bot)
    assert (result["interactions_endpoint_url"], result["description"]) == (None, "")


async def test_other_users_and_bots_have_no_access(app: AppHarness) -> None:
    mine, other = await create(app), await create(app, "Ponger")
    for who in (ANN, other):
        await app.expect_error(errors.MISSING_ACCESS, "get_application", who, application_id=mine)
    await app.expect_error(errors.UNKNOWN_APPLICATION, "get_application", BOB, application_id=GUILD)


@pytest.mark.parametrize(
    "name", ["reset_application_token", "reset_application_secret", "delete_application"]
)
async def test_secrets_and_deletion_need_the_owners_proof(app: AppHarness, name: str) -> None:
    bot = await create(app)
    before = await app.call("list_applications", BOB)
    guess = {"password": "wrong horse"}
    error = await app.expect_error(errors.INVALID_FORM, name, BOB, guess, application_id=bot)
    assert field_errors(error) == {"password": "PASSWORD_DOES_NOT_MATCH"}
    await app.expect_error(errors.USERS_ONLY, name, bot, PROOF, application_id=bot)
    assert await app.call("list_applications", BOB) == before


async def test_a_reset_ends_the_old_token(app: AppHarness) -> None:
    bot = await create(app)
    at = {"application_id": bot}
    old = (await app.call("reset_application_token", BOB, PROOF, **at))["token"]
    assert await app.entry.tokens.authenticate(old) is not None
    new = (await app.call("reset_application_token", BOB, PROOF, **at))["token"]
    assert await app.entry.tokens.authenticate(old) is None
    # The request log still knows the old token, but not one that only names the bot.
    found = [await find_application_by_token(app.entry, item) for item in (new, old, old + "x")]
    assert found == [bot, bot, None]
    await app.leader.write([Account(user_id=bot, disabled=SUSPENDED)])
    await app.expect_error(errors.ACCOUNT_DISABLED, "reset_application_token", BOB, PROOF, **at)


async def test_a_reset_ends_the_old_client_secret(app: AppHarness) -> None:
    at = {"application_id": await create(app)}
    old = (await app.call("reset_application_secret", BOB, PROOF, **at))["secret"]
    new = (await app.call("reset_application_secret", BOB, PROOF, **at))["secret"]
    stored = await app.entry.applications.find(at["application_id"])
    assert stored is not None
    assert [is_client_secret(stored, item) for item in (new, old, "")] == [True, False, False]
    assert new not in repr(stored)


async def test_the_owner_changes_the_bots_profile(app: AppHarness) -> None:
    bot = await create(app)
    wish = {"username": "Ponger", "avatar": data_uri(still())}
    result = await app.call("update_application_bot", BOB, wish, application_id=bot)
    assert (result["username"], result["avatar"] is None) == ("ponger", False)
    assert result.items() <= (await app.call("get_my_user", bot)).items()


@pytest.mark.parametrize("with_owner", [False, True])
async def test_a_deletion_leaves_nothing_behind(app: AppHarness, with_owner: bool) -> None:
    bot = await create(app)
    at = {"application_id": bot}
    token = (await app.call("reset_application_token", BOB, PROOF, **at))["token"]
    await app.call("update_application", BOB, {"icon": data_uri(still())}, **at)
    wish = {"name": "tick", "image": data_uri(still())}
    emoji = await app.call("create_application_emoji", BOB, wish, **at)
    if with_owner:
        await dispatch_operation(app.entry, OPERATIONS["erase_user"], SYSTEM, {"user_id": BOB})
    else:
        await app.call("delete_application", BOB, PROOF, **at)
    store = app.leader.metadata
    assert await app.entry.applications.find(bot) is None
    assert await app.entry.tokens.authenticate(token) is None
    assert await store.get_application_emoji(int(emoji["id"])) is None
    assert await store.referenced_blobs(b"", 10) == []
    assert await store.check() == []
    await create(app, owner=ANN)  # The name is free again.
