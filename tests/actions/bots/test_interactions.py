"""Interactions from their start to their last follow-up."""

import asyncio
from typing import Any

import msgspec
import pytest

from hearth.actions.bots.interactions.ephemeral import delete_expired_interactions
from hearth.actions.bots.interactions.timeouts import fail_overdue
from hearth.core.bots.interactions.tokens import create_interaction_token, parse_claims
from hearth.core.errors import (
    ACCOUNT_DISABLED,
    ALREADY_ACKNOWLEDGED,
    CANNOT_MESSAGE_USER,
    EMPTY_MESSAGE,
    INVALID_FORM,
    INVALID_WEBHOOK_TOKEN,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    NO_VOICE_MESSAGES,
    SLOWMODE,
    UNKNOWN_APPLICATION,
    UNKNOWN_INTERACTION,
    UNKNOWN_MESSAGE,
    UNKNOWN_WEBHOOK,
    ApiError,
    ErrorSpec,
)
from hearth.core.operations import ANONYMOUS, OPERATIONS
from hearth.core.permissions import DEFAULT_PERMISSIONS, DISCORD_PERMISSIONS, P
from hearth.core.serialization import timestamp
from hearth.core.users.presence import PresencePut
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.state.interactions import MAX_CACHED
from tests.conformance.facts import schema_errors
from tests.support.actions.accounts import operate
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.commands import BOT, OTHER, slash
from tests.support.actions.interactions import InteractionEnv, play
from tests.support.actions.presence import report_presence
from tests.support.actions.sanctions import sanction, set_member
from tests.support.actions.voice_messages import FLAG, SAID, sound
from tests.support.samples.components import (
    V2,
    Json,
    button,
    error_codes,
    label,
    modal,
    row,
    select,
    text,
    text_input,
)

__all__ = ["play"]

EPHEMERAL, LOADING = 64, 128
FORM = modal(label(text_input("name")))


async def expect_error(error: ErrorSpec, call: Any) -> dict[str, str]:
    """Await a call that must fail with `error`; return the codes of its wrong fields."""
    with pytest.raises(ApiError) as caught:
        await call
    assert caught.value.error is error, caught.value.error
    return error_codes(caught.value.extra.get("errors", {}))


async def allow(app: AppHarness, permissions: int) -> None:
    """Set the permissions of @everyone."""
    body = {"permissions": str(permissions)}
    await app.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=GUILD)


async def test_a_command_reaches_the_bot_with_all_that_it_names(play: InteractionEnv) -> None:
    kinds = {"who": (6, CAT), "where": (7, TEXT), "role": (8, MODS), "file": (11, 0)}
    declared = [slash(name, type=kind) for name, (kind, _) in kinds.items()]
    data = await play.command(slash("give", options=[slash("all", type=1, options=declared)]))
    given = [{"name": name, "type": t, "value": str(value)} for name, (t, value) in kinds.items()]
    data["options"] = [{"name": "all", "type": 1, "options": given}]
    got = await play.start(2, data, locale="es-MX", uploads=[await uploaded_file(play.app)])
    resolved = got["data"]["resolved"]
    values = [option["value"] for option in got["data"]["options"][0]["options"]]
    assert values == [str(CAT), str(TEXT), str(MODS), *resolved["attachments"]]
    assert await play.app.leader.metadata.file(int(values[3])) is not None
    assert int(resolved["members"][str(CAT)]["permissions"]) & P.MANAGE_ROLES
    assert "user" not in resolved["members"][str(CAT)]
    assert resolved["users"][str(CAT)]["username"] == "cat"
    assert resolved["channels"][str(TEXT)]["name"] == got["channel"]["name"] == "text"
    assert resolved["channels"][str(TEXT)]["app_permissions"] == got["app_permissions"]
    assert schema_errors("GuildRoleResponse", resolved["roles"][str(MODS)], "role") == []
    assert (got["member"]["user"]["id"], got["member"]["permissions"]) == (
        str(BOB),
        str(DEFAULT_PERMISSIONS),
    )
    assert (got["locale"], got["guild_locale"], got["context"]) == ("es-419", "en-US", 0)
    bare = data | {"options": [{"name": "all", "type": 1}]}
    assert (await play.start(2, bare, locale="de-AT"))["locale"] == "de"
    assert got["authorizing_integration_owners"] == {"0": got["guild_id"]} == {"0": str(GUILD)}
    assert "user" not in got
    assert (await play.say(got))["interaction"]["name"] == "give all"
    assert await expect_error(INVALID_FORM, play.start(2, data)) == {
        "data.options.0.options.3.value": "ATTACHMENT_NOT_FOUND"
    }


