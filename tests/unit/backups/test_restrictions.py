"""A restore keeps each newer restriction, and takes back each newer grant."""

import json
import sqlite3
from collections.abc import Callable
from contextlib import closing
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from hearth.core.backups.stricter import COLUMNS, SETTINGS
from hearth.core.encryption import NONCE_BYTES
from hearth.core.operator.stored_settings import decrypt_settings, encrypt_settings
from hearth.store.backups.carry_over import readonly_uri
from hearth.store.backups.restrictions import RESTRICTIONS_NOT_KEPT, keep_restrictions
from hearth.store.repair.metadata.policies import NOBODY
from tests.contract.dumps import CURRENT_SCHEMA, DUMPS, read_dump
from tests.contract.samples.entities import ANN, BOB, BOT, GUILD
from tests.support.earlier_versions import ROLLBACK_SCHEMAS

KEY = bytes(32)
TEXT, THREAD, ROLE = 1002, 930, 7
FUTURE = 1 << 50

BASE = f"""
    UPDATE accounts SET disabled = 0; UPDATE identities SET locked = 0;
    DELETE FROM bans; DELETE FROM departures; DELETE FROM stored_settings;
    DELETE FROM kept_restrictions;
    INSERT INTO roles (id, guild_id, name, position) VALUES ({ROLE}, {GUILD}, 'seven', 1);
    UPDATE roles SET permissions = 0, bot_id = NULL; UPDATE members SET roles = '[]';
    UPDATE channels SET overwrites = '[]';
    INSERT OR IGNORE INTO thread_members VALUES ({THREAD}, {BOB}, {GUILD}, 1);
"""

BAN = f"INSERT INTO bans (guild_id, user_id, id) VALUES ({GUILD}, {BOB}, 5);"
LEAVE = f"DELETE FROM members WHERE user_id = {BOB};"
KICK = f"{LEAVE} INSERT INTO departures VALUES ({GUILD}, {BOB}, 1, 0, 0, 0, NULL, 0);"
GIVE_ROLE = f"UPDATE members SET roles = '[{ROLE}]' WHERE user_id = {BOB};"
HIDE = (
    f"INSERT INTO deleted_guilds (guild_id) VALUES ({GUILD});"
    f"INSERT INTO owner_actions VALUES (8, {GUILD}, {ANN}, 1, 1, '[]');"
)
DELETE_ROLE = f"DELETE FROM roles WHERE id = {ROLE};"
RENAME = "UPDATE guilds SET name = 'new'; UPDATE channels SET name = 'new';"
PASS_ON = f"""
    UPDATE role_menus SET author_id = {BOB};
    UPDATE guilds
    SET greeting_inherited = 1, auto_role = json_set(auto_role, '$.author_id', {BOB});
"""

OTHER_GUILD, NEWCOMER = 6, 5
ADD_GUILD = f"""
    INSERT INTO guilds (id, name, owner_id) VALUES ({OTHER_GUILD}, 'other', {ANN});
    INSERT INTO members (guild_id, user_id, joined_at_ms)
    VALUES ({OTHER_GUILD}, {ANN}, 1), ({OTHER_GUILD}, {BOB}, 1);
"""
ADD_USER = f"INSERT INTO users (id, username) VALUES ({NEWCOMER}, 'new');"
ADD_BOT = f"INSERT INTO members (guild_id, user_id, joined_at_ms) VALUES ({GUILD}, {BOT}, 1);"


def overwrite(id: int, *, allow: int = 0, deny: int = 0) -> str:
    value = {"id": id, "type": int(id == BOB), "allow": allow, "deny": deny}
    return f"UPDATE channels SET overwrites = '{compact([value])}' WHERE id = {TEXT};"


def sanctions(guild_id: int, user_id: int) -> str:
    """Return the statements that time a user out and ban them."""
    return (
        f"INSERT INTO bans (guild_id, user_id, id) VALUES ({guild_id}, {user_id}, 5);"
        f"INSERT INTO departures VALUES ({guild_id}, {user_id}, 1, 0, 0, 0, {FUTURE}, 0);"
        + timeout_entry(guild_id, user_id)
    )


def timeout_entry(guild_id: int, user_id: int) -> str:
    changes = compact([{"key": "communication_disabled_until"}])
    return (
        "INSERT INTO audit_log (id, guild_id, action_type, target_id, changes)"
        f" VALUES (5, {guild_id}, 24, {user_id}, '{changes}');"
    )


def compact(value: object) -> str:
    return json.dumps(value, separators=(",", ":"))


def prompts(*role_ids: int) -> list[Any]:
    return [{"id": 1, "options": [{"id": 2, "role_ids": role_ids}]}]


