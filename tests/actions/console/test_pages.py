"""The console's operations on users, communities, reports, invites and the operator log."""

import asyncio
from pathlib import Path
from typing import Any
from zipfile import is_zipfile

import pytest

from hearth.actions.messages.consumers import search as indexer
from hearth.actions.users.email_queue import send_due_emails
from hearth.core.errors import (
    INVALID_FORM,
    INVALID_LINK,
    LAST_OPERATOR,
    NOT_IN_CONSOLE,
    ROUTE_NOT_FOUND,
    UNKNOWN_CASE,
    UNKNOWN_USER,
    ApiError,
)
from hearth.core.messages.files.attachments import StoredFile
from hearth.core.serialization import timestamp
from hearth.core.users.models import User
from tests.support.actions.accounts import PASSWORD, call_with_token, expect_error, log_in, register
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness
from tests.support.actions.console import ConsoleClient, run_admin
from tests.support.actions.email import (
    ADDRESS,
    box,  # noqa: F401
    register_confirmed,
)
from tests.support.actions.imported_guild import EVE, GUS, ImportedGuild
from tests.support.services.smtp import Mailbox, text_of


async def names(console: ConsoleClient, **search: Any) -> list[str]:
    return [
        account["username"]
        for account in (await console.call("find_accounts", **search))["accounts"]
    ]


async def log(console: ConsoleClient, query: str = "") -> list[str]:
    entries = (await console.call("read_operator_log", query=query))["entries"]
    return [entry["summary"] or entry["action"] for entry in entries]


@pytest.mark.low_thresholds
async def test_users_are_found_by_name_id_and_state(app: AppHarness) -> None:
    console = await ConsoleClient.open(app)
    await app.leader.save(
        [
            User(id=500, username="joanna", global_name="Ärger 100%"),
            User(id=501, username="anna"),
            User(id=502, username="ann#502", imported_in=GUILD, imported_name="ann"),
        ]
    )
    await console.call("create_bot_for", username="annbot", owner="bob")
    await console.call("suspend_user", user="cat")
    assert await names(console) == ["dan", "cat", "bob", "ann", "anna", "joanna"]
    assert await names(console, query="@Ann", limit=2) == ["ann", "anna"]
    assert await names(console, query="ann", before=501) == ["joanna"]
    for query in ("ärger", "%", "500"):
        assert await names(console, query=query) == ["joanna"]
    for query in ("_", "a\0", "502", "9" * 30):
        assert await names(console, query=query) == []
    assert await names(console, only="operators") == ["dan"]
    assert await names(console, only="disabled") == ["cat"]
    (bot,) = (await console.call("find_accounts", bots=True))["accounts"]
    assert (bot["username"], bot["owner"]["username"]) == ("annbot", "bob")
    assert (await console.call("list_sessions", user="annbot"))["sessions"] == []
    await console.call("delete_user", user="cat", purge=True)
    assert "cat" not in await names(console)
    (gone,) = await names(console, only="deleted")
    await console.expect_error(UNKNOWN_USER, "add_member", guild="Den", user=gone)
    # The log keeps no name of a deleted account.
    wanted = [f"Delete the account {gone} (with all messages)", f"Disable {gone}"]
    assert (await log(console, gone))[1:] == wanted


async def test_a_username_cannot_stand_in_for_the_id_of_another_account(app: AppHarness) -> None:
    console = await ConsoleClient.open(app)
    await register(app, str(BOB))
    await console.call("suspend_user", user=str(BOB))
    assert await names(console, only="disabled") == ["bob"]
    assert await names(console, query=str(BOB)) == ["bob", str(BOB)]


async def test_users_learn_of_password_links(app: AppHarness, box: Mailbox) -> None:  # noqa: F811
    await register_confirmed(app, box, "eve")
    console = await ConsoleClient.open(app)
    assert await names(console, query=ADDRESS.upper()) == ["eve"]
    created = await console.call("recover_user", user="eve", remove={"password": True})
    await app.run_job(send_due_emails)
    assert "operator dan" in text_of(await box.next("password link"))
    body = {"token": created["link"].partition("#reset=")[2], "password": "another one"}
    token = (await call_with_token(app, None, "reset_password", body))["token"]
    (reset,) = (await call_with_token(app, token, "get_ways_in"))["operator_resets"]
    assert reset["operator"] == "dan"
    created = await console.call("create_person", username="fay")
    body["token"] = created["link"].partition("#reset=")[2]
    await call_with_token(app, None, "reset_password", body)
    token = (await log_in(app, "fay", "another one"))["token"]
    assert "operator_resets" not in await call_with_token(app, token, "get_ways_in")
    assert body["token"] not in repr(await app.leader.metadata.operator_log(9))


async def test_the_last_operator_stays(app: AppHarness) -> None:
    dan = await ConsoleClient.open(app)
    await dan.call("add_operator", user="bob")
    await dan.call("suspend_user", user="bob")
    for name in ("remove_operator", "suspend_user", "delete_user"):
        await dan.expect_error(LAST_OPERATOR, name, user="dan")
    await dan.expect_error(INVALID_FORM, "recover_user", user="dan", remove={"password": True})
    for name in ("dan", "bob"):
        await run_admin(app, "remove_operator", user=name)