async def test_an_answer_names_the_command_and_its_user(play: InteractionEnv) -> None:
    got = await play.run()
    shown = await play.say(got, content=f"<@{CAT}> @everyone")
    (created, _, event), success = await play.events()
    assert success == ("INTERACTION_SUCCESS", BOB, {"id": got["id"], "nonce": "n"})
    assert created == "MESSAGE_CREATE"
    assert schema_errors("MessageResponse", event, "event") == []
    assert await play.history() == [shown]
    assert shown["interaction_metadata"] == event["interaction_metadata"]
    assert shown["interaction_metadata"]["user"]["username"] == "bob"
    assert (shown["type"], shown["webhook_id"]) == (20, shown["author"]["id"]) == (20, str(BOT))
    assert (len(shown["mentions"]), shown["mention_everyone"]) == (1, False)
    await expect_error(ALREADY_ACKNOWLEDGED, play.say(got))


async def test_apps_get_only_the_permissions_that_a_double_holds(play: InteractionEnv) -> None:
    administrator = {"permissions": str(P.ADMINISTRATOR)}
    await play.app.call("update_guild_role", ANN, administrator, guild_id=GUILD, role_id=GUILD)
    got = await play.start(2, await play.command())
    (guild,) = await play.app.call("list_my_guilds", ANN)
    shown = {got["app_permissions"], got["member"]["permissions"], guild["permissions"]}
    assert shown == {str(DISCORD_PERMISSIONS)}


async def test_a_bot_answers_where_it_cannot_write_but_mentions_by_its_rights(
    play: InteractionEnv,
) -> None:
    play.channel = HIDDEN
    got = await play.start(2, await play.command(), CAT)
    assert not int(got["app_permissions"]) & P.VIEW_CHANNEL
    loud = {"content": "@everyone", "allowed_mentions": {"parse": ["everyone"]}}
    assert not (await play.say(got, **loud))["mention_everyone"]
    await expect_error(MISSING_ACCESS, play.run())
    play.channel = TEXT
    await allow(play.app, DEFAULT_PERMISSIONS | P.MENTION_EVERYONE)
    assert (await play.say(await play.run(), **loud))["mention_everyone"]


async def test_a_bot_answers_with_a_voice_message_if_it_may_send_them(play: InteractionEnv) -> None:
    async def speak() -> Json:
        data = {"flags": FLAG, "attachments": [SAID]}
        return await play.answer(await play.run(), 4, data, uploads=[await sound(play.app)])

    assert (await speak())["resource"]["message"]["attachments"][0]["waveform"] == "AAH/"
    await allow(play.app, DEFAULT_PERMISSIONS & ~P.SEND_VOICE_MESSAGES)
    await expect_error(NO_VOICE_MESSAGES, speak())


async def test_menu_commands_hand_over_their_target(play: InteractionEnv) -> None:
    reported = await play.app.call("create_message", CAT, {"content": "secret"}, channel_id=TEXT)
    quote = await play.command({"name": "Quote", "type": 3}) | {"target_id": reported["id"]}
    got = await play.start(2, quote)
    assert got["data"]["resolved"]["messages"][reported["id"]]["content"] == "secret"
    shown = await play.say(got)
    assert (shown["type"], shown["interaction_metadata"]["target_message_id"]) == (
        23,
        reported["id"],
    )
    got = await play.start(2, await play.command({"name": "Hug", "type": 2}) | {"target_id": CAT})
    assert (await play.say(got))["interaction_metadata"]["target_user"]["username"] == "cat"
    await allow(play.app, DEFAULT_PERMISSIONS & ~P.READ_MESSAGE_HISTORY)
    await expect_error(MISSING_PERMISSIONS, play.start(2, quote))