VALUES: dict[str, dict[str, tuple[Any, Any]]] = {
    "guilds": {
        "verification_level": (0, 2),
        "explicit_content_filter": (0, 2),
        "mfa_level": (0, 1),
        "features": (["DISCOVERABLE"], ["INVITES_DISABLED"]),
        "widget_enabled": (1, 0),
        "widget_channel_id": (TEXT, None),
        "bots_capped": (0, 1),
        "invites_disabled_until_ms": (None, FUTURE),
        "dms_disabled_until_ms": (None, FUTURE),
        "raid_protection": (0, 1),
        "raid_limit": (None, 5),
        "raid_detected_at_ms": (None, 5),
        "raid_until_ms": (None, FUTURE),
        "auto_role": ({"role_id": ROLE}, {"role_id": None}),
    },
    "roles": {"permissions": (3, 1), "mentionable": (1, 0)},
    "channels": {
        "overwrites": ([], [{"id": GUILD, "type": 0, "allow": 0, "deny": 1024}]),
        "nsfw": (0, 1),
        "rate_limit_per_user": (0, 5),
        "user_limit": (9, 2),
        "locked": (0, 1),
        "invitable": (1, 0),
        "link_previews": (1, 0),
        "voice_encryption": (None, "required"),
        "creates_rooms": (1, 0),
        "temporary": ({"locked": False}, {"locked": True}),
    },
    "members": {
        "communication_disabled_until_ms": (None, FUTURE),
        "mute": (0, 1),
        "deaf": (0, 1),
        "holds": (0, 2),
        "flags": (6, 2),
        "temporary": (0, 1),
    },
    "welcomes": {"onboarding_enabled": (1, 0), "prompts": (prompts(ROLE), prompts())},
    "role_menus": {"options": ([{"role_id": ROLE}], []), "single_select": (0, 1)},
    "automod_rules": {
        "enabled": (0, 1),
        "keywords": (["a"], ["a", "b"]),
        "patterns": ([], ["b"]),
        "presets": ([], [1]),
        "allow_list": (["a"], []),
        "mention_limit": (9, 2),
        "mention_raids": (0, 1),
        "actions": ([], [{"type": 1}]),
        "exempt_roles": ([ROLE], []),
        "exempt_channels": ([TEXT], []),
    },
    "command_permissions": {"overwrites": ([], [{"id": GUILD, "permission": False}])},
}
"""A loose and a strict value of each column."""

FOLLOWS_NEWER = {("channels", "temporary"), ("command_permissions", "overwrites")}

CHANGES = {
    "ban": ("", f"{KICK} {BAN}"),
    "ban of an outsider": (LEAVE, BAN),
    "ban with overwrites": (
        overwrite(BOB, allow=1, deny=2),
        f"{KICK} {BAN} {overwrite(BOB, deny=2)}",
    ),
    "ban with an allow": (
        overwrite(BOB, allow=1),
        f"{KICK} {BAN} UPDATE channels SET overwrites = '[]'",
    ),
    "kick": ("", KICK),
    "departure from one of two": (
        ADD_GUILD,
        f"DELETE FROM members WHERE (guild_id, user_id) = ({GUILD}, {BOB})",
    ),
    "departure of a bot": (
        f"INSERT INTO members (guild_id, user_id, joined_at_ms) VALUES ({GUILD}, {BOT}, 1);"
        f"UPDATE roles SET bot_id = {BOT} WHERE id = {ROLE}; {overwrite(ROLE, allow=1, deny=2)}",
        f"DELETE FROM members WHERE user_id = {BOT}; DELETE FROM integrations; {DELETE_ROLE}"
        "UPDATE channels SET overwrites = '[]'",
    ),
    "departure": ("", LEAVE),
    "owner": ("", f"UPDATE guilds SET owner_id = {BOB}"),
    "suspension": (
        "",
        f"UPDATE accounts SET disabled = 2; DELETE FROM tokens WHERE user_id = {ANN}",
    ),
    "operator": ("", "UPDATE accounts SET operator = 0"),
    "operator with a successor": (
        "",
        "UPDATE accounts SET operator = 0;"
        f"INSERT INTO accounts (user_id, operator) VALUES ({BOB}, 1)",
    ),
    "operator beside an ordinary account": (
        f"INSERT INTO accounts (user_id) VALUES ({BOT})",
        "UPDATE accounts SET operator = 0;"
        f"INSERT INTO accounts (user_id, operator) VALUES ({BOB}, 1)",
    ),
    "suspension of the only operator": (
        "",
        "UPDATE accounts SET disabled = 2; DELETE FROM tokens;"
        f"INSERT INTO accounts (user_id, operator) VALUES ({BOB}, 1)",
    ),
    "suspension of somebody else": (
        "",
        f"INSERT INTO accounts (user_id, disabled) VALUES ({BOB}, 2)",
    ),
    "channel that still denies": (overwrite(ROLE, allow=1, deny=2), overwrite(ROLE, deny=2)),
    "member_roles lost": (GIVE_ROLE, "UPDATE members SET roles = '[]'"),
    "member_roles that deny": (overwrite(ROLE, deny=1), GIVE_ROLE),
    "role_order": ("", f"UPDATE roles SET position = 3 - position WHERE id <> {GUILD}"),
    "channel without an allow": (overwrite(ROLE, allow=1), "UPDATE channels SET overwrites = '[]'"),
    "thread_member": ("", f"DELETE FROM thread_members WHERE user_id = {BOB}"),
    "community with rules": (
        "UPDATE guilds SET features = '[]'",
        """UPDATE guilds SET features = '["MEMBER_VERIFICATION_GATE_ENABLED"]';"""
        "UPDATE welcomes SET form_description = 'new'",
    ),
    "role_menu": ("", "DELETE FROM role_menus"),
    "automod": ("UPDATE automod_rules SET id = 6", "INSERT INTO automod_rules SELECT * FROM rule"),
    "command": (
        "DELETE FROM command_permissions",
        "INSERT INTO command_permissions SELECT * FROM permission",
    ),
    "integration": ("", "DELETE FROM integrations"),
    "webhook": ("DELETE FROM feeds", "DELETE FROM webhooks"),
}
"""The state of the backup, and a restriction since. Each name begins with its kind."""

