"""The console's operations on people, communities, reports, invites and the operator log."""

import asyncio
from pathlib import Path
from typing import Any
from zipfile import is_zipfile

import pytest

from hearth.actions.messages.consumers import search as indexer
from hearth.actions.people.letters import deliver
from hearth.core.console_errors import LAST_OPERATOR, NOT_IN_CONSOLE
from hearth.core.errors import (
    INVALID_FORM,
    INVALID_LINK,
    ROUTE_NOT_FOUND,
    UNKNOWN_CASE,
    UNKNOWN_USER,
    Refused,
)
from hearth.core.models.attachments import StoredFile
from hearth.core.models.users import User
from hearth.core.wire import timestamp
from tests.actions.accounts import PASSWORD, do, join, log_in, refused
from tests.actions.console import Console, command
from tests.actions.house import ANN, BOB, CAT, GUILD, MODS, TEXT, House
from tests.actions.imported import EVE, GUS, Imported
from tests.actions.test_emails import ADDRESS, box, confirmed  # noqa: F401
from tests.mailbox import Mailbox, text_of


async def names(console: Console, **search: Any) -> list[str]:
    return [
        each["username"] for each in (await console.call("find_accounts", **search))["accounts"]
    ]


async def log(console: Console, query: str = "") -> list[str]:
    entries = (await console.call("read_operator_log", query=query))["entries"]
    return [each["summary"] or each["action"] for each in entries]