async def test_a_silent_bot_fails_after_three_seconds(play: InteractionEnv) -> None:
    got = await play.run()
    await expect_error(UNKNOWN_WEBHOOK, play.follow(got))
    play.app.clock.seconds += 2.9
    fail_overdue(play.app.leader)
    assert await play.events() == []
    play.app.clock.seconds += 0.2
    await expect_error(UNKNOWN_INTERACTION, play.say(got))
    fail_overdue(play.app.leader)
    failure = {"id": got["id"], "nonce": "n", "reason_code": 2, "offline": True}
    assert await play.events() == [("INTERACTION_FAILURE", BOB, failure)]
    await expect_error(UNKNOWN_INTERACTION, play.say(got))
    await expect_error(UNKNOWN_WEBHOOK, play.follow(got))
    assert (play.app.leader.interactions.pending, await play.history()) == ({}, [])


async def test_the_request_log_says_why_an_interaction_failed(play: InteractionEnv) -> None:
    app, message = play.app, await play.buttons()

    async def failure() -> tuple[bool, str, str]:
        app.clock.seconds += 4
        fail_overdue(app.leader)
        entry = app.leader.applications.pending_log_entries[BOT][0]
        offline = (await play.events())[-1][2]["offline"]
        return offline, entry.subject, f"{entry.reason} {entry.remedy}"

    await play.click(message)
    offline, subject, text = await failure()
    assert (offline, subject, "appeared offline" in text) == (True, "Component b", True)

    got = await play.run()
    at = {"interaction_id": int(got["id"]), "interaction_token": got["token"]}
    await dispatch_operation(app.entry, OPERATIONS["note_refused_answer"], ANONYMOUS, at)
    offline, subject, text = await failure()
    assert (offline, subject, "response was rejected" in text) == (False, "Command ping", True)

    await report_presence(app, BOT, PresencePut())
    await play.run()
    offline, _, text = await failure()
    assert (offline, "its code handles" in text) == (False, True)


async def test_a_task_watches_the_deadlines(play: InteractionEnv) -> None:
    owner, data = play.app.leader, await play.command()
    owner.settings.answer_s = 0
    body = {"type": 2, "application_id": BOT, "channel_id": TEXT, "data": data}
    for _ in range(2):
        await play.app.call("create_interaction", BOB, body)
        for waiting in list(owner.interactions.pending.values()):
            await waiting.done.wait()
        assert (await play.events())[-1][0] == "INTERACTION_FAILURE"


async def test_a_rejected_callback_leaves_the_interaction_open(play: InteractionEnv) -> None:
    got = await play.run()
    await expect_error(EMPTY_MESSAGE, play.answer(got, 4))
    for kind, data, path in (
        (4, {"content": "x" * 2001}, "data.content"),
        (4, {"components": [row(button(), button())]}, "data.components.0.components.1.custom_id"),
        (4, {"content": "x", "flags": V2, "components": [text()]}, "data.content"),
        (7, {"content": "x"}, "type"),
        (8, {"choices": []}, "type"),
        (12, {}, "type"),
        (9, modal(), "data.components"),
    ):
        assert [*await expect_error(INVALID_FORM, play.answer(got, kind, data))] == [path]
    assert await play.events() == []
    both = await asyncio.gather(play.say(got), play.say(got), return_exceptions=True)
    assert sorted(isinstance(item, ApiError) for item in both) == [False, True]


async def test_a_token_lasts_15_minutes_and_survives_a_restart(play: InteractionEnv) -> None:
    got = await play.run()
    await play.say(got)
    await play.restart()
    stored = await play.app.leader.metadata.get_interaction(int(got["id"]))
    assert stored is not None
    assert got["token"][-30:] not in repr(stored)
    play.app.clock.seconds += 899
    await expect_error(ALREADY_ACKNOWLEDGED, play.say(got))
    edited = await play.hook("update_original_webhook_message", got, {"content": "New"})
    assert edited["edited_timestamp"]
    play.app.clock.seconds += 2
    await expect_error(INVALID_WEBHOOK_TOKEN, play.follow(got))


async def test_only_the_token_itself_counts(play: InteractionEnv) -> None:
    other = await play.run()
    got = await play.run()
    remade = create_interaction_token(
        play.app.leader.settings.key, parse_claims(got["token"]), bytes(16)
    )
    wrong = [got | {"token": item} for item in (remade, got["token"][:-4] + "AAAA", "x")]
    for item in (*wrong, got | {"token": other["token"]}):
        await expect_error(UNKNOWN_INTERACTION, play.say(item))
    await play.say(got)
    for item in wrong[:2]:
        await expect_error(INVALID_WEBHOOK_TOKEN, play.follow(item))
    at = {"webhook_id": OTHER}
    await expect_error(INVALID_WEBHOOK_TOKEN, play.hook("get_original_webhook_message", got, **at))
    foreign = int((await play.say(other))["id"])
    await expect_error(UNKNOWN_MESSAGE, play.hook("get_webhook_message", got, message_id=foreign))
    await play.app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=BOT)
    await expect_error(INVALID_WEBHOOK_TOKEN, play.follow(got))


