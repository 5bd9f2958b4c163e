"""No query acts on an access rule that damage has altered or hidden."""

import asyncio
import os
import random
import shutil
import sqlite3
from contextlib import closing
from itertools import product
from operator import methodcaller

import pytest

from hearth.core.ports.errors import AlteredRuleError, DamagedMetadataError
from hearth.core.threads.models import ThreadFilter
from hearth.core.users.auth.models import SUSPENDED
from hearth.core.users.models import User
from hearth.store.metadata import SqlMetadataStore
from hearth.store.metadata.damage import find_damage
from hearth.store.metadata.queries import members
from hearth.store.repair.metadata.pages import PageFile
from hearth.store.repair.metadata.trees import Forest
from hearth.store.sql import spares
from hearth.store.sql.lookups import read_foreign_keys
from hearth.store.sql.sqlite import SqliteEngine
from tests.contract.samples import entities
from tests.contract.samples.entities import ANN, BOB, BOT, CATEGORY, CHANNEL, GUILD
from tests.support.damaged_metadata import USER_IDS, DamagedData, create_metadata
from tests.support.file_damage import PAGE_BYTES
from tests.support.sizes import seeds

USER = USER_IDS[5]
TOKEN = entities.token.hash


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    path = tmp_path_factory.mktemp("backup") / "metadata.db"
    asyncio.run(create_metadata(path))
    return path


@pytest.fixture
def data(source, tmp_path):
    return DamagedData(source, tmp_path / "data")


@pytest.fixture(params=["small", "large"])
def table_size(request, monkeypatch):
    if request.param == "large":
        monkeypatch.setattr(spares, "_has_more_rows", lambda *_: True)
        monkeypatch.setattr(members, "_PAGE_SIZE", 2)


def damage(data, trees, change):
    """Change the bytes of these tables or indexes as a statement would, and of no others."""
    changed = data.path.with_name("changed.db")
    shutil.copy(data.path, changed)
    with closing(sqlite3.connect(changed, isolation_level=None)) as sql:
        sql.execute("PRAGMA ignore_check_constraints = ON")
        assert sql.execute(change).rowcount
    content = changed.read_bytes()
    offsets = [(page - 1) * PAGE_BYTES for tree in trees.split() for page in data.pages(tree)]
    with data.path.open("r+b") as file:
        for offset in offsets:
            file.seek(offset)
            file.write(content[offset : offset + PAGE_BYTES])


async def use(data, work):
    store = await SqlMetadataStore.open(data.path)
    try:
        return await work(store)
    finally:
        await store.close()


def run(work):
    return lambda store: store._database.write(work)


_SUSPEND = f"UPDATE accounts SET disabled = {SUSPENDED} WHERE user_id = {ANN}"
_LIFT = f"UPDATE accounts SET disabled = {SUSPENDED ^ 4} WHERE user_id = {ANN}"
_BLOCK = "UPDATE relationships SET type = 2; UPDATE recipients SET open = 1"
_UNBLOCK = "UPDATE relationships SET type = 3"
_HIDE_BLOCK = "UPDATE relationships SET user_id = user_id + 16"
_PRIVATE_THREAD = (
    f"UPDATE channels SET type = 12, archived = 1, parent_id = {CHANNEL} WHERE id = {CATEGORY}"
)
_PUBLISH_THREAD = f"UPDATE channels SET type = 11 WHERE id = {CATEGORY}"
_THREADS = ThreadFilter(parent_id=CHANNEL, member_id=USER, archived=True)
_MOVE = "UPDATE {} SET guild_id = guild_id + 1"

