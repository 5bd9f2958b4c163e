"""A realistic metadata file, and ways to damage and repair it."""

import random
import shutil
import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.guilds.channels import Channel, Overwrite
from hearth.core.guilds.members import Member
from hearth.core.permissions import P
from hearth.core.users.models import Credential, User
from hearth.store.metadata import SqlMetadataStore
from hearth.store.repair.metadata import repair_metadata
from hearth.store.repair.metadata.pages import PageFile
from hearth.store.repair.metadata.policies import POLICIES
from hearth.store.repair.metadata.trees import Forest
from hearth.store.repair.report import RepairReport
from hearth.store.repair.startup import delete_unseen_report
from tests.contract.samples import entities
from tests.contract.samples.entities import ENTITIES, GUILD, ROLE
from tests.support.file_damage import PAGE_BYTES, damage_file

USER_IDS = range(1 << 50, (1 << 50) + 150 * 7919, 7919)
BANNED_USER = 1 << 49
CROWDED_CHANNEL = 1 << 51
"""Its overwrites need overflow pages."""

Rows = dict[str, set[tuple[Any, ...]]]


async def create_metadata(path: Path) -> None:
    """Write a file with a row in every table, trees of two levels, overflow and free pages."""
    rng = random.Random(0)
    rows: list[Struct] = [row for row in ENTITIES if row is not entities.ban]  # Bob is a member.
    rows += [User(id=BANNED_USER, username="banned"), replace(entities.ban, user_id=BANNED_USER)]
    for id in USER_IDS:
        rows += [
            User(id=id, username=f"user{id}", global_name="Ünal 🌻"),
            Credential(user_id=id, password_hash=rng.randbytes(45).hex()),
            Member(guild_id=GUILD, user_id=id, joined_at_ms=id >> 10, roles=(ROLE,) * (id % 2)),
            replace(entities.token, hash=rng.randbytes(32), user_id=id),
            replace(entities.read_state, user_id=id, last_message_id=id),
            replace(entities.entry, id=id + 1, user_id=id),
            replace(entities.stored_file, id=id + 2, blob=rng.randbytes(32), message_id=id + 3),
        ]
    overwrites = tuple(Overwrite(id, 1, P.VIEW_CHANNEL, 0) for id in USER_IDS)
    rows.append(
        Channel(id=CROWDED_CHANNEL, guild_id=GUILD, type=0, name="crowd", overwrites=overwrites)
    )
    large = replace(entities.entry, id=5, reason="x" * 20_000)
    store = await SqlMetadataStore.open(path)
    await store.commit([*rows, large], [])
    await store.commit([], [large])
    await store.set_cursors({"unread": 9})
    await store.close()


class DamagedData:
    """A data directory with a copy of a metadata file, whose directory is the backup."""

    def __init__(self, source: Path, data: Path) -> None:
        self.data = data
        self.backup = source.parent
        self.path = data / "metadata.db"
        self.originals = data / "originals"
        (data / "messages").mkdir(parents=True)
        (data / "messages" / "data.mdb").write_bytes(b"messages")
        shutil.copy(source, self.path)

    def sql(self, statement: str) -> list[Any]:
        """Run a statement, and return its first column."""
        with closing(sqlite3.connect(self.path, isolation_level=None)) as sql:
            sql.execute("PRAGMA foreign_keys = ON")
            return [row[0] for row in sql.execute(statement)]

    def rows(self) -> Rows:
        with closing(sqlite3.connect(self.path)) as sql:
            return {name: {*sql.execute(f"SELECT * FROM {name}")} for name in POLICIES}

    def pages(self, name: str) -> list[int]:
        """Return the root of a table or index, and then its leaves."""
        with self.path.open("rb") as file:
            forest = Forest(PageFile(file.fileno()))
            root, sql = forest.read_schema().get(name, (1, "CREATE TABLE"))
            tree = forest.walk(root, is_table=(sql or "").startswith("CREATE TABLE"))
        return [*dict.fromkeys([root, *tree.pages])]

    def blank(self, *pages: int) -> None:
        for page in pages:
            damage_file(self.path, "blank", page=page - 1)

    def destroy(self, table: str, *, keeps_witnesses: bool) -> None:
        """Blank a table and its spare copy, and unless `keeps_witnesses`, its other indexes."""
        names = self.sql(f"SELECT name FROM sqlite_schema WHERE tbl_name = '{table}'")
        if keeps_witnesses:
            names = [name for name in names if name in (table, f"{table}_spare")]
        self.blank(*[page for name in names for page in self.pages(name)])

    def flip(self, name: str, needle: bytes, bit: int = 1) -> None:
        """Flip a bit in the last byte of `needle`, within a table or index."""
        content = bytearray(self.path.read_bytes())
        ends = [page * PAGE_BYTES for page in self.pages(name)]
        at = max(content.find(needle, end - PAGE_BYTES, end) for end in ends)
        assert at > 0
        content[at + len(needle) - 1] ^= bit
        self.path.write_bytes(content)

    def repair(
        self,
        *,
        with_backup: bool = False,
        dry_run: bool = False,
        keep_uncertain: bool | None = False,
    ) -> RepairReport:
        backup = self.backup if with_backup else None
        shares: list[float] = []
        report = repair_metadata(
            self.data,
            backup,
            self.originals,
            dry_run=dry_run,
            progress=shares.append,
            keep_uncertain=keep_uncertain,
        )
        if not dry_run:
            delete_unseen_report(self.data)
        assert shares == sorted(shares)
        assert shares[-1] == 1
        return report