async def test_people_are_found_by_name_id_and_state(house: House) -> None:
    console = await Console.open(house)
    await house.owner.save(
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
    await console.refused(UNKNOWN_USER, "add_member", guild="Den", user=gone)
    # The log keeps no name of a deleted account.
    wanted = [f"Delete the account {gone} (with all messages)", f"Disable {gone}"]
    assert (await log(console, gone))[1:] == wanted


async def test_a_username_cannot_stand_in_for_the_id_of_another_account(house: House) -> None:
    console = await Console.open(house)
    await join(house, str(BOB))
    await console.call("suspend_user", user=str(BOB))
    assert await names(console, only="disabled") == ["bob"]
    assert await names(console, query=str(BOB)) == ["bob", str(BOB)]


async def test_people_learn_of_password_links(house: House, box: Mailbox) -> None:  # noqa: F811
    await confirmed(house, box, "eve")
    console = await Console.open(house)
    assert await names(console, query=ADDRESS.upper()) == ["eve"]
    made = await console.call("recover_user", user="eve", remove={"password": True})
    await deliver(house.owner)
    assert "operator dan" in text_of(await box.next("password link"))
    body = {"token": made["link"].partition("#reset=")[2], "password": "another one"}
    token = (await do(house, None, "reset_password", body))["token"]
    (reset,) = (await do(house, token, "get_ways_in"))["operator_resets"]
    assert reset["operator"] == "dan"
    made = await console.call("create_person", username="fay")
    body["token"] = made["link"].partition("#reset=")[2]
    await do(house, None, "reset_password", body)
    token = (await log_in(house, "fay", "another one"))["token"]
    assert "operator_resets" not in await do(house, token, "get_ways_in")
    assert body["token"] not in repr(await house.owner.directory.operator_log(9))


async def test_the_last_operator_stays(house: House) -> None:
    dan = await Console.open(house)
    await dan.call("add_operator", user="bob")
    await dan.call("suspend_user", user="bob")
    for name in ("remove_operator", "suspend_user", "delete_user"):
        await dan.refused(LAST_OPERATOR, name, user="dan")
    await dan.refused(INVALID_FORM, "recover_user", user="dan", remove={"password": True})
    for name in ("dan", "bob"):
        await command(house, "remove_operator", user=name)


async def test_the_last_operator_cannot_delete_their_own_account(house: House) -> None:
    dan, proof = await Console.open(house), {"password": PASSWORD}
    await refused(house, LAST_OPERATOR, dan.token, "delete_my_account", proof)
    await dan.call("add_operator", user="bob")
    await do(house, dan.token, "delete_my_account", proof)
    assert [each.id for each in await house.owner.directory.operators()] == [BOB]


async def test_an_operator_manages_authors_without_being_a_member(house: House) -> None:
    console, old = await Console.open(house), await Imported.open(house)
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
    assert ([each["id"] for each in listed["authors"]], listed["requests"]) == ([str(EVE.id)], [])
    assert (await steer("restore"))["given"] == ["mods"]
    await steer("release")
    await steer("erase")
    assert await old.writers() == ["gus"]
    lines = (await log(console))[:6]
    verbs = ["Delete", "Undo", "Give", "Give", "Decline", "Create"]
    assert [each.split()[0] for each in lines] == verbs
    assert lines[3].startswith("Give bob the old messages of ")
    assert "eve" not in " ".join(lines)  # The log keeps no name of an erased author.


async def test_unclaimed_authors_have_the_number_of_their_messages(house: House) -> None:
    console, old = await Console.open(house), await Imported.open(house)
    for author in (EVE, EVE, GUS):
        await old.write(author)

    async def counts(**more: bool) -> list[int | None]:
        await old.read()
        await indexer.catch_up(house.owner)
        listed = await console.call("list_authors_as_operator", guild="Den", **more)
        return [each["message_count"] for each in listed["authors"]]

    assert await counts() == [None, None]
    assert await counts(with_counts=True) == [2, 1]
    await old.steer("assign", BOB)
    assert await counts(with_counts=True) == [None, 1]


async def test_a_link_creates_one_operator_while_its_maker_is_one(house: House) -> None:
    console = await Console.open(house)

    def form(made: Any, name: str) -> dict[str, str]:
        return {"username": name, "password": PASSWORD, "claim": made["link"].partition("=")[2]}

    replaced = await command(house, "create_claim_link")
    made = await console.call("create_claim_link")
    assert (await log(console))[0] == "Create a link for a new operator"
    await refused(house, INVALID_LINK, None, "register", form(replaced, "eve"))
    await do(house, None, "register", form(made, "eve"))
    await refused(house, INVALID_LINK, None, "register", form(made, "fay"))
    assert await names(console, only="operators") == ["eve", "dan"]
    assert (await log(console))[0] == "Make eve an operator, with a link from dan"
    made = await console.call("create_claim_link")
    await command(house, "remove_operator", user="dan")
    await refused(house, INVALID_LINK, None, "register", form(made, "fay"))
    await command(house, "add_operator", user="dan")
    await command(house, "suspend_user", user="dan")
    await refused(house, INVALID_LINK, None, "register", form(made, "fay"))


async def test_all_obstacles_to_a_deletion_come_at_once(house: House) -> None:
    console = await Console.open(house)
    await console.call("create_bot_for", username="kiln", owner="dan")
    await console.call("create_guild", name="Nest", owner="dan")
    await console.call("create_guild", name="Oven", owner="kiln")
    found = await console.call("find_deletion_obstacles", user="dan")
    owned = [(each["name"], each["bot"]) for each in found["guilds"]]
    assert (owned, found["last_operator"]) == ([("Nest", None), ("Oven", "kiln")], True)
    free = await console.call("find_deletion_obstacles", user="bob")
    assert free == {"guilds": [], "last_operator": False}


async def test_an_operator_downloads_an_export(house: House, tmp_path: Path) -> None:
    house.owner.settings.data = house.entry.settings.data = tmp_path
    console = await Console.open(house)
    await console.call("export_guild_for_download", guild="Den")
    url = (await console.call("export_guild_for_download", guild="Den"))["download_url"]
    assert len([*(tmp_path / "exports").iterdir()]) == 1
    ticket = url.rpartition("/")[2]
    file = await do(house, None, "download_guild_export", ticket=ticket)
    assert is_zipfile(file["path"])
    day = timestamp(house.owner.wall_ms())[:10]
    assert (file["name"], file["title"]) == (f"Den_{day}.zip", f"Den {day}.zip")
    assert (await log(console))[0] == "Export Den"
    await command(house, "remove_operator", user="dan")
    await refused(house, ROUTE_NOT_FOUND, None, "download_guild_export", None, ticket=ticket)


@pytest.mark.parametrize("name", ["remove_operator", "suspend_user", "delete_user"])
async def test_two_operators_cannot_remove_each_other_at_once(house: House, name: str) -> None:
    dan, eve = await Console.open(house), await Console.open(house, "eve")
    both = dan.call(name, user="eve"), eve.call(name, user="dan")
    results = await asyncio.gather(*both, return_exceptions=True)
    assert [type(each) for each in results].count(Refused) == 1


async def test_communities_their_members_and_invites(house: House) -> None:
    console = await Console.open(house)
    nest = await console.call("create_guild", name="Nest", owner="bob")
    file = StoredFile(id=900, channel_id=TEXT, blob=bytes(32), size=7, filename="a.txt")
    await house.owner.write([file])

    async def guilds(**search: Any) -> list[tuple[str, str, int]]:
        found = (await console.call("find_guilds", **search))["guilds"]
        return [(each["name"], each["owner"], each["file_bytes"]) for each in found]

    assert await guilds() == [("Nest", "bob", 0), ("Den", "ann", 7)]
    assert await guilds(by_size=True, limit=1) == await guilds(skip=1) == await guilds(query="dE")
    await console.call("add_member", guild=str(GUILD), user="dan")
    await console.call("grant_role", guild=str(GUILD), user="dan", role=str(MODS))
    found = await console.call("list_members_as_operator", guild="Den", query="DA")
    assert [each["roles"] for each in found["members"]] == [[str(MODS)]]
    await console.call("create_invite", channel=nest["channels"][2]["id"], max_age=60)
    code = (await console.call("create_invite", channel=TEXT, max_age=0))["id"]
    assert len((await console.call("find_invites"))["invites"]) == 2
    for search in ({"query": f"https://chat.test/invite/{code}"}, {"guild_id": GUILD}, {}):
        house.clock.seconds += 0 if search else 60
        (invite,) = (await console.call("find_invites", **search))["invites"]
        assert (invite["code"], invite["guild_name"]) == (code, "Den")
    wanted = ["Create an invite to #text in Den", "Give dan the role mods in Den", "Add dan to Den"]
    assert await log(console, "in den") == wanted[:2]
    assert await log(console, "Den") == wanted
    first, second = (await console.call("read_operator_log", limit=2))["entries"]
    assert (await console.call("read_operator_log", before=first["id"]))["entries"][0] == second


async def test_only_messages_of_communities_can_be_read(house: House) -> None:
    console = await Console.open(house)
    dm = int((await house.call("create_dm", ANN, {"recipient_id": BOB}))["id"])
    sent = [
        await house.call("create_message", ANN, {"content": text}, channel_id=channel)
        for channel, text in ((TEXT, "one"), (TEXT, "two"), (dm, "private"))
    ]
    await console.refused(NOT_IN_CONSOLE, "read_guild_messages", channel=dm)
    read = await console.call("read_guild_messages", channel=TEXT, before=sent[1]["id"])
    assert [each["content"] for each in read["messages"]] == ["one"]
    wanted = ["Read messages of #text in Den", f"Read messages of channel {dm}"]
    assert await log(console, "read") == wanted


async def test_operators_decide_reports_that_are_not_about_themselves(house: House) -> None:
    console = await Console.open(house)
    await console.call("add_member", guild="Den", user="dan")
    about = {"category": "spam"}
    on_bob, on_dan = [
        await house.call("report_member", CAT, about, guild_id=GUILD, user_id=each)
        for each in (BOB, console.id)
    ]
    (report,) = (await console.call("list_reports_as_operator"))["reports"]
    assert (report["id"], report["guild_name"]) == (on_bob["id"], "Den")
    assert await log(console, "read") == []
    decide = "decide_report_as_operator"
    await console.refused(UNKNOWN_CASE, decide, report=on_dan["id"], state="dismissed")
    await console.call(decide, report=on_bob["id"], state="actioned", answer="Thanks")
    (report,) = (await console.call("list_reports_as_operator", decided=True))["reports"]
    assert (report["moderator"], report["answer"]) == (None, "Thanks")
    mine = (await house.call("get_my_cases", CAT))["reports"]
    assert [each["state"] for each in mine] == ["open", "actioned"]
    sent = await house.call("create_message", BOB, {"content": "buy"}, channel_id=TEXT)
    await house.call("report_message", CAT, about, channel_id=TEXT, message_id=int(sent["id"]))
    (report,) = (await console.call("list_reports_as_operator"))["reports"]
    assert report["context"][0]["content"] == "buy"
    assert await log(console, "read") == ["Read reported messages of Den"]
