"""Conversion between Structs and rows of SQL tables, derived from the fields of each Struct."""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import cache, cached_property
from itertools import chain
from types import CodeType, UnionType
from typing import Any, Generic, TypeVar, Union, get_args, get_origin, get_type_hints

import msgspec
from msgspec import Struct

from hearth.core.batches import batched
from hearth.store.sql.database import Deferred, SqlConnection, Value

Stored = TypeVar("Stored", bound=Struct)


class Table(Generic[Stored]):
    """Maps a Struct type to a table with one column per field.

    Booleans are stored as 0 and 1; tuples, lists and Structs as JSON text. Fields listed in `json`
    already hold encoded JSON and are stored as text too.

    `delete_by` lists the columns that select rows to delete, if not the full key.

    `parents` pairs other tables with the columns that reference them. A row is written only if its
    parents still exist, which matters for deferred writes.

    `monotonic` names a column that never decreases: a save that would lower it is ignored.
    """

    def __init__(
        self,
        struct: type[Stored],
        name: str,
        key: Sequence[str] = ("id",),
        *,
        ids: Sequence[str] = (),
        json: Sequence[str] = (),
        delete_by: Sequence[str] = (),
        parents: Sequence[tuple[str, str]] = (),
        monotonic: str = "",
    ) -> None:
        self.struct = struct
        self.name = name
        self.key = tuple(key)
        self.columns = struct.__struct_fields__
        self.ids = tuple(ids)
        """Columns with server-generated IDs, for `max_id`."""
        self._json = tuple(json)
        self._select = f"SELECT {', '.join(self.columns)} FROM {name}"  # noqa: S608
        self._parents = tuple(parents)
        self._delete_by = tuple(delete_by) or self.key
        self._update_condition = (
            f" WHERE excluded.{monotonic} > {name}.{monotonic}" if monotonic else ""
        )

    # These wait for their first use, because a start needs few of the tables.

    @cached_property
    def from_row(self) -> Callable[[Sequence[Any]], Stored]:
        """Return the default `reader`."""
        return self.reader()

    @cached_property
    def _to_column(self) -> "Conversions":
        return _conversions(self.struct, self._json)[0]

    @cached_property
    def _to_field(self) -> "Conversions":
        return _conversions(self.struct, self._json)[1]

    @cached_property
    def _column_types(self) -> list[type]:
        return [_column_type(self.struct, name, self._json) for name in self.columns]

    @property
    def json_columns(self) -> list[str]:
        """Return the columns that hold JSON text."""
        return [self.columns[i] for i, convert in self._to_field if convert is not bool]

    @property
    def text_columns(self) -> list[str]:
        """Return the columns that hold text, including JSON."""
        json = self.json_columns
        return [
            name for name in self.columns if name in json or _field_type(self.struct, name) is str
        ]

    @property
    def bytes_columns(self) -> list[str]:
        """Return the columns that hold bytes."""
        json = self.json_columns
        return [
            name
            for name in self.columns
            if name not in json and _field_type(self.struct, name) is bytes
        ]

    def to_row(self, struct: Struct) -> list[Value]:
        """Return the columns of `struct`, in order."""
        row = [getattr(struct, column) for column in self.columns]
        for i, convert in self._to_column:
            if row[i] is not None:
                row[i] = convert(row[i])
        return row

    def reader(self, **converters: Callable[[Any], Any]) -> Callable[[Sequence[Any]], Stored]:
        """Return a function that turns a row of all columns into its Struct.

        `converters` gives other converters for some columns.
        """
        fields = [f"row[{i}]" for i in range(len(self.columns))]
        names: dict[str, Any] = {"struct": self.struct}
        for i, convert in self._to_field:
            names[f"convert{i}"] = converters.get(self.columns[i], convert)
            fields[i] = f"None if row[{i}] is None else convert{i}(row[{i}])"
        # Generated code names each field. Passing a dict instead takes eight times as long, which
        # is half of the time that a large guild needs to load.
        arguments = ", ".join(
            f"{name}={field}" for name, field in zip(self.columns, fields, strict=True)
        )
        return eval(_compile(f"lambda row: struct({arguments})"), names)  # noqa: S307 - only our names

    def decode_field(self, column: str, value: Any) -> Any:
        """Return the field for `value` in `column`. Raises the errors of the decoder."""
        return dict(self._to_field)[self.columns.index(column)](value)

    def save(self, connection: SqlConnection, structs: Sequence[Struct]) -> None:
        """Upsert `structs`. For duplicate keys, the last one wins."""
        rows = {tuple([getattr(struct, name) for name in self.key]): struct for struct in structs}
        for batch in batched([self.to_row(row) for row in rows.values()], _BATCH_SIZE):
            connection.execute(
                self._upsert(connection.placeholders, len(batch)), [*chain.from_iterable(batch)]
            )

    def insert(self, connection: SqlConnection, structs: Sequence[Struct]) -> None:
        """Insert `structs`. An existing key violates a constraint."""
        placeholders = [connection.placeholders[kind] for kind in self._column_types]
        for batch in batched([*map(self.to_row, structs)], _BATCH_SIZE):
            source = _values(placeholders, len(batch))
            connection.execute(
                f"INSERT INTO {self.name} ({', '.join(self.columns)}) {source}",
                [*chain.from_iterable(batch)],
            )

    def lock(self, connection: SqlConnection, where: str, parameters: Sequence[Value] = ()) -> None:
        """Keep other leaders from changing these rows until the transaction ends."""
        key = self.key[0]  # SQLite has no FOR UPDATE.
        # Table and column names come from this code, and values are parameters, hence each S608.
        connection.execute(f"UPDATE {self.name} SET {key} = {key} WHERE {where}", parameters)  # noqa: S608

    def delete(self, connection: SqlConnection, structs: Sequence[Struct]) -> None:
        """Delete the rows with the keys of `structs`."""
        keys = [[getattr(struct, name) for name in self._delete_by] for struct in structs]
        # An IN with row values would be shorter, but SQLite scans the whole table for it.
        key = f"({' AND '.join(f'{name} = ?' for name in self._delete_by)})"
        for batch in batched(keys, _BATCH_SIZE):
            where = " OR ".join([key] * len(batch))
            values = [*chain.from_iterable(batch)]
            connection.execute(f"DELETE FROM {self.name} WHERE {where}", values)  # noqa: S608

    def one(
        self, connection: SqlConnection, where: str, parameters: Sequence[Value] = ()
    ) -> Stored | None:
        """Return the row that matches `where`."""
        return self.request_one(connection, where, parameters)()

    def few(
        self, connection: SqlConnection, rest: str, parameters: Sequence[Value] = ()
    ) -> list[Stored]:
        """Return a small result set. `rest` is the SQL after the table name."""
        return self.request_few(connection, rest, parameters)()

    def many(
        self, connection: SqlConnection, rest: str, parameters: Sequence[Value] = ()
    ) -> list[Stored]:
        """Return a large result set. The table must not have binary columns."""
        return self.request_many(connection, rest, parameters)()

    def group_by(
        self, connection: SqlConnection, column: str, ids: Collection[int], rest: str = ""
    ) -> defaultdict[int, list[Stored]]:
        """Return the rows for each of `ids` in `column`. `rest` follows this condition."""
        return self.request_groups(connection, column, ids, rest)()

    def request_one(
        self, connection: SqlConnection, where: str, parameters: Sequence[Value] = ()
    ) -> Deferred[Stored | None]:
        """Like `one`, but see `Deferred`."""
        fetch = connection.request_one(f"{self._select} WHERE {where}", parameters)
        return lambda: None if (row := fetch()) is None else self.from_row(row)

    def request_few(
        self, connection: SqlConnection, rest: str, parameters: Sequence[Value] = ()
    ) -> Deferred[list[Stored]]:
        """Like `few`, but see `Deferred`."""
        rows = connection.request_all(f"{self._select} {rest}", parameters)
        return lambda: [*map(self.from_row, rows())]

    def request_many(
        self, connection: SqlConnection, rest: str, parameters: Sequence[Value] = ()
    ) -> Deferred[list[Stored]]:
        """Like `many`, but see `Deferred`."""
        rows = connection.request_bulk(self.columns, f"FROM {self.name} {rest}", parameters)
        return lambda: [*map(self.from_row, rows())]

    def request_groups(
        self, connection: SqlConnection, column: str, ids: Collection[int], rest: str = ""
    ) -> Deferred[defaultdict[int, list[Stored]]]:
        """Like `group_by`, but see `Deferred`."""
        if not ids:
            return lambda: defaultdict(list)
        condition, parameter = connection.in_condition(column, ids)
        request = self.request_few if bytes in self._column_types else self.request_many
        rows = request(connection, f"WHERE {condition} {rest}", (parameter,))
        return lambda: group_rows(rows(), column)

    def _upsert(self, placeholders: Mapping[type, str], size: int) -> str:
        """Return the upsert for `size` rows. `placeholders` has one entry per column type."""
        source = _values([placeholders[kind] for kind in self._column_types], size)
        if self._parents:
            # SQL engines name the columns of VALUES column1, column2 and so on.
            conditions = [
                f"EXISTS (SELECT 1 FROM {table} WHERE id = v.column{self.columns.index(name) + 1})"  # noqa: S608
                for table, name in self._parents
            ]
            source = f"SELECT v.* FROM ({source}) AS v WHERE {' AND '.join(conditions)}"  # noqa: S608
        others = [column for column in self.columns if column not in self.key]
        sets = ", ".join(f"{column} = excluded.{column}" for column in others)
        return (
            f"INSERT INTO {self.name} ({', '.join(self.columns)}) {source}"
            f" ON CONFLICT ({', '.join(self.key)})"
            f" DO {f'UPDATE SET {sets}{self._update_condition}' if sets else 'NOTHING'}"
        )