# The statements that set a rule, what is damaged and how, and a read that must notice.
CASES = {
    "suspension": (_SUSPEND, "accounts", _LIFT, lambda s: s.token_owner(TOKEN)),
    "suspension of sessions": (_SUSPEND, "accounts", _LIFT, lambda s: s.token_hashes([ANN])),
    "suspension of a bot's owner": (
        f"{_SUSPEND}; UPDATE applications SET owner_id = {ANN}, bot_id = {BOT}",
        "sqlite_autoindex_applications_1",
        "UPDATE applications SET bot_id = bot_id + 1",
        lambda s: s.is_suspended(BOT),
    ),
    "expiry of an invite": (
        "",
        "invites",
        "UPDATE invites SET created_at_ms = created_at_ms + (1 << 38)",
        lambda s: s.invite(entities.invite.code),
    ),
    "second factor": (
        "",
        "second_factors",
        "UPDATE second_factors SET user_id = user_id + 1",
        lambda s: s.token_owner(TOKEN),
    ),
    "block in notifications": (
        _BLOCK,
        "relationships",
        _UNBLOCK,
        lambda s: s.get_recipient_settings([ANN]),
    ),
    "block in presence": (_BLOCK, "relationships", _UNBLOCK, lambda s: s.presence_watchers(BOB)),
    "hidden block": (
        _BLOCK,
        "sqlite_autoindex_relationships_1",
        _HIDE_BLOCK,
        lambda s: s.get_recipient_settings([ANN]),
    ),
    "archive choice": (
        "UPDATE archive_consents SET choice = 'none'; UPDATE accounts SET disabled = 0",
        "sqlite_autoindex_archive_consents_1",
        _MOVE.format("archive_consents"),
        lambda s: s.archive_choices(GUILD, [ANN]),
    ),
    "published channel": (
        "UPDATE channels SET published = 0",
        "channels",
        f"UPDATE channels SET published = 1 WHERE id = {CHANNEL}",
        lambda s: s.published_roots([CHANNEL]),
    ),
    "list of threads": (
        _PRIVATE_THREAD,
        "channels_parent",
        _PUBLISH_THREAD,
        lambda s: s.find_threads(_THREADS, 10),
    ),
    "count of threads": (
        _PRIVATE_THREAD,
        "channels_parent",
        _PUBLISH_THREAD,
        lambda s: s.count_threads(_THREADS),
    ),
    "search in threads": (
        _PRIVATE_THREAD,
        "channels_parent",
        _PUBLISH_THREAD,
        lambda s: s.archived_thread_ids([CHANNEL], [], USER),
    ),
    "member of a private thread": (
        f"{_PRIVATE_THREAD}; UPDATE thread_members SET thread_id = {CATEGORY}, user_id = {ANN}",
        "sqlite_autoindex_thread_members_1",
        f"UPDATE thread_members SET user_id = {BOB}",
        lambda s: s.archived_thread_ids([CHANNEL], [], BOB),
    ),
    "bridge opt-out": (
        f"UPDATE bridge_consents SET enabled = 0, user_id = {ANN}",
        "bridge_consents_user",
        f"UPDATE bridge_consents SET user_id = {BOB}",
        lambda s: s.list_bridge_consents(ANN),
    ),
    "AutoMod rule": (
        "",
        "automod_rules_guild",
        _MOVE.format("automod_rules"),
        lambda s: s.load_snapshot(GUILD),
    ),
    "hold on a member": (
        "UPDATE members SET holds = 2",
        "members",
        f"UPDATE members SET holds = 4 WHERE user_id = {USER}",
        lambda s: s.load_snapshot(GUILD),
    ),
    "hidden member": (
        "",
        "members_spare",
        f"DELETE FROM members WHERE user_id = {USER}",
        lambda s: s.load_snapshot(GUILD),
    ),
    "user who reads as a bot": (
        "",
        "users_spare",
        f"UPDATE users SET bot = 1 WHERE id = {USER}",
        lambda s: s.load_snapshot(GUILD),
    ),
    "retention exemption": (
        "",
        "retention_rules_guild",
        _MOVE.format("retention_rules"),
        lambda s: s.guild_retention_rules(GUILD),
    ),
    "retention hold": (
        "INSERT INTO cursors VALUES ('retention-hold:message:1', 1000)",
        "cursors",
        "UPDATE cursors SET n = 488 WHERE n = 1000",
        lambda s: s.hold_deadlines("message", [1]),
    ),
    "role of a guild": (
        "",
        "roles_guild",
        f"{_MOVE.format('roles')} WHERE id <> guild_id",
        lambda s: s.load_snapshot(GUILD),
    ),
    "channel of a guild": (
        "",
        "channels_guild",
        f"UPDATE channels SET guild_id = guild_id - 1 WHERE id = {CHANNEL}",
        lambda s: s.load_snapshot(GUILD),
    ),
    "membership to end": (
        "",
        "members_user",
        f"UPDATE members SET user_id = user_id - 1 WHERE user_id = {USER}",
        lambda s: s.user_guild_ids(USER),
    ),
    "invite to revoke": (
        f"UPDATE invites SET inviter_id = {ANN}",
        "invites_inviter",
        "DELETE FROM invites",
        lambda s: s.list_invites_by_user(ANN),
    ),
    "webhook to revoke": (
        f"UPDATE webhooks SET user_id = {ANN}",
        "webhooks_user",
        "DELETE FROM webhooks",
        lambda s: s.list_webhooks_by_user(ANN),
    ),
    "passkey to revoke": (
        f"UPDATE passkeys SET user_id = {ANN}",
        "passkeys_user",
        "DELETE FROM passkeys",
        lambda s: s.passkeys(ANN),
    ),
    "session to revoke": (
        "",
        "tokens_user",
        f"DELETE FROM tokens WHERE user_id = {ANN}",
        lambda s: s.user_tokens(ANN),
    ),
}


