"""Role menus: picking with buttons and reactions, and what stops a menu."""

import asyncio
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.messages.role_menus import RoleMenuPick, pick_menu_role
from hearth.core import errors
from hearth.core.community.role_menus.assignable import self_assignable_roles
from hearth.core.operations import Principal
from hearth.core.permissions import P
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import drain_outbox
from tests.support.actions.accounts import operate
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.oauth import APP, add_bot, create_application
from tests.support.actions.onboarding import call_in_guild, get_member, set_mod_permissions
from tests.support.actions.sanctions import sanction, set_member
from tests.support.actions.undo import create_role, send_message, undo
from tests.support.samples.images import data_uri, still

RED, BLUE = "🍎", "🐳"


class Menu:
    """A message by cat that offers two roles."""

    def __init__(self, app: AppHarness, style: str, message_id: int, red: int, blue: int) -> None:
        self.app, self.style, self.red, self.blue = app, style, red, blue
        self.id = message_id
        self.at: dict[str, Any] = {"channel_id": TEXT, "message_id": message_id}

    def body(self, **more: Any) -> dict[str, Any]:
        pairs = (self.red, RED), (self.blue, BLUE)
        options = [{"role_id": role, "emoji": {"name": name}} for role, name in pairs]
        return {"style": self.style, "options": options} | more

    async def call(self, name: str, who: int, body: Any = None, **more: Any) -> Any:
        self.app.clock.seconds += 1
        return await self.app.call(name, who, body, **self.at, **more)

    async def save(self, who: int = CAT, **more: Any) -> Any:
        return await self.call("put_role_menu", who, self.body(**more))

    def click(self, role_id: int, *values: str) -> dict[str, Any]:
        data = {"component_type": 2, "custom_id": f"role-menu:{role_id}", "values": values or None}
        return {"type": 3, "application_id": CAT, "data": data, **self.at}

    async def pick(self, role_id: int, who: int = BOB, *, on: bool = True) -> None:
        if self.style == "buttons":
            body = self.click(role_id, "on" if on else "off")
            await self.app.call("create_interaction", who, body)
        else:
            name = "add_my_message_reaction" if on else "delete_my_message_reaction"
            await self.call(name, who, emoji_name=RED if role_id == self.red else BLUE)

    async def reject(self, error: errors.ErrorSpec, role_id: int, who: int = BOB) -> None:
        before = await self.roles(who), await self.reactions()
        with pytest.raises(errors.ApiError) as caught:
            await self.pick(role_id, who)
        assert caught.value.error is error
        assert (await self.roles(who), await self.reactions()) == before

    async def roles(self, who: int = BOB) -> set[int]:
        return {*map(int, (await get_member(self.app, who))["roles"])}

    async def reactions(self) -> dict[str, int]:
        messages = await self.app.call("list_messages", ANN, channel_id=TEXT)
        reactions = [item for message in messages for item in message.get("reactions", ())]
        return {item["emoji"]["name"]: item["count"] for item in reactions}

    async def labels(self) -> list[str]:
        rows = (await self.call("get_message", ANN))["components"]
        return [button["label"] for row in rows for button in row["components"]]

    async def legend(self) -> dict[str, int]:
        (message,) = await self.app.call("list_messages", BOB, channel_id=TEXT)
        return {item["emoji"]["name"]: int(item["role_id"]) for item in message["reaction_roles"]}

    async def settle(self) -> None:
        await self.app.run_job(drain_outbox)
        await self.app.leader.tasks.wait("follow-up")

    async def problems(self) -> list[str | None]:
        (menu,) = await call_in_guild(self.app, "list_role_menus")
        return [menu["problem"], *(option["problem"] for option in menu["options"])]


async def create_menu(app: AppHarness, style: str, **more: Any) -> Menu:
    red, blue = await create_role(app, "red"), await create_role(app, "blue")
    menu = Menu(app, style, await send_message(app, CAT, "Pick"), red, blue)
    await menu.save(**more)
    app.take_events()
    return menu


@pytest.fixture(params=["buttons", "reactions"])
async def menu(app: AppHarness, request: pytest.FixtureRequest) -> Menu:
    return await create_menu(app, request.param)


