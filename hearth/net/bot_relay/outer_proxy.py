"""The operator's own proxy: its environment variables, and connections through SOCKS5."""

import asyncio
import socket
import urllib.request
from contextlib import suppress

from python_socks import ProxyError, ProxyType
from python_socks.async_.asyncio import Proxy
from yarl import URL

from hearth.util.hosts import loopback_address
from hearth.util.no_proxy import is_exempt, read_exemptions

SOCKS_SCHEMES = "socks", "socks5", "socks5h"
SOCKS_PORT = 1080


class ProxySettingError(ValueError):
    """A proxy variable that the relay can't follow. The message omits its value, a secret."""


def find_outer_proxy(target: URL) -> URL | None:
    """Return the proxy that the operator's environment sets for a URL."""
    settings = urllib.request.getproxies()
    key = target.scheme if target.scheme in settings else "all"
    value = settings.get(key, "").strip()
    if (
        not value
        or loopback_address(target.raw_host or "")
        or any(is_exempt(target, exemption) for exemption in read_exemptions())
    ):
        return None
    with suppress(ValueError):
        proxy = URL(value if "://" in value else f"http://{value}")
        if proxy.scheme in ("http", "https", *SOCKS_SCHEMES) and proxy.host:
            return proxy
    raise ProxySettingError(
        f"The relay cannot use the proxy in {key.upper()}_PROXY or {key}_proxy. Set an http://,"
        " https:// or socks5:// URL, and percent-encode special characters in its password."
    )


class _Credential(str):
    """A username or password that python-socks sends even if it is empty or isn't ASCII."""

    def __bool__(self) -> bool:
        return True

    def __len__(self) -> int:
        return len(self.encode())

    def encode(self, encoding: str = "utf-8", errors: str = "strict") -> bytes:
        return super().encode("utf-8", errors)


async def connect_socks(proxy: URL, target: URL) -> socket.socket:
    """Return a socket to `target` through a SOCKS5 proxy, which resolves the hostname."""
    loop = asyncio.get_running_loop()
    port = proxy.port or SOCKS_PORT
    username = _Credential(proxy.user) if proxy.user else None
    password = _Credential(proxy.password or "")
    failure = OSError("the SOCKS proxy has no address")
    # The library would try only one address, but "localhost" often has two.
    for *_, address in await loop.getaddrinfo(proxy.host, port, type=socket.SOCK_STREAM):
        client = Proxy(ProxyType.SOCKS5, str(address[0]), port, username, password, rdns=True)
        try:
            return await client.connect(target.raw_host or "", target.port or 0)
        except OSError as error:
            failure = error
        except ProxyError as error:
            failure = OSError(0, f"the SOCKS handshake failed ({error})")
        except ValueError:
            failure = OSError(0, "the hostname, username or password is too long for SOCKS")
    raise failure
