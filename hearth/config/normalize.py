"""Rewrites a setting's text, as people type it, into the form that its type requires.

Nothing here rejects a value. Doubts go to `warn`, as a sentence that follows the setting's name and
never quotes a secret.
"""

import os
import re
import tomllib
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from string import Template
from typing import Annotated, Any, Literal, cast, get_args, get_origin

from hearth.config import values
from hearth.util.typed_input import normalize_digits, split_list, strip_quotes
from hearth.util.urls import ENCODING_HINT, encode_password, strip_credentials

Warn = Callable[[str], None]

_ORIGINS = values.Origin, values.PublicEndpoint, values.BucketEndpoint
_DATABASES = values.PostgresUrl, values.CassandraUrl
_URLS = *_ORIGINS, *_DATABASES, values.ValkeyUrl, values.AcmeDirectoryUrl, values.ReleaseUrl
_VERBATIM = (
    *(values.Password, values.Secret, values.BucketSecret, values.ClientSecret),
    *(values.SmtpUser, values.BucketKeyId, values.ClientId, values.ProviderName, values.ServerName),
)
"""Quotes and spaces can be part of these."""

_BOOLEANS = {"yes": "true", "on": "true", "no": "false", "off": "false"}
_VARIABLE = re.compile(r"\$\{?[A-Za-z_]")
_FOLDERS = "/", "sftp://"


def ignore_warning(warning: str) -> None:
    """Discard a warning."""


def has_type(kind: Any, *wanted: Any) -> bool:
    """Return whether a type is one of `wanted`, or is built from one."""
    return (
        kind in wanted
        or get_origin(kind) in wanted
        or any(has_type(part, *wanted) for part in get_args(kind))
    )


def normalize_value(kind: Any, value: Any, warn: Warn) -> Any:
    """Return the likely meaning of a value. The result may still be invalid."""
    if has_type(kind, dict):
        with suppress(tomllib.TOMLDecodeError):
            return tomllib.loads(f"table = {value}")["table"] if isinstance(value, str) else value
    if not has_type(kind, tuple):
        return _normalize_text(kind, value, warn) if isinstance(value, str) else value
    items = cast(list[Any], value) if isinstance(value, list) else [value]
    if not all(isinstance(item, str) for item in items):
        return cast(Any, value)
    item_kind = get_args(get_args(kind)[0] if get_origin(kind) is Annotated else kind)[0]
    return [_normalize_text(item_kind, entry, warn) for item in items for entry in split_list(item)]


def _normalize_text(kind: Any, typed: str, warn: Warn) -> str:
    text = strip_quotes(typed)
    if has_type(kind, *_VERBATIM):
        if text != typed:
            warn("has quotes, spaces or a line break around it. They count as part of the value.")
        elif re.fullmatch(r"\$(\{\w+\}|[A-Z_][A-Z0-9_]+)", text):
            warn("looks like a variable, but is used literally.")
        return typed
    if has_type(kind, Path) or (has_type(kind, values.BackupUrl) and typed.startswith(_FOLDERS)):
        return typed if has_type(kind, Path) else typed.rstrip("\r\n")
    if has_type(kind, bool):
        return _BOOLEANS.get(text.lower(), text)
    if has_type(kind, int, float):
        text = re.sub(r"(?<=\d)[\s_](?=\d{3}(?!\d))", "", normalize_digits(text)).lower()
        if re.fullmatch(r"[1-9]\d{0,2}\.000", text):
            warn(f"is read as {text[:-4]}. Write thousands without a separator.")
        return text
    if has_type(kind, Literal):
        return text.lower()
    if has_type(kind, values.FileType):
        return re.sub(r"^\*\.", ".", text.lower())
    if has_type(kind, values.TimeOfDay):
        return re.sub(r"^(?=\d:)", "0", normalize_digits(text))
    if has_type(kind, values.Domain, values.Host, values.PrivateHost):
        text = re.sub(r"(?i)^https?://|\.?/?$", "", text)
        # A domain includes its subdomains.
        return re.sub(r"^\*?\.", "", text) if kind == values.Domain else _encode_host(text)
    if has_type(kind, values.MediaAddress):
        return _normalize_media_address(text)
    if has_type(kind, values.OutboundHost) and "*" in text:
        warn("has a wildcard, which matches no host. List each host.")
    if has_type(kind, values.BucketEndpoint):
        urls = split_list(strip_credentials(encode_password(text)))  # Requests are signed instead.
        return ",".join(_normalize_url(kind, url, warn) for url in urls)
    if has_type(kind, *_URLS):
        return _normalize_url(kind, text, warn)
    return text.removesuffix("/") if text.startswith("s3://") else text


def _normalize_url(kind: Any, text: str, warn: Warn) -> str:
    url = encode_password(re.sub(r"^\w+://", lambda scheme: scheme[0].lower(), text))
    if has_type(kind, *_ORIGINS):
        url = url.removesuffix("/")
    if has_type(kind, *_DATABASES) and re.match(r"\w+://[^/]*/[^?]*@", url):
        warn(f"has an @ after its host. {ENCODING_HINT}")
    if has_type(kind, values.Origin, values.AcmeDirectoryUrl) and "@" in url:
        from yarl import URL

        try:
            parsed = URL(url)
            f"{parsed.user}:{parsed.password}".encode("latin-1")  # As in basic authentication.
        except ValueError:
            warn("is used without its credentials. Check the URL, and use only Latin-1 characters.")
            return strip_credentials(url)  # aiohttp's errors would quote them.
    return url


def _normalize_media_address(typed: str) -> str:
    text = normalize_digits(typed)
    # The port of a pasted URL is the web server's, or its proxy's.
    if url := re.fullmatch(r"(?i)https?://(\[[^]]*\]|[^:/?#@]*)(:\d+)?([/?#].*)?", text):
        text = url[1]
    host, colon, rest = re.sub(r"(?i)^udp://|/(udp)?$", "", text).partition(":")
    return _encode_host(host) + colon + rest


def _encode_host(name: str) -> str:
    """Return an international domain in its ASCII form."""
    return name if name.isascii() else canonical_origin(f"http://{name}").removeprefix("http://")


def canonical_origin(origin: str) -> str:
    """Return an origin as browsers write it: in lowercase ASCII, and without a default port."""
    if not origin.isascii():
        from yarl import URL

        with suppress(ValueError):
            origin = str(URL(origin))
    return origin.lower().removesuffix(":443" if origin.startswith("https:") else ":80")


def expand_path(typed: str, environ: Mapping[str, str], warn: Warn) -> str:
    """Expand `~` and variables as a shell does, unless the path exists as it is written."""
    # An empty variable would turn $BASE/data into /data.
    variables = {name: value for name, value in environ.items() if value}
    path = Template(os.path.expanduser(strip_quotes(typed))).safe_substitute(variables)
    if path != typed and os.path.lexists(typed):
        warn(f"is used literally, because {os.path.abspath(typed)!r} exists. Did you mean {path}?")
        return typed
    if path.startswith("~") or _VARIABLE.search(path):
        warn("names an unknown user or an unset variable. That part is used literally.")
    return path or typed


def expand_destination(typed: str, environ: Mapping[str, str], warn: Warn) -> str:
    """Expand a backup destination. An absolute path stays, because its disk may be unmounted."""
    if strip_quotes(typed).startswith(("~", "$")):
        return expand_path(typed, environ, warn)
    if typed.startswith(_FOLDERS) and (_VARIABLE.search(typed) or typed.endswith(" ")):
        warn("has a variable or a trailing space, which is used literally.")
    return typed