async def test_members_pick_and_drop_roles_and_a_retry_changes_nothing(menu: Menu) -> None:
    for role_id in menu.red, menu.blue, menu.blue:
        await menu.pick(role_id)
    assert await menu.roles() == {menu.red, menu.blue}
    assert menu.app.take_events().count("GUILD_MEMBER_UPDATE") == 2
    for _ in range(2):
        await menu.pick(menu.red, on=False)
    assert await menu.roles() == {menu.blue}
    assert await menu.reactions() == ({} if menu.style == "buttons" else {RED: 1, BLUE: 2})
    await menu.app.snapshot()
    assert await menu.app.differences() == []


async def test_single_select_keeps_one_role_even_in_a_race(menu: Menu) -> None:
    await menu.save(single_select=True)
    other = await create_role(menu.app, "other", BOB)
    await menu.pick(menu.red)
    await menu.pick(menu.blue)
    assert await menu.roles() == {other, menu.blue}
    assert await menu.reactions() == ({} if menu.style == "buttons" else {RED: 1, BLUE: 2})
    if menu.style == "buttons":  # The rate limit keeps two reactions apart.
        await asyncio.gather(menu.pick(menu.red, ANN), menu.pick(menu.blue, ANN))
        assert len(await menu.roles(ANN)) == 1


async def test_a_plain_click_toggles_once_for_each_key(app: AppHarness) -> None:
    menu = await create_menu(app, "buttons")
    await app.call("create_interaction", BOB, menu.click(menu.red), idempotency_key="a")
    assert app.take_events() == ["GUILD_MEMBER_UPDATE", "INTERACTION_SUCCESS"]
    await app.call("create_interaction", BOB, menu.click(menu.red), idempotency_key="a")
    assert await menu.roles() == {menu.red}
    await app.call("create_interaction", BOB, menu.click(menu.red), idempotency_key="b")
    assert await menu.roles() == set()
    await menu.reject(errors.ROLE_UNAVAILABLE, await create_role(app, "unlisted"))
    elsewhere = menu.click(menu.red) | {"channel_id": HIDDEN}
    with pytest.raises(errors.ApiError, match="Unknown Message"):
        await app.call("create_interaction", CAT, elsewhere)


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        ("permission", "role_too_powerful"),
        ("overwrite", "role_too_powerful"),
        ("moved", "role_too_high"),
        ("demoted", "author_not_allowed"),
        ("held", "author_not_allowed"),
        ("suspended", "author_not_allowed"),
        ("left", "author_left"),
    ],
)
async def test_each_pick_checks_the_rule(app: AppHarness, change: str, problem: str) -> None:
    menu = await create_menu(app, "reactions")
    await menu.pick(menu.red, ANN)
    match change:
        case "permission":
            body = {"permissions": P.KICK_MEMBERS}
            await call_in_guild(app, "update_guild_role", ANN, body, role_id=menu.red)
        case "overwrite":
            body, at = {"type": 0, "allow": P.MANAGE_MESSAGES}, {"overwrite_id": menu.red}
            await app.call("set_channel_permission_overwrite", ANN, body, channel_id=HIDDEN, **at)
        case "moved":
            await call_in_guild(
                app, "bulk_update_guild_roles", ANN, [{"id": menu.red, "position": 9}]
            )
        case "demoted":
            await set_mod_permissions(app, 0)
        case "held":
            await set_member(app, CAT, holds=2)
        case "suspended":
            await operate(app, "suspend_user", {"user": "cat"})
        case _:
            await call_in_guild(app, "leave_guild", CAT)
    is_author = problem.startswith("author")
    assert await menu.problems() == [None, problem, problem if is_author else None]
    await menu.reject(errors.ROLE_UNAVAILABLE, menu.red)
    roles = await menu.roles(ANN)
    await menu.pick(menu.red, ANN, on=False)
    assert (await menu.roles(ANN), await menu.reactions()) == (roles, {RED: 1, BLUE: 1})
    with pytest.raises(errors.ApiError, match="isn't available"):  # Only the role is left to drop.
        await menu.pick(menu.red, ANN, on=False)
    await menu.pick(menu.red, BOB, on=False)
    if is_author:
        await menu.save(ANN)
    await menu.pick(menu.blue)
    assert await menu.roles() == {menu.blue}