GRANTS = {
    "unban": (f"{KICK} {BAN}", "DELETE FROM bans"),
    "role": ("", GIVE_ROLE),
    "allow": ("", overwrite(BOB, allow=1)),
    "operator": ("", f"INSERT INTO accounts (user_id, operator) VALUES ({BOB}, 1)"),
    "unmute": (GIVE_ROLE + overwrite(ROLE, deny=1), "UPDATE members SET roles = '[]'"),
    "administrator": (
        overwrite(ROLE, deny=1),
        f"{GIVE_ROLE} UPDATE roles SET permissions = 8 WHERE id = {ROLE}",
    ),
    "deleted cosmetic role": (GIVE_ROLE, f"{DELETE_ROLE} UPDATE members SET roles = '[]'"),
    "deleted channel": ("", "DELETE FROM channels"),
    "deleted community": ("", "DELETE FROM guilds"),
    "half-erased community": (
        "",
        f"INSERT INTO deleted_guilds (guild_id) VALUES ({GUILD}); {LEAVE}",
    ),
    "transfer by a new user": (
        "",
        "INSERT INTO users (id, username) VALUES (5, 'new');"
        f"INSERT INTO owner_actions VALUES (8, {GUILD}, 5, 1, 0, '[]')",
    ),
    "new bot": (
        "CREATE TEMP TABLE added AS SELECT * FROM integrations; DELETE FROM integrations",
        "INSERT INTO integrations SELECT * FROM added",
    ),
    "demotion": (
        f"INSERT INTO departures VALUES ({GUILD}, {BOB}, 0, 0, 0, 0, NULL, 1)",
        "",
    ),
    "lost table": ("", "DELETE FROM members"),
    "expired timeout": (
        "",
        "UPDATE members SET communication_disabled_until_ms = 1800000000 * 999",
    ),
    "disabled rule": ("", "UPDATE automod_rules SET enabled = 0, keywords = '[\"x\"]'"),
    "public thread": (
        "UPDATE channels SET type = 11 WHERE type = 12",
        "DELETE FROM thread_members",
    ),
    "feed": ("DELETE FROM webhooks WHERE id NOT IN (SELECT id FROM feeds)", "DELETE FROM webhooks"),
    "provider's lock": ("", "UPDATE identities SET locked = 1; UPDATE accounts SET disabled = 2"),
    "deleted account": (
        "",
        f"{KICK} INSERT INTO accounts (user_id, disabled) VALUES ({BOB}, 3)",
    ),
    "deleted account in a thread": (
        "",
        f"DELETE FROM thread_members; INSERT INTO accounts (user_id, disabled) VALUES ({BOB}, 3)",
    ),
    "deleted account of the owner": (
        "",
        f"UPDATE guilds SET owner_id = {BOB}; UPDATE accounts SET disabled = 3, operator = 0",
    ),
    "ban of the owner": (
        "",
        f"INSERT INTO bans (guild_id, user_id, id) VALUES ({GUILD}, {ANN}, 5)",
    ),
    "pardon": (
        f"INSERT INTO departures VALUES ({GUILD}, {BOB}, 1, 0, 0, 0, NULL, 1)",
        "UPDATE departures SET expelled = 0, demoted = 0",
    ),
    "past timeout": (
        f"INSERT INTO departures VALUES ({GUILD}, {BOB}, 0, 0, 0, 0, 1, 0)",
        timeout_entry(GUILD, BOB) + "UPDATE members SET communication_disabled_until_ms = 1",
    ),
    "renamed with features": (
        """UPDATE guilds SET features = '["COMMUNITY","DISCOVERABLE"]', auto_role = NULL;"""
        + overwrite(BOB),
        RENAME + "UPDATE welcomes SET form_description = 'new'",
    ),
    "renamed member": (
        GIVE_ROLE + overwrite(ROLE, allow=1),
        "UPDATE members SET nick = 'new'; UPDATE thread_members SET joined_at_ms = 2",
    ),
    "newer community": (
        "",
        ADD_GUILD
        + sanctions(OTHER_GUILD, BOB)
        + f"UPDATE rule SET id = 6, guild_id = {OTHER_GUILD};"
        "INSERT INTO automod_rules SELECT * FROM rule;"
        f"INSERT INTO owner_actions VALUES (8, {OTHER_GUILD}, {BOB}, 1, 0, '[]')",
    ),
    "newer user": (
        "",
        ADD_USER
        + sanctions(GUILD, NEWCOMER)
        + overwrite(NEWCOMER, deny=1)
        + f"INSERT INTO accounts (user_id, disabled) VALUES ({NEWCOMER}, 2)",
    ),
    "newer sponsor": (
        "CREATE TEMP TABLE added AS SELECT * FROM integrations; DELETE FROM integrations;"
        + ADD_BOT,
        f"{ADD_USER} UPDATE added SET user_id = {NEWCOMER};"
        "INSERT INTO integrations SELECT * FROM added",
    ),
    "newer application": (
        "CREATE TEMP TABLE added AS SELECT * FROM integrations;"
        "CREATE TEMP TABLE application AS SELECT * FROM applications;"
        "CREATE TEMP TABLE command AS SELECT * FROM commands;"
        f"DELETE FROM applications; {ADD_BOT}",
        "INSERT INTO applications SELECT * FROM application;"
        "INSERT INTO integrations SELECT * FROM added; INSERT INTO commands SELECT * FROM command;"
        "INSERT INTO command_permissions SELECT * FROM permission",
    ),
    "newer role that allows": (
        DELETE_ROLE,
        f"INSERT INTO roles (id, guild_id, name) VALUES ({ROLE}, {GUILD}, 'new');"
        + GIVE_ROLE
        + overwrite(ROLE, allow=1),
    ),
    "newer rule that is off": (
        "DELETE FROM automod_rules",
        "UPDATE rule SET enabled = 0; INSERT INTO automod_rules SELECT * FROM rule",
    ),
    "deleted role that adds nothing": (
        f"{GIVE_ROLE} UPDATE roles SET permissions = 1 WHERE id IN ({ROLE}, {GUILD});"
        + overwrite(ROLE, deny=2)
        + f"UPDATE command_permissions SET overwrites = replace(overwrites, '1003', '{ROLE}')",
        f"{DELETE_ROLE} UPDATE members SET roles = '[]'",
    ),
}
"""Changes that a restore takes back, or that another step handles."""

