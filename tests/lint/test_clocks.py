"""Features read `runtime.clock`, and convert IDs only in ways that survive its correction."""

import re

from tests.support.paths import ROOT

SYSTEM_TIME = re.compile(
    r"\btime\.time(_ns)?\b|\b(datetime|date)\.(now|utcnow|today)\b|\bSystemClock\b"
    r"|^from time import .*\btime(_ns)?\b",
    re.MULTILINE,
)


def test_no_feature_reads_the_system_time() -> None:
    found = [
        str(path.relative_to(ROOT))
        for layer in ("core", "runtime", "actions")
        for path in (ROOT / "hearth" / layer).rglob("*.py")
        if SYSTEM_TIME.search(path.read_text())
    ]
    assert found == [], "Use `runtime.clock`, and follow docs/develop/design/jobs.md#wrong-clocks."


RAW_TIMESTAMP = re.compile(r"\braw_(ms|id)\(|\bEPOCH_MS\b|(>>|(?<!1 )<<) 22(?!\) %)|\brawIdAt\(")

RAW_USERS = {
    "core/ids.py": "defines the conversions",
    "web/src/core/api/snowflake.ts": "defines the conversions",
    "core/messages/record.py": "stores the time if it differs from the timestamp",
    "actions/imports/": "IDs of another service",
    "core/imports/": "IDs of another service",
    "net/outbound/discord/": "IDs of another service",
    "actions/community/scheduled_events/": "an occurrence's ID is its planned date",
    "actions/voice/scheduled_events.py": "an occurrence's ID is its planned date",
    "core/community/scheduled_events/": "an occurrence's ID is its planned date",
    "core/users/models.py": "a session's ID must never change",
    "actions/notifications/email_digests.py": "a cursor that overlaps the previous scan",
    "core/messages/sweeps.py": "a lower bound from a stored time",
    "store/metadata/queries/read_states.py": "a lower bound from a stored time",
    "store/metadata/queries/threads.py": "a sort key",
    "web/src/store/notifications/reads.ts": "a lower bound from a stored time",
    "web/src/actions/users/securityAlerts.ts": "a lower bound from a stored time",
}

MESSAGE_ID_TIME = re.compile(r"created(_ms|Ms)\((\w+\.)*message\.id\)")

ID_AGE_USERS = {
    "actions/messages/indexing/file_text.py",
    "core/messages/models.py",
    "web/src/core/api/snowflake.ts",
    "net/cluster/bus/digests/writer.py",
    # The server selects these messages by ID.
    "web/src/core/moderation/retention/rules.ts",
    # A hostile server could backdate a message, and still show it last.
    "web/src/store/e2ee/conversations.ts",
}

DEADLINE = re.compile(r"^    (\w*(?:until|expires_at|ends_at|due_at)_ms): ", re.MULTILINE)

DEADLINES = {
    "moved by actions/operator/clock_corrections.py": """
        guilds/members.py guilds/models.py messages/polls/models.py
    """,
    "a date that somebody has chosen": """
        messages/saved/models.py messages/scheduled/models.py notifications/models.py
        notifications/rules.py users/settings.py voice/remotes.py
    """,
    "a credential, which `has_expired` limits": """
        imports/claims/models.py oauth/models.py operations.py users/auth/login_methods.py
        users/auth/models.py
    """,
    "a job's next run": "notifications/email/models.py webhooks/feeds/models.py",
    "a record of what somebody was told": "moderation/notices.py",
    "not a deadline of this server": "imports/bridge/models.py moderation/member_records.py",
}
"""The files in `core/` that store a deadline, by what a correction of the clock does to it."""


def find_sources(pattern: re.Pattern[str], root: str = "hearth") -> list[str]:
    base = ROOT / root
    paths = [*base.glob("[!w]*/**/*.py"), *base.glob("*.py"), *base.glob("webhooks/**/*.py")]
    paths += [path for path in base.glob("web/src/**/*.ts*") if ".test." not in path.name]
    return [str(path.relative_to(base)) for path in paths if pattern.search(path.read_text())]


def test_no_time_comes_from_the_bits_of_an_id() -> None:
    found = [path for path in find_sources(RAW_TIMESTAMP) if not path.startswith(tuple(RAW_USERS))]
    assert found == [], "Use `created_ms` and `first_id`, which follow a corrected clock."


def test_the_time_of_a_message_does_not_come_from_its_id() -> None:
    found = set(find_sources(MESSAGE_ID_TIME))
    assert found == ID_AGE_USERS, "Use `message.sent_at_ms`, or `sentMs` in the client."


def test_each_stored_deadline_has_a_rule_for_a_corrected_clock() -> None:
    listed = {path for paths in DEADLINES.values() for path in paths.split()}
    found = set(find_sources(DEADLINE, "hearth/core"))
    assert found == listed, "Follow docs/develop/design/jobs.md#corrections, and list the file."
