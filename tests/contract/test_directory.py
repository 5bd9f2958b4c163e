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


async def test_every_record_type_can_be_saved_and_read(populated: SqlDirectory) -> None:
    assert same(await everything(populated), WORLD)
    assert await populated.check() == []


async def test_tables_have_a_column_for_each_field(store: SqlDirectory) -> None:
    def columns(connection: Connection, table: str) -> list[str]:
        if isinstance(connection, SqliteConnection):
            return [row[1] for row in connection.all(f"PRAGMA table_info({table})")]
        statement = "SELECT column_name FROM information_schema.columns WHERE table_name = ?"
        return [row[0] for row in connection.all(statement, (table,))]

    for table in TABLES:
        stored = await store._database.read(lambda c, name=table.name: columns(c, name))
        assert sorted(stored) == sorted(table.columns), f"{table.name} needs a migration"


async def test_saving_a_record_again_replaces_it(populated: SqlDirectory) -> None:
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
    await populated.commit(changed, [])
    kinds = {type(noun) for noun in changed}
    stored = await everything(populated)
    assert [n for n in stored if n in changed] != []
    for noun in changed:
        assert noun in stored
    assert len(stored) == len(WORLD)
    assert kinds | {Mention, RecoveryCode, DismissedMention} == {table.struct for table in TABLES}


async def test_the_last_record_with_a_key_is_saved(populated: SqlDirectory) -> None:
    names = [replace(worlds.bob, username=f"bob{i}") for i in range(3)]
    await populated.commit(names, [])
    assert await populated.users([BOB]) == names[-1:]


async def test_deletes_run_before_saves(populated: SqlDirectory) -> None:
    await populated.commit([User(id=900, username="bob")], [worlds.bob])
    assert await populated.user_named("bob") == User(id=900, username="bob")
    assert await populated.users([BOB]) == []


async def test_deleting_a_missing_record_changes_nothing(populated: SqlDirectory) -> None:
    await populated.commit(
        [], [User(id=901, username="ghost"), Token(hash=b"", user_id=1, created_at_ms=0)]
    )
    assert same(await everything(populated), WORLD)


async def test_a_commit_can_have_thousands_of_records(populated: SqlDirectory) -> None:
    people = [User(id=10_000 + i, username=f"p{i}") for i in range(5_000)]
    members = [Member(guild_id=GUILD, user_id=p.id, joined_at_ms=1, roles=(ROLE,)) for p in people]
    await populated.commit([*members, *people], [])
    snapshot = await populated.guild(GUILD)
    assert snapshot is not None
    assert list(snapshot.members.values()) == [worlds.ann_member, worlds.bob_member, *members]
    assert list(snapshot.users.values()) == [worlds.ann, worlds.bob, *people]
    assert len({id(member.roles) for member in snapshot.members.values()}) == 1
    assert await populated.users([p.id for p in people]) == people
    await populated.commit([], members[1:])
    assert len((await populated.guild(GUILD) or snapshot).members) == 3


# Dependent records