Restore = Callable[..., str]


def select(path: Path, query: str) -> list[Any]:
    with closing(sqlite3.connect(path)) as sql:
        assert sql.execute("PRAGMA foreign_key_check").fetchall() == []
        return sql.execute(query).fetchall()


def read_state(path: Path) -> dict[str, set[Any]]:
    query = "SELECT name FROM sqlite_schema WHERE type = 'table'"
    names = {name for (name,) in select(path, query)} - {"alerts", "kept_restrictions"}
    with closing(sqlite3.connect(path)) as sql:
        return {name: {*sql.execute(f"SELECT * FROM {name}")} for name in names}


def kinds(folder: Path) -> set[str]:
    return {kind for (kind,) in select(folder / "older", "SELECT kind FROM kept_restrictions")}


@cache
def sample_database() -> bytes:
    with closing(sqlite3.connect(":memory:")) as sql:
        sql.executescript(read_dump(CURRENT_SCHEMA))
        return sql.serialize()


@pytest.fixture
def restore(tmp_path: Path) -> Restore:
    """Restore `older`, whose copy is `backup`, over `newer`. Return the report."""

    def run(before: str, change: str, damaged: str = "", **options: bool) -> str:
        with closing(sqlite3.connect(":memory:")) as sql:
            sql.deserialize(sample_database())
            sql.executescript(
                "PRAGMA foreign_keys = ON;"
                "CREATE TEMP TABLE rule AS SELECT * FROM automod_rules;"
                "CREATE TEMP TABLE permission AS SELECT * FROM command_permissions;"
                f"{BASE} {before}"
            )
            for name in ("older", "backup"):
                (tmp_path / name).write_bytes(sql.serialize())
            sql.executescript(change)
            newer = bytearray(sql.serialize())
            (size,) = sql.execute("PRAGMA page_size").fetchone()
            query = "SELECT rootpage FROM sqlite_schema WHERE name = ?"
            for (page,) in sql.execute(query, [damaged]):
                newer[(page - 1) * size : page * size] = b"\xff" * size
        (tmp_path / "newer").write_bytes(newer)
        source = readonly_uri(tmp_path / "newer")
        return " ".join(keep_restrictions(tmp_path / "older", source, KEY, **options))

    return run


