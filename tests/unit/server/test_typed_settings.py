"""Settings and codes as people type them are understood or questioned, never silently misread."""

# ruff: noqa: RUF001 - the punctuation of all scripts is the subject

import json
from pathlib import Path

import click
import pytest
from msgspec.structs import fields

from hearth.actions.users.auth.mfa_codes import normalize_mfa_code
from hearth.cli import main
from hearth.config import SECTIONS, Config, ConfigError, env_var_name
from hearth.config.convert import get_meta
from hearth.config.load import read_values
from hearth.config.normalize import has_type
from hearth.config.stored_settings import apply_stored

FIELDS = {
    f"{name}.{field.name}": field for name, kind in SECTIONS.items() for field in fields(kind)
}

LISTS = {
    "http.listen": ("[::1]:1", "a:2"),
    "http.trusted_proxies": ("10.0.0.0/8", "unix"),
    "tls.names": ("a.lan", "b.lan"),
    "tls.more_names": ("a.lan", "b.lan"),
    "tls.redirect": ("a:1", "b:2"),
    "backups.public_keys": ("age1" + "q" * 58, "age1" + "p" * 58),
    "backups.at": ("03:00", "15:00"),
    "backups.sftp_host_keys": ("SHA256:" + "A" * 43, "SHA256:" + "/" * 43),
    "media.allowed_types": ("image/*", ".pdf"),
    "media.denied_types": (".exe", ".bat"),
    "media.sticker_packs": ("1", "2"),
    "voice.addresses": ("::1", "127.0.0.1"),
    "voice.turn": ("turn:a:1?transport=udp", "turns:b"),
    "outside.allowed_hosts": ("[fd00::1]", "[fd00::2]"),
    "previews.refused_domains": ("a.test", "b.test"),
    "cluster.nodes": ("10.0.0.1:1", "10.0.0.2:1"),
    "cluster.roles": ("rest", "jobs"),
}


def read(setting, text, **environ):
    section, key = setting.split(".")
    warnings = []
    values = read_values(None, {env_var_name(section, key): text, **environ}, warn=warnings.append)
    return values[section].get(key), " ".join(warnings)


def settings_of(kind):
    return [name for name, field in FIELDS.items() if has_type(field.type, kind)]


def test_every_list_splits_at_any_separator():
    for name in settings_of(tuple):
        entries = LISTS[name]
        texts = [separator.join(entries) for separator in ",;，、،؛；\t\n "]
        for text in *texts, json.dumps(entries), "“{}”, '{}',".format(*entries), f'"{texts[0]}"':
            assert read(name, text) == (entries, ""), text


def test_every_value_loses_its_quotes_and_spaces_or_gets_a_warning():
    for name in FIELDS.keys() - settings_of(tuple):
        field = FIELDS[name]
        text = str(get_meta(field.type, "examples")[0] if field.default is None else field.default)
        value, warning = read(name, text)
        assert not warning
        for typed in f'"{text}"', f"'{text}'", f"{text}\n":
            try:
                found, warning = read(name, typed)
            except ConfigError:
                assert "client_" in name  # These allow no line break.
                continue
            assert found == value or (found == typed and "part of the value" in warning), name
            assert text not in warning


def test_no_empty_variable_changes_a_setting_silently():
    rejected = set()
    for name, field in FIELDS.items():
        try:
            value, warning = read(name, "")
        except ConfigError:
            rejected.add(name)
        else:
            assert "is empty" in warning or (not value and field.default == ()), name
    assert rejected == {
        *("server.data", "server.expect_data", "tls.certificate", "tls.key", "cluster.address"),
        *("storage.metadata", "storage.messages", "storage.files"),
    }