async def test_the_last_operator_cannot_delete_their_own_account(app: AppHarness) -> None:
    dan, proof = await ConsoleClient.open(app), {"password": PASSWORD}
    await expect_error(app, LAST_OPERATOR, dan.token, "delete_my_account", proof)
    await dan.call("add_operator", user="bob")
    await call_with_token(app, dan.token, "delete_my_account", proof)
    assert [item.id for item in await app.leader.metadata.operators()] == [BOB]


async def test_an_operator_manages_authors_without_being_a_member(app: AppHarness) -> None:
    console, old = await ConsoleClient.open(app), await ImportedGuild.open(app)
    await old.write(EVE)
    await old.write(GUS)

    async def steer(step: str, **more: str) -> Any:
        name = "steer_author_as_operator"
        return await console.call(name, guild="Den", author="eve", step=step, **more)

    assert "#as=" in (await steer("link"))["url"]
    await old.claim(CAT, "request")
    await steer("decline", user="cat")
    await steer("assign", user="bob")
    assert await old.writers() == ["bob", "gus"]
    listed = await console.call("list_authors_as_operator", guild="Den", claimed=True)
    assert ([author["id"] for author in listed["authors"]], listed["requests"]) == (
        [str(EVE.id)],
        [],
    )
    assert (await steer("restore"))["given"] == ["mods"]
    await steer("release")
    await steer("erase")
    assert await old.writers() == ["gus"]
    lines = (await log(console))[:6]
    verbs = ["Delete", "Undo", "Give", "Give", "Decline", "Create"]
    assert [line.split()[0] for line in lines] == verbs
    assert lines[3].startswith("Give bob the old messages of ")
    assert "eve" not in " ".join(lines)  # The log keeps no name of an erased author.


async def test_unclaimed_authors_have_the_number_of_their_messages(app: AppHarness) -> None:
    console, old = await ConsoleClient.open(app), await ImportedGuild.open(app)
    for author in (EVE, EVE, GUS):
        await old.write(author)

    async def counts(**more: bool) -> list[int | None]:
        await old.read()
        await app.run_job(indexer.catch_up)
        listed = await console.call("list_authors_as_operator", guild="Den", **more)
        return [author["message_count"] for author in listed["authors"]]

    assert await counts() == [None, None]
    assert await counts(with_counts=True) == [2, 1]
    await old.steer("assign", BOB)
    assert await counts(with_counts=True) == [None, 1]


async def test_a_link_creates_one_operator_while_its_maker_is_one(app: AppHarness) -> None:
    console = await ConsoleClient.open(app)

    def form(made: Any, name: str) -> dict[str, str]:
        return {"username": name, "password": PASSWORD, "claim": made["link"].partition("=")[2]}

    replaced = await run_admin(app, "create_claim_link")
    created = await console.call("create_claim_link")
    assert (await log(console))[0] == "Create a link for a new operator"
    await expect_error(app, INVALID_LINK, None, "register", form(replaced, "eve"))
    await call_with_token(app, None, "register", form(created, "eve"))
    await expect_error(app, INVALID_LINK, None, "register", form(created, "fay"))
    assert await names(console, only="operators") == ["eve", "dan"]
    assert (await log(console))[0] == "Make eve an operator, with a link from dan"
    created = await console.call("create_claim_link")
    await run_admin(app, "remove_operator", user="dan")
    await expect_error(app, INVALID_LINK, None, "register", form(created, "fay"))
    await run_admin(app, "add_operator", user="dan")
    await run_admin(app, "suspend_user", user="dan")
    await expect_error(app, INVALID_LINK, None, "register", form(created, "fay"))


async def test_all_obstacles_to_a_deletion_come_at_once(app: AppHarness) -> None:
    console = await ConsoleClient.open(app)
    await console.call("create_bot_for", username="kiln", owner="dan")
    await console.call("create_guild", name="Nest", owner="dan")
    await console.call("create_guild", name="Oven", owner="kiln")
    found = await console.call("find_deletion_obstacles", user="dan")
    owned = [(guild["name"], guild["bot"]) for guild in found["guilds"]]
    assert (owned, found["last_operator"]) == ([("Nest", None), ("Oven", "kiln")], True)
    free = await console.call("find_deletion_obstacles", user="bob")
    assert free == {"guilds": [], "last_operator": False}


async def test_an_operator_downloads_an_export(app: AppHarness, tmp_path: Path) -> None:
    app.leader.settings.data = app.entry.settings.data = tmp_path
    console = await ConsoleClient.open(app)
    await console.call("export_guild_for_download", guild="Den")
    url = (await console.call("export_guild_for_download", guild="Den"))["download_url"]
    assert len([*(tmp_path / "exports").iterdir()]) == 1
    ticket = url.rpartition("/")[2]
    file = await call_with_token(app, None, "download_guild_export", ticket=ticket)
    assert is_zipfile(file["path"])
    day = timestamp(app.leader.wall_ms())[:10]
    assert (file["name"], file["title"]) == (f"Den_{day}.zip", f"Den {day}.zip")
    assert (await log(console))[0] == "Export Den"
    await run_admin(app, "remove_operator", user="dan")
    await expect_error(app, ROUTE_NOT_FOUND, None, "download_guild_export", None, ticket=ticket)


