"""Reads the settings from a TOML file, the environment and the command line."""

import codecs
import os
import re
import tomllib
from collections.abc import Mapping
from pathlib import Path
from typing import Annotated, Any, Literal, cast, get_args, get_origin

import msgspec
from msgspec import Meta

from hearth.config import derived
from hearth.config.derived import ConfigValues
from hearth.config.sections import SECTIONS, Config, SsoConfig
from hearth.config.values import (
    PROVIDER_ID_PATTERN,
    AcmeDirectoryUrl,
    BucketEndpoint,
    Host,
    Ip,
    IpPort,
    Network,
    Origin,
    PrivateHost,
)
from hearth.util.urls import ENCODING_HINT, may_contain_secret, strip_credentials


class ConfigError(Exception):
    """An invalid setting. The message gives its source and the valid values."""


def load(
    file: Path | None = None,
    environ: Mapping[str, str] | None = None,
    given: Mapping[str, str] | None = None,
) -> Config:
    """Load the configuration. `given` overrides the environment, which overrides `file`.

    `environ` defaults to the process environment. `given` maps "section.key" to the text of a
    command-line option. Raises ConfigError.
    """
    return build_config(read_values(file, environ, given))


def read_values(
    file: Path | None,
    environ: Mapping[str, str] | None = None,
    given: Mapping[str, str] | None = None,
) -> ConfigValues:
    """Return the settings that are set, without defaults. The arguments are those of `load`."""
    values: ConfigValues = {section: {} for section in SECTIONS}
    tables = {} if file is None else _read_toml(file)
    environ = os.environ if environ is None else environ
    values["sso"] = _read_sso_providers(str(file), tables.pop("sso", {}), environ)
    if file is not None:
        for section, table in tables.items():
            if section not in SECTIONS:
                for parent, kind in SECTIONS.items():
                    if not isinstance(table, dict) and section in kind.__struct_fields__:
                        raise ConfigError(f"{file}: {section} belongs in the [{parent}] section.")
                raise ConfigError(f"{file}: there is no section [{section}].")
            if not isinstance(table, dict):
                raise ConfigError(f"{file}: {section} must be a section, [{section}].")
            for key, value in cast(dict[str, Any], table).items():
                values[section][key] = _validate(str(file), section, key, value, strict=True)
    for name, text in sorted(environ.items()):
        section, _, key = name.removeprefix("HEARTH_").lower().partition("_")
        if name.startswith("HEARTH_") and section in SECTIONS and key:
            values[section][key] = _validate(name, section, key, text, strict=False)
    for path, text in (given or {}).items():
        section, _, key = path.partition(".")
        values[section][key] = _validate("command line", section, key, text, strict=False)
    return values


def apply_setup_choice(values: ConfigValues) -> ConfigValues:
    """Merge in the values that the setup page has stored. Raises ConfigError."""
    file = derived.get_data_dir(values) / derived.SETUP_CHOICE_FILE
    if derived.uses_setup_choice(values) and os.path.exists(file):
        derived.merge_setup_choice(values, read_values(file, {}))
    return values


def build_config(values: ConfigValues) -> Config:
    """Apply the defaults. Raises ConfigError if the values conflict."""
    if values["http"].get("listen") == ():
        raise ConfigError("http.listen must contain at least one address.")
    if len(values["tls"].keys() & {"certificate", "key"}) == 1:
        raise ConfigError("tls.certificate and tls.key must be set together.")
    if values["voice"].get("turn") and not values["voice"].get("turn_secret"):
        raise ConfigError("voice.turn requires voice.turn_secret.")
    if bool(values["mail"].get("server")) != bool(values["mail"].get("sender")):
        raise ConfigError("mail.server and mail.sender must be set together.")
    storage = values["storage"]
    missing = [key for key in ("s3_key_id", "s3_secret") if key not in storage]
    if storage.get("files", "disk") != "disk" and missing:
        variables = " and ".join(env_var_name("storage", key) for key in missing)
        raise ConfigError(
            "Storing files in a bucket requires"
            f" {' and '.join('storage.' + key for key in missing)}. You can also set {variables}"
            " in the environment."
        )
    if values["backups"].get("place") and not values["backups"].get("public_keys"):
        raise ConfigError(
            "backups.place requires backups.public_keys. Create a key with: hearth backups key FILE"
        )
    _check_cluster(values)
    if problem := derived.check_tls_names(values):
        raise ConfigError(problem)
    derived.derive_from_names(values)
    sections = {name: kind(**values[name]) for name, kind in SECTIONS.items()}
    return Config(**sections, sso=values["sso"])  # pyright: ignore[reportArgumentType]


