"""A password in a URL is accepted or rejected, but never shown, whatever characters it has."""

import logging
from base64 import b64decode
from contextlib import suppress
from itertools import product
from urllib.parse import quote

import psycopg
import pytest
from aiohttp import ClientHttpProxyError, web
from aiohttp.test_utils import RawTestServer
from click.testing import CliRunner
from psycopg.conninfo import conninfo_to_dict
from yarl import URL

from hearth.cli import main
from hearth.config.load import ConfigError, read_values
from hearth.config.sections import SECTIONS, SsoConfig
from hearth.core.ports.errors import StorageOpenError
from hearth.net.outbound.policy import OutboundPolicy
from hearth.store.cache.url import parse_valkey_url
from hearth.store.cassandra.url import parse_cassandra_url
from hearth.store.sql.postgres_connection import (
    RawConnection,
    connect,
    describe_database,
    parse_postgres_url,
)
from hearth.util.logs import LineFormatter

AWKWARD = [*"/@:?#% []&=,'\"\\é密℀", "%ff"]
SIMPLE = [f"zq{char}zq" for char in AWKWARD]
PASSWORDS = SIMPLE + [
    f"{start}{first}zq{second}zq"
    for start, first, second in product(("", "zq", "4711"), AWKWARD, AWKWARD)
]

SETTINGS = [
    f"{section}.{key}"
    for section, struct in {**SECTIONS, "sso_club": SsoConfig}.items()
    for key in struct.__struct_fields__
]

HTTP_SETTINGS = {
    *("outside.proxy", "tls.acme_directory", "gifs.api_url"),
    *("imports.discord_url", "imports.discord_files_url", "imports.slack_files_url"),
}
"""These keep their credentials, which the log removes."""


def is_shown(text: object) -> bool:
    return "zq" in str(text) or "4711" in str(text)


def read(setting: str, value: str) -> object:
    section, key = setting.split(".")
    return read_values(None, {f"HEARTH_{section}_{key}".upper(): value})[section][key]


def log_line(value: object, error: BaseException | None = None) -> str:
    info = error and (type(error), error, None)
    return LineFormatter().format(logging.LogRecord("", 0, "", 0, "url=%s", (value,), info))


def test_no_setting_shows_a_password() -> None:
    accepting, shown = set(), []
    for setting in SETTINGS:
        with suppress(ConfigError):
            read(setting, "any/text-at-all-is-valid")
            continue  # Not a URL.
        for form in "https://u:{}@h", "https://u:{}@h/x", "sftp://u:{}@h/x", "turn:u:{}@h:1":
            for password in ["zq", *SIMPLE]:
                try:
                    value = read(setting, form.format(password))
                except ConfigError as error:
                    shown.append(str(error))
                    if password == "zq":
                        break
                else:
                    # The first is never printed, and the second is an email address.
                    if is_shown(value) and setting not in ("updates.url", "mail.sender"):
                        accepting.add(setting)
                        shown.append(log_line(value))
    assert not [*filter(is_shown, shown)]
    assert accepting == HTTP_SETTINGS


def parse_postgres(url: str) -> tuple[str | None, object]:
    parameters = parse_postgres_url(url, "test")
    with pytest.raises(psycopg.Error) as failed:
        connect(parameters)
    shown = describe_database(parameters), str(failed.value)
    return parameters.get("password"), shown


def parse_cassandra(url: str) -> tuple[str | None, object]:
    location = parse_cassandra_url(url)
    return location.password, (location.name, location.is_ambiguous or location.port)


def parse_valkey(url: str) -> tuple[str | None, object]:
    options = parse_valkey_url(url)
    return options.password, options.hosts


