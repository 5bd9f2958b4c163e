"""Damaged data that `check` finds in a metadata store."""

import pytest
from msgspec.structs import replace

from hearth.core.guilds.channels import Channel
from hearth.store.metadata import SqlMetadataStore
from hearth.store.metadata.schema import TABLES
from hearth.store.sql.database import SqlConnection
from tests.contract.samples import entities
from tests.contract.samples.entities import CATEGORY, run_sql

FAULTS = [
    ("DELETE FROM roles WHERE id = 1000", ["Guild 1000 has no @everyone role."]),
    (
        "DELETE FROM members WHERE user_id = 100",
        ["Guild 1000 is owned by user 100, who is not a member."],
    ),
    (
        "UPDATE channels SET parent_id = 5 WHERE id = 1002",
        ["Channel 1002 is under channel 5, which is not in its guild."],
    ),
    (
        "UPDATE members SET roles = '[1003,6]' WHERE user_id = 101",
        ["Member 101 of guild 1000 has role 6, which is not in the guild."],
    ),
    (
        "UPDATE channels SET type = 3, owner_id = 102 WHERE id = 1008",
        ["Group DM 1008 is owned by user 102, who is not in it."],
    ),
    (
        "UPDATE recipients SET channel_id = 1002 WHERE user_id = 101",
        ["User 101 is a recipient of channel 1002, which belongs to a guild."],
    ),
    (
        "UPDATE members SET roles = '[' WHERE user_id = 101",
        ["Table members, guild_id 1000, user_id 101: roles is not the expected JSON."],
    ),
    (
        "UPDATE channels SET overwrites = '[7]' WHERE id = 1002",
        ["Table channels, id 1002: overwrites is not the expected JSON."],
    ),
    (
        "UPDATE audit_log SET changes = 'x' WHERE id = 1010",
        ["Table audit_log, id 1010: changes is not the expected JSON."],
    ),
]

DAMAGED = [
    (
        "UPDATE audit_log SET reason = CAST(x'61ff' AS TEXT) WHERE id = 1010",
        ["Table audit_log, id 1010: reason is not valid UTF-8."],
    ),
    (
        "UPDATE members SET roles = CAST(x'5bff5d' AS TEXT) WHERE user_id = 101",
        ["Table members, guild_id 1000, user_id 101: roles is not valid UTF-8."],
    ),
    (
        "UPDATE tokens SET os = CAST(x'ff' AS TEXT)",
        [f"Table tokens, hash {entities.token.hash.hex().upper()}: os is not valid UTF-8."],
    ),
]


SQLITE = pytest.mark.parametrize("place", ["memory", "file"], indirect=True)
"""PostgreSQL stores valid text only, and no row without its parent."""


TEXT_COLUMNS = [
    *(("memory", table.name, column) for table in TABLES for column in table.text_columns),
    *(
        pytest.param("file", table.name, column, marks=pytest.mark.slow)
        for table in TABLES
        for column in [*table.text_columns][:1]
    ),
]


@pytest.mark.parametrize(("place", "table", "column"), TEXT_COLUMNS, indirect=["place"])
async def test_check_reports_invalid_text(
    populated: SqlMetadataStore, table: str, column: str
) -> None:
    """The check reports the table and column of the text instead of failing."""
    # Both sides of a foreign key change at once.
    links = [
        [("invites", "code"), ("invite_targets", "code")],
        [("uploads", "name"), ("upload_parts", "upload_name")],
    ]
    targets = next((link for link in links if (table, column) in link), [(table, column)])
    changes = [f"UPDATE {name} SET {key} = CAST(x'ff' AS TEXT) || {key}" for name, key in targets]
    await populated._database.write(lambda c: [c.execute(change) for change in changes])
    found = await populated.check()
    assert any(f"{column} is not valid UTF-8" in item and table in item for item in found), found


@pytest.mark.parametrize(("sql", "sentences"), FAULTS, ids=[sql[:30] for sql, _ in FAULTS])
async def test_check_finds(populated: SqlMetadataStore, sql: str, sentences: list[str]) -> None:
    assert await populated.check() == []
    await run_sql(populated, sql)
    assert await populated.check() == sentences


@SQLITE
@pytest.mark.parametrize(("sql", "sentences"), DAMAGED, ids=[sql[:30] for sql, _ in DAMAGED])
@pytest.mark.low_thresholds
async def test_check_finds_damaged_text(
    populated: SqlMetadataStore, sql: str, sentences: list[str]
) -> None:
    await run_sql(populated, sql)
    assert await populated.check() == sentences


async def test_check_finds_a_parent_in_another_guild(populated: SqlMetadataStore) -> None:
    other = [replace(entities.guild, id=2000), replace(entities.everyone, id=2000, guild_id=2000)]
    other += [replace(entities.ann_member, guild_id=2000, roles=())]
    child = Channel(id=2001, guild_id=2000, type=0, name="c", parent_id=CATEGORY)
    await populated.commit([*other, child], [])
    assert await populated.check() == [
        f"Channel 2001 is under channel {CATEGORY}, which is not in its guild."
    ]


@SQLITE
async def test_check_finds_rows_without_their_parents(populated: SqlMetadataStore) -> None:
    def cut(connection: SqlConnection) -> None:
        connection.rollback()
        connection.set_foreign_keys(False)
        connection.begin(True)
        connection.execute("DELETE FROM users WHERE id = 102")

    await populated._database.write(cut)
    assert await populated.check() == [
        "Row 103 of table applications references a row in users that does not exist."
    ]
