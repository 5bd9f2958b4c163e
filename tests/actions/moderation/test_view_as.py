"""View as a role or member, and dry runs of changes of permissions against the real changes."""

import random
from collections import Counter
from typing import Any

from hearth.core import errors
from hearth.core.guilds.channels import Channel, ChannelType, Overwrite
from hearth.core.guilds.members import Member
from hearth.core.guilds.roles import Role
from hearth.core.permissions import P, resolve_permissions
from hearth.core.users.models import User
from tests.support.actions.app import (
    ANN,
    BOB,
    CAT,
    GUILD,
    HIDDEN,
    MODS,
    TEXT,
    AppHarness,
    overwrite,
)

VIEW = P.VIEW_CHANNEL
SECRET, CATEGORY = 2010, 2011
ROLES = range(2100, 2104)
PEOPLE = range(3000, 3010)

Pairs = set[tuple[int, int]]
"""Pairs of a member and a channel that the member sees."""


async def put(app: AppHarness, *entities: Any) -> None:
    await app.leader.write(entities)
    app.leader.publish(await app.leader.load_aggregate(GUILD), entities)


def channel(id: int, *overwrites: Overwrite, **more: Any) -> Channel:
    more.setdefault("type", ChannelType.GUILD_TEXT)
    return Channel(id=id, guild_id=GUILD, name=f"c{id}", overwrites=overwrites, **more)


async def with_secret(app: AppHarness) -> None:
    """Add a channel that bob sees and the moderator cat does not."""
    await put(app, channel(SECRET, overwrite(GUILD, deny=VIEW), Overwrite(BOB, 1, VIEW)))


async def pairs(app: AppHarness) -> Pairs:
    snapshot = await app.snapshot()
    return {
        (member.user_id, channel.id)
        for member in snapshot.members.values()
        for channel in snapshot.channels.values()
        if resolve_permissions(snapshot, member, channel, 0) & VIEW
    }


def said(effects: list[Any]) -> Pairs:
    """Return the pairs of some effects, each of which must be named once."""
    found = Counter(
        (int(member["user"]["id"]), int(channel_id))
        for effect in effects
        for member in effect["members"]
        for channel_id in effect["channel_ids"]
    )
    assert sum(effect["count"] * len(effect["channel_ids"]) for effect in effects) == len(found)
    return {*found}


def rules(rng: random.Random) -> tuple[Overwrite, ...]:
    targets = [(item, 0) for item in (GUILD, *ROLES)] + [(item, 1) for item in PEOPLE[:3]]
    return tuple(
        Overwrite(id, kind, *rng.choice([(VIEW, 0), (0, VIEW)]))
        for id, kind in rng.sample(targets, 3)
    )


def a_change(rng: random.Random, kind: str, role_id: int) -> tuple[dict[str, Any], list[Any]]:
    """Return the fields of a dry run, and the operation, body and path that make the change."""
    channel_id = rng.choice([CATEGORY, 2020, 2021, 2022] if kind == "overwrites" else [2022, TEXT])
    fields: dict[str, Any]
    if kind == "role":
        role_id = rng.choice([GUILD, role_id])
        fields = {"permissions": str(rng.choice([0, VIEW, P.ADMINISTRATOR]))}
        return {"role_id": role_id, **fields}, ["update_guild_role", fields, {"role_id": role_id}]
    if kind == "delete_role":
        return {"role_id": role_id}, ["delete_guild_role", None, {"role_id": role_id}]
    if kind == "overwrites":
        listed = [
            {"id": o.id, "type": o.type, "allow": o.allow, "deny": o.deny} for o in rules(rng)
        ]
        fields = {"permission_overwrites": listed}
        at = {"channel_id": channel_id}
        return at | fields, ["update_channel", fields, at]
    if kind == "sync":
        move = {"id": channel_id, "parent_id": CATEGORY, "lock_permissions": True}
        fields = {"channel_id": channel_id, "parent_id": CATEGORY}
        return fields, ["bulk_update_guild_channels", [move], {}]
    fields = {"role_id": role_id, "user_ids": rng.sample(PEOPLE, 4)}
    return fields, ["act_on_guild_members", {"action": kind, **fields}, {}]


