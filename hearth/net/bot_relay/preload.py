"""Sends a Python program's connections for Discord's hosts to the relay.

This runs as `sitecustomize` in the program's own Python, from version 3.7. It patches modules only
when the program imports them, and knows no bot library.
"""

from __future__ import annotations

import importlib
import importlib.util
import json
import os
import sys
from pathlib import Path
from typing import Any

_relay: dict[str, Any] = json.loads(os.environ.get("BOT_RELAY", "{}"))


def _is_relayed(host: object) -> bool:
    name = host.decode("latin-1") if isinstance(host, bytes) else str(host)
    return name.lower().rstrip(".") in _relay["hosts"]


def _patch_socket(socket: Any) -> None:
    original = socket.getaddrinfo

    def getaddrinfo(host: object, port: object, *args: object, **kwargs: object) -> object:
        if _is_relayed(host):
            host, port = "127.0.0.1", _relay["port"]
        return original(host, port, *args, **kwargs)

    socket.getaddrinfo = getaddrinfo


def _patch_ssl(ssl: Any) -> None:
    def patch(original: Any) -> Any:
        def wrap(context: Any, *args: object, **kwargs: object) -> object:
            if _is_relayed(kwargs.get("server_hostname")):
                kwargs["server_hostname"] = _relay["server_name"]
                # Contexts that use certifi ignore SSL_CERT_FILE.
                context.load_verify_locations(cadata=_relay["ca"])
            return original(context, *args, **kwargs)

        return wrap

    ssl.SSLContext.wrap_socket = patch(ssl.SSLContext.wrap_socket)
    ssl.SSLContext.wrap_bio = patch(ssl.SSLContext.wrap_bio)


def _patch_aiohttp(aiohttp: Any) -> None:
    """Cover uvloop and aiodns, which don't call `socket.getaddrinfo`."""
    original = aiohttp.TCPConnector._resolve_host

    async def resolve(self: object, host: str, port: int, *args: object, **kwargs: object) -> Any:
        if not _is_relayed(host):
            return await original(self, host, port, *args, **kwargs)
        addresses = await original(self, "127.0.0.1", _relay["port"], *args, **kwargs)
        return [{**address, "hostname": host} for address in addresses]

    aiohttp.TCPConnector._resolve_host = resolve


_PATCHES = {"socket": _patch_socket, "ssl": _patch_ssl, "aiohttp": _patch_aiohttp}


class _PatchingFinder:
    """An import hook that applies `_PATCHES`."""

    def find_spec(self, name: str, *args: object, **kwargs: object) -> Any:
        if name not in _PATCHES:
            return None
        finders: list[Any] = sys.meta_path[sys.meta_path.index(self) + 1 :]
        specs = (f.find_spec(name, *args, **kwargs) for f in finders if hasattr(f, "find_spec"))
        spec = next((spec for spec in specs if spec is not None), None)
        if spec is not None and hasattr(spec.loader, "exec_module"):
            original = spec.loader.exec_module

            def exec_module(module: Any) -> None:
                original(module)
                if module.__name__ == name:  # A ZIP file has one loader for all modules.
                    _PATCHES[name](module)

            spec.loader.exec_module = exec_module
        return spec


def _run_shadowed_sitecustomize() -> None:
    sys.path.remove(str(Path(__file__).parent))
    own = sys.modules.pop(__name__)
    try:
        if importlib.util.find_spec(__name__) is not None:
            importlib.import_module(__name__)
    finally:
        sys.modules.setdefault(__name__, own)


if __name__ == "sitecustomize":
    if _relay:
        sys.meta_path.insert(0, _PatchingFinder())
        for _name in _PATCHES.keys() & sys.modules.keys():
            _PATCHES[_name](sys.modules[_name])
    _run_shadowed_sitecustomize()
