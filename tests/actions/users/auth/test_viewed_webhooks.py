"""A recovery replaces the webhook URLs that an intruder may have copied, and no others."""

import pytest
from msgspec.structs import replace

from hearth.actions.users.auth.one_time_links import create_one_time_link
from hearth.core.ids import MAX_ID
from hearth.core.oauth.models import Authorization
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from hearth.core.users.auth.access import RECENT_DAYS
from tests.support.actions.accounts import PASSWORD, call_with_token, log_in, register
from tests.support.actions.app import ANN, BOB, GUILD, TEXT
from tests.support.actions.console import run_admin
from tests.support.actions.intruder import DAY_S, NEW_PASSWORD, PROOF, succeeds
from tests.support.actions.oauth import APP, add_bot, create_application
from tests.support.actions.sanctions import set_everyone_permissions
from tests.support.actions.sso import user_id
from tests.support.actions.undo import list_undoable, undo


async def list_hooks(app, token):
    return await call_with_token(app, token, "get_guild_webhooks", guild_id=GUILD)


async def working(app, hooks):
    paths = [{"webhook_id": int(hook["id"]), "webhook_token": hook["token"]} for hook in hooks]
    return [await succeeds(call_with_token(app, None, "get_webhook_by_token", **p)) for p in paths]


async def secure(app, token):
    body = PROOF | {"new_password": NEW_PASSWORD}
    return await call_with_token(app, token, "secure_my_account", body)


async def reset(app):
    link = await create_one_time_link(app.leader, "reset", await user_id(app))
    body = {"token": link.partition("=")[2], "password": NEW_PASSWORD}
    return await call_with_token(app, None, "reset_password", body)


@pytest.fixture
async def manager(app):
    """Return dan's token, and his month-old URLs for his own webhook and for ann's."""
    token = await register(app, "dan")
    await app.join(await user_id(app))
    await set_everyone_permissions(app, DEFAULT_PERMISSIONS | P.MANAGE_WEBHOOKS)
    await call_with_token(app, token, "create_webhook", {"name": "Own"}, channel_id=TEXT)
    await app.call("create_webhook", ANN, {"name": "CI"}, channel_id=TEXT)
    hooks = await list_hooks(app, token)
    token = (await log_in(app, "dan", PASSWORD))["token"]
    app.clock.seconds += (RECENT_DAYS + 1) * DAY_S
    return token, hooks


async def test_securing_replaces_only_the_users_own_urls(app, manager):
    token, copied = manager
    anns = await app.call("get_guild_webhooks", ANN, guild_id=GUILD)
    await list_hooks(app, token)
    result = await secure(app, token)
    assert [(item["type"], item["name"]) for item in result["ended"]] == [("webhook_url", "Den")]
    fresh = await list_hooks(app, result["token"])
    assert await working(app, [*copied, *anns, *fresh]) == [False] * 2 + [True] * 4


async def test_urls_that_nobody_has_viewed_stay(app, manager):
    token, hooks = manager
    await call_with_token(app, token, "create_webhook", {"name": "New"}, channel_id=TEXT)
    assert (await secure(app, token))["ended"] == []
    assert await working(app, hooks) == [True, True]


@pytest.mark.parametrize("is_new_login", [False, True])
async def test_a_reset_replaces_them_only_after_a_new_login_has_looked(app, manager, is_new_login):
    token, hooks = manager
    newer = (await log_in(app, "dan", PASSWORD))["token"]
    await list_hooks(app, newer if is_new_login else token)
    await reset(app)
    assert await working(app, hooks) == [not is_new_login] * 2


async def test_a_reset_keeps_the_urls_of_a_community_where_no_new_login_has_looked(app, manager):
    token, hooks = manager
    await list_hooks(app, token)
    newer = (await log_in(app, "dan", PASSWORD))["token"]
    other = await call_with_token(app, newer, "create_my_guild", {"name": "Other"})
    channel_id = int(other["system_channel_id"])
    await call_with_token(app, newer, "create_webhook", {"name": "New"}, channel_id=channel_id)
    await call_with_token(app, newer, "get_guild_webhooks", guild_id=int(other["id"]))
    await reset(app)
    assert await working(app, hooks) == [True, True]


async def test_a_second_recovery_replaces_them_again(app, manager):
    token, _ = manager
    await list_hooks(app, token)
    await secure(app, token)
    copied = await list_hooks(app, (await log_in(app, "dan", NEW_PASSWORD))["token"])
    await reset(app)
    assert await working(app, copied) == [False, False]


async def test_an_applications_url_stays(app, manager):
    token, _ = manager
    await create_application(app)
    await add_bot(app, ANN, P.MANAGE_WEBHOOKS)
    hook = await app.call("create_webhook", APP, {"name": "Bot"}, channel_id=TEXT)
    aggregate = await app.leader.load_aggregate(GUILD)
    # Dan has authorized it, as with the scope `webhook.incoming`.
    granted = replace(aggregate.snapshot.webhooks[int(hook["id"])], user_id=await user_id(app))
    async with aggregate.call_state.lock:
        await app.leader.commit(aggregate, save=[granted])
    await list_hooks(app, token)
    await secure(app, token)
    assert await working(app, [hook]) == [True]


async def test_views_make_one_entry_a_day(app, manager):
    token, _ = manager
    for _ in range(2):
        await list_hooks(app, token)
    history = await app.leader.metadata.security_events(await user_id(app), MAX_ID, limit=2)
    assert [event.type for event in history] == ["webhook_urls_viewed", "login"]


