"""Records the changes that a log transaction makes."""

from collections.abc import Mapping
from typing import Any, Self


class RecordingTransaction:
    """Wraps an LMDB write transaction and collects its writes in `changes`."""

    def __init__(self, txn: Any, tables: Mapping[Any, int]) -> None:
        """`tables` maps each table handle to its number in `changes`."""
        self._txn = txn
        self._tables = tables
        self._changes: dict[tuple[int, bytes], bytes | None] = {}
        self.get = txn.get
        self.stat = txn.stat

    @property
    def changes(self) -> Mapping[tuple[int, bytes], bytes | None]:
        """The last value of each key that was changed."""
        return self._changes

    def put(self, key: bytes, value: bytes, *, overwrite: bool = True, db: Any) -> bool:
        done = self._txn.put(key, value, overwrite=overwrite, db=db)
        if done:
            self.record(db, key, value)
        return done

    def delete(self, key: bytes, *, db: Any) -> bool:
        done = self._txn.delete(key, db=db)
        if done:
            self.record(db, key, None)
        return done

    def cursor(self, db: Any) -> "_RecordingCursor":
        return _RecordingCursor(self, self._txn.cursor(db), db)

    def record(self, db: Any, key: bytes, value: bytes | None) -> None:
        self._changes[self._tables[db], key] = value


class _RecordingCursor:
    """Wraps an LMDB cursor and records its writes."""

    def __init__(self, recorder: RecordingTransaction, cursor: Any, db: Any) -> None:
        self._recorder = recorder
        self._cursor = cursor
        self._db = db

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self._cursor.close()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._cursor, name)

    def put(self, key: bytes, value: bytes, **options: bool) -> bool:
        done = self._cursor.put(key, value, **options)
        if done:
            self._recorder.record(self._db, key, value)
        return done

    def delete(self) -> bool:
        key = self._cursor.key()
        done = self._cursor.delete()
        if done:
            self._recorder.record(self._db, key, None)
        return done
