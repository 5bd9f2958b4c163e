"""Tests for every `Directory`, on SQLite in memory and in a file, and on PostgreSQL."""

import asyncio
from pathlib import Path

import msgspec
import pytest
from msgspec import NODEFAULT, Struct
from msgspec.structs import fields, replace

from hearth.core.ids import EPOCH_MS, MAX_ID, first_id
from hearth.core.models.accounts import DELETED, Account, RecoveryCode
from hearth.core.models.attachments import StoredFile
from hearth.core.models.channels import Overwrite
from hearth.core.models.entering import Caller, Entering
from hearth.core.models.members import Member
from hearth.core.models.mentions import Mention
from hearth.core.models.roles import Role
from hearth.core.models.settings import DismissedMention
from hearth.core.models.users import Application, ReadState, Token, User
from hearth.core.ports.failures import Conflict, StorageFull
from hearth.core.wire_names import get_wire_name
from hearth.store.directory import SqlDirectory
from hearth.store.directory.schema import TABLES
from hearth.store.sql.database import Connection
from hearth.store.sql.sqlite import SqliteConnection
from tests.contract import worlds
from tests.contract.authors import CHANGED_AUTHORS, objection
from tests.contract.cases import CHANGED_CASES
from tests.contract.desks import CHANGED_DESKS, visit
from tests.contract.events import CHANGED_EVENTS
from tests.contract.imports import CHANGED_IMPORTS, stopped_import
from tests.contract.polls import CHANGED_POLLS
from tests.contract.threads import CHANGED_THREADS, THREADS
from tests.contract.undos import CHANGED_UNDOS, deleted, erasure
from tests.contract.welcomes import CHANGED_WELCOMES
from tests.contract.worlds import (
    ANN,
    BOB,
    BOT,
    CATEGORY,
    CHANNEL,
    GUILD,
    ROLE,
    WORLD,
    everything,
    rows,
    run,
    same,
)
from tests.postgres import open_directory, server

# Records


def test_the_test_data_sets_every_field() -> None:
    for table in TABLES:
        nouns = [noun for noun in WORLD if type(noun) is table.struct]
        for field in fields(table.struct):
            if field.default is not NODEFAULT:
                values = [getattr(noun, field.name) for noun in nouns]
                assert any(value != field.default for value in values), (table.name, field.name)


async def test_every_record_type_can_be_saved_and_read(world: SqlDirectory) -> None:
    assert same(await everything(world), WORLD)
    assert await world.check() == []


async def test_tables_have_a_column_for_each_field(directory: SqlDirectory) -> None:
    def columns(connection: Connection, table: str) -> list[str]:
        if isinstance(connection, SqliteConnection):
            return [row[1] for row in connection.all(f"PRAGMA table_info({table})")]
        statement = "SELECT column_name FROM information_schema.columns WHERE table_name = ?"
        return [row[0] for row in connection.all(statement, (table,))]

    for table in TABLES:
        stored = await directory._database.read(lambda c, name=table.name: columns(c, name))
        assert sorted(stored) == sorted(table.columns), f"{table.name} needs a migration"


