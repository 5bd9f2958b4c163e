"""Derives settings from `tls.names`, from `mail.port` and from the setup page's choice."""

from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from hearth.config.container_proxy import list_proxy_ranges
from hearth.config.sections import Config, ServerConfig, TlsConfig
from hearth.util.addresses import LOOPBACK, wildcard_host
from hearth.util.containers import container_networks
from hearth.util.hosts import format_host_port, format_origin, is_private

ConfigValues = dict[str, dict[str, Any]]
"""Explicitly set values, by section and key."""

ISSUED_CERT_FILE = "tls/server.pem"
"""File in the data directory with the certificate for `names`, and its key."""

SETUP_CHOICE_FILE = "tls/setup.toml"
"""File in the data directory with the settings that the setup page has chosen."""

IMPLICIT_TLS_MAIL_PORTS = (465, 2465)
"""The port of RFC 8314, and the alternative that Amazon SES and Resend offer."""


def get_data_dir(values: ConfigValues) -> Path:
    """Return the data directory."""
    return values["server"].get("data", ServerConfig().data)


def is_network_unconfigured(values: ConfigValues) -> bool:
    """Return whether no setting says how users reach the server."""
    return not (
        values["http"].keys() & {"listen", "public_url", "trusted_proxies"}
        or values["tls"].keys() & {"names", "certificate"}
        or values["cluster"].get("address")
    )


def uses_setup_choice(values: ConfigValues) -> bool:
    """Return whether the setup page's choice applies alongside these values."""
    return "listen" not in values["http"] and not values["cluster"].get("address")


def merge_setup_choice(values: ConfigValues, chosen: ConfigValues) -> None:
    """Add the settings of the setup page that `values` lacks."""
    if "certificate" in values["tls"]:
        chosen["tls"] = {}
    if "names" in values["tls"]:
        # They replace the choice, which may be a proxy or another issuer.
        chosen = _keep_shared_port(chosen, values["tls"]["names"])
    if not values["setup"].get("host") and (networks := container_networks()):
        setup = chosen.get("setup", {}) | values["setup"]
        _adapt_to_container(chosen, list_proxy_ranges(setup.get("proxy_network"), networks))
    host, tls = urlsplit(values["http"].get("public_url") or "").hostname, chosen.get("tls", {})
    if host and tls.get("issuer") == "own" and is_private(host):
        # One setting is enough to move a server within its home network.
        tls["names"] = (host, *tls.get("names", ()))
    for section, table in chosen.items():
        values[section] = table | values[section]


def _keep_shared_port(chosen: ConfigValues, names: tuple[str, ...]) -> ConfigValues:
    """Return the part of a choice that outlasts its names: a container's only published port."""
    http, redirect = chosen.get("http", {}), chosen.get("tls", {}).get("redirect", ())
    if not names or not any(address in redirect for address in http.get("listen", ())):
        return {}
    port = urlsplit(str(http.get("public_url", ""))).port if is_private(names[0]) else None
    return {
        "http": http | {"public_url": format_origin("https", names[0], port or 443)},
        "tls": {"redirect": redirect},
        "voice": chosen.get("voice", {}),
    }


def _adapt_to_container(chosen: ConfigValues, proxies: list[str]) -> None:
    """Extend loopback to the container's host, because a published port never reaches loopback.

    This happens at every start: subnets change, and backups move in and out of containers.
    """
    http, tls = chosen.get("http", {}), chosen.get("tls", {})
    for table, key in ((http, "listen"), (tls, "redirect")):
        if key in table:
            table[key] = tuple(entry.replace(f"{LOOPBACK}:", "0.0.0.0:") for entry in table[key])
    if LOOPBACK in http.get("trusted_proxies", ()):
        http["trusted_proxies"] = (*http["trusted_proxies"], *proxies)


def get_shared_addresses(config: Config) -> set[str]:
    """Return the addresses that take both HTTPS and plain HTTP."""
    both = set[str](config.tls.redirect).intersection(config.http.listen)
    return {address for address in both if not address.endswith(":0")}


def check_tls_names(values: ConfigValues) -> str | None:
    """Return why Hearth cannot get a certificate for `names`, or None."""
    tls = TlsConfig(**values["tls"])
    if not tls.names:
        return "tls.redirect requires tls.names." if tls.redirect else None
    if tls.certificate is not None:
        return "tls.names and tls.certificate are both set. Remove one of them."
    if values["cluster"].get("address") and tls.uses_local_ca:
        return (
            'A cluster has no local CA for the private names in tls.names. Set tls.issuer = "acme"'
            " with a tls.acme_directory on your network, or set tls.certificate and tls.key."
        )
    private = [name for name in tls.names if is_private(name)]
    public = [name for name in tls.names if name not in private]
    if tls.issuer == "own" and public:
        return (
            f"The local CA cannot issue a certificate for {public[0]} in tls.names. Use a private"
            " address, or a name that ends with .local, .lan, .home.arpa or .internal."
        )
    if tls.issuer == "auto" and private and public:
        return (
            f"tls.names mixes the private name {private[0]} with the public name {public[0]}. No"
            " CA issues a certificate for both. Remove one of them."
        )
    return None


def derive_from_names(values: ConfigValues) -> None:
    """Add the certificate paths, the listen addresses and the public URL."""
    tls, http = values["tls"], values["http"]
    if not tls.get("names"):
        return
    tls["names"] = tuple(dict.fromkeys(map(str, tls["names"])))
    tls["certificate"] = tls["key"] = get_data_dir(values) / ISSUED_CERT_FILE
    listen: tuple[str, ...] = http.setdefault("listen", (format_host_port(wildcard_host(), 443),))
    addresses = [address.rpartition(":") for address in listen if not address.startswith("unix:")]
    tls.setdefault("redirect", tuple(f"{host}:80" for host, _, port in addresses if port == "443"))
    ports = [int(port) for _, _, port in addresses if port.isdecimal()] or [443]
    if port := 443 if 443 in ports else ports[0]:
        http.setdefault("public_url", format_origin("https", tls["names"][0], port))


def derive_mail_tls(mail: dict[str, Any]) -> None:
    """Add the encryption that the port implies, unless one is set."""
    if mail.get("port") in IMPLICIT_TLS_MAIL_PORTS:
        mail.setdefault("tls", "tls")