@pytest.mark.parametrize("kind", ["timeout", "rules", "queue", "automod", "unverified"])
async def test_a_restricted_member_changes_no_role(menu: Menu, kind: str) -> None:
    await menu.pick(menu.red)  # This role must not count as verification.
    await sanction(menu.app, kind)
    error = errors.VERIFICATION_TOO_HIGH if kind == "unverified" else errors.MISSING_PERMISSIONS
    await menu.reject(error, menu.blue)
    if menu.style == "reactions":
        await menu.pick(menu.red, on=False)
        assert (await menu.roles(), await menu.reactions()) == ({menu.red}, {RED: 1, BLUE: 1})


async def test_cleaning_up_reactions_keeps_the_roles_and_the_menu(app: AppHarness) -> None:
    menu = await create_menu(app, "reactions")
    denial = {"type": 0, "deny": P.ADD_REACTIONS | P.SEND_MESSAGES}
    await app.call(
        "set_channel_permission_overwrite", ANN, denial, channel_id=TEXT, overwrite_id=GUILD
    )
    await app.call("create_relationship", CAT, {"type": 2}, user_id=BOB)
    for name, at in (
        ("delete_user_message_reaction", {"emoji_name": RED, "user_id": BOB}),
        ("delete_all_message_reactions_by_emoji", {"emoji_name": RED}),
        ("delete_all_message_reactions", {}),
    ):
        await menu.pick(menu.red)
        await menu.call(name, ANN, **at)
        assert (await menu.roles(), await menu.reactions()) == ({menu.red}, {RED: 1, BLUE: 1})
    (reactor,) = await menu.call("list_message_reactions_by_emoji", BOB, emoji_name=RED)
    assert (reactor["username"], reactor["bot"]) == ("Den", True)


@pytest.mark.parametrize("way", ["moderator", "button", "leave", "ban"])
async def test_losing_a_role_elsewhere_removes_its_reaction(app: AppHarness, way: str) -> None:
    menu = await create_menu(app, "reactions")
    for who, role_id in (BOB, menu.red), (BOB, menu.blue), (ANN, menu.red):
        await menu.pick(role_id, who)
    match way:
        case "moderator":
            await call_in_guild(app, "delete_guild_member_role", user_id=BOB, role_id=menu.red)
        case "button":
            other = Menu(app, "buttons", await send_message(app, CAT, "Or"), menu.red, menu.blue)
            await other.save()
            await other.pick(menu.red, on=False)
        case "leave":
            await call_in_guild(app, "leave_guild", BOB)
        case _:
            await call_in_guild(app, "ban_user_from_guild", ANN, {}, user_id=BOB)
    await menu.settle()
    assert await menu.reactions() == {RED: 2, BLUE: 1 if way in ("leave", "ban") else 2}


async def test_bots_and_other_emojis_react_as_usual(app: AppHarness) -> None:
    menu = await create_menu(app, "reactions")
    await menu.call("add_my_message_reaction", BOB, emoji_name="👍")
    app.bots.add(BOB)
    await menu.pick(menu.red)
    assert (await menu.roles(), await menu.reactions()) == (set(), {RED: 2, BLUE: 1, "👍": 1})


async def test_a_deleted_emoji_still_gives_its_role(app: AppHarness) -> None:
    menu = await create_menu(app, "reactions")
    body = {"name": "pot", "image": data_uri(still())}
    emoji_id = int((await call_in_guild(app, "create_guild_emoji", ANN, body))["id"])
    options = [{"role_id": menu.red, "emoji": {"id": emoji_id}}]
    await menu.save(options=options)
    await call_in_guild(app, "delete_guild_emoji", emoji_id=emoji_id)
    await menu.save(options=options, single_select=True)
    await menu.call("add_my_message_reaction", BOB, emoji_name=f"pot:{emoji_id}")
    assert (await menu.roles(), await menu.reactions()) == ({menu.red}, {"pot": 2})


