"""Settings: their sources, error messages and documentation."""

import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest
from msgspec.structs import fields

from hearth.config import SECTIONS, Config, ConfigError, env_var_name, load
from hearth.config.docs import read_docstrings, render_example, render_reference
from hearth.config.sections import SsoConfig
from tests.support.paths import ROOT

ALL = [(section, known.name) for section, kind in SECTIONS.items() for known in fields(kind)]


def write(folder: Path, text: str) -> Path:
    file = folder / "config.toml"
    file.write_text(text, encoding="utf-8")
    return file


def test_defaults():
    config = load(None, {})
    assert config == Config()
    assert config.server.data == Path("data")
    assert config.http.listen == ("127.0.0.1:8080",)
    assert config.limits.scale == 1.0


def test_sections_are_the_fields_of_config():
    assert [known.name for known in fields(Config)] == [*SECTIONS, "sso", "source"]
    assert [type(getattr(Config(), name)) for name in SECTIONS] == list(SECTIONS.values())


def test_the_command_line_overrides_environment_and_file(tmp_path: Path):
    file = write(
        tmp_path,
        '[server]\nname = "a"\ndata = "a"\n[http]\nlisten = "a:1"\n[limits]\nscale = 3\n',
    )
    environ = {"HEARTH_SERVER_DATA": "b", "HEARTH_HTTP_LISTEN": "b:2", "HEARTH_SOAK": "1"}
    config = load(file, environ, {"http.listen": "[::1]:3"})
    assert load(file, {}).http.listen == ("a:1",)
    assert load(file, environ).http.listen == ("b:2",)
    assert config.server.name == "a"
    assert config.server.data == Path("b")
    assert config.http.listen == ("[::1]:3",)
    assert config.limits.scale == 3.0


TEXTS = {
    "proxy_network": "172.18.0.0/16",
    "icon": "/etc/hearth/icon.png",
    "icon_data": "data:image/png;base64,AAAA",
    **dict.fromkeys(("privacy_url", "terms_url", "legal_notice_url"), "https://example.org/legal"),
    "discord_client_id": "123456789012345678",
    "discord_client_secret": "a-long-random-text",
    "discord_url": "http://127.0.0.1:9000",
    "discord_files_url": "http://127.0.0.1:9001",
    "requests_per_second": "20",
    "slack_files": "False",
    "slack_files_url": "http://127.0.0.1:9002",
    "expect_data": "True",
    "url": "https://example.org/SHA256SUMS",
    "public_key": "RW" + "x" * 54,
    "snapshot": "False",
    "snapshot_days": "3",
    "creators": "operators",
    "sso_only": "True",
    "per_person": "3",
    "data": "/srv/hearth",
    "name": "Ann's",
    "workers": "3",
    "listen": "0.0.0.0:80,[::]:80,unix:/run/hearth.sock,inherited",
    "public_url": "https://chat.example.org:8443",
    "trusted_proxies": "10.0.0.0/8,192.0.2.1,2001:db8::/32,unix",
    "head_timeout_s": "2.5",
    "body_rate_bytes": "100",
    "connections_per_address": "5",
    "certificate": "/etc/certificate.pem",
    "key": "/etc/key.pem",
    "token": "0123456789abcdef",
    "metadata": "postgresql://hearth:secret@db1,db2/hearth",
    "messages": "cassandra://hearth:secret@db1,db2/hearth",
    "counters": "valkey://db",
    "level": "debug",
    "scale": "2.5",
    "mode": "open",
    "map_size_bytes": "2097152",
    "reserve_bytes": "0",
    "search_bytes": "1073741824",
    "compact_hours": "12",
    "files": "s3://hearth/files",
    "s3_endpoint": "https://s3.example.org",
    "s3_region": "eu-central-1",
    "s3_public_endpoint": "https://files.example.org",
    "direct_downloads": "True",
    "direct_uploads": "True",
    "s3_key_id": "hearth",
    "s3_secret": "correct-horse",
    "file_bytes": "1",
    "user_bytes_per_hour": "2",
    "user_bytes": "4",
    "guild_bytes": "3",
    "allowed_types": "image/*,.pdf",
    "denied_types": "image/svg+xml,.tar.gz",
    "sticker_packs": "12,34",
    "cache_bytes": "2097152",
    "udp": "0.0.0.0:5",
    "addresses": "203.0.113.7,2001:db8::7",
    "public_port": "30180",
    "public_tcp_port": "30181",
    "guests_check": "False",
    "p2p": "True",
    "same_address": "False",
    "processes": "2",
    "stun": "stun.example.org:3478",
    "turn": "turn:turn.example.org:3478?transport=udp,turns:turn.example.org",
    "turn_secret": "0123456789abcdef",
    "port_mapping": "True",
    "lease_s": "600",
    "tunnel": "True",
    "viewer_kbps": "5000",
    "upload_kbps": "20000",
    "enabled": "False",
    "allow_encryption": "False",
    "refused_domains": "example.org,example.net",
    "provider": "giphy",
    "message_length": "8000",
    "emojis": "500",
    "stickers": "5",
    "sounds": "0",
    "client_key": "public-horse",
    "api_key": "correct-horse",
    "rating": "g",
    "api_url": "https://gifs.example.org",
    "by_http": "True",
    "answer_seconds": "10",
    "keep_deleted_hours": "24",
    "server": "smtp.example.org",
    "port": "2525",
    "tls": "none",
    "user": "hearth",
    "password": "correct horse",
    "sender": "hearth@example.org",
    "text": "False",
    "contact": "ann@example.org",
    "content": "never",
    "fcm_account": "/etc/hearth/firebase.json",
    "proxy": "http://proxy.lan:3128",
    "allowed_hosts": "ntfy.lan,192.168.1.5:8090,[fd00::5]",
    "place": "sftp://ann@[fd00::5]:2222/~/hearth",
    "public_keys": "age1" + "q" * 58,
    "at": "04:30,16:30",
    "keep_days": "1",
    "keep_weeks": "2",
    "keep_months": "3",
    "test_days": "0",
    "local": "False",
    "external": "True",
    "sftp_key": "/etc/hearth/sftp_ed25519",
    "sftp_password": "correct horse",
    "sftp_host_keys": "SHA256:" + "A" * 43,
}