async def test_the_first_follow_up_replaces_a_deferred_answer(play: InteractionEnv) -> None:
    got = await play.run()
    deferred = await play.answer(got, 5)
    assert deferred["interaction"]["response_message_loading"]
    assert await play.app.leader.metadata.get_interaction(int(got["id"])) is not None
    await expect_error(EMPTY_MESSAGE, play.follow(got, content=""))
    await asyncio.gather(play.follow(got, flags=EPHEMERAL), play.follow(got, content="Second"))
    first, second = await play.history()
    assert first["id"] == deferred["interaction"]["response_message_id"]
    assert (first["content"], first["flags"], first["edited_timestamp"]) == ("More", 0, None)
    assert second["interaction_metadata"]["original_response_message_id"] == first["id"]
    at = {"message_id": int(second["id"])}
    assert (await play.hook("update_webhook_message", got, {"content": "2"}, **at))["type"] == 0
    await play.hook("delete_webhook_message", got, **at)
    await play.hook("delete_original_webhook_message", got)
    assert await play.history() == []


async def test_an_edit_ends_the_thinking(play: InteractionEnv) -> None:
    got = await play.run()
    await play.answer(got, 5)
    layout = {"flags": V2, "components": [text()]}
    assert (await play.hook("update_original_webhook_message", got, layout))["flags"] == V2
    await play.follow(got)
    assert len(await play.history()) == 2


async def test_an_ephemeral_message_reaches_its_reader_only(play: InteractionEnv) -> None:
    app, got = play.app, await play.run()
    data = {"content": f"<@{CAT}>", "flags": EPHEMERAL, "components": [row(button())]}
    answer = await play.answer(got, 4, data, uploads=[await uploaded_file(app)])
    shown = answer["resource"]["message"]
    (name, to, event), _ = await play.events()
    assert (name, to, event["flags"], event["id"]) == ("MESSAGE_CREATE", BOB, 64, shown["id"])
    assert schema_errors("MessageResponse", event, "event") == []
    assert await app.journal() == []
    at = {"channel_id": TEXT, "message_id": int(shown["id"])}
    await expect_error(UNKNOWN_MESSAGE, app.call("get_message", BOB, **at))
    urls = {"attachment_urls": [shown["attachments"][0]["url"]]}
    for who in (BOB, CAT):
        (renewed,) = (await app.call("refresh_attachment_urls", who, urls))["refreshed_urls"]
        assert bool(renewed["refreshed"]) == (who == BOB)
    await play.restart()
    await expect_error(UNKNOWN_MESSAGE, play.click(shown, CAT))
    click = await play.click(shown)
    assert click["message"]["content"] == data["content"]
    await play.answer(click, 7, {"content": "Done", "flags": 0, "attachments": []})
    (name, to, event), _ = await play.events()
    assert (name, to, event["content"], event["flags"]) == ("MESSAGE_UPDATE", BOB, "Done", 64)
    assert await app.leader.metadata.file(int(shown["attachments"][0]["id"])) is None
    assert (await play.hook("get_original_webhook_message", got))["content"] == "Done"
    # Others must learn neither the message nor that it was deleted.
    public = await play.follow(click)
    assert (public["type"], "message_reference" in public) == (0, False)
    await play.events()
    await play.hook("delete_original_webhook_message", got)
    assert [event[:2] for event in await play.events()] == [("MESSAGE_DELETE", BOB)]
    await play.restart()
    await expect_error(UNKNOWN_MESSAGE, play.click(shown))


async def test_a_deferred_answer_stays_ephemeral(play: InteractionEnv) -> None:
    got = await play.run()
    loading = (await play.answer(got, 5, {"flags": EPHEMERAL}))["resource"]["message"]
    assert loading["flags"] == EPHEMERAL | LOADING
    assert (await play.follow(got))["flags"] == EPHEMERAL
    public = await play.follow(got)
    assert (await play.history(), public["type"]) == ([public], 20)


