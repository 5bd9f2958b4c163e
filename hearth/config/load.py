"""Reads the settings from a TOML file, the environment and the command line."""

import os
import re
import tomllib
from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, cast

import msgspec

from hearth.config import derived
from hearth.config.convert import convert_value
from hearth.config.derived import ConfigValues
from hearth.config.names import is_meant_as_setting, suggest_section, suggest_setting
from hearth.config.normalize import (
    Warn,
    canonical_origin,
    expand_destination,
    expand_path,
    has_type,
    ignore_warning,
)
from hearth.config.refusals import explain_refusal, explain_toml_error
from hearth.config.sections import SECTIONS, Config, SsoConfig
from hearth.config.values import (
    PROVIDER_ID_PATTERN,
    BackupUrl,
)
from hearth.core.text.decoding import decode_text
from hearth.util.typed_input import strip_quotes
from hearth.util.urls import strip_credentials

_NEVER_EMPTY = re.compile(
    r"HEARTH_(SERVER_(EXPECT_)?DATA|STORAGE_(METADATA|MESSAGES|FILES)|CLUSTER_ADDRESS"
    r"|TLS_(CERTIFICATE|KEY))",
    re.IGNORECASE,
)
"""With the defaults of these, a server would start without its data or its encryption."""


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
    warn: Warn = ignore_warning,
) -> ConfigValues:
    """Like `load`, but return only the settings that are set, and report doubts to `warn`."""
    values: ConfigValues = {section: {} for section in SECTIONS}
    tables = {} if file is None else _read_toml(file)
    environ = os.environ if environ is None else environ
    variables = _read_variables(environ, warn)
    values["sso"] = _read_sso_providers(str(file), tables.pop("sso", {}), variables, warn)
    validate = partial(_validate, environ=environ, warn=warn)
    if file is not None:
        for section, table in tables.items():
            if section not in SECTIONS:
                for parent, kind in SECTIONS.items():
                    if not isinstance(table, dict) and section in kind.__struct_fields__:
                        raise ConfigError(f"{file}: {section} belongs in the [{parent}] section.")
                if not isinstance(table, dict | list) and (near := suggest_setting("", section)):
                    raise ConfigError(f"{file}: unknown setting {section}. Did you mean {near}?")
                hint = f" Did you mean [{near}]?" if (near := suggest_section(section)) else ""
                raise ConfigError(f"{file}: there is no section [{section}].{hint}")
            if not isinstance(table, dict):
                raise ConfigError(f"{file}: {section} must be a section, [{section}].")
            for key, value in cast(dict[str, Any], table).items():
                value = values[section][key] = validate(str(file), section, key, value, strict=True)
                if isinstance(value, Path) and _is_only_beside(file, value):
                    warn(
                        f"{file}: {section}.{key} is relative to the working directory, so it means"
                        f" {value.absolute()}. Did you mean {file.absolute().parent / value}?"
                    )
    for name, text in variables.items():
        section, key = _split_variable(name)
        if section != "sso":
            value = validate(name, section, key, text, strict=False)
            if value == () and values[section].get(key, getattr(SECTIONS[section](), key)):
                warn(f"{name} is empty, which clears {section}.{key}. Unset it to keep that list.")
            elif value == () and (section, key) != ("tls", "redirect"):  # Its default is derived.
                # A panel's blank field must not override the setup page or lock the console.
                continue
            values[section][key] = value
    for path, text in (given or {}).items():
        section, _, key = path.partition(".")
        values[section][key] = validate("command line", section, key, text, strict=False)
    if url := values["http"].get("public_url"):
        has_redirect_uris = bool(values["sso"] or values["imports"].get("discord_client_id"))
        values["http"]["public_url"] = _clean_public_url(url, warn, keep_spelling=has_redirect_uris)
    return values


def _split_variable(name: str) -> tuple[str, str]:
    section, _, key = name.removeprefix("HEARTH_").lower().partition("_")
    return section, key


def _read_variables(environ: Mapping[str, str], warn: Warn) -> dict[str, str]:
    """Return the variables that set something, and warn about those that only seem to."""
    variables: dict[str, str] = {}
    for name, text in sorted(environ.items()):
        if not is_meant_as_setting(name, text):
            continue
        section, key = _split_variable(name)
        if not key or section not in (*SECTIONS, "sso"):
            near = suggest_setting("", name.partition("_")[2])
            hint = f" Did you mean {env_var_name(*near.split('.'))}?" if near else ""
            warn(f"{name} is not a setting, and is ignored.{hint}")
        elif _is_unset(name, text):
            warn(f"{name} is empty, and is ignored.")
        else:
            variables[name] = text
    return variables


def _is_unset(name: str, text: str) -> bool:
    """Return whether a variable is empty, as Compose passes an unset one, and cannot mean that."""
    if strip_quotes(text) or _NEVER_EMPTY.fullmatch(name):
        return False
    section, key = _split_variable(name)
    if section == "sso":
        return not text
    if (section, key) == ("http", "listen"):
        return True
    with suppress(ConfigError):
        _validate(name, section, key, text, strict=False)
        return False
    return True


def _is_only_beside(file: Path, path: Path) -> bool:
    return not os.path.exists(path) and os.path.exists(file.parent / path)


def _clean_public_url(typed: str, warn: Warn, *, keep_spelling: bool) -> str:
    """Return the origin for links. Login providers compare redirect URIs letter by letter."""
    url = strip_credentials(typed)
    if url != typed:
        warn("http.public_url is used without its credentials, because all users can see it.")
    canonical = canonical_origin(url)
    if keep_spelling and canonical != url:
        warn(f"Browsers write http.public_url as {canonical}. Use that, also in redirect URIs.")
        return url
    return canonical