@pytest.mark.parametrize(
    ("parse", "form"),
    [
        (parse_postgres, "postgresql://u:{}@h:1/db"),
        (parse_postgres, "postgresql://u:{}@h"),
        (parse_postgres, "postgresql://h/db?password={}"),
        (parse_postgres, "postgresql://h?password={}"),
        (parse_cassandra, "cassandra://u:{}@h,i/db"),
        (parse_valkey, "valkey://u:{}@h/1"),
        (parse_valkey, "valkeys://{}@h?ca=file"),
    ],
)
def test_no_engine_shows_a_password(parse, form: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(conninfo: str, **options: object) -> None:
        """Fail as libpq does, without connecting to a misread host."""
        host, port, name = map(conninfo_to_dict(conninfo).get, ("host", "port", "dbname"))
        text = f'connection to server at "{host}", port {port} failed: database "{name}" is missing'
        raise psycopg.OperationalError(text)

    monkeypatch.setattr(RawConnection, "connect", refuse)
    for password in PASSWORDS:
        try:
            _, shown = parse(form.format(password))
        except StorageOpenError as error:
            shown = str(error)
            assert "%2F" in shown
        assert not is_shown(shown), password
    for password in SIMPLE:
        assert parse(form.format(quote(password, safe="")))[0] == password


@pytest.mark.parametrize(
    "rest",
    [
        "u:a:b?c#d[e]@h/db",
        "u:p@[::1]:1,h:2,i/db",
        "h:1/db?user=me@org&password=a/b@c",
        "u:p@h/db?sslrootcert=/home/me@org/ca.pem",
        "u:p@h/db@org",
        "h:1/db@org",
        "u:p@h/db@org:x",
        "u:p@h:+1/db",
        "u:a&password=b@h/db",
        "/db?host=/run/postgresql",
        "%2Frun%2Fpostgresql/db",
    ],
)
def test_postgres_urls_mean_the_same_as_in_libpq(rest: str) -> None:
    url = f"postgresql://{rest}"
    parameters = parse_postgres_url(read("storage.metadata", url), "test")
    assert parameters.items() >= conninfo_to_dict(url).items()


@pytest.mark.parametrize("password", [*SIMPLE[:-1], "/Qx+7/a=", "p@ss#1", "123#a", "100%"])
def test_a_pasted_password_arrives_whole(password: str) -> None:
    login = f"u:{password}@h:1"
    postgres = read("storage.metadata", f"postgresql://{login}/db?application_name=a@b")
    assert parse_postgres_url(postgres, "test")["password"] == password
    assert parse_cassandra(read("storage.messages", f"cassandra://{login}/db"))[0] == password
    assert parse_valkey(read("storage.counters", f"valkey://{login}/1"))[0] == password
    assert URL(read("updates.url", f"https://{login}/sums")).password == password


def test_a_cassandra_url_can_have_a_fragment() -> None:
    assert parse_cassandra_url(read("storage.messages", "cassandra://h/db#a@b")).keyspace == "db"


def test_the_doctor_accepts_a_slash() -> None:
    env = {"HEARTH_STORAGE_METADATA": "postgresql://localhost:zq/zq@127.0.0.1:1/db"}
    result = CliRunner().invoke(main, ["doctor", "database"], env=env)
    assert "db on 127.0.0.1" in result.output
    assert not is_shown(result.output)


async def test_a_proxy_gets_its_password_but_the_log_does_not() -> None:
    received = []

    async def refuse(request: web.BaseRequest) -> web.Response:
        received.append(b64decode(request.headers["Proxy-Authorization"].split()[1]))
        return web.Response(status=407)

    async with RawTestServer(refuse) as server:
        host = f"127.0.0.1:{server.port}"
        proxy = read("outside.proxy", f"http://u:zq%2F@:'zq@{host}")
        async with OutboundPolicy([host], proxy=proxy).create_session() as session:
            with pytest.raises(ClientHttpProxyError) as failed:
                await session.get(f"https://{host}/")
    assert received == [b"u:zq/@:'zq"]
    assert "zq" not in log_line(failed.value, failed.value)