async def test_saving_a_record_again_replaces_it(world: SqlDirectory) -> None:
    other = replace(worlds.decision, rule="channel_muted", until_ms=8)
    changed: list[Struct] = [
        replace(worlds.guild, name="Forest", icon=None),
        replace(worlds.channel, topic=None, overwrites=(), nsfw=False),
        replace(worlds.role, permissions=0, bot_id=None),
        replace(worlds.ann_member, roles=(), nick=None, deaf=False),
        replace(worlds.ann, username="anna"),
        replace(worlds.application_emoji, name="cross"),
        replace(worlds.request_log, refusals=()),
        replace(worlds.token, created_at_ms=1),
        replace(worlds.credential, password_hash="x"),
        replace(worlds.application, flags=0),
        replace(worlds.command, nsfw=False),
        replace(worlds.command_permissions, overwrites=()),
        replace(worlds.entry, changes=None),
        replace(worlds.read_state, last_message_id=400),
        replace(worlds.emoji, name="waves", available=True),
        replace(worlds.emoji_image, data=b""),
        *CHANGED_EVENTS,
        replace(worlds.ban, reason=None),
        replace(worlds.invite, uses=2),
        *CHANGED_UNDOS,
        *CHANGED_IMPORTS,
        *CHANGED_WELCOMES,
        *CHANGED_CASES,
        *CHANGED_THREADS,
        replace(worlds.bob_recipient, open=True),
        replace(worlds.look, uid=5),
        replace(worlds.alert, raised_at_ms=None),
        replace(worlds.MAINTENANCE[0], revision=4),
        replace(worlds.MAINTENANCE[1], at_s=4020),
        replace(worlds.token_use, used_at_ms=2),
        replace(worlds.account, operator=False, bio="", accent_color=None),
        replace(worlds.second_factor, step=3),
        replace(worlds.reset_link, expires_at_ms=4),
        replace(worlds.friend, type=4, nickname=None),
        replace(worlds.note, note="has brought it back"),
        replace(worlds.setting, data=b""),
        replace(worlds.notification_settings, muted=False, mute_until_ms=None, overrides=()),
        replace(worlds.pin_ack, at_ms=5),
        replace(worlds.saved_message, told=False),
        replace(worlds.scheduled_message, tried_at_ms=None),
        replace(worlds.harvest, status=2, completed_at_ms=None),
        replace(worlds.guild_export, status=2, size_bytes=None),
        replace(worlds.ban_sweep, newest=2),
        replace(worlds.departure, queued=False),
        replace(worlds.scheduled_login, login=b"new"),
        *CHANGED_DESKS,
        *CHANGED_AUTHORS,
        *[replace(asset, blob=b"\x06", type="png") for asset in worlds.ASSETS],
        replace(worlds.stored_file, size=7),
        replace(worlds.upload, blob=None),
        replace(worlds.sticker, available=True),
        replace(worlds.webhook, avatar=None),
        *CHANGED_POLLS,
        replace(worlds.interaction, modal=None),
        replace(worlds.ephemeral_message, record=b"\x02"),
        replace(worlds.webhook_use, used_at_ms=1 << 42),
        replace(worlds.decisions, data=msgspec.msgpack.encode([other])),
        replace(worlds.mail_address, verified_at_ms=None),
        replace(worlds.letter, tries=3),
        replace(worlds.digest, sent_at_ms=12),
        replace(worlds.known_device, seen_at_ms=13),
        replace(worlds.passkey, used_at_ms=None),
        replace(worlds.used_challenge, expires_at_ms=14),
        replace(worlds.authorization, scopes=("email",)),
        replace(worlds.authorization_code, used=False),
        replace(worlds.access_token, refresh_hash=None),
        replace(worlds.signing_key, private_key=b"other"),
        replace(worlds.integration, user_id=BOB),
        replace(worlds.identity, subject="a-2"),
        replace(worlds.device, name="Phone"),
        replace(worlds.device_use, fault=None),
    ]
    await world.commit(changed, [])
    kinds = {type(noun) for noun in changed}
    stored = await everything(world)
    assert [n for n in stored if n in changed] != []
    for noun in changed:
        assert noun in stored
    assert len(stored) == len(WORLD)
    assert kinds | {Mention, RecoveryCode, DismissedMention} == {table.struct for table in TABLES}


async def test_the_last_record_with_a_key_is_saved(world: SqlDirectory) -> None:
    names = [replace(worlds.bob, username=f"bob{i}") for i in range(3)]
    await world.commit(names, [])
    assert await world.users([BOB]) == names[-1:]


async def test_deletes_run_before_saves(world: SqlDirectory) -> None:
    await world.commit([User(id=900, username="bob")], [worlds.bob])
    assert await world.user_named("bob") == User(id=900, username="bob")
    assert await world.users([BOB]) == []


async def test_deleting_a_missing_record_changes_nothing(world: SqlDirectory) -> None:
    await world.commit(
        [], [User(id=901, username="ghost"), Token(hash=b"", user_id=1, created_at_ms=0)]
    )
    assert same(await everything(world), WORLD)