@pytest.mark.low_thresholds
async def test_old_rows_are_deleted(play: InteractionEnv) -> None:
    owner, got = play.app.leader, await play.run()
    shown = await play.say(got, flags=EPHEMERAL, components=[row(button())])
    await play.restart()
    play.app.clock.seconds += 3601
    await delete_expired_interactions(owner)
    assert await owner.metadata.get_interaction(int(got["id"])) is None
    await play.click(shown)
    play.app.clock.seconds += 86_400
    await expect_error(UNKNOWN_MESSAGE, play.click(shown))
    await delete_expired_interactions(owner)
    assert await owner.metadata.get_ephemeral_message(int(shown["id"])) is None


@pytest.mark.parametrize("app", [2], indirect=True, ids=["cluster"])
async def test_an_answered_interaction_outlasts_handovers(play: InteractionEnv) -> None:
    app, first, got = play.app, play.app.leader, await play.run()
    await play.say(got, flags=EPHEMERAL)
    await app.move(GUILD, app.coordinator)
    await play.hook("update_original_webhook_message", got, {"content": "Edited"})
    await app.move(GUILD, first)
    assert (await play.hook("get_original_webhook_message", got))["content"] == "Edited"


async def test_memory_keeps_only_recent_rows(play: InteractionEnv) -> None:
    got = await play.run()
    await play.say(got)
    interactions, id = play.app.leader.interactions, int(got["id"])
    first = interactions.acknowledged.get(id)
    assert first is not None
    for more in range(1, MAX_CACHED + 1):
        interactions.acknowledged.cache(msgspec.structs.replace(first, id=more))
    await interactions.flush()
    assert interactions.acknowledged.get(id) is None
    assert await interactions.acknowledged.find(id) == first


async def test_a_click_updates_its_message_or_gets_a_reply(play: InteractionEnv) -> None:
    message = await play.buttons()
    got = await play.click(message)
    assert got["data"] == {"id": 2, "component_type": 2, "custom_id": "b"}
    assert schema_errors("MessageResponse", got["message"], "message") == []
    assert (await play.answer(got, 7, {"content": "New"}))["resource"]["type"] == 7
    assert [event[0] for event in await play.events()] == ["MESSAGE_UPDATE", "INTERACTION_SUCCESS"]
    got = await play.click(message)
    await play.answer(got, 6)
    assert [event[0] for event in await play.events()] == ["INTERACTION_SUCCESS"]
    await play.hook("update_original_webhook_message", got, {"content": "Later"})
    reply = await play.say(await play.click(message))
    assert (reply["type"], reply["referenced_message"]["content"]) == (19, "Later")
    assert reply["interaction_metadata"]["interacted_message_id"] == message["id"]


async def test_a_select_resolves_its_values(play: InteractionEnv) -> None:
    message = await play.buttons(select("s", 7, max_values=2))
    data = {"component_type": 7, "custom_id": "s", "values": [str(CAT), str(MODS)]}
    resolved = (await play.start(3, data, message_id=message["id"]))["data"]["resolved"]
    assert {kind: [*item] for kind, item in resolved.items()} == {
        "users": [str(CAT)],
        "members": [str(CAT)],
        "roles": [str(MODS)],
    }


async def test_buttons_work_for_readers_but_not_in_a_timeout(play: InteractionEnv) -> None:
    app, message = play.app, await play.buttons()
    await allow(app, P.VIEW_CHANNEL)
    await play.click(message)
    await expect_error(UNKNOWN_APPLICATION, play.click(message, application_id=OTHER))
    until = {"communication_disabled_until": timestamp(app.leader.wall_ms() + 60_000)}
    await app.call("update_guild_member", ANN, until, guild_id=GUILD, user_id=BOB)
    await expect_error(MISSING_PERMISSIONS, play.click(message))


async def test_an_application_answers_for_its_webhook(play: InteractionEnv) -> None:
    app = play.app
    await allow(app, DEFAULT_PERMISSIONS | P.MANAGE_WEBHOOKS)
    hook = await app.call("create_webhook", BOT, {"name": "hook"}, channel_id=TEXT)
    body = {"components": [row(button())]}
    message = await play.hook(
        "execute_webhook", hook, body, webhook_id=int(hook["id"]), query={"wait": "1"}
    )
    updated = await play.answer(await play.click(message), 7, {"content": "New"})
    assert updated["resource"]["message"]["author"]["username"] == "hook"


