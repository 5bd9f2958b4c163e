"""Fills in the settings that follow from `names` in [tls], and those of the setup page."""

from pathlib import Path
from typing import Any

from hearth.config.reach import Tls
from hearth.config.sections import Server
from hearth.edge.addresses import every_address
from hearth.edge.hosts import is_private, origin_of, place_of

Values = dict[str, dict[str, Any]]
"""The settings that somebody has set, by section and key."""

ISSUED = "tls/server.pem"
"""File in the data directory with the certificate for `names`, and its key."""

CHOSEN = "tls/setup.toml"
"""File in the data directory with the settings that the setup page has chosen."""


def data_of(values: Values) -> Path:
    """Return the data directory."""
    return values["server"].get("data", Server().data)


def leaves_reach_open(values: Values) -> bool:
    """Return whether no setting says how people reach the server."""
    return not (
        values["http"].keys() & {"listen", "public_url", "trusted_proxies"}
        or values["tls"].keys() & {"names", "certificate"}
        or values["cluster"].get("address")
    )


def takes_choice(values: Values) -> bool:
    """Return whether the choice of the setup page counts beside these settings."""
    return "listen" not in values["http"] and not values["cluster"].get("address")


def add_choice(values: Values, chosen: Values) -> None:
    """Add the settings of the setup page that `values` lacks."""
    if "certificate" in values["tls"]:
        chosen["tls"] = {}
    if "names" in values["tls"]:
        # They replace the whole choice, which may be a proxy or another issuer.
        return
    for section, table in chosen.items():
        values[section] = table | values[section]


def names_problem(values: Values) -> str | None:
    """Return why Hearth cannot get a certificate for `names`, or None."""
    tls = Tls(**values["tls"])
    if not tls.names:
        return "Section [tls] needs names with redirect." if tls.redirect else None
    if tls.certificate is not None:
        return "Section [tls] has both names and certificate. Remove one of them."
    if values["cluster"].get("address") and tls.is_own:
        return (
            "A cluster has no own authority for private names in section [tls]. Set issuer ="
            ' "acme" with an acme_directory of your network, or set certificate and key.'
        )
    private = [name for name in tls.names if is_private(name)]
    public = [name for name in tls.names if name not in private]
    if tls.issuer == "own" and public:
        return (
            f"The own authority cannot vouch for {public[0]} in section [tls]. Use a private"
            " address, or a name that ends with .local, .lan, .home.arpa or .internal."
        )
    if tls.issuer == "auto" and private and public:
        return (
            f"names in section [tls] has the private {private[0]} and the public {public[0]}. No"
            " authority vouches for both. Remove one of them."
        )
    return None


def derive_from_names(values: Values) -> None:
    """Add the files of the certificate, the addresses and the URL."""
    tls, http = values["tls"], values["http"]
    if not tls.get("names"):
        return
    tls["names"] = tuple(dict.fromkeys(map(str, tls["names"])))
    tls["certificate"] = tls["key"] = data_of(values) / ISSUED
    listen: tuple[str, ...] = http.setdefault("listen", (place_of(every_address(), 443),))
    places = [each.rpartition(":") for each in listen if not each.startswith("unix:")]
    tls.setdefault("redirect", tuple(f"{host}:80" for host, _, port in places if port == "443"))
    ports = [int(port) for _, _, port in places if port.isdecimal()] or [443]
    if port := 443 if 443 in ports else ports[0]:
        http.setdefault("public_url", origin_of("https", tls["names"][0], port))
