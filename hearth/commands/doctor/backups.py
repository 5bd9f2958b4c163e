"""Doctor checks for the backup destination and the backups in it."""

import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from hearth.commands.backups import with_repository
from hearth.commands.doctor.files import versioning_warning
from hearth.commands.doctor.findings import Finding
from hearth.commands.doctor.server import ServerQueryError, query_server
from hearth.commands.formatting import pluralize
from hearth.config import Config
from hearth.config.sections import BackupsConfig
from hearth.core.backups.retention import BackupRecord
from hearth.server.backups.destinations import is_same_disk
from hearth.store.backups.age import require_public_keys
from hearth.store.backups.destinations import BucketDestination
from hearth.store.backups.errors import BACKUP_ERRORS, describe_backup_error
from hearth.store.backups.repository import BackupRepository, RepositoryListing
from hearth.util.scratch import scratch_directory

DAY_S = 86_400

GRACE_S = DAY_S / 2
"""A backup counts as missed this long after it was due."""

_SUBJECT = "backups"
_RUN_HINT = "Run `hearth backups run` to see what is wrong."


def check_backups(config: Config) -> list[Finding]:
    """Check that the destination is reachable, and has a recent backup and a tested one."""
    settings = config.backups
    if (active := _get_active_destination(config)) != settings.place:
        return [_report_config_mismatch(active, settings.place)]
    if settings.place is None and settings.external:
        return [Finding(_SUBJECT, "ok", "You have confirmed that other tools back up this server.")]
    if settings.place is None:
        text = "No backup destination is set, so no backup leaves this server's disk."
        remedy = "Run `hearth backups key FILE` and follow its steps. See docs/operate/backups.md."
        return [Finding(_SUBJECT, "warning", text, remedy, advice="backups")]
    try:
        require_public_keys(settings.public_keys)
        with scratch_directory() as work:
            contents, versioned = with_repository(config, work, _inspect)
    except BACKUP_ERRORS as error:
        problem = describe_backup_error(error)
        return [Finding(_SUBJECT, "trouble", problem.text, problem.remedy)]
    findings = evaluate_backups(settings, contents.records, time.time())
    if versioned:
        findings.append(versioning_warning(_SUBJECT, settings.place))
    if faults := contents.faults():
        remedy = (
            "Check the destination's disk. To discard a backup, delete its file backups/NAME.json."
        )
        findings.append(Finding(_SUBJECT, "trouble", " ".join(faults), remedy))
    if settings.place.startswith("/") and is_same_disk(Path(settings.place), config.server.data):
        text = (
            f"{settings.place} is on the same disk as the data. If that disk fails, both are lost."
        )
        remedy = "Set backups.place to another disk, a bucket or an SFTP server."
        findings.append(Finding(_SUBJECT, "warning", text, remedy))
    return findings


async def _inspect(repository: BackupRepository) -> tuple[RepositoryListing, bool]:
    """Return the repository's listing, and whether its bucket has versioning."""
    contents = await repository.list_backups()
    return contents, isinstance(
        repository.destination, BucketDestination
    ) and repository.destination.bucket.versioned


def _get_active_destination(config: Config) -> str | None:
    """Return the running server's destination, falling back to the configured one."""
    report = None
    with suppress(ServerQueryError, OSError):  # `check_server` reports these.
        report = query_server(config, "report_health")
    return (report or {}).get("backup_place", config.backups.place)


def _report_config_mismatch(active: str | None, configured: str | None) -> Finding:
    """Report that the running server uses a different destination than this command."""
    if active is None:
        text = (
            "The running server is not making backups, although this configuration specifies"
            f" {configured}."
        )
        remedy = "Restart it with these settings: hearth serve --config FILE"
        return Finding(_SUBJECT, "trouble", text, remedy)
    text = (
        f"The running server sends its backups to {active}. They were not checked, because this"
        f" command's configuration specifies {configured or 'no destination'}."
    )
    remedy = "Pass the server's config file with --config. If you have changed it, restart Hearth."
    return Finding(_SUBJECT, "warning", text, remedy)


def evaluate_backups(
    settings: BackupsConfig, records: Sequence[BackupRecord], wall: float
) -> list[Finding]:
    """Evaluate the age of the newest backup and of the newest test."""
    if not records:
        return [Finding(_SUBJECT, "trouble", f"{settings.place} has no backup yet.", _RUN_HINT)]
    newest = records[-1]
    text = f"{settings.place} has {pluralize(len(records), 'backup')}. The newest is {newest.name}"
    max_age_s = _get_interval_s(settings, records) + GRACE_S
    if (age_s := wall - newest.made_at.timestamp()) > max_age_s:
        text += f", which is {pluralize(round(age_s / DAY_S), 'day')} old."
        findings = [Finding(_SUBJECT, "trouble" if settings.at else "warning", text, _RUN_HINT)]
    else:
        findings = [Finding(_SUBJECT, "ok", f"{text}.")]
    if newest.damaged:
        text = f"Files or messages were damaged on the server before the backup: {newest.damaged}."
        findings.append(
            Finding(_SUBJECT, "warning", text, "Run `hearth admin check` to list them.")
        )
    return [*findings, _evaluate_test_restores(settings, records, wall - max_age_s)]


def _get_interval_s(settings: BackupsConfig, records: Sequence[BackupRecord]) -> float:
    """Return the time between two backups, at least a day. Without `at`, cron may run them."""
    if settings.at or len(records) < 2:
        return DAY_S
    return max(DAY_S, (records[-1].made_at - records[-2].made_at).total_seconds())


def _evaluate_test_restores(
    settings: BackupsConfig, records: Sequence[BackupRecord], due_wall: float
) -> Finding:
    """Evaluate the newest test. A backup must have run since `due_wall`."""
    remedy = "Run: hearth backups test"
    last = next((record for record in reversed(records) if record.tested_at is not None), None)
    if last is None:
        return Finding(_SUBJECT, "warning", "No backup has been tested yet.", remedy)
    if last.faults:
        text = f"The test restore of {last.name} failed. {' '.join(last.faults)}"
        return Finding(_SUBJECT, "trouble", text, f"Fix the cause. {remedy}")
    if 0 < settings.test_days < (due_wall - last.made_at.timestamp()) / DAY_S:
        return Finding(_SUBJECT, "warning", f"No backup has been tested since {last.name}.", remedy)
    return Finding(_SUBJECT, "ok", f"{last.name} passed its test restore.")
