"""The leader's memory of abandoned changes is per user, and bounded."""

import pytest

from hearth.core.errors import ApiError
from hearth.runtime.abandoned_changes import MAX_CHANGES, AbandonedChanges

ANN, BOB = 1, 2


def test_nobody_can_abandon_another_users_change():
    changes = AbandonedChanges()
    changes.admit(ANN, "new,old")
    changes.admit(BOB, "old")
    with pytest.raises(ApiError):
        changes.admit(ANN, "old")


def test_the_oldest_change_is_forgotten_first():
    changes = AbandonedChanges()
    for number in range(MAX_CHANGES + 1):
        changes.admit(ANN, f"new,{number}")
    changes.admit(ANN, "0")
    with pytest.raises(ApiError):
        changes.admit(ANN, "1")
