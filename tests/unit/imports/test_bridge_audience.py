"""Which changes of permissions pause a bridged channel."""

from types import SimpleNamespace

import pytest

from hearth.core.guilds.channels import Overwrite
from hearth.core.guilds.roles import Role
from hearth.core.imports.bridge import audience
from hearth.core.imports.foreign import ForeignChannel, ForeignGuild, ForeignOverwrite, ForeignRole
from hearth.core.permissions import P

VIEW, READ = P.VIEW_CHANNEL, P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY
EVERYONE, STAFF, MEMBERS, NEW, BOT, PERSON = 1, 2, 3, 4, 5, 6

OPEN = {"roles": {EVERYONE: READ, STAFF: 0, MEMBERS: 0}, "rules": {}}
MEMBERS_ONLY = {"roles": {EVERYONE: 0, STAFF: 0, MEMBERS: READ}, "rules": {}}
PRIVATE = OPEN | {"rules": {EVERYONE: (0, VIEW), STAFF: (VIEW, 0)}}


def changed(side, roles=(), rules=(), **more):
    return (
        side | {"roles": side["roles"] | dict(roles), "rules": side["rules"] | dict(rules)} | more
    )


def overwrites(kind, side):
    return [
        kind(id=id, type=int(id == PERSON), allow=allow, deny=deny)
        for id, (allow, deny) in side["rules"].items()
    ]


def local(side):
    roles = {
        id: Role(id=id, guild_id=1, name="", permissions=bits, bot_id=side.get("bots", {}).get(id))
        for id, bits in side["roles"].items()
    }
    guild = SimpleNamespace(id=EVERYONE, nsfw_level=side.get("level", 0))
    channel = SimpleNamespace(overwrites=overwrites(Overwrite, side), nsfw=side.get("nsfw", False))
    return SimpleNamespace(required_guild=guild, roles=roles), channel


def remote(side):
    tags = {id: {"bot_id": "9"} for id in side.get("bots", ())}
    roles = [
        ForeignRole(id=id, permissions=bits, tags=tags.get(id, {}), managed=id in (BOT, NEW))
        for id, bits in side["roles"].items()
    ]
    guild = ForeignGuild(id=EVERYONE, name="", roles=roles, nsfw_level=side.get("level", 0))
    rules = overwrites(ForeignOverwrite, side)
    return guild, ForeignChannel(
        id=9, type=0, nsfw=side.get("nsfw", False), permission_overwrites=rules
    )


def stays_live(*states):
    """Connect in the first state of Hearth and Discord, and follow the others."""
    agreement = audience.propose(*local(states[0][0]), *remote(states[0][1]))
    for here, there in states:
        readers = audience.local_audience(*local(here))
        agreement = audience.follow(agreement, readers, *remote(there), here["roles"])
        if not audience.holds(agreement, readers):
            return False
    return True


@pytest.mark.parametrize("is_local", [True, False])
@pytest.mark.parametrize(
    ("start", "change", "is_harmless"),
    [
        (OPEN, {"rules": {PERSON: (0, VIEW)}}, True),
        (OPEN, {"rules": {STAFF: (VIEW, P.SEND_MESSAGES)}}, True),
        (OPEN, {"roles": {NEW: READ}}, True),
        (OPEN, {"roles": {EVERYONE: P.ADMINISTRATOR}}, True),
        (MEMBERS_ONLY, {"roles": {BOT: READ}, "bots": {BOT: 9}}, True),
        (MEMBERS_ONLY, {"roles": {STAFF: P.ADMINISTRATOR}}, True),
        (MEMBERS_ONLY, {"roles": {NEW: 0}}, True),
        (PRIVATE, {"rules": {PERSON: (VIEW, 0)}}, True),
        (PRIVATE, {"rules": {MEMBERS: (0, VIEW)}}, True),
        (PRIVATE, {"roles": {BOT: 0}, "rules": {BOT: (VIEW, 0)}, "bots": {BOT: 9}}, True),
        (OPEN, {"nsfw": True}, False),
        (OPEN, {"level": 3}, False),
        (OPEN, {"rules": {EVERYONE: (0, VIEW)}}, False),
        (OPEN, {"rules": {EVERYONE: (0, P.READ_MESSAGE_HISTORY)}}, False),
        (OPEN, {"rules": {MEMBERS: (0, VIEW)}}, False),
        (MEMBERS_ONLY, {"roles": {EVERYONE: READ}}, False),
        (MEMBERS_ONLY, {"roles": {MEMBERS: 0}}, False),
        (MEMBERS_ONLY, {"rules": {STAFF: (0, VIEW)}}, False),
        (PRIVATE, {"rules": {MEMBERS: (VIEW, 0)}}, False),
        (PRIVATE, {"roles": {NEW: 0}, "rules": {NEW: (VIEW, 0)}}, False),
        (PRIVATE, {"rules": {STAFF: (0, 0)}}, False),
    ],
)
def test_only_a_group_that_one_side_excludes_causes_a_pause(start, change, is_harmless, is_local):
    after = changed(start, **change)
    state = (after, start) if is_local else (start, after)
    assert stays_live((start, start), state) == is_harmless
    assert stays_live((start, start), (after, after))


def test_a_role_from_discord_may_await_the_import_but_must_match_afterward():
    start, both = MEMBERS_ONLY, changed(MEMBERS_ONLY, {NEW: READ})
    assert stays_live((start, start), (start, both), (both, both))
    assert not stays_live(
        (start, start), (start, both), (both, both), (changed(start, {NEW: 0}), both)
    )
    assert not stays_live((start, start), (both, start))


def test_the_copy_of_a_removed_bots_role_causes_no_pause():
    start, copied = MEMBERS_ONLY, changed(MEMBERS_ONLY, {BOT: READ})
    assert stays_live((start, start), (copied, copied | {"bots": {BOT: 9}}), (copied, start))


def test_connecting_accepts_only_the_roles_that_one_side_lacks():
    assert stays_live((changed(PRIVATE, {NEW: 0}, {NEW: (VIEW, 0)}), PRIVATE))
    assert not stays_live((changed(PRIVATE, rules={MEMBERS: (VIEW, 0)}), PRIVATE))


@pytest.mark.parametrize(
    ("here", "there", "is_kept"),
    [
        (OPEN, changed(OPEN, rules={MEMBERS: (0, VIEW)}), True),
        (OPEN, changed(OPEN, {EVERYONE: VIEW}), True),
        (OPEN, PRIVATE, False),
        (MEMBERS_ONLY, PRIVATE, False),
    ],
)
def test_an_upgrade_keeps_what_the_earlier_version_would_connect(here, there, is_kept):
    readers = audience.local_audience(*local(here))
    agreement = audience.adopt(audience.propose(*local(here), *remote(there)), readers)
    assert audience.holds(agreement, readers) == is_kept


@pytest.mark.parametrize("narrow", [PRIVATE, MEMBERS_ONLY, OPEN | {"nsfw": True}])
def test_an_open_channel_is_wider_than_a_restricted_one(narrow):
    wide, narrow = (audience.remote_audience(*remote(side)) for side in (OPEN, narrow))
    assert (audience.is_wider(wide, narrow), audience.is_wider(narrow, wide)) == (True, False)
