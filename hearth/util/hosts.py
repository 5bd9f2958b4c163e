"""Classifies hosts: name or IP address, private or public."""

from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network

PRIVATE_NETWORKS = tuple(
    ip_network(each)
    for each in (
        "10.0.0.0/8",
        "172.16.0.0/12",
        "192.168.0.0/16",
        "100.64.0.0/10",  # Many VPNs use these addresses.
        "127.0.0.0/8",
        "fc00::/7",
        "::1/128",
    )
)

PRIVATE_DOMAINS = ("local", "lan", "home", "home.arpa", "internal", "localhost")
"""Suffixes that don't exist in public DNS."""

_RESERVED_DOMAINS = ("test", "invalid", "example", "example.com", "example.net", "example.org")


def parse_ip(host: str) -> IPv4Address | IPv6Address | None:
    """Parse a host as an IP address, or return None."""
    try:
        return None if "%" in host else ip_address(host)
    except ValueError:
        return None


def is_hostname(host: str) -> bool:
    """Return whether a string is a valid ASCII hostname."""
    return has_labels(host) and not host.rpartition(".")[2].isdecimal()


def has_labels(host: str) -> bool:
    """Return whether a string has hostname syntax. Its last label may be numeric."""
    return len(host) <= 253 and all(
        0 < len(label) < 64 and label.isascii() and label.replace("-", "").isalnum()
        for label in host.split(".")
    )


def normalize_host(text: str) -> str:
    """Normalize a hostname or IP address for use in certificates. Raises ValueError."""
    if (address := parse_ip(text)) is not None:
        return str(address)
    name = text.lower().removesuffix(".")
    # Avoid Python's IDNA codec, which follows older rules than browsers do.
    if not is_hostname(name):
        raise ValueError("no host")
    return name


def is_in_domain(name: str, domain: str) -> bool:
    """Return whether a name is this domain or one of its subdomains."""
    return f".{name}".lower().endswith(f".{domain}".lower())


def is_private(host: str) -> bool:
    """Return whether a name or an address can exist in private networks only."""
    address = parse_ip(host)
    if address is None:
        return any(is_in_domain(host, domain) for domain in PRIVATE_DOMAINS)
    return any(address in network for network in PRIVATE_NETWORKS)


def is_reserved(name: str) -> bool:
    """Return whether a name never leads to a public server (RFC 2606)."""
    return any(is_in_domain(name, domain) for domain in _RESERVED_DOMAINS)


def loopback_address(host: str) -> str | None:
    """Return a loopback host's address, or None for other hosts."""
    address = parse_ip(host)
    if address is None:
        return "127.0.0.1" if is_in_domain(host, "localhost") else None
    return host if address.is_loopback else None


def format_host_port(host: str, port: int) -> str:
    """Return HOST:PORT, with brackets around an IPv6 address."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def split_host_port(address: str) -> tuple[str, int]:
    """Split HOST:PORT, removing the brackets around an IPv6 address."""
    host, _, port = address.rpartition(":")
    return host.removeprefix("[").removesuffix("]"), int(port)


def format_origin(scheme: str, host: str, port: int) -> str:
    """Return a host's URL, omitting the default port."""
    return f"{scheme}://{format_host_port(host, port)}".removesuffix(
        ":443" if scheme == "https" else ":80"
    )