@pytest.mark.parametrize("case", CASES)
async def test_a_damaged_rule_fails_the_read(data, table_size, case):
    setup, tree, change, read = CASES[case]
    for statement in setup.split(";"):
        data.sql(statement)
    await use(data, read)
    damage(data, tree, change)
    with pytest.raises(AlteredRuleError, match="hearth admin repair"):
        await use(data, read)


async def test_any_query_notices_a_difference_in_any_table(data, source):
    indexes = data.sql("SELECT name FROM sqlite_schema WHERE name = tbl_name || '_spare'")
    assert len(indexes) > 40
    for index in indexes:
        table = index.removesuffix("_spare")
        key = data.sql(f"SELECT name FROM pragma_index_info('{index}')")[0]
        count, join = f"count(t.{key})", f"FROM (SELECT 1) LEFT JOIN {table} t"
        shutil.copy(source, data.path)
        damage(data, index, f"DELETE FROM {table} WHERE rowid = (SELECT min(rowid) FROM {table})")
        store = await SqlMetadataStore.open(data.path)
        for read in (
            methodcaller("one", f"SELECT {count} {join}"),
            methodcaller("all", f"SELECT {count} {join}"),
            methodcaller("bulk", [count], join),
        ):
            with pytest.raises(AlteredRuleError, match=f"Table {table} "):
                await store._database.read(read)
        await store.close()


async def test_a_damaged_rule_fails_no_other_read(data):
    data.sql(_SUSPEND)
    damage(data, "accounts", _LIFT)
    assert await use(data, lambda store: store.token_hashes([USER]))
    assert await use(data, lambda store: store.load_snapshot(GUILD))


@pytest.mark.parametrize("tree", ["users", "users_spare"])
async def test_a_flipped_name_fails_no_read(data, table_size, tree):
    data.flip(tree, "Ünal".encode())
    assert len((await use(data, lambda store: store.load_snapshot(GUILD))).users) > len(USER_IDS)
    assert await use(data, run(lambda c: c.all("SELECT id, global_name FROM users")))


async def test_a_limit_without_an_order_is_no_damage(data):
    query = "SELECT hash FROM tokens WHERE user_id > 0 LIMIT 1"
    assert await use(data, run(lambda c: c.one(query))) == (TOKEN,)


async def test_a_deletion_takes_no_thread_of_another_channel(data, table_size):
    data.sql(_PRIVATE_THREAD.replace(f"parent_id = {CHANNEL}", f"parent_id = {CHANNEL + 1}"))
    damage(data, "channels_parent", _PRIVATE_THREAD)
    with pytest.raises(AlteredRuleError):
        await use(data, lambda store: store.commit([], [entities.channel]))


async def test_a_revocation_does_not_miss_a_hidden_row(data):
    damage(data, "sqlite_autoindex_tokens_1", f"DELETE FROM tokens WHERE user_id = {ANN}")
    with pytest.raises(AlteredRuleError):
        await use(data, lambda store: store.commit([], [entities.token]))


async def test_a_partial_index_revives_no_row(data):
    data.sql("UPDATE channels SET published = 0")
    damage(data, "channels_published", f"UPDATE channels SET published = 1 WHERE id = {CHANNEL}")
    assert find_damage(data.path)
    with pytest.raises(AlteredRuleError):
        await use(data, lambda store: store.publishing_guild_ids())


_DELETE_USER = methodcaller("commit", [], [User(id=USER, username="")])
_FILE = USER + 2