def _read_sso_providers(
    file: str, tables: object, environ: Mapping[str, str]
) -> dict[str, SsoConfig]:
    """Return the sections `[sso.ID]` of a file, and of the variables `HEARTH_SSO_ID_KEY`."""
    try:
        sections = msgspec.convert(tables, dict[str, dict[str, Any]])
    except msgspec.ValidationError:
        raise ConfigError(
            f"{file}: each provider needs a section with an ID, such as [sso.club]."
        ) from None
    entries = [(file, id, *item) for id, table in sections.items() for item in table.items()]
    for name, text in sorted(environ.items()):
        if name.startswith("HEARTH_SSO_"):
            id, _, key = name.removeprefix("HEARTH_SSO_").lower().partition("_")
            entries.append((name, id, key, text))
    values: dict[str, dict[str, Any]] = {id: {} for id in sections}
    for source, id, key, value in entries:
        if not re.fullmatch(PROVIDER_ID_PATTERN, id):
            raise ConfigError(
                f"{source}: a provider ID must be up to 32 lowercase letters and digits."
            )
        values.setdefault(id, {})[key] = _validate(source, f"sso.{id}", key, value, strict=True)
    issuers: dict[str, str] = {}
    for id, table in values.items():
        if not table.keys() >= {"issuer", "client_id"}:
            raise ConfigError(f"sso.{id}.issuer and sso.{id}.client_id are both required.")
        if (other := issuers.setdefault(table["issuer"].rstrip("/"), id)) != id:
            raise ConfigError(f"Sections [sso.{other}] and [sso.{id}] have the same issuer.")
    return {id: SsoConfig(**table) for id, table in values.items()}


def _check_cluster(values: Mapping[str, Mapping[str, Any]]) -> None:
    """Raise ConfigError if the cluster configuration is incomplete."""
    cluster, storage = values["cluster"], values["storage"]
    if not cluster.get("address"):
        if configured := [key for key, value in cluster.items() if value and key != "roles"]:
            raise ConfigError(f"cluster.{configured[0]} requires cluster.address.")
        return
    if not cluster.get("key"):
        raise ConfigError(
            "cluster.address requires cluster.key, which must be the same on all nodes. You can"
            f" also set {env_var_name('cluster', 'key')} in the environment."
        )
    shared = {
        "metadata": "a PostgreSQL database",
        "messages": "a Cassandra keyspace",
        "files": "a bucket",
    }
    if steps := [
        f"Set storage.{key} to {engine}."
        for key, engine in shared.items()
        if storage.get(key, "disk") in (None, "disk")
    ]:
        raise ConfigError(
            f"Cluster nodes need shared storage. {' '.join(steps)} Or remove the [cluster] section."
        )


def parse_option(source: str, section: str, key: str, text: str) -> Any:
    """Parse the text of the `source` option as a setting's value. Raises ConfigError."""
    return _validate(source, section, key, text, strict=False)


def env_var_name(section: str, key: str) -> str:
    """Return the environment variable that overrides a key."""
    return f"HEARTH_{section}_{key}".upper().replace(".", "_")


def _read_toml(file: Path) -> dict[str, Any]:
    try:
        data = file.read_bytes()
    except FileNotFoundError:
        raise ConfigError(f"{file}: there is no such file.") from None
    except OSError as error:
        raise ConfigError(f"{file} cannot be read: {error.strerror}.") from None
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        raise ConfigError(f"{file} is saved as UTF-16. Save it as UTF-8 instead.")
    try:
        # Windows begins UTF-8 files with a byte-order mark, which this codec removes.
        return tomllib.loads(data.decode("utf-8-sig"))
    except UnicodeDecodeError:
        raise ConfigError(f"{file} is not UTF-8 text.") from None
    except tomllib.TOMLDecodeError as error:
        raise ConfigError(f"{file} is not valid TOML: {error}.") from None


