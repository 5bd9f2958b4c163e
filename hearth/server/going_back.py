"""Carries out a restore or a rollback from the console, while no process has the data open."""

import logging
import os
import subprocess
from contextlib import suppress
from pathlib import Path

from msgspec.structs import replace

from hearth.config import Config
from hearth.core.ports.backups import METADATA
from hearth.server.backup_schedule import STATE
from hearth.server.own_commands import command_of
from hearth.store import replacing
from hearth.store.carrying import at_rest, carry_log
from hearth.store.lock import AlreadyRunning, lock
from hearth.store.replacing import LAST, STAGE, Order
from hearth.store.upgrades.snapshot import ROLLBACK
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
    # Only a rollback that was decided is repeated: a second one could go back further.
    order = replacing.order_in(data / STAGE / ORDER) if (data / ROLLBACK).exists() else None
    return order is not None and not order.backup and _roll_back(config, order)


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
    if failure:
        logger.error("rollback failed reason=%s", failure)
    elif order.with_data:
        order = replace(order, log_lost=not _carry_log(data))
    _note(data, replace(order, failure=failure))
    if not (data / ROLLBACK).exists():
        replacing.drop(data)
    return not failure


def _carry_log(data: Path) -> bool:
    """Copy the newer operator log into the data that a rollback has put back."""
    try:
        held = lock(data)
        try:
            kept = replacing.rolled_back(data)
            return bool(kept) and carry_log(at_rest(kept[-1]), data / METADATA)
        finally:
            os.close(held)
    except (AlreadyRunning, OSError) as error:
        logger.warning("operator log not carried over reason=%s", error)
        return False


def _note(data: Path, order: Order) -> None:
    try:
        replacing.save(data / LAST, order)
    except OSError as error:
        logger.warning("result not saved reason=%s", error)
