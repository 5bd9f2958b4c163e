"""Doctor checks for updates, pending migrations and rollback options."""

import asyncio

from hearth import __version__
from hearth.commands.doctor.findings import Finding
from hearth.commands.formatting import format_time
from hearth.config import Config
from hearth.core.operator.versions import version_key
from hearth.core.ports.errors import StorageError, StorageOpenError
from hearth.net.outbound.releases import ReleaseFetchError, fetch_latest_version
from hearth.server.upgrades.installation import get_executable, upgrade_instructions
from hearth.server.upgrades.migration import preflight_upgrade
from hearth.server.upgrades.releases import format_update_notice, get_release_route
from hearth.server.upgrades.snapshot_expiry import DAY_S
from hearth.store.upgrades import snapshot
from hearth.store.upgrades.executable import Executable
from hearth.store.upgrades.metadata import StoredMetadata, known_schema

_SUBJECT = "versions"


def check_versions(config: Config) -> list[Finding]:
    """Check that this version can open the data, and whether an update is available."""
    return [_check_release(config), *_check_data(config), *_check_leftovers(config)]


def _check_release(config: Config) -> Finding:
    url = config.updates.url
    if url is None:
        text = (
            f"This is Hearth {__version__}. Update checks are off, because updates.url is not set."
        )
        return Finding(_SUBJECT, "ok", text)
    try:
        newest = asyncio.run(fetch_latest_version(url, get_release_route(config)))
    except ReleaseFetchError as error:
        return Finding(_SUBJECT, "warning", str(error), "Open the URL, and correct the setting.")
    if version_key(newest) > version_key(__version__):
        return Finding(_SUBJECT, "warning", format_update_notice(newest), upgrade_instructions())
    return Finding(_SUBJECT, "ok", f"This is Hearth {__version__}, and there is no newer release.")


def _check_data(config: Config) -> list[Finding]:
    data = config.server.data
    if (data / snapshot.ROLLBACK_DIR).exists():
        text = "A rollback was interrupted, so the server cannot start."
        return [Finding(_SUBJECT, "trouble", text, "Complete it with: hearth rollback")]
    try:
        schema = StoredMetadata(data, config.storage.metadata).schema()
        preflight_upgrade(config)
    except StorageError as error:
        return [Finding(_SUBJECT, "trouble", str(error), "Do this before you restart Hearth.")]
    except (StorageOpenError, OSError) as error:
        text = f"The version of the data is unknown. {error}"
        return [Finding(_SUBJECT, "warning", text, "Fix the problem, and run the command again.")]
    if not schema <= known_schema():
        text = "A newer version has changed the data, so this one cannot open it."
        remedy = "Start the newer version, or run `hearth rollback`."
        return [Finding(_SUBJECT, "trouble", text, remedy)]
    if schema and schema != known_schema():
        text = "The data is from an earlier version. The next start migrates it."
        if config.updates.snapshot:
            return [Finding(_SUBJECT, "ok", f"{text} A snapshot is taken first.")]
        remedy = "Run `hearth admin backup` with the earlier version first."
        return [Finding(_SUBJECT, "warning", f"{text} No snapshot will be taken.", remedy)]
    previous = None if (path := get_executable()) is None else Executable(path).previous()
    if previous is not None and schema <= previous.schema:
        text = f"`hearth rollback` can return to version {previous.version}, and keeps all data."
        return [Finding(_SUBJECT, "ok", text)]
    upgrade = snapshot.read_last_upgrade(data)
    if upgrade is None or upgrade.after != schema:
        return []
    if obstacle := snapshot.find_rollback_obstacle(data, upgrade):
        return [Finding(_SUBJECT, "ok", obstacle)]
    end = format_time(upgrade.wall + config.updates.snapshot_days * DAY_S)
    text = (
        f"`hearth rollback` can return to the data as of {format_time(upgrade.wall)}, until {end}."
    )
    return [Finding(_SUBJECT, "ok", text)]


def _check_leftovers(config: Config) -> list[Finding]:
    return [
        Finding(
            _SUBJECT,
            "warning",
            f"{path} contains data from before a rollback, including content that users have since"
            " deleted.",
            "Delete this folder when you no longer need it.",
        )
        for path in sorted(
            (config.server.data / snapshot.UPGRADES_DIR).glob(f"{snapshot.ROLLED_BACK_PREFIX}*")
        )
    ]