async def test_the_message_follows_its_menu(app: AppHarness) -> None:
    menu = await create_menu(app, "buttons")
    await menu.call("update_message", CAT, {"content": "Pick one"})
    assert await menu.labels() == ["red", "blue"]
    await menu.call("update_message", CAT, {"components": []})
    assert await menu.problems() == ["controls_missing", None, None]
    await menu.save()
    assert await menu.labels() == ["red", "blue"]
    await menu.pick(menu.red)
    await menu.save(style="reactions")
    assert (await menu.labels(), await menu.reactions()) == ([], {RED: 1, BLUE: 1})
    await menu.save(options=[{"role_id": menu.blue, "label": "Sea"}])
    assert (await menu.labels(), await menu.reactions()) == (["Sea"], {})
    await call_in_guild(app, "delete_role_menu", CAT, message_id=menu.id)
    assert (await menu.labels(), await menu.roles()) == ([], {menu.red})
    await menu.reject(errors.ROLE_UNAVAILABLE, menu.blue)
    log = await call_in_guild(app, "list_guild_audit_log_entries", query={"action_type": "1"})
    actions = [entry["changes"][0]["new_value"] for entry in log["audit_log_entries"]]
    assert actions == ["deleted", "updated", "updated", "created"]


async def test_the_legend_is_that_of_the_menu_whoever_saved_it(app: AppHarness) -> None:
    menu = await create_menu(app, "buttons")
    assert await menu.legend() == {}
    await menu.save(ANN, style="reactions")
    assert await menu.legend() == {RED: menu.red, BLUE: menu.blue}
    app.take_events()
    await menu.save(
        ANN, style="reactions", options=[{"role_id": menu.blue, "emoji": {"name": RED}}]
    )
    assert "MESSAGE_UPDATE" in app.take_events()
    assert await menu.legend() == {RED: menu.blue}
    await call_in_guild(app, "delete_role_menu", message_id=menu.id)
    message = await menu.call("get_message", BOB)
    assert (message["content"], "reaction_roles" in message) == ("Pick", False)


@pytest.mark.parametrize("change", ["option", "style", "menu"])
async def test_an_emoji_that_gives_nothing_any_more_goes(app: AppHarness, change: str) -> None:
    menu = await create_menu(app, "reactions")
    await menu.pick(menu.red)
    await menu.call("add_my_message_reaction", BOB, emoji_name="👍")
    match change:
        case "option":
            await menu.save(options=menu.body()["options"][1:])
        case "style":
            await menu.save(style="buttons")
        case _:
            await call_in_guild(app, "delete_role_menu", message_id=menu.id)
    assert await menu.reactions() == {"👍": 1} | ({BLUE: 1} if change == "option" else {})
    assert await menu.roles() == {menu.red}


async def test_an_emoji_with_a_new_role_keeps_only_its_holders(app: AppHarness) -> None:
    menu = await create_menu(app, "reactions")
    for who in ANN, BOB:
        await menu.pick(menu.red, who)
    green = await create_role(app, "green", ANN)
    await menu.save(options=[{"role_id": green, "emoji": {"name": RED}}])
    reactors = await menu.call("list_message_reactions_by_emoji", BOB, emoji_name=RED)
    assert {int(user["id"]) for user in reactors} == {GUILD, ANN}
    assert await menu.roles() == {menu.red}


async def test_earlier_reactions_are_no_picks_and_only_a_moderator_removes_them(
    app: AppHarness,
) -> None:
    red, blue = await create_role(app, "red"), await create_role(app, "blue", BOB)
    menu = Menu(app, "reactions", await send_message(app, ANN, "Pick"), red, blue)
    for role_id in red, blue:
        await menu.pick(role_id)
    await set_mod_permissions(app, P.MANAGE_ROLES)
    app.take_events()
    await app.expect_error(errors.MISSING_PERMISSIONS, "put_role_menu", CAT, menu.body(), **menu.at)
    await menu.save(ANN)
    assert (await menu.roles(), await menu.reactions()) == ({blue}, {RED: 1, BLUE: 2})
    await menu.save(CAT, single_select=True)


