"""Replaces the draft's missing rows, from the backup or from templates."""

# ruff: noqa: S608
import re
from collections.abc import Collection, Mapping
from functools import cached_property

from hearth.core.messages.files.attachments import UNCONFIRMED_READER
from hearth.core.messages.log import UNCONFIRMED_FILE_MARKER
from hearth.core.messages.sweeps import SWEEPS_LOST_CURSOR
from hearth.core.users.auth.models import DELETED
from hearth.store.repair.metadata.draft import Draft, in_gap
from hearth.store.repair.metadata.locks import MAX_NAMES
from hearth.store.repair.metadata.policies import POLICIES
from hearth.store.repair.metadata.shapes import Shape, Values, load_shapes
from hearth.store.repair.report import UncertainCopiesError
from hearth.store.sql.integrity import COSMETIC_COLUMNS

RESTORED = "taken from the backup"
UNWITNESSED = "taken from the backup, though they may have been deleted since"
UNCONFIRMED = "taken from the backup, of which the next start removes the deleted ones"
REBUILT = "replaced by placeholders"
DISPUTED = "possibly altered"
LOST = "lost"
LEFT_OUT = "left in the backup, because they may have been deleted since"
OLD_PROFILE = "with a profile from the backup, though it may have been cleared since"
NO_PROFILE = "without the backup's profile, because it may have been cleared since"

DELETED_USERNAME = "printf('deleted_user_%x', id)"

_RENAME_WARNING = (
    "Accounts that --drop-uncertain renames to recovered_ID: {count}. To keep their usernames and"
    " avoid the locks, restore the backup instead, with `hearth backups restore` or"
    " `hearth admin restore`. That loses everything newer than the backup."
)

_REDACTED_SINCE = (
    "SELECT user_id AS id FROM (SELECT * FROM main.erasures EXCEPT SELECT * FROM backup.erasures)"
    " UNION SELECT id FROM (SELECT id, state FROM main.imported_authors WHERE state"
    " EXCEPT SELECT id, state FROM backup.imported_authors)"
)
"""The users and imported authors whose names or messages were erased after the backup."""


def fill_gaps(draft: Draft, purged_ids: Collection[int], keep_uncertain: bool | None) -> None:
    """Apply each table's policy. `purged_ids` are the channels that the log knows as deleted.

    Rows that are lost or may be outdated go to `scratch.doubted_TABLE`, where `_unsure` lists the
    columns in question. Raises `UncertainCopiesError` if `keep_uncertain` is None but matters.
    """
    draft.sql.execute("CREATE TABLE scratch.purged_channels (id INTEGER PRIMARY KEY)")
    draft.sql.executemany("INSERT INTO purged_channels VALUES (?)", zip(purged_ids))
    shapes = load_shapes(draft.sql)
    for name in POLICIES:
        columns = ", ".join(shapes[name].types)
        draft.sql.execute(f"CREATE TABLE scratch.doubted_{name} (_unsure, {columns})")
    deleted = f"SELECT id FROM {{0}}.users WHERE username = {DELETED_USERNAME}"
    deleted += f" UNION SELECT user_id FROM {{0}}.accounts WHERE disabled = {DELETED}"
    deleted += " UNION SELECT user_id FROM {0}.erasures"
    draft.sql.execute(f"CREATE TEMP VIEW deleted_users AS {deleted.format('main')}")
    deleted_since = {id for (id,) in draft.sql.execute("SELECT id FROM deleted_users")}
    redacted_since: set[int] = set()
    if draft.has_backup:
        deleted_since -= {id for (id,) in draft.sql.execute(deleted.format("backup"))}
        redacted_since = {id for (id,) in draft.sql.execute(_REDACTED_SINCE)}
    keeps = keep_uncertain is not False
    tables = [
        _TableFiller(draft, shapes[name], deleted_since, redacted_since, keeps_uncertain=keeps)
        for name in POLICIES
    ]
    for table in tables:
        table.complete_remnants()
    incomplete = [table for table in tables if draft.has_gaps(table.name)]
    for table in reversed(incomplete):
        table.add_referenced(shapes)
    for table in incomplete:
        table.add_unwitnessed()
        table.add_content()
    for table in incomplete:
        table.add_presumed()
        table.count_left_out()
    if draft.has_gaps("cursors"):
        draft.insert("main.cursors", {"consumer": SWEEPS_LOST_CURSOR, "n": 1})
    counts = [
        f"{POLICIES[each.name].label} ({each.uncertain})" for each in tables if each.uncertain
    ]
    if counts and keep_uncertain is None:
        warnings = ["This choice is final."]
        if renamed := sum(each.uncertain_names for each in tables):
            warnings.append(_RENAME_WARNING.format(count=renamed))
        raise UncertainCopiesError(f"these records: {'; '.join(counts)}", *warnings)