async def test_a_commit_can_have_thousands_of_records(world: SqlDirectory) -> None:
    people = [User(id=10_000 + i, username=f"p{i}") for i in range(5_000)]
    members = [Member(guild_id=GUILD, user_id=p.id, joined_at_ms=1, roles=(ROLE,)) for p in people]
    await world.commit([*members, *people], [])
    snapshot = await world.guild(GUILD)
    assert snapshot is not None
    assert list(snapshot.members.values()) == [worlds.ann_member, worlds.bob_member, *members]
    assert list(snapshot.users.values()) == [worlds.ann, worlds.bob, *people]
    assert len({id(member.roles) for member in snapshot.members.values()}) == 1
    assert await world.users([p.id for p in people]) == people
    await world.commit([], members[1:])
    assert len((await world.guild(GUILD) or snapshot).members) == 3


# Dependent records


async def test_deleting_a_guild_deletes_its_records(world: SqlDirectory) -> None:
    await world.commit([], [worlds.guild])
    left = [worlds.ann, worlds.bob, worlds.bot, worlds.credential, worlds.token, worlds.application]
    left += [worlds.token_use, worlds.account, worlds.second_factor, worlds.recovery_code]
    left += [worlds.reset_link, *worlds.SIGN_IN, *worlds.OAUTH]
    left += [worlds.application_emoji, worlds.request_log]
    left += [worlds.look, worlds.dm, worlds.ann_recipient, worlds.bob_recipient]
    left += [worlds.friend, worlds.note, worlds.setting, worlds.notification_settings]
    left += [
        worlds.dismissed,
        worlds.saved_message,
        worlds.scheduled_message,
        worlds.scheduled_login,
        worlds.harvest,
        worlds.decisions,
    ]
    left += [worlds.alert, worlds.dm_icon, *worlds.MAIL, *worlds.MAINTENANCE]
    left += [worlds.device, worlds.device_use, visit, stopped_import, objection, erasure]
    assert same(await everything(world), left)
    assert {name for name, found in (await rows(world)).items() if found} == {
        "application_emojis",
        "request_logs",
        "users", "credentials", "tokens", "applications", "channels", "recipients",
        "operator_log", "token_uses", "accounts", "second_factors", "recovery_codes", "links",
        "alerts", "stored_settings", "figures",
        "relationships", "notes", "settings", "notification_settings", "dismissed_mentions",
        "saved_messages", "scheduled_messages", "harvests", "notification_decisions",
        "assets", "mail_addresses", "letters", "digests", "known_devices",
        "passkeys", "used_challenges", "identities",
        "authorizations", "authorization_codes", "access_tokens", "signing_keys",
        "devices", "device_uses", "visits", "imports", "objections", "erasures", "scheduled_logins",
    }  # fmt: skip


async def test_deleted_accounts_are_found_among_others(world: SqlDirectory) -> None:
    await world.commit([Account(user_id=BOB, disabled=DELETED)], [])
    assert await world.deleted_among([ANN, BOB, 1]) == {BOB}
    assert await world.deleted_among([ANN]) == await world.deleted_among([]) == set()


async def test_deleting_a_user_deletes_their_records(world: SqlDirectory) -> None:
    await world.commit([replace(worlds.guild, owner_id=BOB)], [worlds.application])
    await world.commit([], [worlds.ann])
    assert await world.credential(ANN) is None
    assert await world.tokens_of(ANN) == []
    assert await world.account(ANN) is await world.second_factor(ANN) is None
    assert await world.recovery_codes(ANN) == await world.links("reset") == []
    assert await world.passkeys(ANN) == await world.identities(ANN) == []
    assert await world.token_uses(ANN) == {}
    assert await world.mail_address(ANN) is await world.digest(ANN) is None
    assert await world.due_letters(1 << 60, 10) == await world.known_devices(ANN) == []
    assert await world.read_states(ANN) == []
    assert await world.guilds_of(ANN) == []
    snapshot = await world.guild(GUILD)
    assert snapshot is not None
    assert list(snapshot.members) == list(snapshot.users) == [BOB]