def set_column(table: str, column: str, value: object) -> str:
    text = (
        "NULL" if value is None else repr(value if isinstance(value, int | str) else compact(value))
    )
    where = "guild_id NOT NULL" if table == "channels" else "true"
    return f"UPDATE {table} SET {column} = {text} WHERE {where};"


@pytest.mark.parametrize(("table", "column"), [(t, c) for t in COLUMNS for c in COLUMNS[t]])
def test_the_stricter_value_wins(restore: Restore, tmp_path: Path, table: str, column: str) -> None:
    loose, strict = (set_column(table, column, value) for value in VALUES[table][column])
    restore(loose, strict)
    assert read_state(tmp_path / "older") == read_state(tmp_path / "newer")
    assert len(kinds(tmp_path)) == 1
    if (table, column) not in FOLLOWS_NEWER:
        assert restore(strict, loose) == ""
        assert read_state(tmp_path / "older") == read_state(tmp_path / "backup")


@pytest.mark.parametrize("name", CHANGES)
def test_a_restriction_stays(restore: Restore, tmp_path: Path, name: str) -> None:
    restore(*CHANGES[name])
    assert read_state(tmp_path / "older") == read_state(tmp_path / "newer")
    assert kinds(tmp_path) == {name.split()[0]}


@pytest.mark.parametrize("name", GRANTS)
def test_the_backup_decides_the_rest(restore: Restore, tmp_path: Path, name: str) -> None:
    assert restore(*GRANTS[name]) == ""
    assert read_state(tmp_path / "older") == read_state(tmp_path / "backup")


def test_the_operator_gets_names(restore: Restore, tmp_path: Path) -> None:
    report = restore("", KICK + BAN)
    [(name,)] = select(tmp_path / "older", f"SELECT username FROM users WHERE id = {BOB}")
    [(alert,)] = select(tmp_path / "older", "SELECT text FROM alerts WHERE key LIKE 'restore%'")
    assert f"bans ({name} in Gärten 🌱)" in alert
    assert alert in report


@pytest.mark.parametrize(
    "grant",
    [
        overwrite(ROLE, allow=1),
        f"UPDATE roles SET permissions = 8 WHERE id = {ROLE};",
        set_column("automod_rules", "exempt_roles", [ROLE]),
        set_column("command_permissions", "overwrites", [{"id": ROLE, "permission": True}]),
    ],
)
def test_a_deleted_role_returns_without_its_members(
    restore: Restore, tmp_path: Path, grant: str
) -> None:
    cleanup = "UPDATE members SET roles = '[]'; UPDATE channels SET overwrites = '[]'"
    restore(GIVE_ROLE + grant, DELETE_ROLE + cleanup)
    members = read_state(tmp_path / "newer")["members"]
    expected = read_state(tmp_path / "backup") | {"members": members}
    assert read_state(tmp_path / "older") == expected


def test_a_new_role_only_denies(restore: Restore, tmp_path: Path) -> None:
    role = f"INSERT INTO roles (id, guild_id, name, permissions) VALUES ({ROLE}, {GUILD}, 'm', 2);"
    restore(DELETE_ROLE, role + GIVE_ROLE + overwrite(ROLE, allow=1, deny=4))
    query = (
        "SELECT permissions, m.roles, overwrites ->> '$[0].allow', overwrites ->> '$[0].deny'"
        " FROM roles r, members m, channels c"
        f" WHERE (r.id, user_id, c.id) = ({ROLE}, {BOB}, {TEXT})"
    )
    assert select(tmp_path / "older", query) == [(0, f"[{ROLE}]", 0, 4)]


def test_a_community_whose_owner_is_lost_has_none(restore: Restore, tmp_path: Path) -> None:
    restore(
        "", "INSERT INTO users (id, username) VALUES (9, 'new'); UPDATE guilds SET owner_id = 9"
    )
    assert select(tmp_path / "older", "SELECT owner_id FROM guilds") == [(NOBODY,)]


def test_a_newer_owner_is_let_in(restore: Restore, tmp_path: Path) -> None:
    join = f"INSERT INTO members (guild_id, user_id, joined_at_ms) VALUES ({GUILD}, {BOB}, 1)"
    restore(KICK + BAN, f"DELETE FROM bans; {join}; UPDATE guilds SET owner_id = {BOB}")
    assert (BOB,) in select(tmp_path / "older", "SELECT user_id FROM members")
    assert select(tmp_path / "older", "SELECT * FROM bans") == []


