"""Nothing grants access or publishes through an object that a repair is unsure of."""

import asyncio
import re
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from hearth.core.imports.bridge.models import CONSENT_EXPIRY_MARKER
from hearth.store.repair.metadata.dependents import DEPENDENT_LOCKS
from hearth.store.repair.metadata.shapes import HISTORY_TABLE, load_shapes
from tests.contract.samples.entities import CHANNEL, GUILD, ROLE
from tests.support.damaged_metadata import CROWDED_CHANNEL, DamagedData, create_metadata

THREAD = 930

NEEDS_NO_LOCK = {
    "It has a lock of its own, or a locked parent makes it useless.": """
        users accounts guilds roles applications integrations commands invite_targets
        devices voice_remotes ephemeral_messages crossposts authorizations""",
    "Each use needs permissions that the locks have removed.": """
        members recipients thread_members attachments uploads upload_parts saved_messages mentions
        scheduled_events attendances open_polls welcomes onboarding_answers emojis stickers sounds
        guild_exports imports imported_authors claims claim_requests claim_secrets audit_log
        owner_actions kept_restrictions
        moderator_actions kept_members kept_messages kept_blobs kept_titles reports report_files
        moderator_notes appeals role_menus file_senders pages page_versions""",
    "It admits nobody while invites are paused.": "vanity_addresses origins",
    "It admits nobody until a moderator approves it.": "join_requests",
    "It is useless while its account is suspended.": """
        credentials second_factors recovery_codes passkeys identities mail_addresses harvests
        relationships notes characters digests dm_cards dm_key_files""",
    "The repair pauses the bridge, and empties the archive.": """
        bridged_channels bridge_streams bridge_pairs bridge_changes bridge_titles bridge_members
        bridge_consents archive_consents""",
    "It only restricts or deletes.": """
        bans departures ban_sweeps author_sweeps deleted_channels retention_rules erasures
        erased_messages message_locations used_challenges settings member_flags deleted_guilds
        guest_visits""",
    "It is an image, which only those can find who know its URL.": """
        assets emoji_images application_emojis""",
    "It is a record that grants nothing.": """
        read_states pin_acks dismissed_mentions notification_settings notification_decisions
        token_uses device_uses webhook_uses known_devices letters request_logs arrivals visits
        former_names thread_counts import_cursors imported_things imported_pages scheduled_logins
        report_authors waiting_users stream_positions operator_log outbox security_events
        feeds moderation_notices rosters""",
}
"""Why a table that refers to other objects isn't in `DEPENDENT_LOCKS`."""

OPEN = {
    "invite": "invites",
    "webhook": "webhooks WHERE id = 971",
    "follower": "webhooks WHERE id = 972",
    "app webhook": "webhooks WHERE id = 973",
    "archive": "channels WHERE published",
    "bridge": "bridged_channels WHERE state = 'live'",
    "scheduled message": "scheduled_messages WHERE error_code IS NULL",
    "forward": "copies WHERE source_channel_id NOT NULL",
    "former access": "former_access WHERE allow",
    "interaction": "interactions",
    "code": "authorization_codes",
    "template": "templates",
    "link": "links",
    "bot token": "tokens WHERE user_id IN (SELECT bot_id FROM applications)",
    "OAuth2 token": "access_tokens",
    "overwrite": f"channels, json_each(overwrites) WHERE value ->> 'id' = {ROLE}"
    " AND value ->> 'allow'",
    "command": "command_permissions, json_each(overwrites) WHERE value ->> 'permission'",
    "exemption": "automod_rules WHERE exempt_roles <> '[]'",
}
"""Each way in or out, as the rows that keep it open."""

OF_CHANNEL = {
    "invite", "webhook", "follower", "archive", "bridge", "scheduled message", "forward",
    "former access", "interaction", "code",
}  # fmt: skip