async def test_deleting_a_guild_deletes_its_records(populated: SqlDirectory) -> None:
    await populated.commit([], [worlds.guild])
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
    assert same(await everything(populated), left)
    assert {name for name, found in (await rows(populated)).items() if found} == {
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


async def test_deleted_accounts_are_found_among_others(populated: SqlDirectory) -> None:
    await populated.commit([Account(user_id=BOB, disabled=DELETED)], [])
    assert await populated.deleted_among([ANN, BOB, 1]) == {BOB}
    assert await populated.deleted_among([ANN]) == await populated.deleted_among([]) == set()


async def test_deleting_a_user_deletes_their_records(populated: SqlDirectory) -> None:
    await populated.commit([replace(worlds.guild, owner_id=BOB)], [worlds.application])
    await populated.commit([], [worlds.ann])
    assert await populated.credential(ANN) is None
    assert await populated.tokens_of(ANN) == []
    assert await populated.account(ANN) is await populated.second_factor(ANN) is None
    assert await populated.recovery_codes(ANN) == await populated.links("reset") == []
    assert await populated.passkeys(ANN) == await populated.identities(ANN) == []
    assert await populated.token_uses(ANN) == {}
    assert await populated.mail_address(ANN) is await populated.digest(ANN) is None
    assert await populated.due_letters(1 << 60, 10) == await populated.known_devices(ANN) == []
    assert await populated.read_states(ANN) == []
    assert await populated.guilds_of(ANN) == []
    snapshot = await populated.guild(GUILD)
    assert snapshot is not None
    assert list(snapshot.members) == list(snapshot.users) == [BOB]


async def test_owners_cannot_be_deleted_before_their_guilds(populated: SqlDirectory) -> None:
    with pytest.raises(Conflict):
        await populated.commit([], [worlds.ann])
    await populated.commit([], [worlds.ann, worlds.guild, worlds.application])
    left = [worlds.bob, worlds.bot, worlds.look, worlds.alert, worlds.dm_icon]
    left += worlds.MAINTENANCE
    left += [worlds.signing_key, visit, objection, erasure, stopped_import]
    assert same(await everything(populated), left)


async def test_deleting_a_bot_deletes_its_application(populated: SqlDirectory) -> None:
    await populated.commit([], [worlds.bot])
    assert await populated.application_of(BOT) is None


async def test_deleting_a_channel_deletes_read_states_and_mentions(populated: SqlDirectory) -> None:
    await populated.commit([], [worlds.channel])
    assert await populated.read_states(ANN) == []
    assert (await rows(populated))["mentions"] == []
    assert await populated.home_of(CHANNEL) is None
    assert await populated.home_of(CATEGORY) == GUILD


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
    populated: SqlDirectory, bad: Struct, error: type[Exception], last: bool
) -> None:
    before = await rows(populated)
    good = replace(worlds.role, name="renamed")
    for act in (
        populated.commit([good, bad] if last else [bad, good], [worlds.token]),
        populated.consume("unread", 1, [good, bad] if last else [bad, good], [worlds.token]),
    ):
        with pytest.raises(error):
            await act
    assert await rows(populated) == before
    assert await populated.cursor("unread") == 0
    await populated.commit([good], [])


# Reading


async def test_records_are_found_by_name_and_location(populated: SqlDirectory) -> None:
    await populated.commit([replace(worlds.guild, id=2000), replace(worlds.guild, id=1500)], [])
    await populated.commit([Member(guild_id=1500, user_id=BOB, joined_at_ms=0)], [])
    assert await populated.user_named("bob") == worlds.bob
    assert await populated.user_named("Bob") is None
    assert await populated.guild_ids() == [1000, 1500, 2000]
    assert await populated.guilds_named(worlds.guild.name) == [1000, 1500, 2000]
    assert await populated.guilds_named("gärten 🌱") == []
    assert await populated.guilds_of(BOB) == [1000, 1500]
    assert await populated.guilds_of(BOT) == []
    assert await populated.home_of(CHANNEL) == GUILD
    assert await populated.home_of(1) is None
    assert await populated.guild(1) is None
    assert await populated.token(b"x") is None
    assert await populated.credential(BOT) is None
    second = Token(hash=b"second", user_id=ANN, created_at_ms=1)
    await populated.commit([second], [])
    assert await populated.tokens_of(ANN) == [second, worlds.token]
    assert await populated.token_hashes([ANN, 1]) == {second.hash, worlds.token.hash}
    assert await populated.token_hashes([]) == set()
    guild_ids = (await populated.entering(ANN)).guild_ids
    assert await populated.memberships([ANN, 1], private=False) == [(ANN, guild_ids[0])]
    [private] = await populated.private_channel_ids(ANN)
    assert await populated.memberships([ANN], private=True) == [(ANN, private)]
    assert await populated.audit_entries(GUILD, 1) == [worlds.operator_entry]
    assert await populated.audit_entries(GUILD, 9, before=1011) == [worlds.entry]
    assert await populated.audit_entries(1, 9) == []


