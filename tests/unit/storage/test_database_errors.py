"""Classification of database errors, and the alerts that they raise."""

import sqlite3

import pytest
from acsylla import errors as cassandra
from psycopg import errors as postgres
from redis._parsers import BaseParser

from hearth.core.ports.errors import ConflictError, DamagedMetadataError, DatabaseUnavailableError
from hearth.core.retry import FailureKind
from hearth.core.service_health import OUTAGE_THRESHOLD_S
from hearth.store.cache import connection
from hearth.store.cassandra.errors import SERVER_ERRORS
from hearth.store.cassandra.session import translate_error
from hearth.store.health import RECOVERY_S, StoreHealth, classify
from hearth.store.sql.postgres import PostgresEngine
from hearth.store.sql.sqlite import SqliteEngine

TEMPORARY, ITEM, OPERATOR = FailureKind.TEMPORARY, FailureKind.ITEM, FailureKind.OPERATOR
POSTGRES = PostgresEngine("postgresql://127.0.0.1/unused", "", new=True)


@pytest.mark.parametrize(
    ("codes", "failure"),
    [
        ("08006 08P01 25006 25P03 40001 40P01 53200 53300 55P03 57014 57P01 57P05", TEMPORARY),
        ("26000 28000 28P01 3D000 42501 42P01 42P05 53100 53400 57P04 58030 XX001", OPERATOR),
        ("22003 22021 23502 23503 23505 42601 54000 54001", ITEM),
    ],
)
def test_postgres_codes(codes: str, failure: FailureKind) -> None:
    for code in codes.split():
        assert classify(POSTGRES.translate_error(postgres.lookup(code)("text"))) is failure, code


def test_each_operational_class_of_postgres_is_decided() -> None:
    kinds = [item for item in postgres.OperationalError.__subclasses__() if item.sqlstate]
    items = {
        kind.sqlstate[:2] for kind in kinds if classify(POSTGRES.translate_error(kind())) is ITEM
    }
    # Size limits of one statement. Hearth has no triggers, routines or foreign tables.
    assert items == {"54", "27", "2F", "38", "39", "3B", "HV"}


@pytest.mark.parametrize(
    ("error", "failure"),
    [
        (postgres.OperationalError("Connection refused"), TEMPORARY),
        (postgres.OperationalError("the database system is starting up"), TEMPORARY),
        (postgres.OperationalError("no more connections allowed (max_client_conn)"), TEMPORARY),
        (postgres.OperationalError("fe_sendauth: no password supplied"), OPERATOR),
        (postgres.OperationalError("pg_hba.conf rejects connection for host"), OPERATOR),
        (postgres.OperationalError("SSL error: certificate verify failed"), OPERATOR),
        (postgres.ProgramLimitExceeded("not accepting commands to avoid wraparound"), OPERATOR),
    ],
)
def test_postgres_messages(error: Exception, failure: FailureKind) -> None:
    assert classify(POSTGRES.translate_error(error)) is failure


def test_sqlite_codes_with_their_extensions() -> None:
    expected = dict.fromkeys(("BUSY", "PROTOCOL"), TEMPORARY)
    expected |= dict.fromkeys(("CANTOPEN", "CORRUPT", "FULL", "IOERR", "READONLY"), OPERATOR)
    expected |= dict.fromkeys(("CONSTRAINT", "ERROR", "INTERRUPT", "TOOBIG"), ITEM)
    for primary, failure in expected.items():
        for name in [name for name in dir(sqlite3) if name.startswith(f"SQLITE_{primary}")]:
            error = sqlite3.OperationalError()
            error.sqlite_errorcode = getattr(sqlite3, name)
            assert classify(SqliteEngine(None).translate_error(error)) is failure, name


def test_each_error_of_cassandra_is_decided() -> None:
    known = {name for name in dir(cassandra) if name.startswith("CassErrorServer")}
    assert known == {f"CassErrorServer{name}" for name in SERVER_ERRORS}


@pytest.mark.parametrize(
    ("name", "message", "remedy"),
    [
        ("LibNoHostsAvailable", "", None),
        ("ServerOverloaded", "", None),
        ("ServerBadCredentials", "Cannot achieve consistency level QUORUM", None),
        ("ServerUnauthorized", "Unable to perform authorization of permissions", None),
        ("ServerInvalidQuery", "table server does not exist", None),
        ("ServerUnauthorized", "User hearth has no MODIFY permission", "Grant"),
        ("ServerReadFailure", "1 failures: READ_TOO_MANY_TOMBSTONES", "tombstone_failure"),
        ("ServerInvalidQuery", "LWT is not yet supported with tablets", "'enabled': false"),
        ("ServerInvalidQuery", "timestamp more than 3 days ahead", "restrict_future_timestamp"),
    ],
)
def test_cassandra_errors(name: str, message: str, remedy: str | None) -> None:
    error = translate_error(getattr(cassandra, f"CassError{name}")(message)).copy()
    assert classify(error) is (OPERATOR if remedy else TEMPORARY)
    assert (remedy or message) in str(error)


def test_valkey_replies() -> None:
    replies = {
        TEMPORARY: ("LOADING x", "BUSY x", "READONLY x", "ERR max number of clients reached"),
        OPERATOR: ("OOM x", "MISCONF x", "DENIED x", "NOPERM x", "ERR DB index is out of range"),
        ITEM: ("WRONGTYPE x",),
    }
    for failure, texts in replies.items():
        assert {connection.classify(BaseParser.parse_error(text)) for text in texts} == {failure}


def test_only_rejections_and_long_outages_need_the_operator() -> None:
    now = 0.0
    health = StoreHealth(lambda: now)
    health.failed(ConflictError())
    health.failed(DamagedMetadataError("It has an alert of its own."))
    health.failed(DatabaseUnavailableError("down", 1))
    now += OUTAGE_THRESHOLD_S
    assert health.problem() is None
    health.failed(DatabaseUnavailableError("still down", 1))
    assert health.problem() == "down"
    health.succeeded()
    assert health.problem() is None
    for text in ("denied", "denied again"):
        health.succeeded()  # Other statements still work.
        health.failed(DatabaseUnavailableError(text, 1, OPERATOR))
    now += RECOVERY_S
    assert health.problem() == "denied"
    health.succeeded()
    assert health.problem() is None