REACH = {
    ("archive", "enabled"): "True",
    ("registration", "guests"): "off",
    ("tls", "names"): "chat.example.org,203.0.113.7",
    ("tls", "more_names"): "hearth.lan,100.64.0.7",
    ("tls", "issuer"): "own",
    ("tls", "acme_directory"): "https://ca.example.org/acme",
    ("tls", "acme_root"): "/etc/root.pem",
    ("tls", "redirect"): "[::]:8000",
    ("setup", "host"): "192.168.1.5",
    ("setup", "https_port"): "8443",
    ("setup", "http_port"): "8000",
}

ENGINES = ("metadata", "messages", "files", "s3_key_id", "s3_secret")
"""The settings that every cluster needs."""

CLUSTER = {
    "roles": "gateway,voice",
    "region": "europe",
    "address": "10.0.0.1:7000",
    "nodes": "10.0.0.1:7000,[fd00::2]:7000",
    "key": "0123456789abcdef",
    "name": "node1",
}


@pytest.mark.parametrize(("section", "key"), ALL)
def test_environment_overrides_every_key(section: str, key: str):
    if section == "cluster":
        engines = {f"HEARTH_STORAGE_{name.upper()}": TEXTS[name] for name in ENGINES}
        config = load(
            None, engines | {env_var_name(section, item): CLUSTER[item] for item in CLUSTER}
        )
        value = getattr(config.cluster, key)
        assert (value if isinstance(value, str) else ",".join(value)) == CLUSTER[key]
        return
    if (section, key) in REACH:
        text = REACH[section, key]
        environ = {"HEARTH_TLS_NAMES": "chat.lan", env_var_name(section, key): text}
        value = getattr(getattr(load(None, environ), section), key)
        assert (",".join(value) if isinstance(value, tuple) else str(value)) == text
        return
    environ = {env_var_name(section, key): TEXTS[key]}
    if section == "tls":
        environ |= {env_var_name("tls", other): TEXTS[other] for other in ("certificate", "key")}
    if key == "sso_only":
        environ |= {"HEARTH_SSO_A_ISSUER": "https://a.example", "HEARTH_SSO_A_CLIENT_ID": "a"}
    if key == "place":
        environ[env_var_name("backups", "public_keys")] = TEXTS["public_keys"]
    if key == "turn":
        environ[env_var_name("voice", "turn_secret")] = TEXTS["turn_secret"]
    if key == "files":
        environ |= {
            env_var_name("storage", other): TEXTS[other] for other in ("s3_key_id", "s3_secret")
        }
    if key in ("server", "sender"):
        environ |= {env_var_name("mail", other): TEXTS[other] for other in ("server", "sender")}
    config = load(None, environ)
    value = getattr(getattr(config, section), key)
    assert (",".join(value) if isinstance(value, tuple) else str(value)) == TEXTS[key]
    assert value != getattr(getattr(Config(), section), key)