async def test_the_greatest_id_includes_all_generated_ids(store: SqlDirectory) -> None:
    assert await store.greatest_id() == 0
    await store.commit(WORLD, [])
    assert await store.greatest_id() == 1011
    await store.commit([replace(worlds.read_state, last_message_id=MAX_ID)], [])
    await store.commit([replace(worlds.mention, message_id=MAX_ID)], [])
    assert await store.greatest_id() == 1011
    for noun in (
        replace(worlds.bob, id=2000, username="b2"),
        replace(worlds.application, id=2001, bot_id=2000),
        replace(worlds.guild, id=2002),
        replace(worlds.channel, id=2003),
        replace(worlds.role, id=2004),
        replace(worlds.entry, id=2005),
    ):
        await store.commit([noun], [])
        assert await store.greatest_id() == noun.id


# Mentions


def mentions(channel_id: int, *pairs: tuple[int, int]) -> list[Mention]:
    return [Mention(channel_id=channel_id, message_id=m, target_id=t) for m, t in pairs]


async def test_mentions_count_by_target_after_the_read_state(populated: SqlDirectory) -> None:
    rows = mentions(CHANNEL, (499, ANN), (500, ANN), (502, ROLE), (503, GUILD), (504, BOB))
    await populated.commit([*rows, *mentions(CATEGORY, (1, ANN))], [])
    # Message 501 mentions ann in the test data already. Messages 502 and 503 count for some targets
    # only.
    assert await populated.mention_counts(ANN, [ANN]) == {CHANNEL: 1, CATEGORY: 1}
    assert await populated.mention_counts(ANN, [ANN, ROLE, GUILD]) == {CHANNEL: 3, CATEGORY: 1}
    assert await populated.mention_counts(BOB, [BOB]) == {CHANNEL: 1}
    assert await populated.mention_counts(BOB, []) == {}
    assert await populated.mention_counts(BOT, [GUILD]) == {}, "he is no member"
    await populated.commit([replace(worlds.read_state, last_message_id=503)], [])
    assert await populated.mention_counts(ANN, [ANN, ROLE, GUILD]) == {CATEGORY: 1}


async def test_a_message_counts_once(populated: SqlDirectory) -> None:
    await populated.commit(mentions(CHANNEL, (501, ROLE), (501, GUILD)), [])
    assert await populated.mention_counts(ANN, [ANN, ROLE, GUILD]) == {CHANNEL: 1}


async def test_only_direct_mentions_count_in_muted_channels(populated: SqlDirectory) -> None:
    rows = mentions(CHANNEL, (501, GUILD), (502, ROLE)) + mentions(CATEGORY, (1, GUILD))
    await populated.commit(rows, [])
    targets = [ANN, ROLE, GUILD]
    assert await populated.mention_counts(ANN, targets, [CHANNEL]) == {CHANNEL: 1, CATEGORY: 1}
    assert await populated.mention_counts(ANN, targets, [CATEGORY]) == {CHANNEL: 2}


async def test_mentions_before_joining_do_not_count(populated: SqlDirectory) -> None:
    joined_ms = EPOCH_MS + 1_000
    first = first_id(joined_ms)
    rows = mentions(CHANNEL, (first - 1, GUILD), (first, GUILD), (first + 1, GUILD))
    await populated.commit([replace(worlds.bob_member, joined_at_ms=joined_ms), *rows], [])
    assert await populated.mention_counts(BOB, [GUILD]) == {CHANNEL: 2}


async def test_deleting_a_mention_clears_its_message(populated: SqlDirectory) -> None:
    await populated.commit(mentions(CHANNEL, (501, BOB), (502, BOB), (502, ROLE)), [])
    # An edit deletes all mentions of a message without knowing the old targets.
    await populated.commit(mentions(CHANNEL, (501, ROLE)), mentions(CHANNEL, (501, 0)))
    assert await populated.mention_counts(BOB, [BOB]) == {CHANNEL: 1}
    assert await populated.mention_counts(BOB, [BOB, ROLE]) == {CHANNEL: 2}


