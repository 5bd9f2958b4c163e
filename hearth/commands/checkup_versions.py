"""The checks of `hearth doctor` for versions: program, data, the way back, and newer releases."""

import asyncio

from hearth import __version__
from hearth.commands.checkup import Finding
from hearth.commands.rollback import moment
from hearth.config import Config
from hearth.core.ports.failures import StorageFull, Unusable
from hearth.core.versions import rank
from hearth.net.outside.releases import NoAnswer, newest_version
from hearth.server.installation import executable, how_to_upgrade
from hearth.server.releases import route_of
from hearth.server.upgrades import DAY_S, available, try_upgrade
from hearth.store.upgrades import snapshot
from hearth.store.upgrades.metadata import StoredMetadata, known_schema
from hearth.store.upgrades.program import Program

_SUBJECT = "versions"


def check_versions(config: Config) -> list[Finding]:
    """Check that this program fits the data, and whether there is a newer one."""
    return [_check_release(config), *_check_data(config), *_check_kept(config)]


def _check_release(config: Config) -> Finding:
    url = config.updates.url
    if url is None:
        text = f"This is Hearth {__version__}. Without url in [updates], it looks for no newer one."
        return Finding(_SUBJECT, "ok", text)
    try:
        newest = asyncio.run(newest_version(url, route_of(config)))
    except NoAnswer as error:
        return Finding(
            _SUBJECT, "warning", str(error), "Open the address, and correct the setting."
        )
    if rank(newest) > rank(__version__):
        return Finding(_SUBJECT, "warning", available(newest), how_to_upgrade())
    return Finding(_SUBJECT, "ok", f"This is Hearth {__version__}, and there is no newer release.")


def _check_data(config: Config) -> list[Finding]:
    data = config.server.data
    if (data / snapshot.ROLLBACK).exists():
        text = "A rollback was interrupted, so no server can start."
        return [Finding(_SUBJECT, "trouble", text, "Complete it with: hearth rollback")]
    try:
        schema = StoredMetadata(data, config.storage.metadata).schema()
        try_upgrade(config)
    except StorageFull as error:
        return [Finding(_SUBJECT, "trouble", str(error), "Do this before you restart Hearth.")]
    except (Unusable, OSError) as error:
        text = f"The version of the data is unknown. {error}"
        return [Finding(_SUBJECT, "warning", text, "Solve this, and run the command again.")]
    if not schema <= known_schema():
        text = "A newer version has changed the data, so this one cannot open them."
        todo = "Start the newer version, or run `hearth rollback`."
        return [Finding(_SUBJECT, "trouble", text, todo)]
    if schema and schema != known_schema():
        text = "The data are from an earlier version. The next start changes their form."
        if config.updates.snapshot:
            return [Finding(_SUBJECT, "ok", f"{text} It makes a snapshot first.")]
        todo = "Run `hearth admin backup` with the earlier version first."
        return [Finding(_SUBJECT, "warning", f"{text} It makes no snapshot.", todo)]
    previous = None if (path := executable()) is None else Program(path).previous()
    if previous is not None and schema <= previous.schema:
        text = f"`hearth rollback` can return to version {previous.version}, and keeps all data."
        return [Finding(_SUBJECT, "ok", text)]
    upgrade = snapshot.last_upgrade(data)
    if upgrade is None or upgrade.after != schema:
        return []
    end = moment(upgrade.wall + config.updates.snapshot_days * DAY_S)
    text = f"`hearth rollback` can return to the data of {moment(upgrade.wall)}, until {end}."
    return [Finding(_SUBJECT, "ok", text)]


def _check_kept(config: Config) -> list[Finding]:
    return [
        Finding(
            _SUBJECT,
            "warning",
            f"{path} has data from before a rollback, also what people have deleted since.",
            "Delete this folder when you no longer need it.",
        )
        for path in sorted((config.server.data / snapshot.FOLDER).glob(f"{snapshot.KEPT}*"))
    ]