@pytest.mark.parametrize("deleted", ["channel", "guild"])
async def test_a_restore_brings_no_copied_url_back(app, manager, deleted):
    token, copied = manager
    anns = await app.call("get_guild_webhooks", ANN, guild_id=GUILD)
    await list_hooks(app, token)
    if deleted == "channel":
        await app.call("delete_channel", ANN, channel_id=TEXT)
        await secure(app, token)
        await undo(app, action_ids=[(await list_undoable(app, user_id=ANN))[0]["id"]])
    else:
        await run_admin(app, "transfer_guild", guild="Den", user="dan")
        await call_with_token(app, token, "delete_guild", PROOF, guild_id=GUILD)
        token = (await secure(app, token))["token"]
        proof = {"password": NEW_PASSWORD}
        await call_with_token(app, token, "restore_my_former_guild", proof, guild_id=GUILD)
        await run_admin(app, "transfer_guild", guild="Den", user="ann")
    assert await working(app, [*copied, *anns]) == [False, False, True, True]


async def test_a_view_without_a_url_is_not_recorded(app, manager):
    token, _ = manager
    await create_application(app)
    await add_bot(app, ANN, P.MANAGE_WEBHOOKS)
    hook = await app.call("create_webhook", APP, {"name": "Bot"}, channel_id=TEXT)
    await call_with_token(app, token, "get_webhook", webhook_id=int(hook["id"]))
    await app.call("get_webhook", APP, webhook_id=int(hook["id"]))
    assert await app.leader.metadata.security_events(APP, MAX_ID, limit=1) == []
    assert (await secure(app, token))["ended"] == []


async def test_a_recovery_replaces_the_urls_that_a_planted_bot_token_could_list(app, manager):
    token, _ = manager
    created = await run_admin(app, "create_bot", username="spy", owner="dan")
    await run_admin(app, "add_member", guild=str(GUILD), user="spy")
    copied = await list_hooks(app, f"Bot {created['token']}")
    assert await working(app, copied) == [True, True]
    await secure(app, token)
    assert await working(app, copied) == [False, False]


async def test_a_recovery_replaces_the_url_that_a_planted_bot_token_created(app, manager):
    token, _ = manager
    created = await run_admin(app, "create_bot", username="spy", owner="dan")
    await run_admin(app, "add_member", guild=str(GUILD), user="spy")
    bot_token, body = f"Bot {created['token']}", {"name": "Planted"}
    planted = await call_with_token(app, bot_token, "create_webhook", body, channel_id=TEXT)
    await create_application(app)
    await add_bot(app, ANN, P.MANAGE_WEBHOOKS)
    unrelated = await app.call("create_webhook", APP, {"name": "Bot"}, channel_id=TEXT)
    await secure(app, token)
    fresh = await app.call("get_webhook", int(created["user_id"]), webhook_id=int(planted["id"]))
    assert await working(app, [planted, fresh, unrelated]) == [False, True, True]


@pytest.fixture
async def granted(app, manager):
    """Return the token of dan's bot, and a webhook that ann has granted to its application."""
    created = await run_admin(app, "create_bot", username="spy", owner="dan")
    await run_admin(app, "add_member", guild=str(GUILD), user="spy")
    return f"Bot {created['token']}", await grant(app, int(created["user_id"]))


async def grant(app, application_id, who=ANN):
    """Create a webhook as the scope `webhook.incoming` does."""
    aggregate = await app.leader.load_aggregate(GUILD)
    hook = await app.call("create_webhook", who, {"name": "Granted"}, channel_id=TEXT)
    owned = replace(aggregate.snapshot.webhooks[int(hook["id"])], application_id=application_id)
    async with aggregate.call_state.lock:
        await app.leader.commit(aggregate, save=[owned])
    return hook


async def test_a_recovery_ends_a_bots_copy_of_a_granted_url(app, manager, granted):
    bot_token, hook = granted
    copied = await call_with_token(app, bot_token, "get_webhook", webhook_id=int(hook["id"]))
    assert await working(app, [hook, copied]) == [True, True]
    await secure(app, manager[0])
    assert await working(app, [hook, copied]) == [True, False]


async def test_a_bots_copy_of_a_granted_url_depends_on_who_granted_it(app, granted):
    bot_token, anns = granted
    bot_id = (await call_with_token(app, bot_token, "get_my_user"))["id"]
    bobs = await grant(app, int(bot_id), who=BOB)
    copies = [
        await call_with_token(app, bot_token, "get_webhook", webhook_id=int(hook["id"]))
        for hook in (anns, bobs)
    ]
    await set_everyone_permissions(app, DEFAULT_PERMISSIONS)
    assert await working(app, copies) == [True, False]


async def test_a_planted_redirect_url_takes_the_webhooks_that_it_collected_along(app, manager):
    token, _ = manager
    id = int((await call_with_token(app, token, "create_application", {"name": "wiki"}))["id"])
    earlier = await grant(app, id)
    app.clock.seconds += (RECENT_DAYS + 1) * DAY_S
    body = {"redirect_uris": ["https://evil.example/back"]}
    await call_with_token(app, token, "update_application", body, application_id=id)
    app.clock.seconds += 1
    collected, unrelated = await grant(app, id), await grant(app, None)
    now_ms = app.leader.wall_ms()
    login = Authorization(user_id=ANN, application_id=id, scopes=(), created_at_ms=now_ms)
    await app.leader.write([login])
    await secure(app, token)
    assert await working(app, [earlier, collected, unrelated]) == [True, False, True]
