"""The message for a refused setting names the entry and the cause, and never quotes a secret."""

import json
from pathlib import Path
from typing import Any

import click
import pytest
from msgspec.structs import fields

from hearth.commands import config as command_config
from hearth.config import SECTIONS, Config, ConfigError, env_var_name, load
from hearth.config.container import add_container_advice
from hearth.config.load import SECRET_SETTINGS
from hearth.config.normalize import has_type
from hearth.config.sections import SsoConfig
from hearth.config.stored_settings import EDITABLE_SETTINGS, apply_stored

KINDS = {
    f"{section}.{field.name}": field.type
    for section, kind in {**SECTIONS, "sso.club": SsoConfig}.items()
    for field in fields(kind)
}
GROUPS = "[sso.club.groups]\nstaff = ['1']\n"

CAUSES = {
    "sso.club.grace_hours = '48'": "not '48'. Remove the quotes.",
    "mail.text = 'false'": "not 'false'. Remove the quotes.",
    "mail.password = 12345678": "characters. Put it in quotes.",
    "media.sticker_packs = ['1', 2]": "not 2 (entry 2). Put it in quotes.",
    "media.file_bytes = '10 MB'": "Write the number without a unit.",
    "limits.scale = '1,5'": "without commas",
    "limits.emojis = 1.5": "Use a whole number.",
    "http.listen = ['a:1', 'localhost']": "not 'localhost' (entry 2). Add a port.",
    "http.listen = 8080": "Add a host before the port.",
    "http.listen = '::1:8080'": "Put the IPv6 address in brackets.",
    "http.listen = 'a:65536'": "The port is out of range.",
    "http.public_url = 'chat.example.org'": "Begin it with https://.",
    "http.public_url = 'https://example.org/chat'": "Remove the path.",
    "http.public_url = '${URL}'": "doesn't expand variables",
    "http.trusted_proxies = '::1, 10.0.0.1/8'": "(entry 2). The network has host bits set.",
    "mail.server = 'smtp.example.org:587'": "Remove the port.",
    "mail.server = 'smtp://smtp.example.org'": "Remove the URL scheme.",
    "mail.sender = 'Ann <a@example.org>'": "Remove the name",
    'mail.sender = "a@example.org\\u200b"': "invisible",
    "cluster.region = 'Europe'": "Write it in lowercase.",
    "metrics.token = 'short'": "spaces. It is too short.",
    "metrics.token = 'two words of a secret'": "spaces. It contains a space.",
    f"server.name = '{'a ' * 60}'": "characters. It is too long.",
    "server.name = ['a']": "It is a list.",
    "storage.metadata = 'postgresql+asyncpg://a:b@db/c'": "Begin it with postgresql://.",
    "backups.place = 'backups/hearth'": "It is a relative path. Begin it with a slash.",
    "backups.place = './backups'": "It is a relative path. Begin it with a slash.",
    "backups.place = 'sftp://ann:secret@nas/backups'": "password. Remove the password.",
    "backups.public_keys = 'AGE-SECRET-KEY-1ABC'": "This is a private key",
    "voice.turn = ['turn:a?transport=udp', 'stun:a']": "these. Check entry 2.",
    GROUPS + "board = ['1', 2]": "Check value 2 of the entry 'board'. Put it in quotes.",
    GROUPS + "board = '1'": "The entry 'board' is not a list.",
    GROUPS + "example.org = ['1']": "The entry 'example' is a table. Put a name that contains",
    GROUPS + "client_secret = 'a'": "Move it above the [sso.club.groups] line.",
    "[sso]\nissuer = 'https://a'": "sso.issuer is not a provider's section",
    "[sso.My-Club]\nname = 'a'": "not 'My-Club'",
    "[sso.club]\nclient_id = 'a'": "Add sso.club.issuer.",
    "mail.server = 'a'": "Add mail.sender.",
    "smtp_host = 'a'": "Did you mean mail.server?",
    "[server]\nname = Club\n": "Check name. Put text in quotes",
    "[server]\nname = \u201cClub\u201d": "Check name. Use straight quotes.",
    '[server]\nname = "Club\n': "Check name. Close the quotes.",
    "[server]\nname: 'Club'": "Check name. Write = between",
    "[server]\nname = 'a'\nname = 'b'\n": "Check name. It is already set above.",
    '[server]\ndata = "C:\\hearth"': "Check data. Put text with backslashes in single quotes.",
    "[mail]\r\ntext = True\r\n": "Check text. Write true or false.",
    GROUPS + "Board Members = ['1']": "Put a name with spaces or symbols in quotes.",
}


def refuse_file(folder: Path, text: str) -> str:
    (folder / "config.toml").write_text(text, encoding="utf-8")
    with pytest.raises(ConfigError) as refused:
        load(folder / "config.toml", {})
    return str(refused.value)