@pytest.mark.parametrize("name", ["remove_operator", "suspend_user", "delete_user"])
async def test_two_operators_cannot_remove_each_other_at_once(app: AppHarness, name: str) -> None:
    dan, eve = await ConsoleClient.open(app), await ConsoleClient.open(app, "eve")
    both = dan.call(name, user="eve"), eve.call(name, user="dan")
    results = await asyncio.gather(*both, return_exceptions=True)
    assert [type(result) for result in results].count(ApiError) == 1


async def test_communities_their_members_and_invites(app: AppHarness) -> None:
    console = await ConsoleClient.open(app)
    nest = await console.call("create_guild", name="Nest", owner="bob")
    file = StoredFile(id=900, channel_id=TEXT, blob=bytes(32), size=7, filename="a.txt")
    await app.leader.write([file])

    async def guilds(**search: Any) -> list[tuple[str, str, int]]:
        found = (await console.call("find_guilds", **search))["guilds"]
        return [(item["name"], item["owner"], item["file_bytes"]) for item in found]

    assert await guilds() == [("Nest", "bob", 0), ("Den", "ann", 7)]
    assert await guilds(by_size=True, limit=1) == await guilds(skip=1) == await guilds(query="dE")
    await console.call("add_member", guild=str(GUILD), user="dan")
    await console.call("grant_role", guild=str(GUILD), user="dan", role=str(MODS))
    found = await console.call("list_members_as_operator", guild="Den", query="DA")
    assert [member["roles"] for member in found["members"]] == [[str(MODS)]]
    await console.call("create_invite", channel=nest["channels"][2]["id"], max_age=60)
    code = (await console.call("create_invite", channel=TEXT, max_age=0))["id"]
    assert len((await console.call("find_invites"))["invites"]) == 2
    for search in ({"query": f"https://chat.test/invite/{code}"}, {"guild_id": GUILD}, {}):
        app.clock.seconds += 0 if search else 60
        (invite,) = (await console.call("find_invites", **search))["invites"]
        assert (invite["code"], invite["guild_name"]) == (code, "Den")
    wanted = ["Create an invite to #text in Den", "Give dan the role mods in Den", "Add dan to Den"]
    assert await log(console, "in den") == wanted[:2]
    assert await log(console, "Den") == wanted
    first, second = (await console.call("read_operator_log", limit=2))["entries"]
    assert (await console.call("read_operator_log", before=first["id"]))["entries"][0] == second


async def test_only_messages_of_communities_can_be_read(app: AppHarness) -> None:
    console = await ConsoleClient.open(app)
    dm = int((await app.call("create_dm", ANN, {"recipient_id": BOB}))["id"])
    sent = [
        await app.call("create_message", ANN, {"content": text}, channel_id=channel)
        for channel, text in ((TEXT, "one"), (TEXT, "two"), (dm, "private"))
    ]
    await console.expect_error(NOT_IN_CONSOLE, "read_guild_messages", channel=dm)
    read = await console.call("read_guild_messages", channel=TEXT, before=sent[1]["id"])
    assert [message["content"] for message in read["messages"]] == ["one"]
    wanted = ["Read messages of #text in Den", f"Read messages of channel {dm}"]
    assert await log(console, "read") == wanted


async def test_operators_decide_reports_that_are_not_about_themselves(app: AppHarness) -> None:
    console = await ConsoleClient.open(app)
    await console.call("add_member", guild="Den", user="dan")
    about = {"category": "spam"}
    on_bob, on_dan = [
        await app.call("report_member", CAT, about, guild_id=GUILD, user_id=item)
        for item in (BOB, console.id)
    ]
    (report,) = (await console.call("list_reports_as_operator"))["reports"]
    assert (report["id"], report["guild_name"]) == (on_bob["id"], "Den")
    assert await log(console, "read") == []
    decide = "decide_report_as_operator"
    await console.expect_error(UNKNOWN_CASE, decide, report=on_dan["id"], state="dismissed")
    await console.call(decide, report=on_bob["id"], state="actioned", answer="Thanks")
    (report,) = (await console.call("list_reports_as_operator", decided=True))["reports"]
    assert (report["moderator"], report["answer"]) == (None, "Thanks")
    mine = (await app.call("get_my_cases", CAT))["reports"]
    assert [item["state"] for item in mine] == ["open", "actioned"]
    sent = await app.call("create_message", BOB, {"content": "buy"}, channel_id=TEXT)
    await app.call("report_message", CAT, about, channel_id=TEXT, message_id=int(sent["id"]))
    (report,) = (await console.call("list_reports_as_operator"))["reports"]
    assert report["context"][0]["content"] == "buy"
    assert await log(console, "read") == ["Read reported messages of Den"]