async def test_a_deleted_role_leaves_its_menus_until_the_undo(menu: Menu) -> None:
    async def controls() -> list[str]:
        await menu.settle()
        return sorted([*await menu.labels(), *await menu.reactions()])

    before = await controls()
    await menu.pick(menu.red)
    await call_in_guild(menu.app, "delete_guild_role", role_id=menu.red)
    assert await controls() == (["blue"] if menu.style == "buttons" else [BLUE])
    assert menu.red not in (await menu.legend()).values()
    assert await menu.problems() == [None, None]
    await undo(menu.app, action_ids=[await last_action(menu.app)])
    assert (await controls(), await menu.roles()) == (before, {menu.red})

    for role_id in menu.red, menu.blue:
        await call_in_guild(menu.app, "delete_guild_role", role_id=role_id)
    assert await controls() == []
    assert (await menu.problems())[1:] == ["role_unknown", "role_unknown"]


async def test_a_pick_clears_the_emoji_of_a_role_that_an_earlier_release_deleted(
    app: AppHarness,
) -> None:
    menu = await create_menu(app, "reactions")
    aggregate = await app.leader.load_aggregate(GUILD)
    async with aggregate.call_state.lock:
        await app.leader.commit(aggregate, delete=[(await app.snapshot()).roles[menu.red]])
    assert await menu.reactions() == {RED: 1, BLUE: 1}
    await menu.pick(menu.blue)
    assert await menu.reactions() == {BLUE: 2}


@pytest.mark.parametrize("is_copy_stored", [False, True])
async def test_a_button_follows_its_roles_name_unless_it_has_a_label(
    app: AppHarness, is_copy_stored: bool
) -> None:
    menu = await create_menu(app, "buttons")
    await menu.save(options=[{"role_id": menu.red}, {"role_id": menu.blue, "label": "Sea"}])
    if is_copy_stored:  # Earlier releases stored the name as the label.
        aggregate = await app.leader.load_aggregate(GUILD)
        stored = (await app.snapshot()).role_menus[menu.id]
        options = replace(stored.options[0], label="red"), stored.options[1]
        async with aggregate.call_state.lock:
            await app.leader.commit(aggregate, save=[replace(stored, options=options)])
    for role_id in menu.red, menu.blue:
        await call_in_guild(app, "update_guild_role", ANN, {"name": "new"}, role_id=role_id)
    await menu.settle()
    assert await menu.labels() == ["new", "Sea"]


@pytest.mark.parametrize("deletion", ["delete_message", "delete_channel"])
async def test_an_undo_brings_a_menu_back(menu: Menu, deletion: str) -> None:
    await menu.call(deletion, ANN)
    assert await menu.problems() == ["message_deleted", None, None]
    with pytest.raises(errors.ApiError, match="Unknown"):
        await menu.pick(menu.red)
    await undo(menu.app, action_ids=[await last_action(menu.app)])
    assert await menu.problems() == [None, None, None]
    await menu.pick(menu.red)
    assert await menu.roles() == {menu.red}


async def last_action(app: AppHarness) -> str:
    found = await call_in_guild(app, "list_moderator_actions", query={"user_id": str(ANN)})
    return max(found["actions"], key=lambda action: int(action["id"]))["id"]


async def test_a_forward_of_a_menu_gives_nothing(app: AppHarness) -> None:
    menu = await create_menu(app, "buttons")
    body = {"message_reference": {"type": 1, **menu.at}}
    forward = await app.call("create_message", CAT, body, channel_id=TEXT)
    (row,) = forward["message_snapshots"][0]["message"]["components"]
    assert all(button["disabled"] for button in row["components"])
    menu.at["message_id"] = int(forward["id"])
    await menu.reject(errors.ROLE_UNAVAILABLE, menu.red)


