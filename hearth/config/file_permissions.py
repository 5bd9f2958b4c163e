"""Finds files with secrets that every local user can read, or that the server cannot."""

import os
import pwd
import stat
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from shlex import quote

from hearth.config.load import SECRET_SETTINGS, ConfigError, read_values
from hearth.config.sections import Config
from hearth.config.stored_settings import get_setting

KEY_FILES = "tls.key", "push.fcm_account", "backups.sftp_key"
"""Settings that name a file with a secret."""

_NOBODY_UID = 65_534
"""The apparent owner of a directory that systemd mounts with an ID mapping."""


def find_permission_problems(config: Config) -> Iterator[tuple[str, str]]:
    """Yield what is wrong with each file, and how to fix it."""
    files: list[Path | None] = [get_setting(config, name) for name in KEY_FILES]
    if config.source.file is not None and _has_secrets(config.source.file):
        files.append(config.source.file)
    for file in filter(None, (*files, config.server.data / "key")):
        with suppress(OSError):  # The code that uses a file reports that it is missing.
            name = quote(str(file))
            remedy = (
                "Let only Hearth's user or group read it. For the systemd service:"
                f" chgrp hearth {name} && chmod 640 {name}"
            )
            if file.stat().st_mode & stat.S_IROTH:
                yield f"{file} contains secrets, and is readable by every local user.", remedy
            elif _is_unreadable_by(config.server.data.stat().st_uid, file):
                yield f"{file} is not readable by the owner of the data directory.", remedy


def _has_secrets(file: Path) -> bool:
    try:
        values = read_values(file, {}) if file.is_file() else {}
    except ConfigError:
        return False
    for section, key in SECRET_SETTINGS:
        value = values.get(section, {}).get(key)
        is_url = isinstance(value, str) and "://" in value
        if isinstance(value, str) and (not is_url or "@" in value or "?" in value):
            return True
    return any(provider.client_secret for provider in values.get("sso", {}).values())


def _is_unreadable_by(uid: int, file: Path) -> bool:
    """Return whether a file's mode shuts another user out. Root's own checks would not notice."""
    status = file.stat()
    if uid in (0, _NOBODY_UID, os.geteuid(), status.st_uid):
        return False
    if not status.st_mode & stat.S_IRGRP:
        return True
    with suppress(KeyError):
        user = pwd.getpwuid(uid)
        in_group = status.st_gid in os.getgrouplist(user.pw_name, user.pw_gid)
        return not in_group and "system.posix_acl_access" not in os.listxattr(file)
    return False