async def test_records_for_deleted_channels_and_users_are_dropped(populated: SqlDirectory) -> None:
    late = [
        *mentions(77, (501, ANN)),
        ReadState(user_id=ANN, channel_id=77, last_message_id=1),
        ReadState(user_id=78, channel_id=CHANNEL, last_message_id=1),
    ]
    here = ReadState(user_id=BOB, channel_id=CHANNEL, last_message_id=2)
    await populated.consume("unread", 5, [*late, here], [])
    assert await populated.cursor("unread") == 5
    assert await populated.read_states(BOB) == [here]
    assert await populated.read_states(ANN) == [worlds.read_state]
    assert await populated.read_states(78) == []
    assert await populated.check() == []


async def test_a_login_reads_everything_about_a_user_together(populated: SqlDirectory) -> None:
    for user_id in (ANN, BOB, BOT, 7):
        found = await populated.entering(user_id)
        assert found == Entering(
            guild_ids=await populated.guilds_of(user_id),
            private_ids=await populated.private_channel_ids(user_id),
            private=await populated.private_channels(user_id),
            account=await populated.account(user_id),
            mfa=await populated.second_factor(user_id) is not None,
            address=await populated.mail_address(user_id),
            personal=await populated.personal(user_id),
            watchers=await populated.watchers(user_id),
        )
        assert await populated.audiences([user_id]) == {user_id: (found.guild_ids, found.watchers)}
    assert await populated.caller(worlds.token.hash) == Caller(ANN, mfa=True, flags=0)
    assert await populated.caller(b"x") is None
    bot = replace(worlds.token, hash=b"bot", user_id=BOT)
    application = await populated.application_of(BOT)
    assert application is not None
    await populated.commit([bot], [])
    assert await populated.caller(b"bot") == Caller(BOT, mfa=False, flags=application.flags)


@pytest.mark.parametrize("strangers", [1, 70])
async def test_logins_at_one_moment_each_get_their_own(
    populated: SqlDirectory, strangers: int
) -> None:
    await populated.commit([replace(worlds.token, hash=b"bot", user_id=BOT)], [])
    users = [ANN, *range(7000, 7000 + strangers), BOB, BOT, ANN]
    hashes = [worlds.token.hash, *(b"%d" % each for each in range(strangers)), b"bot", b"bot"]
    await populated.commit(mentions(CHANNEL, (502, ROLE), (503, GUILD), (504, BOB)), [])
    readers = [(i, [i, *more]) for i in users for more in ([], [GUILD], [ROLE, GUILD])]
    assert await populated.audiences(users) == {
        i: (await populated.audiences([i]))[i] for i in users
    }

    def unread(reader):
        return populated.mention_counts(*reader)

    for read, keys in ((populated.entering, users), (unread, readers), (populated.caller, hashes)):
        alone = [await read(key) for key in keys]
        cancelled, *tasks = [asyncio.create_task(read(key)) for key in (keys[0], *keys)]
        asyncio.get_running_loop().call_soon(cancelled.cancel)
        assert await asyncio.gather(*tasks) == alone


# Journal consumers


async def test_a_consumer_processes_each_row_once(populated: SqlDirectory) -> None:
    assert await populated.cursor("unread") == 0
    await populated.consume("unread", 3, [replace(worlds.bob, flags=3)], [])
    await populated.consume("search", 1, [], [])
    for n in (3, 2):
        await populated.consume("unread", n, [replace(worlds.bob, flags=n + 10)], [worlds.token])
    assert await populated.cursor("unread") == 3
    assert await populated.cursor("search") == 1
    assert await populated.users([BOB]) == [replace(worlds.bob, flags=3)]
    assert await populated.token(worlds.token.hash) == worlds.token