def test_every_path_expands_unless_it_exists_as_written(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", "/home/ann")
    (tmp_path / "~/old").mkdir(parents=True)
    for name in settings_of(Path):
        assert read(name, "~/new") == (Path("/home/ann/new"), "")
        assert read(name, "${BASE}/new", BASE="/srv") == (Path("/srv/new"), "")
        for literal in "~/old", "$BASE/new":
            value, warning = read(name, literal, BASE="")
            assert value == Path(literal)
            assert "literally" in warning
    assert read("backups.place", "~/new") == ("/home/ann/new", "")
    assert "backups.place" in apply_stored(Config(), {"backups.place": "$HOME"})[1]


def test_a_path_beside_the_config_file_is_questioned(tmp_path):
    (tmp_path / "chat-data").mkdir()
    (tmp_path / "hearth.toml").write_text("server.data = 'chat-data'")
    warnings = []
    read_values(tmp_path / "hearth.toml", {}, warn=warnings.append)
    assert f"Did you mean {tmp_path}/chat-data?" in warnings[0]


@pytest.mark.parametrize(
    ("name", "text", "value", "doubt"),
    [
        ("http.public_url", "HTTPS://Chat.Example:443/", "https://chat.example", ""),
        ("http.public_url", "https://straße.example", "https://xn--strae-oqa.example", ""),
        ("http.public_url", "https://u:zq@a.test", "https://a.test", "without its credentials"),
        ("outside.proxy", "http://u:zq密@a.test", "http://a.test", "without its credentials"),
        ("gifs.api_url", "http://u:zq@a.test:x", "http://a.test:x", "without its credentials"),
        ("storage.s3_endpoint", "http://a:1/; http://b/", "http://a:1,http://b", ""),
        ("tls.names", "https://Bücher.example/", ("xn--bcher-kva.example",), ""),
        ("voice.addresses", "HTTPS://Bücher.example.:8443/a?b", ("xn--bcher-kva.example",), ""),
        ("voice.addresses", "NAS.lan.:30180/udp nas", ("nas.lan:30180", "nas"), ""),
        ("voice.addresses", "[FD00:0::1]:5, http://[::1]:6/", ("[fd00::1]:5", "::1"), ""),
        ("voice.addresses", "１０．０．０．１ fe80::1%eth0", ("10.0.0.1", "fe80::1%eth0"), ""),
        ("voice.addresses", "''", None, ""),
        ("tls.names", "", None, ""),
        ("tls.redirect", "", (), ""),
        ("http.trusted_proxies", " ", None, ""),
        ("http.listen", "", None, "is ignored"),
        ("previews.refused_domains", "*.a.test,b.test.", ("a.test", "b.test"), ""),
        ("previews.refused_domains", "*..", ("*..",), "malformed"),
        ("outside.allowed_hosts", "*.lan", ("*.lan",), "wildcard"),
        ("http.listen", "unix:/a;b,a:1", ("unix:/a;b", "a:1"), ""),
        ("media.denied_types", "*.EXE", (".exe",), ""),
        ("media.file_bytes", "١ ٠٠٠", 1000, ""),
        ("media.file_bytes", "5.000", 5, "is read as 5"),
        ("backups.at", "３：００", ("03:00",), ""),
        ("previews.enabled", "Off", False, ""),
        ("log.level", "DEBUG", "debug", ""),
        ("mail.password", "${zq}", "${zq}", "literally"),
    ],
)
def test_other_spellings(name, text, value, doubt):
    found, warning = read(name, text)
    assert found == value
    assert doubt in warning if doubt else not warning
    assert "zq" not in warning


def test_registered_redirect_uris_keep_their_spelling():
    url, warning = read("http.public_url", "https://A.test", HEARTH_IMPORTS_DISCORD_CLIENT_ID="1")
    assert url == "https://A.test"
    assert "https://a.test" in warning


@pytest.mark.parametrize(
    ("typo", "meant"),
    [
        ("HEARTH_BACKUP_PLACE", "HEARTH_BACKUPS_PLACE"),
        ("HEARTH_TRUSTED_PROXIES", "HEARTH_HTTP_TRUSTED_PROXIES"),
        ("HEARTH__LOG__LEVEL", "HEARTH_LOG_LEVEL"),
        ("hearth_log_level", "HEARTH_LOG_LEVEL"),
        ("HEARTH_PORT", "HEARTH_HTTP_LISTEN"),
    ],
)
def test_an_ignored_variable_gets_a_suggestion(typo, meant):
    _, warning = read("log.level", "info", **{typo: "zq"})
    assert warning == f"{typo} is not a setting, and is ignored. Did you mean {meant}?"


def test_the_variables_of_kubernetes_are_ignored():
    ends = "PORT", "PORT_80_TCP", "PORT_80_TCP_ADDR", "SERVICE_HOST", "SERVICE_PORT_HTTP"
    services = "HEARTH", "HEARTH_SSO", *(f"HEARTH_{name.upper()}" for name in SECTIONS)
    environ = {f"{service}_{end}": "tcp://10.0.0.1:80" for service in services for end in ends}
    assert read("log.level", "info", **environ) == ("info", "")


def test_codes_can_have_any_digits():
    for code in "١٢٣ ٤٥٦", "１２３ー４５６", "\u202a123\u00a0456\u202c", "۱۲۳–۴۵۶":
        assert normalize_mfa_code(code) == "123456"


def test_help_truncates_no_summary():
    groups = [main]
    for group in groups:
        assert "..." not in group.get_help(click.Context(group)).partition("Commands:")[2]
        groups += [item for item in group.commands.values() if isinstance(item, click.Group)]