@pytest.mark.parametrize(("older", "newer"), [(1, 0), (0, 1), (1, 1)])
def test_a_feed_is_public_only_if_it_was_and_still_is(
    restore: Restore, tmp_path: Path, older: int, newer: int
) -> None:
    restore(f"UPDATE feeds SET is_public = {older}", f"UPDATE feeds SET is_public = {newer}")
    assert select(tmp_path / "older", "SELECT is_public FROM feeds") == [(older & newer,)]


def test_removals_stay_in_a_community_that_was_deleted_since(
    restore: Restore, tmp_path: Path
) -> None:
    restore("DELETE FROM feeds", f"{LEAVE} DELETE FROM webhooks; {HIDE}")
    assert kinds(tmp_path) == {"departure", "webhook"}
    assert select(tmp_path / "older", "SELECT * FROM deleted_guilds") == []
    assert select(tmp_path / "older", "SELECT * FROM owner_actions WHERE is_deletion") == []


@pytest.mark.parametrize(
    ("change", "restorers"),
    [
        ("", [(ANN,)]),
        ("DELETE FROM owner_actions; DELETE FROM deleted_guilds", []),
        ("DELETE FROM owner_actions", [(None,)]),
        ("DELETE FROM guilds", [(None,)]),
    ],
    ids=["still deleted", "restored", "being erased", "erased"],
)
def test_a_deleted_community_follows_the_newer_data(
    restore: Restore, tmp_path: Path, change: str, restorers: list[Any]
) -> None:
    restore(HIDE, change)
    query = "SELECT user_id FROM owner_actions WHERE is_deletion"
    assert select(tmp_path / "older", query) == restorers
    assert len(select(tmp_path / "older", "SELECT * FROM deleted_guilds")) == len(restorers)


def test_another_deleted_community_stays_deleted(restore: Restore, tmp_path: Path) -> None:
    other = f"{ADD_GUILD} INSERT INTO deleted_guilds (guild_id) VALUES ({OTHER_GUILD});"
    change = f"DELETE FROM owner_actions; DELETE FROM deleted_guilds WHERE guild_id = {GUILD}"
    restore(HIDE + other, change)
    assert select(tmp_path / "older", "SELECT guild_id FROM deleted_guilds") == [(OTHER_GUILD,)]


def test_a_successor_whom_the_backup_lacks_blocks_nothing(restore: Restore, tmp_path: Path) -> None:
    successor = f"INSERT INTO accounts (user_id, operator) VALUES ({NEWCOMER}, 1)"
    restore("", f"UPDATE accounts SET operator = 0; {ADD_USER} {successor}")
    assert kinds(tmp_path) == {"operator"}


def test_a_reset_command_loses_only_what_it_allowed(restore: Restore, tmp_path: Path) -> None:
    denial = {"id": GUILD, "permission": False}
    before = set_column(
        "command_permissions", "overwrites", [denial, {"id": BOB, "permission": True}]
    )
    restore(before, "DELETE FROM command_permissions")
    query = "SELECT overwrites FROM command_permissions"
    assert select(tmp_path / "older", query) == [(compact([denial]),)]


def test_new_rules_bring_no_other_onboarding_along(restore: Restore, tmp_path: Path) -> None:
    screening = set_column("guilds", "features", ["MEMBER_VERIFICATION_GATE_ENABLED"])
    restore(
        "UPDATE welcomes SET onboarding_enabled = 0",
        f"{screening} UPDATE welcomes SET onboarding_enabled = 1",
    )
    assert select(tmp_path / "older", "SELECT onboarding_enabled FROM welcomes") == [(0,)]


def test_an_undecided_restriction_stays_listed(restore: Restore, tmp_path: Path) -> None:
    listed = "".join(
        f"INSERT INTO kept_restrictions VALUES ({id}, '{kind}', NULL, NULL, NULL, '', '', '');"
        for id, kind in enumerate(("ban", "kick"))
    )
    restore(listed, "DELETE FROM kept_restrictions WHERE kind = 'ban'")
    assert kinds(tmp_path) == {"kick"}


def test_damaged_channels_lock_no_dm_and_no_thread(restore: Restore, tmp_path: Path) -> None:
    restore("", "", damaged="channels")
    query = f"SELECT DISTINCT overwrites FROM channels WHERE guild_id IS NULL OR id = {THREAD}"
    assert select(tmp_path / "older", query) == [("[]",)]


def test_only_a_newer_transfer_can_be_taken_back(restore: Restore, tmp_path: Path) -> None:
    transfer = f"INSERT INTO owner_actions VALUES (8, {GUILD}, {ANN}, 1, 0, '[]');"
    restore("", f"DELETE FROM owner_actions; UPDATE guilds SET owner_id = {BOB}; {transfer}")
    assert select(tmp_path / "older", "SELECT user_id FROM owner_actions") == [(ANN,)]