@pytest.fixture(scope="module")
def source(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("backup") / "metadata.db"
    asyncio.run(create_metadata(path))
    with closing(sqlite3.connect(path)) as sql:
        sql.executescript(f"""
            DELETE FROM erasures;
            DELETE FROM deleted_channels;
            UPDATE webhooks SET source_channel_id = NULL, application_id = NULL;
            INSERT INTO webhooks (id, guild_id, channel_id, name, token_hash, sealed_token,
                source_channel_id, application_id) VALUES
                (972, {GUILD}, {CROWDED_CHANNEL}, 'follower', x'01', x'', {CHANNEL}, NULL),
                (973, {GUILD}, {CROWDED_CHANNEL}, 'app', x'02', x'', NULL, 103);
            INSERT INTO tokens (hash, user_id, created_at_ms) VALUES (x'03', 102, 0);
            UPDATE bridged_channels SET state = 'live', reason = '';
            UPDATE scheduled_messages SET error_code = NULL, error = NULL, channel_id = {THREAD};
            UPDATE former_access SET channel_id = {CHANNEL};
            UPDATE channels SET overwrites = '[{{"id":{ROLE},"type":0,"allow":8192,"deny":2048}}]',
                position = 0x41424344 WHERE id = {CHANNEL};
            UPDATE command_permissions SET overwrites = replace(overwrites, 'false', 'true');
            UPDATE applications SET flags = 0x41424344;
            UPDATE guilds SET afk_timeout = 0x41424344;
            UPDATE roles SET position = 0x41424344 WHERE id = {ROLE};
        """)
    return path


@pytest.fixture
def data(source: Path, tmp_path: Path) -> DamagedData:
    return DamagedData(source, tmp_path / "data")


def list_closed(data: DamagedData) -> set[str]:
    return {name for name, rows in OPEN.items() if not data.sql(f"SELECT 1 FROM {rows}")}


def test_somebody_has_decided_on_each_table_with_a_reference(source: Path) -> None:
    with closing(sqlite3.connect(source)) as sql:
        shapes = load_shapes(sql)
    del shapes[HISTORY_TABLE]
    reference = re.compile("_ids?$|roles$|channels$|overwrites$")
    dependents = {
        name
        for name, shape in shapes.items()
        if shape.parents or any(map(reference.search, shape.types))
    }
    locked = {lock.table for lock in DEPENDENT_LOCKS}
    harmless = " ".join(NEEDS_NO_LOCK.values()).split()
    assert sorted([*locked, *harmless]) == sorted(dependents), "see repair/metadata/dependents.py"


@pytest.mark.parametrize(
    ("table", "closed"),
    [("channels", {"archive"}), ("guilds", {"archive"}), ("roles", set()), ("applications", set())],
)
def test_a_flipped_setting_closes_only_what_it_may_affect(
    data: DamagedData, table: str, closed: set[str]
) -> None:
    data.flip(table, b"ABCD")
    data.repair()
    assert list_closed(data) == closed


def test_a_flipped_overwrite_hides_the_channel_but_revokes_nothing(data: DamagedData) -> None:
    data.flip("channels", b'"deny":2048')
    data.repair()
    assert list_closed(data) == {"archive"}
    overwrites = f"channels, json_each(overwrites) WHERE channels.id = {CHANNEL}"
    hides = f"value ->> 'id' = {GUILD} AND value ->> 'deny' & 1024"
    assert data.sql(f"SELECT 1 FROM {overwrites} AND {hides}")


def test_an_intact_channel_stops_following_an_unsure_one(data: DamagedData) -> None:
    # No third index has this column, so nothing tells which copy is right.
    data.sql(f"UPDATE channels SET bridge = 'EFGH' WHERE id = {CHANNEL}")
    data.flip("channels", b"EFGH")
    data.repair()
    # The intact channel has both the follower and the app's webhook.
    assert list_closed(data) == OF_CHANNEL


def test_lost_cursors_expire_the_consent_to_the_bridge(data: DamagedData) -> None:
    data.destroy("cursors", keeps_witnesses=False)
    data.repair()
    assert list_closed(data) == {"bridge"}
    assert data.sql(f"SELECT 1 FROM cursors WHERE consumer LIKE '{CONSENT_EXPIRY_MARKER}%'")


@pytest.mark.parametrize(
    ("table", "closed"),
    [
        ("deleted_channels", OF_CHANNEL | {"app webhook"}),
        ("guilds", OF_CHANNEL | {"app webhook", "template"}),
        ("roles", {"overwrite", "command", "exemption"}),
        ("accounts", {"link", "bot token"}),
        ("applications", {"app webhook", "bot token", "OAuth2 token", "code", "interaction"}),
    ],
)
def test_a_lost_object_closes_what_depends_on_it(
    data: DamagedData, table: str, closed: set[str]
) -> None:
    data.destroy(table, keeps_witnesses=False)
    report = data.repair(with_backup=True, keep_uncertain=True)
    assert list_closed(data) == closed
    assert not report.is_whole
    denials = "SELECT value ->> 'deny' FROM channels, json_each(overwrites) WHERE value ->> 'id' ="
    assert data.sql(f"{denials} {ROLE}") == [2048]
