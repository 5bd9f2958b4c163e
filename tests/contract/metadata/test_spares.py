"""No query acts on an access rule that damage has altered or hidden."""

import asyncio
import shutil
import sqlite3
from contextlib import closing
from operator import methodcaller

import pytest

from hearth.core.ports.errors import AlteredRuleError
from hearth.core.threads.models import ThreadFilter
from hearth.core.users.auth.models import SUSPENDED
from hearth.store.metadata import SqlMetadataStore
from hearth.store.metadata.damage import find_damage
from hearth.store.metadata.queries import members
from hearth.store.sql import spares
from tests.contract.samples import entities
from tests.contract.samples.entities import ANN, BOB, BOT, CATEGORY, CHANNEL, GUILD
from tests.support.damaged_metadata import USER_IDS, DamagedData, create_metadata
from tests.support.file_damage import PAGE_BYTES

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
        monkeypatch.setattr(spares, "MAX_SCANNED_ROWS", 0)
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
