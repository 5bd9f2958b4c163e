"""The settings of Hearth: `sections` defines them, `load` reads them, `docs` describes them."""

from hearth.config.load import ConfigError, load, variable
from hearth.config.reach import Tls
from hearth.config.sections import (
    SECTIONS,
    Config,
    Http,
    Limits,
    Log,
    Media,
    Metrics,
    Registration,
    Server,
    Storage,
    Voice,
)
from hearth.config.values import Ip, Network

__all__ = [
    "SECTIONS",
    "Config",
    "ConfigError",
    "Http",
    "Ip",
    "Limits",
    "Log",
    "Media",
    "Metrics",
    "Network",
    "Registration",
    "Server",
    "Storage",
    "Tls",
    "Voice",
    "load",
    "variable",
]