async def test_owners_cannot_be_deleted_before_their_guilds(world: SqlDirectory) -> None:
    with pytest.raises(Conflict):
        await world.commit([], [worlds.ann])
    await world.commit([], [worlds.ann, worlds.guild, worlds.application])
    left = [worlds.bob, worlds.bot, worlds.look, worlds.alert, worlds.dm_icon]
    left += worlds.MAINTENANCE
    left += [worlds.signing_key, visit, objection, erasure, stopped_import]
    assert same(await everything(world), left)


async def test_deleting_a_bot_deletes_its_application(world: SqlDirectory) -> None:
    await world.commit([], [worlds.bot])
    assert await world.application_of(BOT) is None


async def test_deleting_a_channel_deletes_read_states_and_mentions(world: SqlDirectory) -> None:
    await world.commit([], [worlds.channel])
    assert await world.read_states(ANN) == []
    assert (await rows(world))["mentions"] == []
    assert await world.home_of(CHANNEL) is None
    assert await world.home_of(CATEGORY) == GUILD


# Atomic commits


class Unknown(Struct):
    """A record type that no table stores."""


BAD: list[tuple[Struct, type[Exception]]] = [
    (Unknown(), TypeError),
    (User(id=902, username="bob"), Conflict),
    (Application(id=903, bot_id=BOT, owner_id=ANN, name="second of one bot"), Conflict),
    (Role(id=904, guild_id=905, name="of no guild"), Conflict),
    (Member(guild_id=GUILD, user_id=906, joined_at_ms=0), Conflict),
    (User(id=MAX_ID + 1, username="too great"), OverflowError),
]


@pytest.mark.parametrize(("bad", "error"), BAD, ids=[repr(bad)[:20] for bad, _ in BAD])
@pytest.mark.parametrize("last", [True, False])
async def test_an_invalid_record_cancels_the_whole_commit(
    world: SqlDirectory, bad: Struct, error: type[Exception], last: bool
) -> None:
    before = await rows(world)
    good = replace(worlds.role, name="renamed")
    for act in (
        world.commit([good, bad] if last else [bad, good], [worlds.token]),
        world.consume("unread", 1, [good, bad] if last else [bad, good], [worlds.token]),
    ):
        with pytest.raises(error):
            await act
    assert await rows(world) == before
    assert await world.cursor("unread") == 0
    await world.commit([good], [])


# Reading


async def test_records_are_found_by_name_and_location(world: SqlDirectory) -> None:
    await world.commit([replace(worlds.guild, id=2000), replace(worlds.guild, id=1500)], [])
    await world.commit([Member(guild_id=1500, user_id=BOB, joined_at_ms=0)], [])
    assert await world.user_named("bob") == worlds.bob
    assert await world.user_named("Bob") is None
    assert await world.guild_ids() == [1000, 1500, 2000]
    assert await world.guilds_named(worlds.guild.name) == [1000, 1500, 2000]
    assert await world.guilds_named("gärten 🌱") == []
    assert await world.guilds_of(BOB) == [1000, 1500]
    assert await world.guilds_of(BOT) == []
    assert await world.home_of(CHANNEL) == GUILD
    assert await world.home_of(1) is None
    assert await world.guild(1) is None
    assert await world.token(b"x") is None
    assert await world.credential(BOT) is None
    second = Token(hash=b"second", user_id=ANN, created_at_ms=1)
    await world.commit([second], [])
    assert await world.tokens_of(ANN) == [second, worlds.token]
    assert await world.token_hashes([ANN, 1]) == {second.hash, worlds.token.hash}
    assert await world.token_hashes([]) == set()
    guild_ids = (await world.entering(ANN)).guild_ids
    assert await world.memberships([ANN, 1], private=False) == [(ANN, guild_ids[0])]
    [private] = await world.private_channel_ids(ANN)
    assert await world.memberships([ANN], private=True) == [(ANN, private)]
    assert await world.audit_entries(GUILD, 1) == [worlds.operator_entry]
    assert await world.audit_entries(GUILD, 9, before=1011) == [worlds.entry]
    assert await world.audit_entries(1, 9) == []