async def test_a_dry_run_predicts_each_change(app: AppHarness) -> None:
    rng, effective = random.Random(18), set[str]()
    for _ in range(10):
        shared = rules(rng)
        await put(
            app,
            Role(id=GUILD, guild_id=GUILD, name="@everyone", permissions=rng.choice([0, VIEW])),
            *[Role(id=id, guild_id=GUILD, name="r", permissions=id % 2 * VIEW) for id in ROLES],
            *[User(id=id, username=f"p{id}") for id in PEOPLE],
            *[
                Member(guild_id=GUILD, user_id=id, joined_at_ms=1, roles=tuple(sorted(held)))
                for id in PEOPLE
                for held in [rng.sample(ROLES, rng.randrange(3))]
            ],
            channel(CATEGORY, *shared, type=ChannelType.GUILD_CATEGORY),
            channel(2020, *shared, parent_id=CATEGORY),
            channel(2021, *rules(rng), parent_id=CATEGORY),
            channel(2022, *rules(rng)),
        )
        await app.call("get_guild", ANN, guild_id=GUILD)
        for kind in ("overwrites", "sync", "give_role", "take_role", "role", "delete_role"):
            app.clock.seconds += 10
            fields, (name, body, at) = a_change(rng, kind, rng.choice(ROLES))
            before = await pairs(app)
            app.take_events()
            request = {"change": kind, **fields}
            dry = await app.call("dry_run_permissions", ANN, request, guild_id=GUILD)
            assert (app.take_events(), await pairs(app)) == ([], before)
            await app.call(name, ANN, body, guild_id=GUILD, **at)
            after = await pairs(app)
            assert (said(dry["gains"]), said(dry["losses"])) == (after - before, before - after), (
                request
            )
            effective |= {kind} if after != before else set()
    assert len(effective) == 6


async def test_a_dry_run_shows_only_the_callers_channels(app: AppHarness) -> None:
    await with_secret(app)
    await put(app, Role(id=2100, guild_id=GUILD, name="top", permissions=P.ADMINISTRATOR))
    body = {"change": "role", "role_id": GUILD, "permissions": str(P.ADMINISTRATOR)}
    gains = (await app.call("dry_run_permissions", ANN, body, guild_id=GUILD))["gains"]
    assert said(gains) == {(BOB, HIDDEN), (CAT, SECRET)}
    gains = (await app.call("dry_run_permissions", CAT, body, guild_id=GUILD))["gains"]
    assert said(gains) == {(BOB, HIDDEN)}
    body = {"change": "overwrites", "channel_id": TEXT}
    body["permission_overwrites"] = [{"id": GUILD, "deny": VIEW}]
    (loss,) = (await app.call("dry_run_permissions", CAT, body, guild_id=GUILD))["losses"]
    assert (loss["count"], loss["includes_you"]) == (2, True)
    app.take_events()
    for error, who, requested in (
        (errors.MISSING_PERMISSIONS, BOB, body),
        (errors.UNKNOWN_CHANNEL, CAT, body | {"channel_id": SECRET}),
        (errors.UNKNOWN_CHANNEL, CAT, {"change": "sync", "channel_id": TEXT, "parent_id": SECRET}),
        (errors.MISSING_PERMISSIONS, CAT, {"change": "delete_role", "role_id": MODS}),
        (errors.INVALID_ROLE, ANN, {"change": "delete_role", "role_id": GUILD}),
        (errors.INVALID_FORM, ANN, {"change": "give_role", "role_id": MODS}),
    ):
        await app.expect_error(error, "dry_run_permissions", who, requested, guild_id=GUILD)


async def test_a_view_has_only_the_callers_channels_and_threads(app: AppHarness) -> None:
    async def view(who: int, **query: int) -> dict[int, bool]:
        requested = {name: str(value) for name, value in query.items()}
        found = await app.call("view_guild_as", who, query=requested, guild_id=GUILD)
        return {int(id): bool(int(bits) & VIEW) for id, bits in found["channels"].items()}

    await with_secret(app)
    created = await app.call("create_thread", BOB, {"name": "t", "type": 12}, channel_id=TEXT)
    thread = int(created["id"])
    assert await view(ANN, user_id=BOB) == {TEXT: True, HIDDEN: False, SECRET: True, thread: True}
    assert await view(ANN, role_id=MODS) == {TEXT: True, HIDDEN: True, SECRET: False, thread: False}
    assert await view(CAT, user_id=BOB) == await view(CAT) == {TEXT: True, HIDDEN: False}
    assert await view(CAT, user_id=ANN) == {TEXT: True, HIDDEN: True}
    app.take_events()
    for error, query in (
        (errors.UNKNOWN_MEMBER, {"user_id": "7"}),
        (errors.UNKNOWN_ROLE, {"role_id": "7"}),
        (errors.INVALID_FORM, {"user_id": "7", "role_id": "7"}),
    ):
        await app.expect_error(error, "view_guild_as", CAT, query=query, guild_id=GUILD)


async def test_a_permission_is_explained_to_those_who_see_the_channel(app: AppHarness) -> None:
    await with_secret(app)
    name, query = "explain_channel_permission", {"permission": "send messages"}
    why = await app.call(name, CAT, query=query, channel_id=HIDDEN, user_id=BOB)
    assert why["allowed"] is False
    assert "role @everyone denies VIEW_CHANNEL in this channel" in why["reasons"]
    app.take_events()
    await app.expect_error(errors.MISSING_ACCESS, name, CAT, channel_id=SECRET, user_id=BOB)
    query = {"permission": "FLY"}
    await app.expect_error(
        errors.INVALID_FORM, name, CAT, query=query, channel_id=TEXT, user_id=BOB
    )