def record_loss(draft: Draft, table: str, values: Values) -> None:
    """Note that a row is gone."""
    draft.outcomes[table][LOST] += 1
    draft.insert(f"doubted_{table}", values | {"_unsure": ""})


class _TableFiller:
    """Adds one table's missing rows. `deleted_since` has the users deleted after the backup."""

    def __init__(
        self,
        draft: Draft,
        shape: Shape,
        deleted_since: set[int],
        redacted_since: set[int],
        *,
        keeps_uncertain: bool,
    ) -> None:
        self.name = shape.name
        self.uncertain = 0
        """How many rows depend on the operator's choice."""
        self.uncertain_names = 0
        """How many of them are users whose username depends on it."""
        self._keeps_uncertain = keeps_uncertain
        self._draft = draft
        self._shape = shape
        self._policy = POLICIES[shape.name]
        self._deleted_since = deleted_since
        self._redacted_since = redacted_since

    def complete_remnants(self) -> None:
        """Add the rows of which some values have survived."""
        for values, unsure in self._draft.remnants(self.name):
            self._add(values, unsure)

    def add_referenced(self, shapes: Mapping[str, Shape]) -> None:
        """Add the rows that foreign keys prove to have existed."""
        alias = self._shape.alias
        references = [
            f"SELECT DISTINCT {column} AS {alias} FROM main.{child.name}"
            for child in shapes.values()
            for column, (parent, _) in child.parents.items()
            if parent == self.name
        ]
        if alias is not None and references:
            for key in self._draft.select(self._only_missing(" UNION ".join(references))):
                self._add(key, set())

    def add_unwitnessed(self) -> None:
        """Add the backup's rows that the policy accepts without proof."""
        if not (self._draft.has_backup and self._policy.unwitnessed):
            return
        query = f"SELECT * FROM backup.{self.name} b WHERE {self._policy.unwitnessed}"
        for row in self._draft.select(self._only_missing(query)):
            if self._is_erased(row):
                continue
            if self.name == "attachments":  # Its witness is in the message log.
                self._add({"id": row["id"], "reader_id": UNCONFIRMED_READER}, set(), UNCONFIRMED)
                marker = f"{UNCONFIRMED_FILE_MARKER}{row['id']}"
                self._draft.insert("main.cursors", {"consumer": marker, "n": 0})
            else:
                self._add({name: row[name] for name in self._shape.key}, set(), UNWITNESSED)

    def add_content(self) -> None:
        """Add the backup's rows that others prove, and the rest if the operator wants them."""
        if not (self._draft.has_backup and self._policy.is_content):
            return
        query = (
            f"SELECT *, ({self._policy.witness or 'false'}) AS _proven FROM backup.{self.name} b"
        )
        for row in self._draft.select(self._only_missing(query)):
            if self._is_erased(row) or not self._has_parents(row):
                continue
            key = {name: row[name] for name in self._shape.key}
            if row["_proven"]:
                self._add(key, set())
                continue
            self.uncertain += 1
            if self._keeps_uncertain:
                self._add(key, set(), UNWITNESSED)

    def _has_parents(self, row: Values) -> bool:
        for column in self._shape.cascading:
            table, key = self._shape.parents[column]
            if row[column] is not None and not self._draft.find(
                f"main.{table}", {key: row[column]}
            ):
                return False
        return True

    def add_presumed(self) -> None:
        """Add the rows whose absence would be unsafe."""
        if self._policy.presumed:
            for values in self._draft.select(self._only_missing(self._policy.presumed)):
                self._add(values, set())

    def count_left_out(self) -> None:
        """Count the backup's rows that would fit a gap, but have no witness."""
        if self._draft.has_backup and self._policy.uses_backup:
            rows = self._draft.select(self._only_missing(f"SELECT * FROM backup.{self.name}"))
            if count := sum(not self._is_erased(row) for row in rows):
                self._draft.outcomes[self.name][LEFT_OUT] = count

    def _only_missing(self, query: str) -> str:
        """Limit a query to the keys that are in a gap."""
        same_key = " AND ".join(f"t.{name} = q.{name}" for name in self._shape.key)
        condition = f"NOT EXISTS (SELECT 1 FROM main.{self.name} t WHERE {same_key})"
        if self._shape.alias is not None:
            condition += f" AND {in_gap(self.name, f'q.{self._shape.alias}')}"
        return f"SELECT * FROM ({query}) q WHERE {condition}"

    def _add(self, known: Values, unsure: set[str], restored: str = RESTORED) -> None:
        shape = self._shape
        if not known.keys() >= {*shape.key}:
            record_loss(self._draft, self.name, known)
            return
        key = {name: known[name] for name in shape.key}
        missing = shape.types.keys() - known.keys()
        if self._draft.find(f"main.{self.name}", known) is not None:
            return  # A damaged rowid made one row look like two.
        attempts = self._replacements(key, missing, restored) if missing else [(known, DISPUTED)]
        for replacement, outcome in attempts:
            row = replacement | known
            if self._draft.insert(f"main.{self.name}", row):
                if missing or unsure:
                    self._draft.outcomes[self.name][outcome] += 1
                placeholders = self._draft.placeholders[self.name]
                if outcome == REBUILT and len(placeholders) < MAX_NAMES:
                    placeholders.append(row)
                if doubted := (unsure | missing) - COSMETIC_COLUMNS:
                    self._draft.insert(f"doubted_{self.name}", row | {"_unsure": " ".join(doubted)})
                return
        record_loss(self._draft, self.name, known)

    def _replacements(
        self, key: Values, missing: set[str], restored: str
    ) -> list[tuple[Values, str]]:
        """Return the sources for a row's unknown columns with their outcomes, the best first."""
        policy = self._policy
        found: list[tuple[Values, str]] = []
        earlier = self._draft.find_in_backup(self.name, key) if policy.uses_backup else None
        if earlier is not None and not self._is_erased(earlier):
            blanks = self._find_blanks(earlier, missing)
            self.uncertain += bool(blanks)
            self.uncertain_names += "username" in blanks
            if not blanks:
                found.append((earlier, restored))
            elif self._keeps_uncertain:
                found.append((earlier, OLD_PROFILE))
            else:
                found.append((earlier | blanks, NO_PROFILE))
        if policy.template is not None:
            template = {
                name: value.format_map(key) if isinstance(value, str) else value
                for name, value in policy.template.items()
            }
            found.append((template, REBUILT))
        return found

    def _find_blanks(self, earlier: Values, missing: set[str]) -> Values:
        """Return empty values for whatever a user may have removed from the backup's row."""
        erasable = missing.intersection(self._policy.erasable)
        blanks = {name: self._shape.defaults[name] for name in erasable if earlier[name]}
        if self.name == "users" and "username" in missing and self._may_be_deleted(earlier["id"]):
            blanks |= {"username": f"recovered_{earlier['id']}", "skeleton": None}
        return blanks

    def _may_be_deleted(self, user_id: int) -> bool:
        """Return whether the rows that would tell of an account's deletion are lost."""
        if not self._is_in_gap("erasures", user_id):
            return False
        if user_id in self._partial_accounts:
            return True
        has_account = self._draft.find("main.accounts", {"user_id": user_id}) is not None
        return not has_account and self._is_in_gap("accounts", user_id)

    def _is_in_gap(self, table: str, rowid: int) -> bool:
        return any(self._draft.select(f"SELECT 1 WHERE {in_gap(table, '?')}", [rowid]))

    @cached_property
    def _partial_accounts(self) -> set[int]:
        """The accounts whose row is incomplete, and so doesn't show whether they were deleted."""
        return {
            values["user_id"]
            for values, unsure in self._draft.remnants("accounts")
            if "user_id" in values and ("disabled" in unsure or "disabled" not in values)
        }

    def _is_erased(self, row: Values) -> bool:
        """Return whether the deletion of an account has removed or redacted a backup's row."""
        if self.name == "guilds":  # It has another owner by now.
            return False
        ids = {row[name] for name, (parent, _) in self._shape.parents.items() if parent == "users"}
        if self.name == "users":
            ids.add(row["id"])
        if self._policy.quotes_users:
            ids.update(map(int, re.findall("[0-9]{1,19}", repr(row))))
            if not ids.isdisjoint(self._redacted_since):
                return True
        return not ids.isdisjoint(self._deleted_since)