async def test_the_greatest_id_includes_all_generated_ids(directory: SqlDirectory) -> None:
    assert await directory.greatest_id() == 0
    await directory.commit(WORLD, [])
    assert await directory.greatest_id() == 1011
    await directory.commit([replace(worlds.read_state, last_message_id=MAX_ID)], [])
    await directory.commit([replace(worlds.mention, message_id=MAX_ID)], [])
    assert await directory.greatest_id() == 1011
    for noun in (
        replace(worlds.bob, id=2000, username="b2"),
        replace(worlds.application, id=2001, bot_id=2000),
        replace(worlds.guild, id=2002),
        replace(worlds.channel, id=2003),
        replace(worlds.role, id=2004),
        replace(worlds.entry, id=2005),
    ):
        await directory.commit([noun], [])
        assert await directory.greatest_id() == noun.id


# Mentions


def mentions(channel_id: int, *pairs: tuple[int, int]) -> list[Mention]:
    return [Mention(channel_id=channel_id, message_id=m, target_id=t) for m, t in pairs]


async def test_mentions_count_by_target_after_the_read_state(world: SqlDirectory) -> None:
    rows = mentions(CHANNEL, (499, ANN), (500, ANN), (502, ROLE), (503, GUILD), (504, BOB))
    await world.commit([*rows, *mentions(CATEGORY, (1, ANN))], [])
    # Message 501 mentions ann in the test data already. Messages 502 and 503 count for some targets
    # only.
    assert await world.mention_counts(ANN, [ANN]) == {CHANNEL: 1, CATEGORY: 1}
    assert await world.mention_counts(ANN, [ANN, ROLE, GUILD]) == {CHANNEL: 3, CATEGORY: 1}
    assert await world.mention_counts(BOB, [BOB]) == {CHANNEL: 1}
    assert await world.mention_counts(BOB, []) == {}
    assert await world.mention_counts(BOT, [GUILD]) == {}, "he is no member"
    await world.commit([replace(worlds.read_state, last_message_id=503)], [])
    assert await world.mention_counts(ANN, [ANN, ROLE, GUILD]) == {CATEGORY: 1}


async def test_a_message_counts_once(world: SqlDirectory) -> None:
    await world.commit(mentions(CHANNEL, (501, ROLE), (501, GUILD)), [])
    assert await world.mention_counts(ANN, [ANN, ROLE, GUILD]) == {CHANNEL: 1}


async def test_only_direct_mentions_count_in_muted_channels(world: SqlDirectory) -> None:
    rows = mentions(CHANNEL, (501, GUILD), (502, ROLE)) + mentions(CATEGORY, (1, GUILD))
    await world.commit(rows, [])
    targets = [ANN, ROLE, GUILD]
    assert await world.mention_counts(ANN, targets, [CHANNEL]) == {CHANNEL: 1, CATEGORY: 1}
    assert await world.mention_counts(ANN, targets, [CATEGORY]) == {CHANNEL: 2}


async def test_mentions_before_joining_do_not_count(world: SqlDirectory) -> None:
    joined_ms = EPOCH_MS + 1_000
    first = first_id(joined_ms)
    rows = mentions(CHANNEL, (first - 1, GUILD), (first, GUILD), (first + 1, GUILD))
    await world.commit([replace(worlds.bob_member, joined_at_ms=joined_ms), *rows], [])
    assert await world.mention_counts(BOB, [GUILD]) == {CHANNEL: 2}


async def test_deleting_a_mention_clears_its_message(world: SqlDirectory) -> None:
    await world.commit(mentions(CHANNEL, (501, BOB), (502, BOB), (502, ROLE)), [])
    # An edit deletes all mentions of a message without knowing the old targets.
    await world.commit(mentions(CHANNEL, (501, ROLE)), mentions(CHANNEL, (501, 0)))
    assert await world.mention_counts(BOB, [BOB]) == {CHANNEL: 1}
    assert await world.mention_counts(BOB, [BOB, ROLE]) == {CHANNEL: 2}