async def test_a_modal_is_submitted_by_its_user_until_the_bot_answers(play: InteractionEnv) -> None:
    message = await play.buttons()
    opener = await play.click(message)
    assert "resource" not in await play.answer(opener, 9, FORM)
    (name, to, shown), _ = await play.events()
    assert (name, to, shown["id"]) == ("INTERACTION_MODAL_CREATE", BOB, opener["id"])
    assert (shown["title"], shown["application"]["name"]) == ("Form", "robot")
    await play.restart()
    play.app.clock.seconds += 1800
    await expect_error(UNKNOWN_INTERACTION, play.submit(opener, CAT))
    await play.submit(opener)
    got = await play.submit(opener)
    assert got["data"]["components"][0]["component"]["value"] == "Bob"
    assert got["message"]["id"] == message["id"]
    await expect_error(INVALID_FORM, play.answer(got, 9, FORM))
    await play.answer(got, 7, {"content": "Thanks"})
    await expect_error(UNKNOWN_INTERACTION, play.submit(opener))


async def test_a_modal_of_a_command_takes_files(play: InteractionEnv) -> None:
    opener = await play.run()
    await play.answer(opener, 9, modal(label({"type": 19, "custom_id": "f"})))
    parts = [{"type": 18, "component": {"custom_id": "f", "values": ["0"]}}]
    data = {"id": opener["id"], "custom_id": "form", "components": parts}
    data["attachments"] = [{"id": "0", "filename": "b.txt"}]
    got = await play.start(5, data, uploads=[await uploaded_file(play.app)])
    (file,) = got["data"]["components"][0]["component"]["values"]
    assert got["data"]["resolved"]["attachments"][file]["filename"] == "b.txt"
    await expect_error(INVALID_FORM, play.answer(got, 6))
    metadata = (await play.say(got))["interaction_metadata"]
    assert metadata["triggering_interaction_metadata"]["name"] == "ping"


@pytest.mark.parametrize(
    ("sent", "stored", "allowed", "rejected"),
    [
        (["image", ".PDF"], ["image", ".pdf"], ["a.JPG", "отчет.pdf"], ["a.pdf.exe", "pdf"]),
        (["tar.gz"], [".tar.gz"], ["a.tar.gz", "архив.tar.gz"], ["a.gz", "guitar.gz"]),
        *((malformed, None, ["a.exe"], []) for malformed in ([], "image", [".pdf", 1 << 63])),
    ],
)
async def test_file_types_limit_options_and_modals(
    play: InteractionEnv, sent: object, stored: object, allowed: list[str], rejected: list[str]
) -> None:
    command = await play.command(slash("up", options=[slash("file", type=11, file_types=sent)]))
    (saved,) = await play.app.call("list_application_commands", BOT, application_id=BOT)
    assert saved["options"][0].get("file_types") == stored
    command["options"] = [{"type": 11, "name": "file", "value": "0"}]
    for filename in (*allowed, *rejected):
        opener = await play.click(await play.buttons())
        await play.answer(
            opener, 9, modal(label({"type": 19, "custom_id": "f", "file_types": sent}))
        )
        parts = [{"type": 18, "component": {"custom_id": "f", "values": ["0"]}}]
        submission = {"id": opener["id"], "custom_id": "form", "components": parts}
        for kind, data in (2, command), (5, submission):
            named = data | {"attachments": [{"id": "0", "filename": filename}]}
            call = play.start(kind, named, uploads=[await uploaded_file(play.app)])
            if filename in allowed:
                assert (await call)["data"]["resolved"]["attachments"]
            else:
                assert [*(await expect_error(INVALID_FORM, call)).values()] == ["FILE_TYPE_INVALID"]
        play.app.clock.seconds += 60


