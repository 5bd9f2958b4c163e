"""Each deletion and each client that reaches outside the data directory has a decision.

The decision says why a snapshot or a second copy of the data destroys nothing with it. The Discord
bridge has its own tests.
"""

import ast
import re
from collections.abc import Iterator

import pytest

from tests.support.paths import ROOT

HEARTH = ROOT / "hearth"

DELETIONS = {
    "it asks the bucket's guard first": [
        "store/files/exports.py:delete",
        "store/files/presigned.py:delete",
        "store/files/s3.py:delete",
    ],
    "it calls one of those three": [
        "actions/messages/files/direct_uploads.py:_ingest",
        "actions/messages/files/direct_uploads.py:collect_direct_uploads",
        "actions/messages/files/garbage_collection.py:collect_blobs",
        "actions/messages/files/upload_parts.py:delete_parts",
        "actions/messages/indexing/snapshots.py:_delete_blobs",
        "actions/operator/export_files.py:remove_export",
        "actions/operator/export_files.py:sweep_exports",
    ],
    "it needs the destination's claim, and unconfirmed data lets no backup expire": [
        "store/backups/repository.py:_delete"
    ],
    "`Runtime.append` refuses it while the data is unconfirmed": [
        "actions/messages/moves/transfer.py:_build_entries",
        "actions/messages/delete.py:delete_messages",
        "actions/messages/delete.py:remove_message",
        "actions/messages/lost.py:delete_if_lost",
        "actions/messages/orphans.py:delete_orphans",
        "actions/operator/moderation.py:delete_damaged_message",
    ],
    "it asks the keyspace's guard first": [
        "runtime/maintenance.py:_purge",
        "runtime/maintenance.py:trim_journal",
    ],
    "it removes what it has just written under a random name": [
        "commands/doctor/files.py:_probe_bucket",
        "commands/doctor/presigned.py:check_presigned",
        "server/storage/files.py:_probe_claim",
        "store/backups/sftp.py:put",
    ],
    "it removes only mappings to an address that the data has had; their owner renews them": [
        "net/outbound/upnp.py:map_port",
        "net/outbound/upnp.py:unmap_port",
        "server/network/port_mapper.py:_unmap_ports",
    ],
    "it runs only when the operator asks for a takeover": ["server/backups/backup_process.py:run"],
    "it is part of a start, which leaves the keyspace to a running original": [
        "server/upgrades/migration.py:_take_snapshot"
    ],
    "the move checks the database's stamps first": ["store/transfer/metadata.py:copy_metadata"],
    "it checks first that the keyspace is this data's": [
        "store/cassandra/stored.py:move_to_disk",
        "store/transfer/messages.py:_reserve",
        "store/transfer/messages.py:complete",
        "store/upgrades/rollback.py:prepare",
    ],
    "it follows one of those four, or fills a keyspace that no server has": [
        "store/cassandra/bulk/ownership.py:empty_keyspace",
        "store/cassandra/bulk/ownership.py:release_keyspace",
        "store/cassandra/bulk/ownership.py:reserve_keyspace",
        "store/cassandra/stored.py:move_from_disk",
        "store/cassandra/stored.py:release",
    ],
    "it is a driver, whose callers are listed": [
        "store/backups/destinations.py:delete",
        "store/backups/sftp.py:delete",
        "store/cassandra/writer.py:purge_some",
        "store/files/bucket.py:delete",
    ],
}

CLIENTS = {
    "its deletions are listed above": [
        "net/outbound/upnp.py",
        "store/backups/sftp.py",
        "store/cassandra/session.py",
        "store/files/bucket.py",
        "store/messages/backend.py",
    ],
    "it only reads": [
        "net/outbound/gif_providers.py",
        "net/outbound/previews.py",
        "net/outbound/releases.py",
        "net/outbound/slack_files.py",
    ],
    "it acts only on a current request of a user or a bot": [
        "net/bot_relay/upstream.py",
        "net/outbound/discord/",
        "net/outbound/interactions.py",
    ],
    "a repeated message is harmless": ["net/outbound/push/", "net/outbound/smtp.py"],
    "it orders certificates, and revokes none": ["net/tls/acme.py", "server/tls/issuers.py"],
    "it changes only mappings to this machine": ["net/outbound/nat_pmp.py"],
    "unconfirmed data doesn't send inherited refresh tokens": ["net/outbound/oidc.py"],
    "it overwrites only its own two test objects": ["store/files/presigned_probe.py"],
    "it only supports other clients": [
        "net/outbound/oidc_errors.py",
        "net/outbound/policy.py",
        "net/outbound/smtp_errors.py",
        "net/outbound/trust.py",
    ],
}

DELETION = re.compile(
    r"(bucket|blobs|destination|direct|presigner|client)\w*(\[\w+\])?\.(delete|remove|trim)\b"
    r"|\blog\.(purge|trim)\(|LogEntry\(\s*EntryKind\.DELETE\b|\.unmap_port\(|\bdelete_async\b"
    r"|\b(empty|release|reserve)_keyspace\(|\.fence\((\)|is_node)|\bkeyspace\.release\("
    r"|\boverwrite=True"
    r"|\bforce=(request\.)?take_over|(request|_call)\(\s*\"(DELETE|Delete\w+)\""
)
CLIENT = re.compile(
    r"\b(ClientSession|HTTPS?Connection|aiosmtplib|S3Store)\b|\bimport (asyncssh|acsylla|smtplib)\b"
)
FUNCTIONS = ast.FunctionDef, ast.AsyncFunctionDef


def read_sources() -> dict[str, str]:
    files = (file for file in HEARTH.glob("[!w]*/**/*.py") if file.name != "__init__.py")
    sources = {str(file.relative_to(HEARTH)): file.read_text() for file in files}
    return {name: source for name, source in sources.items() if "bridge" not in name}


def find_deletions(source: str) -> Iterator[str]:
    """Yield the name of each function or method that deletes."""
    lines = {source.count("\n", 0, match.start()) + 1 for match in DELETION.finditer(source)}
    for node in ast.parse(source).body if lines else ():
        for function in node.body if isinstance(node, ast.ClassDef) else [node]:
            span = range(function.lineno, (function.end_lineno or 0) + 1)
            if isinstance(function, FUNCTIONS) and lines.intersection(span):
                yield function.name


def test_each_external_deletion_has_a_decision() -> None:
    found = {
        f"{name}:{function}"
        for name, source in read_sources().items()
        for function in find_deletions(source)
    }
    assert found == set[str]().union(*DELETIONS.values()), "See hearth/core/operator/stamps.py."


def test_each_client_has_a_decision() -> None:
    found = {
        re.sub(r"^(net/outbound/\w+/).*", r"\1", name)
        for name, source in read_sources().items()
        if name.startswith("net/outbound/") or CLIENT.search(source)
    }
    assert found == set[str]().union(*CLIENTS.values())


@pytest.mark.parametrize(
    ("statement", "deletes"),
    [
        ("await self._bucket.delete(key)", True),
        ("await run(keys, self.destination.delete)", True),
        ('await api.request(\n"DELETE", route)', True),
        ("await runtime.log.purge(id)", True),
        ("keyspace.fence()", True),
        ("await runtime.images.cache.delete(hash)", False),
    ],
)
def test_deletions_are_found(statement: str, deletes: bool) -> None:
    assert any(find_deletions(f"class A:\n async def f():\n  {statement}")) == deletes
