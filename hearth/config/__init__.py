"""Configuration: `sections` defines it, `load` reads it, and `docs` documents it."""

from hearth.config.load import ConfigError, env_var_name, load
from hearth.config.sections import (
    SECTIONS,
    Config,
    HttpConfig,
    LimitsConfig,
    LogConfig,
    MediaConfig,
    MetricsConfig,
    RegistrationConfig,
    ServerConfig,
    StorageConfig,
    TlsConfig,
    VoiceConfig,
)
from hearth.config.values import Ip, Network

__all__ = [
    "SECTIONS",
    "Config",
    "ConfigError",
    "HttpConfig",
    "Ip",
    "LimitsConfig",
    "LogConfig",
    "MediaConfig",
    "MetricsConfig",
    "Network",
    "RegistrationConfig",
    "ServerConfig",
    "StorageConfig",
    "TlsConfig",
    "VoiceConfig",
    "env_var_name",
    "load",
]