@pytest.mark.parametrize(
    ("change", "authors"),
    [
        (PASS_ON, (BOB, BOB, True)),
        (f"{PASS_ON} UPDATE guilds SET greeting_text = 'New';", (BOB, BOB, False)),
        ("", (ANN, ANN, False)),
    ],
    ids=["passed on", "other greeting", "left paused"],
)
def test_automations_follow_a_kept_transfer(
    restore: Restore, tmp_path: Path, change: str, authors: tuple[int, ...]
) -> None:
    restore(
        "UPDATE guilds SET greeting_inherited = 0", f"UPDATE guilds SET owner_id = {BOB}; {change}"
    )
    query = (
        "SELECT m.author_id, auto_role ->> 'author_id', greeting_inherited"
        " FROM role_menus m JOIN guilds g ON g.id = m.guild_id"
    )
    assert select(tmp_path / "older", query) == [authors]


def test_a_bot_keeps_its_new_sponsor(restore: Restore, tmp_path: Path) -> None:
    before = (
        "CREATE TEMP TABLE added AS SELECT * FROM integrations; DELETE FROM integrations;"
        f"INSERT INTO members (guild_id, user_id, joined_at_ms) VALUES ({GUILD}, {BOT}, 1);"
    )
    restore(before, "INSERT INTO integrations SELECT * FROM added")
    assert select(tmp_path / "older", "SELECT bot_id FROM integrations") == [(BOT,)]


@pytest.mark.parametrize("is_demoted", [0, 1])
def test_a_demotion_stays_in_a_version_without_demotions(
    restore: Restore, tmp_path: Path, is_demoted: int
) -> None:
    before = (
        "DROP INDEX IF EXISTS departures_spare; DROP INDEX IF EXISTS integrations_spare;"
        "UPDATE guilds SET bots_capped = 0; ALTER TABLE departures DROP COLUMN demoted;"
        "ALTER TABLE integrations DROP COLUMN is_cap_deferred;"
    )
    change = (
        f"INSERT INTO departures VALUES ({GUILD}, {BOB}, 0, 0, 0, 0, NULL);"
        f"ALTER TABLE departures ADD demoted INTEGER DEFAULT {is_demoted};"
        f"ALTER TABLE integrations ADD is_cap_deferred INTEGER DEFAULT {1 - is_demoted};"
    )
    restore(before, change, is_rollback=True)
    assert select(tmp_path / "older", "SELECT expelled FROM departures") == [(is_demoted,)]
    assert select(tmp_path / "older", "SELECT bots_capped FROM guilds") == [(is_demoted,)]


def test_leaving_ends_no_sanction(restore: Restore, tmp_path: Path) -> None:
    restore(
        f"INSERT INTO departures VALUES ({GUILD}, {BOB}, 0, 0, 0, 0, NULL, 0)",
        f"{LEAVE} REPLACE INTO departures VALUES ({GUILD}, {BOB}, 1, 1, 1, 1, {FUTURE}, 1);"
        + timeout_entry(GUILD, BOB),
    )
    assert read_state(tmp_path / "older") == read_state(tmp_path / "newer")


@pytest.mark.parametrize(("change", "expected"), [(LEAVE, set[str]()), (KICK, {"kick"})])
def test_diverged_data_needs_proof_of_a_removal(
    restore: Restore, tmp_path: Path, change: str, expected: set[str]
) -> None:
    restore("", f"{change} DELETE FROM integrations", continues=False)
    assert kinds(tmp_path) == expected


@pytest.mark.parametrize(
    ("table", "expected"),
    [
        ("bans", {"community"}),
        ("guilds", {"community"}),
        ("channels", {"channel"}),
        ("roles", {"role"}),
        ("members", {"sanction", "member_roles"}),
    ],
)
def test_a_damaged_table_locks_what_it_protected(
    restore: Restore, tmp_path: Path, table: str, expected: set[str]
) -> None:
    report = restore(f"{GIVE_ROLE} UPDATE roles SET permissions = 1", "", damaged=table)
    assert f"damaged: {table}." in report
    assert kinds(tmp_path) == expected


def test_unreadable_data_blocks_no_restore(restore: Restore, tmp_path: Path) -> None:
    restore("", "")
    (tmp_path / "newer").write_bytes(b"damaged" * 1000)
    report = keep_restrictions(tmp_path / "older", readonly_uri(tmp_path / "newer"), KEY)
    assert report == [RESTRICTIONS_NOT_KEPT]
    assert (RESTRICTIONS_NOT_KEPT,) in select(tmp_path / "older", "SELECT text FROM alerts")