def refuse_everywhere(folder: Path, name: str, value: Any) -> list[str]:
    """Return the messages for a value in the file, the environment and the console."""
    messages = [refuse_file(folder, f"{name} = {json.dumps(value)}")]
    text = value if isinstance(value, str) else ",".join(value)
    with pytest.raises(ConfigError) as refused:
        load(None, {env_var_name(*name.rsplit(".", 1)): text})
    messages.append(str(refused.value))
    assert all(f"{name} must be" in message for message in messages)
    if name in EDITABLE_SETTINGS:
        messages.append(apply_stored(Config(), {name: value})[1][name])
    return messages


@pytest.mark.parametrize("text", CAUSES)
def test_the_message_names_the_cause(tmp_path: Path, text: str):
    assert CAUSES[text] in refuse_file(tmp_path, text)


@pytest.mark.parametrize(
    ("name", "text", "cause"),
    [
        ("HEARTH_MAIL_PORT", "587 # submission", "Move the comment"),
        ("HEARTH_VOICE_PUBLIC_PORT", "30180:8080/udp", "not a port mapping"),
        ("HEARTH_VOICE_PUBLIC_PORT", "${PORT:-1}", "doesn't expand variables"),
        ("HEARTH_VOICE_PUBLIC_PORT", '\\"1\\"', "Remove the quotes"),
        ("HEARTH_VOICE_PORT", "1", "Did you mean voice.public_port"),
        ("HEARTH_VOICE_ADDRESSES", "$(HOST_IP)", "doesn't expand variables"),
        ("HEARTH_VOICE_ADDRESSES", "192.168.1.5/24", "Remove the prefix length"),
        ("HEARTH_VOICE_ADDRESSES", "192.168.1.256", "or an IP address"),
        ("HEARTH_VOICE_ADDRESSES", "nas:0", "The port is out of range"),
        ("HEARTH_LOG_LEVEL", "HEARTH_LOG_LEVEL=info", "Write only the value"),
        ("HEARTH_SERVER_DATA", "", "or remove it"),
        ("HEARTH_SSO_MY_CLUB_ISSUER", "https://a", "cannot contain underscores"),
        ("HEARTH_SSO_CLUB_GROUPS", '{"board": ["1"]}', "with = after each name"),
        ("HEARTH_SSO_CLUB_GROUPS", "{ board = [1] }", "entry 'board'. Put it in quotes."),
    ],
)
def test_the_message_names_the_cause_in_a_variable(name: str, text: str, cause: str):
    with pytest.raises(ConfigError, match=f"^{name}: .*{cause}"):
        load(None, {name: text})


@pytest.mark.parametrize(
    "name", [name for name in KINDS if has_type(KINDS[name], tuple) and "groups" not in name]
)
def test_every_list_names_its_entry(tmp_path: Path, name: str):
    for message in refuse_everywhere(tmp_path, name, ["@/", "@/"]):
        assert "entry 1" in message


def test_no_setting_quotes_a_misplaced_secret(tmp_path: Path):
    for name in KINDS:
        for value in ("{ password = 'hunter2' }", "[{ password = 'hunter2' }]"):
            message = refuse_file(tmp_path, f"{name} = {value}")
            assert name in message
            assert "hunter2" not in message
    assert "hunter2" not in refuse_file(tmp_path, "[mail]\npassword = 'a'\nhunter2==")


@pytest.mark.parametrize(("section", "key"), sorted(SECRET_SETTINGS))
def test_no_secret_is_quoted(tmp_path: Path, section: str, key: str):
    name = f"{section.replace('sso', 'sso.club')}.{key}"
    value = "hunter2 \0" + "é" * 1024 * (key.endswith(("password", "api_key")))
    assert "hunter2" not in "".join(refuse_everywhere(tmp_path, name, value))


def test_a_container_gets_the_variable_of_every_setting():
    for name in KINDS:
        variable = env_var_name(*name.rsplit(".", 1))
        assert add_container_advice(f"Add {name}.").endswith(f"{name} is the variable {variable}.")
        assert add_container_advice(f"{variable}: {name}.") == f"{variable}: {name}."


@pytest.mark.parametrize(
    ("name", "text", "advice"),
    [
        ("HEARTH_MAIL_SERVER", "a", "mail.sender is the variable HEARTH_MAIL_SENDER"),
        ("HEARTH_VOICE_IP", "a", "HEARTH_VOICE_ADDRESSES"),
        ("HEARTH_PORT", "3000", "publish port 8080"),
        ("HEARTH_HTTP_PORT", "3000", "publish port 8080"),
        ("HEARTH_HTTP_LISTEN", "localhost:80", "Use 0.0.0.0:80"),
        ("HEARTH_HTTP_PUBLIC_URL", "https://a.test", "the variable HEARTH_HTTP_LISTEN"),
        ("HEARTH_VOICE_UDP", "[::1]:80", "a published port cannot reach"),
    ],
)
def test_advice_in_a_container(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str, text: str, advice: str
):
    monkeypatch.setenv("container", "oci")
    monkeypatch.setenv(name, text)
    monkeypatch.setattr(command_config, "container_networks", lambda: ["172.18.0.0/16"])
    try:
        messages = command_config.load_config(None, str(tmp_path)).source.warnings
    except click.ClickException as error:
        messages = [error.message]
    assert advice in " ".join(messages)