REFUSED = {
    "[storage]\nfiles = 's3:b'": "storage.files must be disk, or s3://BUCKET",
    "[http]\nlissten = 'a:1'": "unknown setting http.lissten. Did you mean http.listen?",
    "[server]\nlisten = 'a:1'": "unknown setting server.listen. Did you mean http.listen?",
    "public_url = 'http://a'": "public_url belongs in the [http]",
    "[sever]\nlisten = 'a:1'": "there is no section [sever]. Did you mean [server]?",
    "[server]\nlisen = 1": "unknown setting server.lisen. Did you mean http.listen?",
    "server = 3": "server must be a section, [server]",
    "[http]\nlisten = 8080": "http.listen must be HOST:PORT, such as",
    "[http]\nlisten = 'a:65536'": "http.listen must be HOST:PORT, such as",
    "[http]\nlisten = ['a:1', 'localhost']": "http.listen must be HOST:PORT, such",
    "[http]\nlisten = 'unix:'": "http.listen must be HOST:PORT, such as",
    "[http]\ntrusted_proxies = 'all'": "http.trusted_proxies must be an address",
    "[http]\ntrusted_proxies = ['10.0.0.1/8']": "http.trusted_proxies must be an",
    "[http]\nhead_timeout_s = 0": "http.head_timeout_s must be seconds, above 0",
    "[http]\nbody_rate_bytes = 0": "http.body_rate_bytes must be a whole number",
    "[http]\nconnections_per_address = 0": "http.connections_per_address must be",
    "[tls]\nkey = ''": "tls.key must be a file path, not ''",
    "[metrics]\ntoken = 'two words of a secret'": (
        "metrics.token must be at least 16 characters without spaces."
    ),
    "[server]\ndata = ''": "server.data must be a directory path, not ''",
    "[http]\npublic_url = 'h'": "http.public_url must be http:// or https://",
    "[http]\npublic_url = 'http://h/x'": "http.public_url must be http:// or",
    "[server]\nname = ''": "server.name must be text of 1 to 100 characters",
    "[log]\nlevel = 'loud'": "must be one of debug, info, warning, error, not 'loud'",
    "[limits]\nscale = '2'": "limits.scale must be a number above 0 and at most",
    "[limits]\nscale = 0": "limits.scale must be a number above 0 and at most",
    "[limits]\nscale = nan": "limits.scale must be a number above 0 and at most",
    "[limits]\nscale = true": "limits.scale must be a number above 0 and at most",
    "[media]\ndenied_types = 'exe'": "media.denied_types must be a type such as",
    "[media]\nallowed_types = ['*/*']": "media.allowed_types must be a type such as",
    "[media]\ncache_bytes = 0": "media.cache_bytes must be a whole number of bytes",
    "[voice]\nudp = 'unix:/x'": "voice.udp must be HOST:PORT, such as 0.0.0.0:8080",
    "[voice]\nsame_address = 3": "voice.same_address must be true or false",
    "[voice]\naddresses = 'h!'": "voice.addresses must be a hostname or an IP address",
    "[registration]\nmode = 'all'": "must be one of open, invite, closed, not 'all'",
    "[storage]\nmap_size_bytes = 1.5": "storage.map_size_bytes must be a whole number",
    "[storage]\nreserve_bytes = -1": "storage.reserve_bytes must be a whole number",
    "[mail]\nserver = 'a:25'": "mail.server must be a host name or IP address",
    "[mail]\nsender = 'Ann <a@b>'": "mail.sender must be an email address, not",
    "[mail]\npassword = 3": "mail.password must be text of 1 to 1024 characters.",
    "[server\n": "is not valid TOML:",
}