async def test_only_a_manager_offers_only_safe_roles(app: AppHarness) -> None:
    menu = await create_menu(app, "reactions")
    powerful = await create_role(app, "powerful", permissions=P.BAN_MEMBERS)
    red = {"role_id": menu.red, "emoji": {"name": RED}}
    for option, code in (
        ({"role_id": MODS}, "ROLE_TOO_HIGH"),
        ({"role_id": powerful}, "ROLE_TOO_POWERFUL"),
        ({"role_id": GUILD}, "ROLE_UNKNOWN"),
        ({"role_id": menu.red, "emoji": {"name": BLUE}}, "ROLE_REPEATED"),
        ({"role_id": menu.blue}, "EMOJI_REQUIRED"),
        ({"role_id": menu.blue, "emoji": {"name": RED}}, "EMOJI_REQUIRED"),
        ({"role_id": menu.blue, "emoji": {"name": "x"}}, "EMOJI_INVALID"),
        ({"role_id": menu.blue, "emoji": {"id": 5}}, "EMOJI_INVALID"),
    ):
        app.clock.seconds += 2
        app.take_events()
        body = menu.body(options=[red, option])
        error = await app.expect_error(errors.INVALID_FORM, "put_role_menu", CAT, body, **menu.at)
        assert code in str(error.body)

    grant = {"type": 1, "allow": P.MANAGE_ROLES}
    await app.call(
        "set_channel_permission_overwrite", ANN, grant, channel_id=TEXT, overwrite_id=BOB
    )
    await set_mod_permissions(app, P.MANAGE_ROLES)
    menu.at["message_id"] = await send_message(app, ANN, "Not cat's")
    app.take_events()
    for who, style in (BOB, "reactions"), (CAT, "buttons"):
        body = menu.body(style=style)
        await app.expect_error(errors.MISSING_PERMISSIONS, "put_role_menu", who, body, **menu.at)


async def test_a_junior_moderator_cannot_change_a_menu_of_higher_roles(menu: Menu) -> None:
    app = menu.app
    bits = P.MANAGE_ROLES | P.MANAGE_MESSAGES
    junior = await create_role(app, "junior", BOB, permissions=bits)
    low = await create_role(app, "low")
    body = menu.body(options=[{"role_id": low, "emoji": {"name": RED}}])
    at = {"guild_id": GUILD, "message_id": menu.id}
    app.take_events()
    await app.expect_error(errors.MISSING_PERMISSIONS, "put_role_menu", BOB, body, **menu.at)
    await app.expect_error(errors.MISSING_PERMISSIONS, "delete_role_menu", BOB, **at)
    promotion = {"permissions": bits | P.MANAGE_GUILD}
    await call_in_guild(app, "update_guild_role", ANN, promotion, role_id=junior)
    await app.call("delete_role_menu", BOB, **at)


async def test_a_menu_adds_no_reactions_where_its_author_cannot_react(app: AppHarness) -> None:
    menu = await create_menu(app, "reactions")
    denial = {"type": 0, "deny": P.ADD_REACTIONS}
    await app.call(
        "set_channel_permission_overwrite", ANN, denial, channel_id=TEXT, overwrite_id=GUILD
    )
    news = {"channel_id": TEXT, "message_id": await send_message(app, ANN, "News")}
    await app.call("put_role_menu", CAT, menu.body(), **news)  # Cat can manage messages.
    await set_mod_permissions(app, P.MANAGE_ROLES)
    await menu.save(single_select=True)  # This message is cat's own.
    app.take_events()
    await app.expect_error(errors.MISSING_PERMISSIONS, "put_role_menu", CAT, menu.body(), **news)


async def test_a_hidden_channel_leaks_no_menu(app: AppHarness) -> None:
    menu = await create_menu(app, "buttons")
    secret = await send_message(app, CAT, "Secret", HIDDEN)
    await app.call("put_role_menu", CAT, menu.body(), channel_id=HIDDEN, message_id=secret)
    await create_role(app, "manager", BOB, permissions=P.MANAGE_ROLES | P.VIEW_AUDIT_LOG)
    assert len(await call_in_guild(app, "list_role_menus", BOB)) == 1
    assert str(secret) not in str(await call_in_guild(app, "list_guild_audit_log_entries", BOB))
    app.take_events()
    at = {"guild_id": GUILD, "message_id": secret}
    await app.expect_error(errors.UNKNOWN_MESSAGE, "delete_role_menu", BOB, **at)
    menu.at = {"channel_id": HIDDEN, "message_id": secret}
    await menu.reject(errors.MISSING_ACCESS, menu.red)


