"""Adapts defaults and advice to a container: its variables, published ports and mounts."""

import re

from hearth.config.derived import ConfigValues, is_network_unconfigured
from hearth.config.load import env_var_name
from hearth.config.sections import SECTIONS, HttpConfig, SetupConfig, SsoConfig
from hearth.util.containers import container_networks, in_image
from hearth.util.hosts import loopback_address

_SETTING = re.compile(r"(?<![\w./'-])(sso\.[a-z0-9]+|[a-z]+)\.([a-z0-9_]+)\b")

_PORT_VARIABLE = re.compile(r"HEARTH_((HTTP|SERVER)_)?PORT\b")


def add_container_advice(message: str) -> str:
    """Add the variables for the settings that a message names."""
    if _PORT_VARIABLE.match(message) and "Did you mean" in message:
        return (
            f"{message} In a container, remove the variable, and publish port 8080 under the number"
            " that you want."
        )
    variables = {
        env_var_name(section, key): f"{section}.{key}"
        for section, key in _SETTING.findall(message)
        if _is_setting(section, key)
    }
    missing = [
        f"{setting} is the variable {name}"
        for name, setting in variables.items()
        if name not in re.findall(r"\w+", message)
    ]
    return f"{message} In a container, {', and '.join(missing)}." if missing else message


def _is_setting(section: str, key: str) -> bool:
    kind = SsoConfig if section.startswith("sso.") else SECTIONS.get(section)
    return kind is not None and key in kind.__struct_fields__


def has_published_ports() -> bool:
    """Return whether this is Hearth's image in its own network, where loopback serves nobody."""
    return in_image() and bool(container_networks())


def apply_image_defaults(values: ConfigValues) -> None:
    """Listen where a published port leads, unless a setting implies another address."""
    http = values["http"]
    setup = SetupConfig(**values["setup"])
    if "listen" in http or values["tls"].get("names") or setup.host:
        return
    proxies = http.get("trusted_proxies", ())
    if proxies and all(loopback_address(proxy.partition("/")[0]) for proxy in proxies):
        return  # The proxy shares this container's network, and nobody may bypass it.
    if has_published_ports():
        http["listen"] = (f"0.0.0.0:{setup.port}",)


def find_loopback_settings(values: ConfigValues) -> list[str]:
    """Return a warning for each socket that a published port cannot reach."""
    # Without network settings, the setup page chooses where to listen.
    default = () if is_network_unconfigured(values) else HttpConfig().listen
    udp = values["voice"].get("udp")
    sockets = {
        "http.listen": values["http"].get("listen", default),
        "voice.udp": [udp] if udp else [],
    }
    return [
        f"{name} is {addresses[0]}, which a published port cannot reach. Use"
        f" 0.0.0.0:{addresses[0].rpartition(':')[2]}, unless a proxy shares this container's"
        " network."
        for name, addresses in sockets.items()
        if addresses
        and all(loopback_address(each.rpartition(":")[0].strip("[]")) for each in addresses)
    ]