def apply_setup_choice(values: ConfigValues, *, skip_damaged: bool = False) -> ConfigValues:
    """Merge in the values that the setup page has stored. Raises ConfigError."""
    file = derived.get_data_dir(values) / derived.SETUP_CHOICE_FILE
    if not derived.uses_setup_choice(values) or not os.path.exists(file):
        return values
    if not _is_damaged(file):
        derived.merge_setup_choice(values, read_values(file, {}))
    elif not skip_damaged:
        raise ConfigError(f"{file} is damaged. Correct it, or run `hearth admin repair`.")
    return values


def _is_damaged(file: Path) -> bool:
    try:
        _read_toml(file)
    except ConfigError:
        return os.access(file, os.R_OK)
    return False


def build_config(values: ConfigValues) -> Config:
    """Apply the defaults. Raises ConfigError if the values conflict."""
    if values["http"].get("listen") == ():
        raise ConfigError("http.listen must contain at least one address.")
    for section, *keys in (("tls", "certificate", "key"), ("mail", "server", "sender")):
        if len(missing := [key for key in keys if not values[section].get(key)]) == 1:
            raise ConfigError(
                f"{section}.{keys[0]} and {section}.{keys[1]} must be set together. Add"
                f" {section}.{missing[0]}."
            )
    if values["voice"].get("turn") and not values["voice"].get("turn_secret"):
        raise ConfigError("voice.turn requires voice.turn_secret.")
    if values["registration"].get("sso_only") and not values["sso"]:
        raise ConfigError("registration.sso_only requires a provider, such as [sso.club].")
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
    derived.derive_mail_tls(values["mail"])
    sections = {name: kind(**values[name]) for name, kind in SECTIONS.items()}
    return Config(**sections, sso=values["sso"])  # pyright: ignore[reportArgumentType]


def _read_sso_providers(
    file: str, tables: object, environ: Mapping[str, str], warn: Warn
) -> dict[str, SsoConfig]:
    """Return the sections `[sso.ID]` of a file, and of the variables `HEARTH_SSO_ID_KEY`."""
    try:
        sections = msgspec.convert(tables, dict[str, dict[str, Any]])
    except msgspec.ValidationError:
        items = cast(dict[str, Any], tables).items() if isinstance(tables, dict) else ()
        name = next((f"sso.{key}" for key, value in items if not isinstance(value, dict)), "sso")
        raise ConfigError(
            f"{file}: {name} is not a provider's section. Each provider needs a section with an"
            " ID, such as [sso.club]."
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
                f"{source}: a provider ID must be up to 32 lowercase letters and digits,"
                f" not {id!r}."
            )
        values.setdefault(id, {})[key] = _validate(
            source, f"sso.{id}", key, value, strict=source == file, warn=warn
        )
    issuers: dict[str, str] = {}
    for id, table in values.items():
        if missing := [f"sso.{id}.{key}" for key in ("issuer", "client_id") if key not in table]:
            raise ConfigError(
                f"sso.{id}.issuer and sso.{id}.client_id are both required. Add"
                f" {' and '.join(missing)}."
            )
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
    except IsADirectoryError:
        raise ConfigError(
            f"{file} cannot be read: Is a directory. Docker creates one if a mounted file is"
            " missing on the host. Name a file instead."
        ) from None
    except OSError as error:
        raise ConfigError(f"{file} cannot be read: {error.strerror}.") from None
    try:
        text = decode_text(data, "strict")
    except UnicodeDecodeError as error:
        line = error.object.count(b"\n", 0, error.start) + 1
        raise ConfigError(f"{file} is not UTF-8 text (line {line}). Save it as UTF-8.") from None
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        raise ConfigError(f"{file} is not valid TOML: {explain_toml_error(text, error)}") from None


def _validate(
    source: str,
    section: str,
    key: str,
    value: Any,
    *,
    strict: bool,
    environ: Mapping[str, str] = os.environ,
    warn: Warn = ignore_warning,
) -> Any:
    """Return `value` as the type of its key. Without `strict`, text can stand for a number."""
    family = section.partition(".")[0]
    struct = SsoConfig if family == "sso" else SECTIONS[section]
    known = {known.name: known for known in msgspec.structs.fields(struct)}
    if key not in known:
        hint = f" Did you mean {near}?" if (near := suggest_setting(section, key)) else ""
        if family == "sso" and not strict and key.partition("_")[2] in known:
            hint += " A provider ID cannot contain underscores."
        raise ConfigError(f"{source}: unknown setting {section}.{key}.{hint}")
    kind = known[key].type

    def report(doubt: str) -> None:
        warn(f"{source}: {section}.{key} {doubt}")

    # Not in `convert_value`, because the console must not reveal the environment.
    if isinstance(value, str) and "\0" not in value and has_type(kind, Path, BackupUrl):
        expand = expand_path if has_type(kind, Path) else expand_destination
        value = expand(value, environ, report)
    try:
        return convert_value(kind, value, strict=strict, warn=report)
    except msgspec.ValidationError:
        name, secret = f"{section}.{key}", (family, key) in {*SECRET_SETTINGS, ("backups", "place")}
        explanation = explain_refusal(name, kind, value, strict=strict, secret=secret)
        if _NEVER_EMPTY.fullmatch(source) and not strip_quotes(value):
            explanation += " Give the variable a value, or remove it."
        raise ConfigError(f"{source}: {name} must be {explanation}") from None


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