SETTING_VALUES: dict[str, tuple[Any, Any]] = {
    "registration.mode": ("open", "closed"),
    "registration.guests": ("on", "off"),
    "communities.creators": ("everyone", "operators"),
    "applications.creators": ("operators", "nobody"),
    "applications.per_person": (20, 1),
    "previews.refused_domains": ([], ["example.com"]),
    "media.allowed_types": ([], ["image/*"]),
    "media.denied_types": ([], [".exe"]),
    "gifs.rating": ("r", "g"),
    "push.content": ("always", "never"),
}


def store_settings(values: dict[str, Any]) -> str:
    content = encrypt_settings(KEY, values, bytes(NONCE_BYTES))
    return f"REPLACE INTO stored_settings VALUES (1, 1, x'{content.hex()}');"


def read_settings(folder: Path) -> Any:
    [(content,)] = select(folder / "older", "SELECT content FROM stored_settings")
    return decrypt_settings(KEY, content)


@pytest.mark.parametrize("name", SETTINGS)
def test_the_stricter_setting_wins(restore: Restore, tmp_path: Path, name: str) -> None:
    loose, strict = ({name: value} for value in SETTING_VALUES.get(name, (True, False)))
    assert f"server settings ({name})" in restore(store_settings(loose), store_settings(strict))
    assert read_settings(tmp_path) == strict
    assert f"old value: {name}." in restore(store_settings(strict), store_settings(loose))
    assert read_settings(tmp_path) == strict


def test_a_reset_setting_counts_as_its_default(restore: Restore, tmp_path: Path) -> None:
    restore(store_settings({"registration.mode": "open"}), store_settings({}))
    assert read_settings(tmp_path) == {"registration.mode": "invite"}


def test_damaged_settings_close_registration(restore: Restore, tmp_path: Path) -> None:
    restore("", "INSERT INTO stored_settings VALUES (1, 1, x'00')")
    assert read_settings(tmp_path) == {"registration.mode": "closed"}


@pytest.mark.parametrize(
    ("schema", "is_rollback"),
    [(name, False) for name in DUMPS[1::4]] + [(name, True) for name in ROLLBACK_SCHEMAS],
)
def test_an_earlier_version_keeps_a_ban(
    restore: Restore, tmp_path: Path, schema: str, is_rollback: bool
) -> None:
    restore("", KICK + BAN)
    with closing(sqlite3.connect(":memory:")) as sql:
        sql.executescript(f"{read_dump(schema)} DELETE FROM bans")
        (tmp_path / "older").write_bytes(sql.serialize())
    newer = readonly_uri(tmp_path / "newer")
    report = keep_restrictions(tmp_path / "older", newer, KEY, is_rollback=is_rollback)
    assert "bans (" in report[0]
    assert select(tmp_path / "older", "SELECT user_id FROM bans") == [(BOB,)]
    assert (BOB,) not in select(tmp_path / "older", "SELECT user_id FROM members")


def test_new_rules_change_no_other_guilds_form(restore: Restore, tmp_path: Path) -> None:
    before = (
        f"{ADD_GUILD} CREATE TEMP TABLE form AS SELECT * FROM welcomes;"
        f"UPDATE form SET guild_id = {OTHER_GUILD}; INSERT INTO welcomes SELECT * FROM form;"
    )
    screening = compact(["MEMBER_VERIFICATION_GATE_ENABLED"])
    restore(
        before,
        f"UPDATE guilds SET features = '{screening}' WHERE id = {GUILD};"
        "UPDATE welcomes SET form_description = 'new'",
    )
    query = "SELECT guild_id FROM welcomes WHERE form_description = 'new'"
    assert select(tmp_path / "older", query) == [(GUILD,)]


def test_a_newer_ranking_never_moves_everyone(restore: Restore, tmp_path: Path) -> None:
    restore("UPDATE roles SET position = 0", f"UPDATE roles SET position = 1 WHERE id = {GUILD}")
    assert select(tmp_path / "older", "SELECT DISTINCT position FROM roles") == [(0,)]


def test_a_bot_that_a_rollback_drops_caps_no_others(restore: Restore, tmp_path: Path) -> None:
    before = (
        "DROP INDEX IF EXISTS integrations_spare; UPDATE guilds SET bots_capped = 0;"
        "ALTER TABLE integrations DROP COLUMN is_cap_deferred;"
        "CREATE TEMP TABLE added AS SELECT * FROM integrations; DELETE FROM integrations;"
    )
    change = (
        "INSERT INTO integrations SELECT * FROM added;"
        "ALTER TABLE integrations ADD is_cap_deferred INTEGER DEFAULT 0;"
    )
    restore(f"{before} DELETE FROM members WHERE user_id = {BOT};", change, is_rollback=True)
    assert select(tmp_path / "older", "SELECT bots_capped FROM guilds") == [(0,)]