@pytest.mark.parametrize("text", REFUSED)
def test_an_invalid_file_is_rejected_with_one_sentence(tmp_path: Path, text: str):
    file = write(tmp_path, text)
    with pytest.raises(ConfigError) as refused:
        load(file, {})
    reported = str(refused.value)
    assert reported.startswith(str(file))
    assert REFUSED[text] in reported
    assert reported.endswith((".", "?"))
    assert "\n" not in reported


def test_incomplete_combinations_of_settings_are_rejected():
    with pytest.raises(ConfigError, match=r"voice\.turn requires voice\.turn_secret"):
        load(None, {"HEARTH_VOICE_TURN": "turn:a:1"})
    with pytest.raises(ConfigError, match=r"tls\.certificate and tls\.key must be set together"):
        load(None, {"HEARTH_TLS_KEY": "key.pem"})
    with pytest.raises(ConfigError, match=r"mail\.server and mail\.sender must be set together"):
        load(None, {"HEARTH_MAIL_SERVER": "smtp.example.org"})
    with pytest.raises(
        ConfigError, match=r"requires storage\.s3_secret.* HEARTH_STORAGE_S3_SECRET"
    ):
        load(None, {"HEARTH_STORAGE_FILES": "s3://files", "HEARTH_STORAGE_S3_KEY_ID": "key"})
    with pytest.raises(ConfigError, match=r"http\.listen must contain at least one"):
        load(None, {"HEARTH_HTTP_LISTEN": " , "})


def test_a_cluster_names_the_setting_that_is_missing():
    environ = {f"HEARTH_CLUSTER_{name.upper()}": text for name, text in CLUSTER.items()}
    environ |= {f"HEARTH_STORAGE_{name.upper()}": TEXTS[name] for name in ENGINES}
    assert load(None, environ).cluster.address == CLUSTER["address"]
    longer = {**environ, "HEARTH_CLUSTER_ADDRESS": "[FD00:0::2]:7000"}
    assert load(None, longer).cluster.address == "[fd00::2]:7000"
    assert load(None, environ | {"HEARTH_TLS_NAMES": "chat.example.org"}).tls.certificate
    with pytest.raises(ConfigError, match="A cluster has no local CA"):
        load(None, environ | {"HEARTH_TLS_NAMES": "chat.lan"})
    for name, reported in {
        "HEARTH_CLUSTER_ADDRESS": r"requires cluster\.address",
        "HEARTH_CLUSTER_KEY": r"requires cluster\.key.* HEARTH_CLUSTER_KEY",
        "HEARTH_STORAGE_METADATA": "Set storage.metadata to a PostgreSQL database",
        "HEARTH_STORAGE_MESSAGES": "Set storage.messages to a Cassandra keyspace",
        "HEARTH_STORAGE_FILES": "Set storage.files to a bucket",
    }.items():
        with pytest.raises(ConfigError, match=reported):
            load(None, {item: text for item, text in environ.items() if item != name})
    with pytest.raises(
        ConfigError, match=r"Set storage.metadata .*Set storage.messages .*Set storage.files .*"
    ):
        load(None, {item: text for item, text in environ.items() if "CLUSTER" in item})
    for roles in (",", "gateway,cook"):
        with pytest.raises(ConfigError, match="at least one of gateway, rest, voice, jobs"):
            load(None, {**environ, "HEARTH_CLUSTER_ROLES": roles})
    named = load(None, {**environ, "HEARTH_CLUSTER_ADDRESS": "Node-1.lan:7000"})
    assert named.cluster.address == "node-1.lan:7000"
    for address in ("node1", "10.0.0.256:7000", "[node1]:7000", "fd00::2:7000", "a..b:7000"):
        with pytest.raises(ConfigError, match=r"cluster\.address must be HOST:PORT"):
            load(None, {**environ, "HEARTH_CLUSTER_ADDRESS": address})