async def test_records_for_deleted_channels_and_users_are_dropped(world: SqlDirectory) -> None:
    late = [
        *mentions(77, (501, ANN)),
        ReadState(user_id=ANN, channel_id=77, last_message_id=1),
        ReadState(user_id=78, channel_id=CHANNEL, last_message_id=1),
    ]
    here = ReadState(user_id=BOB, channel_id=CHANNEL, last_message_id=2)
    await world.consume("unread", 5, [*late, here], [])
    assert await world.cursor("unread") == 5
    assert await world.read_states(BOB) == [here]
    assert await world.read_states(ANN) == [worlds.read_state]
    assert await world.read_states(78) == []
    assert await world.check() == []


async def test_a_login_reads_everything_about_a_user_together(world: SqlDirectory) -> None:
    for user_id in (ANN, BOB, BOT, 7):
        found = await world.entering(user_id)
        assert found == Entering(
            guild_ids=await world.guilds_of(user_id),
            private_ids=await world.private_channel_ids(user_id),
            private=await world.private_channels(user_id),
            account=await world.account(user_id),
            mfa=await world.second_factor(user_id) is not None,
            address=await world.mail_address(user_id),
            personal=await world.personal(user_id),
            watchers=await world.watchers(user_id),
        )
        assert await world.audiences([user_id]) == {user_id: (found.guild_ids, found.watchers)}
    assert await world.caller(worlds.token.hash) == Caller(ANN, mfa=True, flags=0)
    assert await world.caller(b"x") is None
    bot = replace(worlds.token, hash=b"bot", user_id=BOT)
    application = await world.application_of(BOT)
    assert application is not None
    await world.commit([bot], [])
    assert await world.caller(b"bot") == Caller(BOT, mfa=False, flags=application.flags)


@pytest.mark.parametrize("strangers", [1, 70])
async def test_logins_at_one_moment_each_get_their_own(world: SqlDirectory, strangers: int) -> None:
    await world.commit([replace(worlds.token, hash=b"bot", user_id=BOT)], [])
    users = [ANN, *range(7000, 7000 + strangers), BOB, BOT, ANN]
    hashes = [worlds.token.hash, *(b"%d" % each for each in range(strangers)), b"bot", b"bot"]
    await world.commit(mentions(CHANNEL, (502, ROLE), (503, GUILD), (504, BOB)), [])
    readers = [(i, [i, *more]) for i in users for more in ([], [GUILD], [ROLE, GUILD])]
    assert await world.audiences(users) == {i: (await world.audiences([i]))[i] for i in users}

    def unread(reader):
        return world.mention_counts(*reader)

    for read, keys in ((world.entering, users), (unread, readers), (world.caller, hashes)):
        alone = [await read(key) for key in keys]
        cancelled, *tasks = [asyncio.create_task(read(key)) for key in (keys[0], *keys)]
        asyncio.get_running_loop().call_soon(cancelled.cancel)
        assert await asyncio.gather(*tasks) == alone


# Journal consumers


async def test_a_consumer_processes_each_row_once(world: SqlDirectory) -> None:
    assert await world.cursor("unread") == 0
    await world.consume("unread", 3, [replace(worlds.bob, flags=3)], [])
    await world.consume("search", 1, [], [])
    for n in (3, 2):
        await world.consume("unread", n, [replace(worlds.bob, flags=n + 10)], [worlds.token])
    assert await world.cursor("unread") == 3
    assert await world.cursor("search") == 1
    assert await world.users([BOB]) == [replace(worlds.bob, flags=3)]
    assert await world.token(worlds.token.hash) == worlds.token


# Concurrency


