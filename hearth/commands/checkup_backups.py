"""The findings of `hearth doctor` about backups, from a look at their place."""

import tempfile
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from hearth.commands.backups import with_vault
from hearth.commands.checkup import Finding
from hearth.commands.checkup_files import keeps_versions
from hearth.commands.checkup_server import NoAnswer, consult
from hearth.commands.operator import some
from hearth.config import Config
from hearth.config.backups import Backups
from hearth.core.backup_records import Record
from hearth.server.backup_places import same_disk
from hearth.store.vault.age import require_public_keys
from hearth.store.vault.failures import FAILURES, trouble_of
from hearth.store.vault.places import BucketPlace
from hearth.store.vault.vault import Contents, Vault

DAY_S = 86_400

OLD_S = 1.5 * DAY_S
"""Age at which the newest backup shows that a night was missed."""

_SUBJECT = "backups"
_RUN = "Run `hearth backups run`, which says what is wrong."


def check_backups(config: Config) -> list[Finding]:
    """Check that the place answers, and that it has a recent and a tested backup."""
    settings = config.backups
    if (used := _place_in_use(config)) != settings.place:
        return [_other_settings(used, settings.place)]
    if settings.place is None:
        text = "Hearth makes no backups by itself."
        todo = "Run `hearth backups key FILE`, and do what it prints. See docs/backups.md."
        return [Finding(_SUBJECT, "warning", text, todo, advice="backups")]
    try:
        require_public_keys(settings.public_keys)
        with tempfile.TemporaryDirectory(prefix="hearth-backups-") as work:
            contents, versioned = with_vault(config, Path(work), _inspect)
    except FAILURES as error:
        trouble = trouble_of(error)
        return [Finding(_SUBJECT, "trouble", trouble.text, trouble.remedy)]
    found = judge(settings, contents.records, time.time())
    if versioned:
        found.append(keeps_versions(_SUBJECT, settings.place))
    if faults := contents.faults():
        todo = "Check the disk there. To give up a backup, delete its file backups/NAME.json."
        found.append(Finding(_SUBJECT, "trouble", " ".join(faults), todo))
    if settings.place.startswith("/") and same_disk(Path(settings.place), config.server.data):
        text = f"{settings.place} is on the disk of the data. If this disk fails, both are lost."
        todo = "Name another disk, a bucket or an SFTP server in place in section [backups]."
        found.append(Finding(_SUBJECT, "warning", text, todo))
    return found


async def _inspect(vault: Vault) -> tuple[Contents, bool]:
    """Return the backups of a place, and whether it keeps old versions of objects."""
    contents = await vault.contents()
    return contents, isinstance(vault.place, BucketPlace) and vault.place.bucket.versioned


def _place_in_use(config: Config) -> str | None:
    """Return the place of the running server. If none tells it, return that of the settings."""
    report = None
    with suppress(NoAnswer, OSError):  # The check of the server reports these.
        report = consult(config, "report_health")
    return (report or {}).get("backup_place", config.backups.place)


def _other_settings(used: str | None, named: str | None) -> Finding:
    """Report that the running server has another place than the settings of this command."""
    if used is None:
        text = f"The running server makes no backups, although these settings name {named}."
        todo = "Restart it with these settings: hearth serve --config FILE"
        return Finding(_SUBJECT, "trouble", text, todo)
    text = (
        f"The running server sends its backups to {used}. They were not checked, because the"
        f" settings of this command name {named or 'no place'}."
    )
    todo = "Name the server's settings with --config. If you have changed them, restart Hearth."
    return Finding(_SUBJECT, "warning", text, todo)


def judge(settings: Backups, records: Sequence[Record], wall: float) -> list[Finding]:
    """Judge the age of the newest backup and of the newest test."""
    if not records:
        return [Finding(_SUBJECT, "trouble", f"{settings.place} has no backup yet.", _RUN)]
    newest = records[-1]
    text = f"{settings.place} has {some(len(records), 'backup')}. The newest is {newest.name}"
    if (age_s := wall - newest.made_at.timestamp()) > OLD_S:
        text += f", which is {some(round(age_s / DAY_S), 'day')} old."
        found = [Finding(_SUBJECT, "trouble" if settings.at else "warning", text, _RUN)]
    else:
        found = [Finding(_SUBJECT, "ok", f"{text}.")]
    if newest.damaged:
        text = f"Files or messages were damaged on the server before the backup: {newest.damaged}."
        found.append(Finding(_SUBJECT, "warning", text, "`hearth admin check` names them."))
    return [*found, _tests(settings, records, wall)]


def _tests(settings: Backups, records: Sequence[Record], wall: float) -> Finding:
    todo = "Run: hearth backups test"
    last = next((each for each in reversed(records) if each.tested_at is not None), None)
    if last is None:
        return Finding(_SUBJECT, "warning", "No backup was restored for a test yet.", todo)
    if last.faults:
        text = f"The test restore of {last.name} failed. {' '.join(last.faults)}"
        return Finding(_SUBJECT, "trouble", text, f"Remove the cause. {todo}")
    if 0 < settings.test_days < (wall - last.made_at.timestamp() - OLD_S) / DAY_S:
        return Finding(_SUBJECT, "warning", f"No backup since {last.name} was tested.", todo)
    return Finding(_SUBJECT, "ok", f"{last.name} was restored for a test, without a fault.")