async def test_a_modal_takes_files_in_a_read_only_channel(play: InteractionEnv) -> None:
    app, opener = play.app, await play.click(await play.buttons())
    await play.answer(opener, 9, modal(label({"type": 19, "custom_id": "f"})))
    parts = [{"type": 18, "component": {"custom_id": "f", "values": ["0"]}}]
    data = {"id": opener["id"], "custom_id": "form", "components": parts}
    await allow(app, P.VIEW_CHANNEL)
    await expect_error(MISSING_PERMISSIONS, play.start(5, data, uploads=[await uploaded_file(app)]))
    await allow(app, P.VIEW_CHANNEL | P.ATTACH_FILES)
    got = await play.start(5, data, uploads=[await uploaded_file(app)])
    assert len(got["data"]["resolved"]["attachments"]) == 1


async def test_a_public_answer_to_a_command_counts_in_slow_mode(play: InteractionEnv) -> None:
    app, message, ping = play.app, await play.buttons(), await play.command()
    await app.call("update_channel", ANN, {"rate_limit_per_user": 60}, channel_id=TEXT)
    await play.start(2, ping)
    await play.say(await play.start(2, ping), flags=EPHEMERAL)
    got = await play.start(2, ping)
    await play.say(got)
    await expect_error(SLOWMODE, play.start(2, ping))
    await expect_error(
        SLOWMODE, app.call("create_message", BOB, {"content": "Hi"}, channel_id=TEXT)
    )
    await play.say(await play.click(message))
    await play.say(await play.start(2, ping, ANN))
    await play.start(2, ping, ANN)
    app.clock.seconds += 60
    await play.follow(got)
    await play.start(2, ping)


async def test_autocomplete_gets_choices_and_nothing_else(play: InteractionEnv) -> None:
    data = await play.command(slash("tea", options=[slash("kind", type=3, autocomplete=True)]))
    data["options"] = [{"name": "kind", "type": 3, "value": "gr", "focused": True}]
    got = await play.start(4, data)
    assert got["data"]["options"] == data["options"]
    choice = {"name": "Green", "value": "green"}
    await expect_error(INVALID_FORM, play.say(got))
    await expect_error(INVALID_FORM, play.answer(got, 8, {"choices": [choice] * 26}))
    await play.answer(got, 8, {"choices": [choice]})
    (name, to, shown), _ = await play.events()
    assert (name, to, shown["nonce"]) == ("APPLICATION_COMMAND_AUTOCOMPLETE_RESPONSE", BOB, "n")
    assert shown["choices"][0]["value"] == "green"
    await expect_error(ALREADY_ACKNOWLEDGED, play.answer(got, 8))
    await expect_error(UNKNOWN_WEBHOOK, play.follow(got))


async def test_commands_work_in_a_dm_with_the_bot(play: InteractionEnv) -> None:
    play.channel = int((await play.app.call("create_dm", BOB, {"recipient_id": BOT}))["id"])
    got = await play.run()
    assert (got["context"], got["user"]["id"], got["channel"]["type"]) == (1, str(BOB), 1)
    assert not {"member", "guild_id"} & got.keys()
    shown = await play.say(got, components=[row(button())])
    await play.say(await play.click(shown), flags=EPHEMERAL)
    assert await play.history() == [shown]
    play.channel = int((await play.app.call("create_dm", BOB, {"recipient_id": CAT}))["id"])
    await expect_error(UNKNOWN_APPLICATION, play.run())


async def test_dm_privacy_covers_interactions(play: InteractionEnv) -> None:
    play.channel = int((await play.app.call("create_dm", BOB, {"recipient_id": BOT}))["id"])
    got = await play.run()
    await play.say(got)
    await play.app.call("leave_guild", BOB, guild_id=GUILD)
    await play.follow(got)
    await sanction(play.app, "own privacy")
    await expect_error(CANNOT_MESSAGE_USER, play.follow(got))
    edit = play.hook("update_original_webhook_message", got, {"content": "New"})
    await expect_error(CANNOT_MESSAGE_USER, edit)
    await expect_error(CANNOT_MESSAGE_USER, play.run())


async def test_sanctions_cover_interaction_tokens(play: InteractionEnv) -> None:
    app, got = play.app, await play.run()
    await play.say(got)
    await set_member(app, BOT, communication_disabled_until_ms=app.leader.wall_ms() + 5000)
    await expect_error(MISSING_PERMISSIONS, play.follow(got))
    app.clock.seconds += 6
    await play.follow(got)
    await operate(app, "suspend_user", {"user": "ann"})  # The bot's owner.
    await expect_error(ACCOUNT_DISABLED, play.follow(got))
    await expect_error(MISSING_ACCESS, play.run())