async def test_readers_never_see_partial_commits(world: SqlDirectory) -> None:
    done = False

    async def write() -> None:
        nonlocal done
        for i in range(150):
            await world.commit(
                [
                    replace(worlds.guild, name=str(i)),
                    replace(worlds.channel, name=str(i)),
                    replace(worlds.role, name=str(i)),
                    replace(worlds.ann, global_name=str(i)),
                ],
                [],
            )
        done = True

    async def read() -> int:
        seen: set[str] = set()
        while not done:
            snapshot = await world.guild(GUILD)
            assert snapshot is not None
            names = {
                snapshot.guild.name,
                snapshot.channels[CHANNEL].name,
                snapshot.roles[ROLE].name,
                str(snapshot.users[ANN].global_name),
            }
            assert len(names) == 1
            seen |= names
        return len(seen)

    await world.commit(
        [
            replace(worlds.guild, name="x"),
            replace(worlds.channel, name="x"),
            replace(worlds.role, name="x"),
            replace(worlds.ann, global_name="x"),
        ],
        [],
    )
    _, *seen = await asyncio.gather(write(), read(), read(), read())
    assert max(int(n or 0) for n in seen) > 1


async def test_writes_happen_in_order(world: SqlDirectory) -> None:
    names = [replace(worlds.bob, flags=i) for i in range(200)]
    await asyncio.gather(*[world.commit([name], []) for name in names])
    assert await world.users([BOB]) == names[-1:]


@pytest.mark.parametrize("engine", ["memory", "file", "postgres"])
async def test_closing_finishes_queued_writes(engine: str, tmp_path: Path) -> None:
    place = tmp_path / "hearth.db" if engine == "file" else None
    if engine == "postgres":
        place = server().create()
    directory = await open_directory(place)
    writes = [
        asyncio.create_task(directory.commit([User(id=i, username=f"u{i}")], []))
        for i in range(1, 50)
    ]
    await asyncio.sleep(0)
    await directory.close()
    await asyncio.gather(*writes)
    await directory.close()
    with pytest.raises(RuntimeError):
        await directory.guild_ids()
    if place:
        again = await open_directory(place)
        assert len(await again.users(range(50))) == 49
        await again.close()


# Full disks


@pytest.mark.parametrize("place", ["memory", "file"], indirect=True)
async def test_a_full_disk_refuses_writes_and_changes_nothing(world: SqlDirectory) -> None:
    before = await rows(world)
    pages: list[int] = []
    await world._database.read(lambda c: pages.append(int((c.one("PRAGMA page_count") or (0,))[0])))
    await run(world, f"PRAGMA max_page_count = {pages[0] + 4}")
    people = [User(id=10_000 + i, username="u" * 100 + str(i)) for i in range(1_000)]
    with pytest.raises(StorageFull):
        await world.commit([replace(worlds.role, name="renamed"), *people], [worlds.token])
    with pytest.raises(StorageFull):
        await world.consume("unread", 1, people, [])
    assert await rows(world) == before
    assert await world.cursor("unread") == 0
    await run(world, "PRAGMA max_page_count = 1000000")
    await world.commit(people, [])
    assert await world.check() == []


# Private channels


async def test_a_private_channel_can_be_loaded_alone(world: SqlDirectory) -> None:
    assert await world.home_of(1008) == 1008
    assert await world.home_of(CHANNEL) == GUILD
    home = await world.home(1008)
    assert home is not None
    assert home.guild is None
    assert home.channels == {1008: worlds.dm}
    assert home.recipients == {ANN: worlds.ann_recipient, BOB: worlds.bob_recipient}
    assert home.members.keys() == home.users.keys() == {ANN, BOB}
    guild = await world.home(GUILD)
    assert guild is not None
    assert guild.guild == worlds.guild
    assert 1008 not in guild.channels
    assert await world.home(CHANNEL) is None
    assert await world.home(5) is None


async def test_private_channels_are_found_by_user_and_by_pair(world: SqlDirectory) -> None:
    (found,) = await world.private_channels(ANN)
    assert found.channel == worlds.dm
    assert found.recipients == (worlds.ann_recipient, worlds.bob_recipient)
    # Bob has closed this channel.
    assert await world.private_channels(BOB) == []
    for user_id in (ANN, BOB):
        assert await world.private_channel_ids(user_id) == [1008]
    assert await world.private_channels(BOT) == []
    assert await world.private_channel_ids(BOT) == []
    assert await world.dm_of(f"{ANN}-{BOB}") == 1008
    assert await world.dm_of(f"{ANN}-{BOT}") is None
    assert await world.shared_guilds(BOB, ANN, 1 << 42) == {GUILD: True}
    assert await world.shared_guilds(ANN, BOB, 1 << 42) == {GUILD: False}, "ann is held back"
    assert await world.shared_guilds(BOB, ANN, 1) == {GUILD: False}, "DMs are paused"
    with pytest.raises(Conflict):
        await world.commit([replace(worlds.dm, id=2000)], [])
    await world.commit([], [worlds.dm])
    assert await world.private_channel_ids(ANN) == []