def _validate(source: str, section: str, key: str, value: Any, *, strict: bool) -> Any:
    """Return `value` as the type of its key. Without `strict`, text can stand for a number."""
    family = section.partition(".")[0]
    struct = SsoConfig if family == "sso" else SECTIONS[section]
    known = {known.name: known for known in msgspec.structs.fields(struct)}
    if key not in known:
        from difflib import get_close_matches

        moved = [name for name, kind in SECTIONS.items() if key in kind.__struct_fields__]
        hint = f" Did you mean {moved[0]}.{key}?" if moved else ""
        if not moved and (similar := get_close_matches(key, known, 1, 0.8)):
            hint = f" Did you mean {section}.{similar[0]}?"
        raise ConfigError(f"{source}: unknown setting {section}.{key}.{hint}")
    kind = known[key].type
    try:
        return convert_value(kind, value, strict=strict)
    except msgspec.ValidationError:
        hidden = (family, key) in {*SECRET_SETTINGS, ("backups", "place")}
        actual = "" if hidden or may_contain_secret(value) else f", not {value!r}"
        if (family, key) in SECRET_SETTINGS and re.search("://.*@", str(value)):
            actual = f". {ENCODING_HINT}".removesuffix(".")
        raise ConfigError(
            f"{source}: {section}.{key} must be {describe_type(kind)}{actual}."
        ) from None


def convert_value(kind: Any, value: Any, *, strict: bool) -> Any:
    """Return `value` as `kind`. Text with commas can stand for a list. Raises ValidationError."""
    bare = get_args(kind)[0] if get_origin(kind) is Annotated else kind
    if get_origin(bare) is tuple and isinstance(value, str):
        value = [part.strip() for part in value.split(",") if part.strip()]
    value = msgspec.convert(value, kind, strict=strict, dec_hook=_decode_hook)
    if isinstance(value, str) and "@" in value:
        kinds = kind, *get_args(kind)
        if BucketEndpoint in kinds:
            return strip_credentials(value)  # S3 requests are signed instead.
        if Origin in kinds or AcmeDirectoryUrl in kinds:
            _check_http_url(value)
    return value


def _check_http_url(text: str) -> None:
    """Reject a URL that aiohttp cannot use, because its errors would quote the password."""
    from yarl import URL

    try:
        url = URL(text)
        f"{url.user}:{url.password}".encode("latin-1")  # As in basic authentication.
    except ValueError:
        raise msgspec.ValidationError("invalid URL") from None


SECRET_SETTINGS = {
    ("metrics", "token"),
    ("voice", "turn_secret"),
    ("gifs", "api_key"),
    ("mail", "password"),
    ("imports", "discord_client_secret"),
    ("storage", "s3_secret"),
    ("storage", "metadata"),
    ("storage", "messages"),
    ("storage", "counters"),
    ("updates", "url"),
    ("outside", "proxy"),
    ("cluster", "key"),
    ("backups", "public_keys"),
    ("backups", "s3_secret"),
    ("backups", "sftp_key"),
    ("backups", "sftp_password"),
    ("sso", "client_secret"),
}
"""Settings whose values never appear in an error."""


def _decode_hook(kind: type, value: object) -> object:
    """Return `value` as one of the types that msgspec does not know, such as Path."""
    if kind is Path and isinstance(value, str) and value and "\0" not in value:
        return Path(value)
    if kind is Network and isinstance(value, str):
        return Network(value)
    if kind is Ip and isinstance(value, str):
        return Ip(value)
    if kind is Host and isinstance(value, str):
        return Host(value)
    if kind is PrivateHost and isinstance(value, str):
        return PrivateHost(value)
    if kind is IpPort and isinstance(value, str):
        return IpPort(value)
    raise ValueError("not one")


def describe_type(kind: Any) -> str:
    """Return the valid values of a type in words."""
    if get_origin(kind) is Literal:
        return "one of " + ", ".join(get_args(kind))
    return get_meta(kind, "description")


def get_meta(kind: Any, name: str) -> Any:
    """Return an attribute of the Meta of an annotated type, which may be part of a union."""
    for part in (kind, *get_args(kind)):
        for annotation in getattr(part, "__metadata__", ()):
            if isinstance(annotation, Meta):
                return getattr(annotation, name)
    raise TypeError(f"{kind} has no {name}")
