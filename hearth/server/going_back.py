"""Carries out a restore or a rollback from the console, while no process has the data open."""

import logging
import os
import subprocess
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import msgspec
from msgspec.structs import replace

from hearth import __version__
from hearth.config import Config
from hearth.core.ports.backups import KEY, METADATA
from hearth.server.backup_schedule import STATE
from hearth.server.installation import executable
from hearth.server.own_commands import command_of
from hearth.store import replacing
from hearth.store.carrying import at_rest, carry_backup_settings, carry_log
from hearth.store.lock import AlreadyRunning, lock
from hearth.store.replacing import LAST, STAGE, Order
from hearth.store.upgrades.program import Program
from hearth.store.upgrades.snapshot import REPORT, ROLLBACK
from hearth.store.whole import ORDER, RESTORING

logger = logging.getLogger(__name__)


def carry_out(config: Config) -> None:
    """Do what the server has stopped for. After a failure, it starts with the data that it had."""
    data = config.server.data
    if (order := replacing.order_in(data / STAGE / ORDER)) is None:
        return
    if not order.backup:
        _roll_back(config, order)
        return
    try:
        held = lock(data)
        try:
            if order.new_place:  # Without its mark, the server writes there only after a take-over.
                (data / STATE).unlink(missing_ok=True)
            replacing.decide(data, order)
            replacing.swap(data)
        finally:
            os.close(held)
    except (AlreadyRunning, OSError) as error:
        logger.error("restore interrupted reason=%s", error)
        if not (data / RESTORING).exists():  # Otherwise the next start completes it.
            if isinstance(error, OSError):
                with suppress(OSError):
                    replacing.drop(data)  # A full disk then has room for the note.
            _note(data, replace(order, failure=str(error)))


def complete(config: Config) -> bool:
    """Complete what a crash has interrupted. Return whether the program must start anew."""
    data = config.server.data
    if (data / RESTORING / ORDER).exists():
        held = lock(data)
        try:
            replacing.swap(data)
        finally:
            os.close(held)
    if (order := replacing.order_in(data / STAGE / ORDER)) is None or order.backup:
        return False
    # Only a rollback that was decided is repeated: a second one could go back further.
    if (data / ROLLBACK).exists():
        return _roll_back(config, order)
    if _is_rolled_back(data, order):
        _conclude(data, order)
    return False


def _is_rolled_back(data: Path, order: Order) -> bool:
    """Return whether `hearth rollback` has done all its work for an order."""
    if order.with_data:
        since = replacing.rolled_back(data, order.entry.at_ms / 1000)
        return bool(since) and not (data / ROLLBACK).exists()
    path = executable()
    return order.version == __version__ and path is not None and Program(path).previous() is None


def _roll_back(config: Config, order: Order) -> bool:
    """Run `hearth rollback`, and return whether it has succeeded."""
    data, command = config.server.data, command_of(config, "rollback", "--yes")
    try:
        done = subprocess.run(  # noqa: S603
            command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
        )
        failure = done.stderr.strip().rpartition("Error: ")[2] or "The command was killed."
        failure = failure if done.returncode else ""
    except OSError as error:
        failure = str(error)
    if not failure or _is_rolled_back(data, order):
        _conclude(data, order)
        return True
    logger.error("rollback failed reason=%s", failure)
    _note(data, replace(order, failure=failure))
    if not (data / ROLLBACK).exists():
        replacing.drop(data)
    return False


def _conclude(data: Path, order: Order) -> None:
    """Do what follows `hearth rollback`. The order goes last, so a start can repeat this."""
    _note(data, _carry_over(data, order) if order.with_data else order)
    replacing.drop(data)


def _carry_over(data: Path, order: Order) -> Order:
    """Copy the newer operator log and settings of backups into the data that are back.

    Return the order with what is lost.
    """

    def carry_settings(newer: str, older: Path) -> bool:
        carry_backup_settings(newer, older, (data / KEY).read_bytes())
        return True

    has_log, has_settings = _has_carried(data, carry_log), _has_carried(data, carry_settings)
    if not has_settings:
        # Older periods could delete backups. Without its mark, the server waits for a take-over.
        try:
            (data / STATE).unlink(missing_ok=True)
        except OSError as error:
            logger.error("backups not paused reason=%s", error)
    if not _has_objections(data):
        order = replace(order, returned=replace(order.returned, authors=True))
    return replace(order, log_lost=not has_log, settings_lost=not has_settings)


def _has_objections(data: Path) -> bool:
    """Return whether `hearth rollback` has reported that it kept the newer objections."""
    try:
        report = replacing.rolled_back(data)[-1].with_name(REPORT).read_bytes()
        return msgspec.json.decode(report, type=dict[str, object]).get("objections_lost") is False
    except (IndexError, OSError, msgspec.DecodeError) as error:
        logger.warning("report of the rollback not read reason=%s", error)
        return False


def _has_carried(data: Path, carry: Callable[[str, Path], bool]) -> bool:
    """Run `carry` from the metadata that were set aside last, and return whether it succeeds."""
    try:
        held = lock(data)
        try:
            kept = replacing.rolled_back(data)
            return bool(kept) and carry(at_rest(kept[-1]), data / METADATA)
        finally:
            os.close(held)
    except (AlreadyRunning, OSError) as error:
        logger.warning("newer data not carried over reason=%s", error)
        return False


def _note(data: Path, order: Order) -> None:
    try:
        replacing.save(data / LAST, order)
    except OSError as error:
        logger.warning("result not saved reason=%s", error)