def test_unreadable_files_are_rejected(tmp_path: Path):
    with pytest.raises(ConfigError, match="there is no such file"):
        load(tmp_path / "none.toml", {})
    with pytest.raises(ConfigError, match="cannot be read: Is a directory"):
        load(tmp_path, {})
    (tmp_path / "latin").write_bytes(b'[server]\nname = "\xe9"')
    with pytest.raises(ConfigError, match="is not UTF-8"):
        load(tmp_path / "latin", {})


SETTINGS = '[server]\r\nname = "Büro"\r\n'


def test_a_file_from_windows_can_be_read(tmp_path: Path):
    """The UTF-8 text starts with a byte-order mark, and its lines end with CR LF."""
    (tmp_path / "marked.toml").write_text(SETTINGS, encoding="utf-8-sig", newline="")
    assert load(tmp_path / "marked.toml", {}).server.name == "Büro"


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "utf-16-be"])
def test_a_file_from_powershell_is_read(encoding: str, tmp_path: Path):
    mark = "" if encoding == "utf-16" else "\ufeff"
    (tmp_path / "wide.toml").write_text(mark + SETTINGS, encoding=encoding)
    assert load(tmp_path / "wide.toml", {}).server.name == "Büro"


def test_errors_name_the_environment_variable_or_option():
    with pytest.raises(ConfigError, match=r"^HEARTH_LIMITS_SCALE: limits\.scale "):
        load(None, {"HEARTH_LIMITS_SCALE": "fast"})
    with pytest.raises(ConfigError, match=r"^HEARTH_LIMITS_SCAEL: unknown setting limits\."):
        load(None, {"HEARTH_LIMITS_SCAEL": "2"})
    with pytest.raises(ConfigError, match=r"^command line: http\.listen "):
        load(None, {}, {"http.listen": "here"})


def test_every_key_has_a_docstring():
    of_providers = [("sso.ID", known.name) for known in fields(SsoConfig)]
    found = [(section, key) for section, docs in read_docstrings().items() for key in docs]
    assert found == [*ALL, *of_providers]


@pytest.mark.parametrize(
    ("words", "made", "file"),
    [
        ([], render_example, "config.example.toml"),
        (["page"], render_reference, "docs/reference/configuration.md"),
    ],
)
def test_setting_descriptions_in_the_example_are_current(
    words: list[str], made: Callable[[], str], file: str
):
    done = subprocess.run(
        [sys.executable, "-m", "hearth.config", *words],
        cwd=ROOT,
        capture_output=True,
        check=True,
        text=True,
    )
    assert done.stdout == made()
    assert (ROOT / file).read_text(encoding="utf-8") == done.stdout, "run: make tables"


def test_the_example_is_valid_and_shows_the_defaults(tmp_path: Path):
    assert load(ROOT / "config.example.toml", {}) == Config()
    lines = render_example().splitlines()
    active = [line[1:] if re.match(r"#\[?[a-z]", line) else line for line in lines]
    unset = [known.name for kind in SECTIONS.values() for known in fields(kind)
             if known.default is None]  # fmt: skip
    # Examples of unset keys are valid too. A cluster needs its files in a bucket.
    needed = {"HEARTH_STORAGE_FILES": "s3://files"}
    needed["HEARTH_BACKUPS_PUBLIC_KEYS"] = TEXTS["public_keys"]
    load(write(tmp_path, "\n".join(active)), needed)
    active = active[: active.index("[sso.club]")]  # A provider has no defaults.
    active = [line for line in active if line.partition(" ")[0] not in unset]
    assert load(write(tmp_path, "\n".join(active)), {}) == Config()


def test_the_page_describes_every_key():
    text = render_reference()
    for section, key in ALL:
        part = text.partition(f"\n## [{section}]\n")[2].partition("\n## ")[0]
        described = part.partition(f"\n### `{key}`\n")[2].partition("\n### ")[0]
        for fact in ("- Value: ", "- Default: ", f"- Environment: `{env_var_name(section, key)}`"):
            assert fact in described, (section, key)