# The index, its damage, and a call that would otherwise delete too much or too little.
DELETIONS = {
    "a deleted user's token": (
        "tokens_user",
        f"DELETE FROM tokens WHERE user_id = {USER}",
        _DELETE_USER,
    ),
    "a token's device": (
        "devices_login",
        "DELETE FROM devices",
        methodcaller("commit", [], [entities.token]),
    ),
    "a blob in use": (
        "attachments_blob",
        f"DELETE FROM attachments WHERE id = {entities.stored_file.id}",
        methodcaller("filter_referenced_blobs", [b"used"]),
    ),
    "another message's file": (
        "attachments_message",
        f"UPDATE attachments SET message_id = message_id + 1 WHERE id = {_FILE}",
        methodcaller("message_files", [USER + 4]),
    ),
    "an attached file": (
        "attachments_message",
        f"UPDATE attachments SET message_id = NULL WHERE id = {_FILE}",
        methodcaller("unclaimed_files", _FILE + 1, 10),
    ),
}


@pytest.mark.parametrize("case", DELETIONS)
async def test_a_damaged_index_decides_no_deletion(data, case, monkeypatch):
    monkeypatch.setattr(spares, "_has_more_rows", lambda *_: True)
    data.sql(
        f"UPDATE attachments SET blob = CAST('used' AS BLOB) WHERE id = {entities.stored_file.id}"
    )
    data.sql("UPDATE attachments SET scheduled_id = NULL")
    index, change, call = DELETIONS[case]
    damage(data, index, change)
    with pytest.raises(DamagedMetadataError, match=r"Table \w+ is damaged"):
        await use(data, call)


async def test_a_cascade_takes_no_ban_of_another_user(data):
    data.sql("UPDATE bans SET rowid = 2")
    data.sql(f"INSERT INTO bans (guild_id, user_id) VALUES ({GUILD}, {USER})")
    data.flip("bans_user", USER.to_bytes(8) + b"\x03")  # The entry now leads to the other ban.
    with pytest.raises(AlteredRuleError, match="Table bans "):
        await use(data, _DELETE_USER)


async def test_a_write_of_an_unknown_form_is_refused(data):
    with pytest.raises(ValueError, match="can't be verified"):
        await use(data, run(lambda c: c.execute("REPLACE INTO cursors VALUES ('a', 1)")))


def multiply_rows(sql):
    """Replace each row by four whose keys differ in two bits, so that a flip hits a sibling."""
    sql.execute("PRAGMA foreign_keys = ON")
    sql.execute(f"DELETE FROM users WHERE id > {USER}")
    sql.executescript("PRAGMA foreign_keys = OFF; PRAGMA ignore_check_constraints = ON; BEGIN")
    references = read_foreign_keys(sql)
    query = "SELECT name FROM sqlite_schema WHERE type = 'table' AND name <> '_sqlite_migrations'"
    for (table,) in sql.execute(query).fetchall():
        keys = {name for key in references if key.child == table for name in key.columns}
        keys.update(name for key in unique_keys(sql, table) for name in key)
        cursor = sql.execute(f"SELECT * FROM {table} LIMIT 12")
        names, rows = [column[0] for column in cursor.description], cursor.fetchall()
        sql.execute(f"DELETE FROM {table}")
        for row, n in product(rows, range(4)):
            values = [vary(v, n) if name in keys else v for name, v in zip(names, row, strict=True)]
            sql.execute(f"INSERT INTO {table} VALUES ({','.join('?' * len(row))})", values)
    sql.execute("COMMIT")


def vary(value, n):
    if isinstance(value, int):
        return value % (1 << 60) * 4 + n
    return value and value + (str(n) if isinstance(value, str) else bytes([n]))


def unique_keys(sql, table):
    """Return the primary key, and then those of the unique indexes."""
    primary = f"SELECT group_concat(name) FROM pragma_table_info('{table}') WHERE pk"
    others = (
        "SELECT (SELECT group_concat(name) FROM pragma_index_info(list.name))"
        f" FROM pragma_index_list('{table}') list WHERE \"unique\" AND origin <> 'pk'"
    )
    return [names.split(",") for (names,) in sql.execute(f"{primary} UNION ALL {others}")]


