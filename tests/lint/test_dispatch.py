"""Internal callers pass a handler to `dispatch`, so that the type checker knows the result."""

import re

import pytest

import hearth.actions.all  # noqa: F401
from hearth.core.operations import OPERATIONS
from tests.support.paths import ROOT

HEARTH = ROOT / "hearth"

LOOKUP = re.compile(r'\bOPERATIONS(?:\[|\.get\()\s*(?:"(\w+)")?')
"""Captures the operation's name if it is a literal."""

VARIABLE_LOOKUPS = {
    "actions/console/routes.py": "the console sends the name",
    "actions/voice/placement.py": "a deferred call is kept by name",
    "core/operations.py": "it fills the registry",
    "net/admin_server.py": "the CLI sends the name",
    "net/cluster/router.py": "an RPC carries the name",
    "net/rest/openapi.py": "the table of unsupported fields has Discord's names",
    "net/workers/follower.py": "an RPC carries the name",
    "net/workers/service.py": "an RPC carries the name",
    "runtime/follow_ups.py": "the outbox stores the name",
    "runtime/presence/activity.py": "the runtime must not import actions",
    "runtime/rpc.py": "an RPC carries the name",
}

LITERAL_LOOKUPS = {
    # The handler is in a higher layer.
    ("actions/bots/developer_portal.py", "erase_user"),
    ("actions/messages/dms.py", "get_channel"),
    ("actions/messages/raid_detection.py", "judge_newcomers"),
    ("actions/operator/account_deletion.py", "withdraw_claimed"),
    ("actions/operator/purge.py", "withdraw_claimed"),
    ("actions/users/auth/registration.py", "change_server_settings"),
    ("actions/users/auth/sso_groups.py", "undo_moderator_actions"),
    ("actions/users/auth/sso_groups.py", "update_identity"),
    # The handler's module imports the caller's.
    ("actions/messages/dm_access.py", "open_private_channel"),
    ("actions/users/auth/security_emails.py", "learn_locale"),
    ("actions/users/email_addresses.py", "confirm_address"),
    ("actions/voice/reconnect.py", "readmit_voice"),
}


def find_matches(pattern: re.Pattern[str]) -> set[tuple[str, str]]:
    """Return each match in the server's code, with its file."""
    return {
        (file.relative_to(HEARTH).as_posix(), name)
        for file in HEARTH.glob("[!w]*/**/*.py")
        for name in pattern.findall(file.read_text())
    }


def test_only_listed_places_look_up_operations_by_name() -> None:
    allowed = LITERAL_LOOKUPS | {(path, "") for path in VARIABLE_LOOKUPS}
    assert find_matches(LOOKUP) == allowed, "Import the handler, and pass it to `dispatch`."


def test_names_in_lookups_and_outbox_steps_exist() -> None:
    steps = find_matches(re.compile(r'\bStep\(\s*"(\w+)"'))
    assert steps
    assert {name for _, name in LITERAL_LOOKUPS | steps} - OPERATIONS.keys() == set()


@pytest.mark.parametrize(
    ("source", "names"),
    [
        ('OPERATIONS["end_poll"]', ["end_poll"]),
        ('OPERATIONS.get(\n    "end_poll"\n)', ["end_poll"]),
        ("OPERATIONS[name]", [""]),
        ("ALLOWED_OPERATIONS[name], OPERATIONS.values()", []),
    ],
)
def test_lookups_are_found(source: str, names: list[str]) -> None:
    assert LOOKUP.findall(source) == names