async def test_a_bots_role_is_never_offered(app: AppHarness) -> None:
    menu = await create_menu(app, "buttons")
    await create_application(app)
    await add_bot(app, ANN, P.STREAM)
    snapshot = await app.snapshot()
    (role_id,) = snapshot.members[APP].roles
    assert role_id not in self_assignable_roles(snapshot)
    app.take_events()
    body = menu.body(options=[{"role_id": role_id}])
    error = await app.expect_error(errors.INVALID_FORM, "put_role_menu", ANN, body, **menu.at)
    assert "ROLE_UNKNOWN" in str(error.body)


async def test_a_role_may_open_a_private_channel(menu: Menu) -> None:
    body, at = {"type": 0, "allow": P.VIEW_CHANNEL}, {"overwrite_id": menu.red}
    await menu.app.call("set_channel_permission_overwrite", ANN, body, channel_id=HIDDEN, **at)
    await menu.pick(menu.red)
    assert await menu.roles() == {menu.red}


async def test_single_select_touches_only_what_the_menu_may_give(menu: Menu) -> None:
    app = menu.app
    await menu.save(single_select=True)
    await call_in_guild(app, "add_guild_member_role", user_id=BOB, role_id=menu.blue)
    await menu.pick(menu.red, on=False)
    assert await menu.roles() == {menu.blue}
    promotion = {"permissions": P.KICK_MEMBERS}
    await call_in_guild(app, "update_guild_role", ANN, promotion, role_id=menu.blue)
    await menu.pick(menu.red)
    assert await menu.roles() == {menu.red, menu.blue}


async def test_a_pick_that_waited_for_the_lock_checks_the_menu_again(app: AppHarness) -> None:
    menu = await create_menu(app, "buttons")
    await menu.save(options=[{"role_id": menu.red}])
    bob = Principal(kind="user", user_id=BOB)
    for role_id in (menu.blue, menu.red):
        pick = RoleMenuPick(role_id, is_wanted=True)
        with pytest.raises(errors.ApiError) as caught:
            await dispatch(app.entry, pick_menu_role, bob, menu.at, pick)
        assert caught.value.error is errors.ROLE_UNAVAILABLE
        if role_id == menu.blue:
            await call_in_guild(app, "delete_role_menu", message_id=menu.id)


async def test_a_menu_with_reactions_has_no_buttons(app: AppHarness) -> None:
    menu = await create_menu(app, "reactions")
    await app.expect_error(errors.ROLE_UNAVAILABLE, "create_interaction", BOB, menu.click(menu.red))


async def test_a_menu_needs_a_second_factor_if_the_guild_says_so(app: AppHarness) -> None:
    menu = await create_menu(app, "buttons")
    aggregate = await app.leader.load_aggregate(GUILD)
    guild = replace((await app.snapshot()).required_guild, mfa_level=1)
    async with aggregate.call_state.lock:
        await app.leader.commit(aggregate, save=[guild])
    await app.expect_error(errors.MFA_NEEDED, "put_role_menu", CAT, menu.body(), **menu.at)


async def test_a_menu_with_a_deleted_role_can_be_deleted_once(app: AppHarness) -> None:
    menu = await create_menu(app, "buttons")
    await set_mod_permissions(app, P.MANAGE_ROLES)
    await call_in_guild(app, "delete_guild_role", role_id=menu.red)
    at = {"guild_id": GUILD, "message_id": menu.id}
    await app.call("delete_role_menu", CAT, None, **at)
    app.take_events()
    await app.expect_error(errors.UNKNOWN_MESSAGE, "delete_role_menu", CAT, None, **at)


async def test_a_thread_takes_no_menu(app: AppHarness) -> None:
    menu = await create_menu(app, "buttons")
    thread = await app.call("create_thread", CAT, {"name": "t", "type": 11}, channel_id=TEXT)
    thread_id = int(thread["id"])
    at = {"channel_id": thread_id, "message_id": await send_message(app, CAT, "Pick", thread_id)}
    app.take_events()
    await app.expect_error(errors.WRONG_CHANNEL_TYPE, "put_role_menu", CAT, menu.body(), **at)