def choose_entry(rng, content, pages):
    """Return the row ID of a random entry in an index's leaves, and the offsets of its values."""
    starts = [(page - 1) * PAGE_BYTES for page in pages]
    start = rng.choice([at for at in starts if content[at] == 10])
    count = int.from_bytes(content[start + 3 : start + 5])
    if not count:
        return 0, range(0)
    pointer = start + 8 + 2 * rng.randrange(count)
    cell = start + int.from_bytes(content[pointer : pointer + 2])
    if content[cell] > 127:
        return 0, range(0)
    values, end = cell + 1 + content[cell + 1], cell + 1 + content[cell]
    size = {5: 6, 6: 8, 8: 0, 9: 0}.get(kind := content[values - 1], kind)
    return int.from_bytes(content[end - size : end]) if size else kind - 8, range(values, end)


def list_writes(sql, references, table, index, rowid):
    """Return each kind of write that looks for this row."""
    cursor = sql.execute(f"SELECT * FROM {table} WHERE rowid = ?", [rowid])
    row = dict(zip([column[0] for column in cursor.description], cursor.fetchone(), strict=True))

    def delete(target, columns):
        where = " AND ".join(f"{name} = ?" for name in columns.values())
        return f"DELETE FROM {target} WHERE ({where})", [row[name] for name in columns]

    key, last = unique_keys(sql, table)[0], [*row][-1]
    insert = f"INSERT INTO {table} ({', '.join(row)}) VALUES ({', '.join('?' * len(row))})"
    upsert = f"{insert} ON CONFLICT ({', '.join(key)}) DO UPDATE SET {last} = excluded.{last}"
    first = sql.execute("SELECT name FROM pragma_index_info(?)", [index]).fetchone()[0] or key[0]
    other_key = {name: vary(row[name], 1) for name in key}
    return [
        *(delete(up.parent, up.columns) for up in references if up.child == table),
        delete(table, {name: name for name in key}),
        (f"DELETE FROM {table} WHERE {first} = ?", [row[first]]),
        (f"UPDATE {table} SET {last} = NULL WHERE {first} = ?", [row[first]]),
        (f"DELETE FROM {table} WHERE {first} <= ?", [row[first]]),
        (upsert, [*row.values()]),
        (insert, [*(row | other_key).values()]),
    ]


def try_write(connection, table, statement, parameters):
    """Return what a write leaves of a table and how many rows it changes, and roll it back."""
    sql = connection._raw
    sql.execute("PRAGMA shrink_memory")  # The file has changed behind the cache.
    connection._spares._damaged.clear()
    connection.begin(write=True)
    try:
        before = sql.total_changes
        connection.execute(statement, parameters)
        rows = sql.execute(f"SELECT rowid, * FROM {table} NOT INDEXED").fetchall()
        return rows, sql.total_changes - before
    except sqlite3.IntegrityError:
        return "refused"
    except DamagedMetadataError:
        return "damaged"
    except sqlite3.DatabaseError as error:
        if error.sqlite_errorcode & 0xFF != sqlite3.SQLITE_CORRUPT:
            raise
        return "damaged"
    finally:
        connection.rollback()


@pytest.mark.parametrize("seed", seeds(1, 10))
def test_a_write_reports_a_flipped_index_entry_or_is_unaffected(data, seed):
    rng = random.Random(seed)
    with closing(sqlite3.connect(data.path, isolation_level=None)) as sql:
        multiply_rows(sql)
    content = data.path.read_bytes()
    engine = SqliteEngine(data.path)
    with data.path.open("r+b", buffering=0) as file, closing(engine.connect(True)) as connection:
        engine.verify_reads(connection)
        sql, forest = connection._raw, Forest(PageFile(file.fileno()))
        references = read_foreign_keys(sql)
        query = "SELECT name, tbl_name, rootpage FROM sqlite_schema WHERE type = 'index'"
        reported = 0
        for index, table, root in rng.sample(sql.execute(query).fetchall(), 100):
            pages = [root, *forest.walk(root, is_table=False).pages]
            rowid, offsets = choose_entry(rng, content, pages)
            if not offsets:
                continue
            writes = list_writes(sql, references, table, index, rowid)
            healthy = [try_write(connection, table, *write) for write in writes]
            assert "damaged" not in healthy
            at = rng.choice([offsets[-1], rng.choice(offsets)])
            bit = 1 << rng.choice([0, 1, rng.randrange(8)])
            os.pwrite(file.fileno(), bytes([content[at] ^ bit]), at)
            for write, expected in zip(writes, healthy, strict=True):
                outcome = try_write(connection, table, *write)
                assert outcome in (expected, "damaged"), (index, write)
                reported += outcome == "damaged"
            os.pwrite(file.fileno(), content[at : at + 1], at)
    assert reported > 100
