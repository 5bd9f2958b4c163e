"""The options that the relay's commands share."""

import os
import re
import ssl
from pathlib import Path

import click
from yarl import URL

from hearth.core.text.decoding import decode_text
from hearth.net.bot_relay.hosts import PATH_PREFIXES, parse_host
from hearth.net.bot_relay.tokens import BotToken

TOKEN_VARIABLE = "DISCORD_TOKEN"  # noqa: S105 - only its name

MAX_FILE_BYTES = 1 << 20

_CERTIFICATE = re.compile(
    r"-----BEGIN CERTIFICATE-----[\w\s+/=]+-----END CERTIFICATE-----", re.ASCII
)
_FILE = click.Path(exists=True, dir_okay=False, path_type=Path)


def _read(file: Path) -> bytes:
    with file.open("rb") as stream:
        return stream.read(MAX_FILE_BYTES)


def _parse_server(_context: object, _option: object, text: str) -> URL:
    try:
        url = URL(text.strip() if "://" in text else f"https://{text.strip()}")
    except ValueError:
        url = URL()
    if url.scheme not in ("http", "https") or not url.host or url.user or url.password:
        raise click.BadParameter("Expected an address such as https://chat.example.org.")
    if parse_host(url.host) in PATH_PREFIXES:
        raise click.BadParameter("This is Discord's address. Use your Hearth server's.")
    return URL(str(url.origin()))  # Without a default port.


def _read_ca(_context: object, _option: object, file: Path | None) -> bytes:
    if file is None:
        return b""
    data = _read(file)
    pem = "\n".join(_CERTIFICATE.findall(decode_text(data))) or ssl.DER_cert_to_PEM_cert(data)
    try:
        ssl.create_default_context(cadata=pem)
    except ssl.SSLError:
        raise click.BadParameter(f"{file} contains no certificate.") from None
    return pem.encode()


def _read_token(_context: object, _option: object, file: Path | None) -> BotToken | None:
    text = decode_text(_read(file)) if file else os.environ.get(TOKEN_VARIABLE, "")
    try:
        return BotToken(text) if text or file else None
    except ValueError:
        raise click.ClickException(
            f"{file or TOKEN_VARIABLE} must contain only the bot's token."
            " Create one in Settings → Applications."
        ) from None


server_option = click.option(
    "--server",
    required=True,
    metavar="URL",
    callback=_parse_server,
    help="Address of the Hearth server.",
)
server_ca_option = click.option(
    "--server-ca",
    type=_FILE,
    callback=_read_ca,
    help="CA certificate of a server that this system doesn't trust.",
)
token_option = click.option(
    "--token-file",
    "token",
    type=_FILE,
    callback=_read_token,
    help=f"File with the bot's real token. Default: the variable {TOKEN_VARIABLE}.",
)