async def test_mentions_in_private_channels_count_only_for_their_members(
    world: SqlDirectory,
) -> None:
    message_id = first_id(EPOCH_MS + 5)
    await world.commit([Mention(channel_id=1008, message_id=message_id, target_id=1008)], [])
    assert await world.mention_counts(BOB, [BOB, 1008]) == {1008: 1}
    assert await world.mention_counts(BOT, [BOT, 1008]) == {}
    later = replace(worlds.bob_recipient, joined_at_ms=EPOCH_MS + 10)
    await world.commit([later], [])
    assert await world.mention_counts(BOB, [BOB, 1008]) == {}


# Stored forms that operators see


async def test_lists_are_stored_as_json_and_booleans_as_numbers(world: SqlDirectory) -> None:
    stored = await rows(world)
    overwrites = next(row for row in stored["channels"] if row[0] == CHANNEL)[9]
    assert msgspec.json.decode(str(overwrites), type=tuple[Overwrite, ...]) == (
        worlds.channel.overwrites
    )
    assert [row[5] for row in stored["members"]] == ["[1003]", "[1003]"]
    assert [row[7:9] for row in stored["members"]] == [(1, 1), (0, 0)]


async def test_an_emoji_is_found_without_its_guild(world: SqlDirectory) -> None:
    assert await world.emoji(worlds.emoji.id) == worlds.emoji
    assert await world.emoji(5) is None


async def test_settings_are_found_by_channel(world: SqlDirectory) -> None:
    mine = worlds.notification_settings
    private = replace(mine, guild_id=0, overrides=(replace(mine.overrides[0], channel_id=7),))
    plain = replace(mine, user_id=BOB, overrides=())
    await world.commit([private, plain], [])
    assert await world.overridden(0, -1, None, 5) == [private, mine]
    assert await world.overridden(ANN, 0, None, 5) == [mine]
    assert await world.overridden(0, -1, None, 1) == [private]
    assert await world.overridden(0, -1, 7, 5) == [private]
    assert await world.overridden(0, -1, CHANNEL, 5) == [mine]
    assert await world.existing_channels([CHANNEL, 7]) == {CHANNEL}


async def test_totals_and_lists(world: SqlDirectory, directory: SqlDirectory) -> None:
    nouns = [get_wire_name(type(each)) for each in WORLD if each not in (*THREADS, deleted)]
    totals = await world.totals()
    assert totals.users + totals.bots == nouns.count("User") - 1  # One is imported.
    assert totals.bots == len([each for each in WORLD if isinstance(each, User) and each.bot])
    found = (totals.guilds, totals.channels, totals.members, totals.invites, totals.bans)
    kinds = ("Guild", "Channel", "Member", "Invite", "Ban")
    assert found == tuple(nouns.count(each) for each in kinds)
    files = [each for each in WORLD if isinstance(each, StoredFile)]
    assert (totals.files, totals.file_bytes) == (len(files), sum(each.size for each in files))
    (guild,) = await world.guilds_after(GUILD - 1, 1)
    assert guild.id == GUILD
    assert guild.members == len(
        [each for each in WORLD if isinstance(each, Member) and each.guild_id == GUILD]
    )
    people = await world.accounts_after(0, 1000, bots=False)
    assert len(people) == totals.users
    assert [each.id for each in people] == sorted(each.id for each in people)
    assert len(await world.accounts_after(0, 1000, bots=True)) == totals.bots
    assert await world.accounts_after(people[-1].id, 1000, bots=False) == []
