"""Reads the exemptions of the `NO_PROXY` variable."""

import ipaddress
import re
import urllib.request

from yarl import URL

from hearth.util.hosts import is_in_domain, parse_ip


def read_exemptions() -> list[str]:
    """Return the entries of `NO_PROXY` or `no_proxy`."""
    return urllib.request.getproxies().get("no", "").replace(",", " ").split()


def is_exempt(target: URL, exemption: str) -> bool:
    """Return whether an entry covers a URL: `*`, a domain, an address or a network."""
    name = exemption.lower()
    if match := re.fullmatch(r"(\[.*\]|[^:]*):(\d+)", name):
        if int(match[2]) != target.port:
            return False
        name = match[1]
    if name == "*":
        return True
    if (address := parse_ip(target.raw_host or "")) is None:
        return is_in_domain((target.raw_host or "").rstrip("."), name.strip("*."))
    try:
        return address in ipaddress.ip_network(name.strip("[]"), strict=False)
    except ValueError:
        return False