def group_rows(rows: Iterable[Stored], column: str) -> defaultdict[int, list[Stored]]:
    """Return rows by their value in `column`, in their order."""
    groups = defaultdict[int, list[Stored]](list)
    for row in rows:
        groups[getattr(row, column)].append(row)
    return groups


@cache
def _compile(expression: str) -> CodeType:
    """Return the code of a reader. Compiling takes as long as reading a small guild."""
    return compile(expression, "<reader>", "eval")


_BATCH_SIZE = 64
"""Rows per statement.

sqlite3 releases the GIL for each statement, and reacquiring it next to a busy event loop can take
milliseconds, so writes use few large statements.
"""


def _values(placeholders: Sequence[str], rows: int) -> str:
    row = f"({', '.join(placeholders)})"
    return f"VALUES {', '.join([row] * rows)}"


Conversions = list[tuple[int, Callable[[Any], Any]]]


def _conversions(struct: type[Struct], json: Sequence[str]) -> tuple[Conversions, Conversions]:
    """Return the converters from fields to columns, and from columns to fields."""
    to_column: Conversions = []
    to_field: Conversions = []
    for i, name in enumerate(struct.__struct_fields__):
        kind = _field_type(struct, name)
        if kind is bool:
            to_column.append((i, int))
            to_field.append((i, bool))
        elif name in json:
            to_column.append((i, bytes.decode))
            to_field.append((i, str.encode))
        elif get_origin(kind) in (tuple, list, dict) or issubclass(kind, Struct):
            to_column.append((i, _json_text))
            to_field.append((i, msgspec.json.Decoder(kind).decode))
        elif kind not in (int, str, bytes):
            raise TypeError(f"{struct.__name__}.{name}: no column can hold a {kind}")
    return to_column, to_field


def _field_type(struct: type[Struct], name: str) -> Any:
    """Return a field's type with None removed."""
    kind = _hints(struct)[name]
    if get_origin(kind) in (Union, UnionType):
        (kind,) = [part for part in get_args(kind) if part is not type(None)]
    return kind


def _column_type(struct: type[Struct], name: str, json: Sequence[str]) -> type:
    """Return the type of a column: int, str or bytes."""
    kind = _field_type(struct, name)
    if kind is bool:
        return int
    return kind if kind in (int, str, bytes) and name not in json else str


_hints = cache(get_type_hints)


def _json_text(value: object) -> str:
    return msgspec.json.encode(value).decode()