# Concurrency


async def test_readers_never_see_partial_commits(populated: SqlDirectory) -> None:
    done = False

    async def write() -> None:
        nonlocal done
        for i in range(150):
            await populated.commit(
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
            snapshot = await populated.guild(GUILD)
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

    await populated.commit(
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


async def test_writes_happen_in_order(populated: SqlDirectory) -> None:
    names = [replace(worlds.bob, flags=i) for i in range(200)]
    await asyncio.gather(*[populated.commit([name], []) for name in names])
    assert await populated.users([BOB]) == names[-1:]


@pytest.mark.parametrize("engine", ["memory", "file", "postgres"])
async def test_closing_finishes_queued_writes(engine: str, tmp_path: Path) -> None:
    place = tmp_path / "hearth.db" if engine == "file" else None
    if engine == "postgres":
        place = server().create()
    store = await open_directory(place)
    writes = [
        asyncio.create_task(store.commit([User(id=i, username=f"u{i}")], [])) for i in range(1, 50)
    ]
    await asyncio.sleep(0)
    await store.close()
    await asyncio.gather(*writes)
    await store.close()
    with pytest.raises(RuntimeError):
        await store.guild_ids()
    if place:
        again = await open_directory(place)
        assert len(await again.users(range(50))) == 49
        await again.close()


# Full disks


@pytest.mark.parametrize("place", ["memory", "file"], indirect=True)
async def test_a_full_disk_refuses_writes_and_changes_nothing(populated: SqlDirectory) -> None:
    before = await rows(populated)
    pages: list[int] = []
    await populated._database.read(
        lambda c: pages.append(int((c.one("PRAGMA page_count") or (0,))[0]))
    )
    await run(populated, f"PRAGMA max_page_count = {pages[0] + 4}")
    people = [User(id=10_000 + i, username="u" * 100 + str(i)) for i in range(1_000)]
    with pytest.raises(StorageFull):
        await populated.commit([replace(worlds.role, name="renamed"), *people], [worlds.token])
    with pytest.raises(StorageFull):
        await populated.consume("unread", 1, people, [])
    assert await rows(populated) == before
    assert await populated.cursor("unread") == 0
    await run(populated, "PRAGMA max_page_count = 1000000")
    await populated.commit(people, [])
    assert await populated.check() == []


# Private channels


async def test_a_private_channel_can_be_loaded_alone(populated: SqlDirectory) -> None:
    assert await populated.home_of(1008) == 1008
    assert await populated.home_of(CHANNEL) == GUILD
    home = await populated.home(1008)
    assert home is not None
    assert home.guild is None
    assert home.channels == {1008: worlds.dm}
    assert home.recipients == {ANN: worlds.ann_recipient, BOB: worlds.bob_recipient}
    assert home.members.keys() == home.users.keys() == {ANN, BOB}
    guild = await populated.home(GUILD)
    assert guild is not None
    assert guild.guild == worlds.guild
    assert 1008 not in guild.channels
    assert await populated.home(CHANNEL) is None
    assert await populated.home(5) is None


async def test_private_channels_are_found_by_user_and_by_pair(populated: SqlDirectory) -> None:
    (found,) = await populated.private_channels(ANN)
    assert found.channel == worlds.dm
    assert found.recipients == (worlds.ann_recipient, worlds.bob_recipient)
    # Bob has closed this channel.
    assert await populated.private_channels(BOB) == []
    for user_id in (ANN, BOB):
        assert await populated.private_channel_ids(user_id) == [1008]
    assert await populated.private_channels(BOT) == []
    assert await populated.private_channel_ids(BOT) == []
    assert await populated.dm_of(f"{ANN}-{BOB}") == 1008
    assert await populated.dm_of(f"{ANN}-{BOT}") is None
    assert await populated.shared_guilds(BOB, ANN, 1 << 42) == {GUILD: True}
    assert await populated.shared_guilds(ANN, BOB, 1 << 42) == {GUILD: False}, "ann is held back"
    assert await populated.shared_guilds(BOB, ANN, 1) == {GUILD: False}, "DMs are paused"
    with pytest.raises(Conflict):
        await populated.commit([replace(worlds.dm, id=2000)], [])
    await populated.commit([], [worlds.dm])
    assert await populated.private_channel_ids(ANN) == []


async def test_mentions_in_private_channels_count_only_for_their_members(
    populated: SqlDirectory,
) -> None:
    message_id = first_id(EPOCH_MS + 5)
    await populated.commit([Mention(channel_id=1008, message_id=message_id, target_id=1008)], [])
    assert await populated.mention_counts(BOB, [BOB, 1008]) == {1008: 1}
    assert await populated.mention_counts(BOT, [BOT, 1008]) == {}
    later = replace(worlds.bob_recipient, joined_at_ms=EPOCH_MS + 10)
    await populated.commit([later], [])
    assert await populated.mention_counts(BOB, [BOB, 1008]) == {}


# Stored forms that operators see


async def test_lists_are_stored_as_json_and_booleans_as_numbers(populated: SqlDirectory) -> None:
    stored = await rows(populated)
    overwrites = next(row for row in stored["channels"] if row[0] == CHANNEL)[9]
    assert msgspec.json.decode(str(overwrites), type=tuple[Overwrite, ...]) == (
        worlds.channel.overwrites
    )
    assert [row[5] for row in stored["members"]] == ["[1003]", "[1003]"]
    assert [row[7:9] for row in stored["members"]] == [(1, 1), (0, 0)]


async def test_an_emoji_is_found_without_its_guild(populated: SqlDirectory) -> None:
    assert await populated.emoji(worlds.emoji.id) == worlds.emoji
    assert await populated.emoji(5) is None


async def test_settings_are_found_by_channel(populated: SqlDirectory) -> None:
    mine = worlds.notification_settings
    private = replace(mine, guild_id=0, overrides=(replace(mine.overrides[0], channel_id=7),))
    plain = replace(mine, user_id=BOB, overrides=())
    await populated.commit([private, plain], [])
    assert await populated.overridden(0, -1, None, 5) == [private, mine]
    assert await populated.overridden(ANN, 0, None, 5) == [mine]
    assert await populated.overridden(0, -1, None, 1) == [private]
    assert await populated.overridden(0, -1, 7, 5) == [private]
    assert await populated.overridden(0, -1, CHANNEL, 5) == [mine]
    assert await populated.existing_channels([CHANNEL, 7]) == {CHANNEL}


async def test_totals_and_lists(populated: SqlDirectory, store: SqlDirectory) -> None:
    nouns = [get_wire_name(type(each)) for each in WORLD if each not in (*THREADS, deleted)]
    totals = await populated.totals()
    assert totals.users + totals.bots == nouns.count("User") - 1  # One is imported.
    assert totals.bots == len([each for each in WORLD if isinstance(each, User) and each.bot])
    found = (totals.guilds, totals.channels, totals.members, totals.invites, totals.bans)
    kinds = ("Guild", "Channel", "Member", "Invite", "Ban")
    assert found == tuple(nouns.count(each) for each in kinds)
    files = [each for each in WORLD if isinstance(each, StoredFile)]
    assert (totals.files, totals.file_bytes) == (len(files), sum(each.size for each in files))
    (guild,) = await populated.guilds_after(GUILD - 1, 1)
    assert guild.id == GUILD
    assert guild.members == len(
        [each for each in WORLD if isinstance(each, Member) and each.guild_id == GUILD]
    )
    people = await populated.accounts_after(0, 1000, bots=False)
    assert len(people) == totals.users
    assert [each.id for each in people] == sorted(each.id for each in people)
    assert len(await populated.accounts_after(0, 1000, bots=True)) == totals.bots
    assert await populated.accounts_after(people[-1].id, 1000, bots=False) == []
