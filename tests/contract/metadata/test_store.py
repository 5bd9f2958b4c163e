"""Tests for every metadata store, on SQLite in memory and in a file, and on PostgreSQL."""

import asyncio
from pathlib import Path

import msgspec
import pytest
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.cluster.partitions import partition_of
from hearth.core.guilds.channels import Channel, Overwrite
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.ids import EPOCH_MS, MAX_ID, first_id
from hearth.core.messages.dms.models import Recipient, dm_pair_key
from hearth.core.messages.files.attachments import StoredFile
from hearth.core.messages.mentions import Mention
from hearth.core.ports.errors import ConflictError, StorageFullError
from hearth.core.users.auth.models import DELETED, Account, RecoveryCode
from hearth.core.users.models import Application, ReadState, Token, User
from hearth.core.users.ready import ReadyData, TokenOwner
from hearth.core.users.relationships import Relationship, RelationshipType
from hearth.core.users.settings import DismissedMention
from hearth.core.wire_names import get_wire_name
from hearth.store.metadata import SqlMetadataStore
from hearth.store.metadata.schema import TABLES
from hearth.store.sql.database import SqlConnection
from hearth.store.sql.sqlite import SqliteConnection
from tests.contract.dumps import missing_steps
from tests.contract.samples import entities
from tests.contract.samples.authors import CHANGED_AUTHORS, objection
from tests.contract.samples.entities import (
    ANN,
    BOB,
    BOT,
    CATEGORY,
    CHANNEL,
    ENTITIES,
    GUILD,
    ROLE,
    erase_guild,
    feed,
    has_same_items,
    rows,
    run_sql,
    stored_entities,
)
from tests.contract.samples.imports import CHANGED_IMPORTS, stopped_import
from tests.contract.samples.moderation import CHANGED_MEMBER_RECORDS, visit
from tests.contract.samples.onboarding import CHANGED_WELCOMES
from tests.contract.samples.polls import CHANGED_POLLS
from tests.contract.samples.reports import CHANGED_REPORTS
from tests.contract.samples.scheduled_events import CHANGED_EVENTS
from tests.contract.samples.threads import CHANGED_THREADS, THREADS
from tests.contract.samples.undo import CHANGED_UNDOS, deleted, erased, erasure
from tests.support.services.postgres import open_store, server

# Records


def test_every_field_has_a_column_and_a_sample() -> None:
    assert missing_steps() == []


async def test_every_record_type_can_be_saved_and_read(populated: SqlMetadataStore) -> None:
    assert has_same_items(await stored_entities(populated), ENTITIES)
    assert await populated.check() == []


async def test_a_feed_is_due_until_it_is_postponed(populated: SqlMetadataStore) -> None:
    now_ms, partitions = 1 << 41, {partition_of(GUILD)}
    assert await populated.list_channel_feeds(CHANNEL) == [feed]
    assert await populated.due_feeds(now_ms, now_ms + 1, 1, partitions) == [feed]
    assert await populated.due_feeds(now_ms, now_ms + 1, 1, set()) == []
    await populated.postpone_feeds([feed.id], now_ms + 1)
    assert await populated.due_feeds(now_ms, now_ms + 1, 1) == []


async def test_tables_have_a_column_for_each_field(store: SqlMetadataStore) -> None:
    def columns(connection: SqlConnection, table: str) -> list[str]:
        if isinstance(connection, SqliteConnection):
            return [row[1] for row in connection.all(f"PRAGMA table_info({table})")]
        statement = "SELECT column_name FROM information_schema.columns WHERE table_name = ?"
        return [row[0] for row in connection.all(statement, (table,))]

    for table in TABLES:
        stored = await store._database.read(lambda c, name=table.name: columns(c, name))
        assert sorted(stored) == sorted(table.columns), f"{table.name} needs a migration"


async def test_saving_a_record_again_replaces_it(populated: SqlMetadataStore) -> None:
    other = replace(entities.decision, rule="channel_muted", until_ms=8)
    changed: list[Struct] = [
        replace(entities.guild, name="Forest", icon=None),
        replace(entities.channel, topic=None, overwrites=(), nsfw=False),
        replace(entities.role, permissions=0, bot_id=None),
        replace(entities.ann_member, roles=(), nick=None, deaf=False),
        replace(entities.ann, username="anna"),
        replace(entities.application_emoji, name="cross"),
        replace(entities.request_log, refusals=()),
        replace(entities.token, created_at_ms=1),
        replace(entities.credential, password_hash="x"),
        replace(entities.application, flags=0),
        replace(entities.command, nsfw=False),
        replace(entities.command_permissions, overwrites=()),
        replace(entities.entry, changes=None),
        replace(entities.read_state, last_message_id=400),
        replace(entities.emoji, name="waves", available=True),
        replace(entities.emoji_image, data=b""),
        *CHANGED_EVENTS,
        replace(entities.ban, reason=None),
        replace(entities.invite, uses=2),
        *CHANGED_UNDOS,
        *CHANGED_IMPORTS,
        *CHANGED_WELCOMES,
        *CHANGED_REPORTS,
        *CHANGED_THREADS,
        replace(entities.bob_recipient, open=True),
        replace(entities.operator_log_entry, uid=5),
        replace(entities.alert, raised_at_ms=None),
        replace(entities.MAINTENANCE[0], revision=4),
        replace(entities.MAINTENANCE[1], at_s=4020),
        replace(entities.token_use, used_at_ms=2),
        replace(entities.account, operator=False, bio="", accent_color=None),
        replace(entities.second_factor, step=3),
        replace(entities.reset_link, expires_at_ms=4),
        replace(entities.friend, type=4, nickname=None),
        replace(entities.note, note="has brought it back"),
        replace(entities.setting, data=b""),
        replace(entities.notification_settings, muted=False, mute_until_ms=None, overrides=()),
        replace(entities.pin_ack, at_ms=5),
        replace(entities.saved_message, told=False),
        replace(entities.scheduled_message, tried_at_ms=None),
        replace(entities.character, tags=()),
        replace(entities.harvest, status=2, completed_at_ms=None),
        replace(entities.guild_export, status=2, size_bytes=None),
        replace(entities.ban_sweep, newest=2),
        replace(entities.departure, queued=False),
        replace(entities.archive_consent, choice="none"),
        replace(entities.scheduled_login, login=b"new"),
        replace(entities.roster, text="other"),
        *CHANGED_MEMBER_RECORDS,
        *CHANGED_AUTHORS,
        *[replace(asset, blob=b"\x06", type="png") for asset in entities.ASSETS],
        replace(entities.stored_file, size=7),
        replace(entities.upload, blob=None),
        replace(entities.upload_part, blob=b"other"),
        replace(entities.sticker, available=True),
        replace(entities.webhook, avatar=None),
        *CHANGED_POLLS,
        replace(feed, due_at_ms=None),
        replace(entities.interaction, modal=None),
        replace(entities.ephemeral_message, record=b"\x02"),
        replace(entities.webhook_use, used_at_ms=1 << 42),
        replace(entities.decisions, data=msgspec.msgpack.encode([other])),
        replace(entities.mail_address, verified_at_ms=None),
        replace(entities.queued_email, tries=3),
        replace(entities.digest, sent_at_ms=12),
        replace(entities.known_device, seen_at_ms=13),
        replace(entities.passkey, used_at_ms=None),
        replace(entities.used_challenge, expires_at_ms=14),
        replace(entities.authorization, scopes=("email",)),
        replace(entities.authorization_code, used=False),
        replace(entities.access_token, refresh_hash=None),
        replace(entities.signing_key, private_key=b"other"),
        replace(entities.integration, user_id=BOB),
        replace(entities.identity, subject="a-2"),
        replace(entities.device, name="Phone"),
        replace(entities.device_use, fault=None),
        replace(entities.outbox_entry, body=b""),
        replace(entities.stream_position, last_offset=4),
        replace(entities.receipt, result=None),
        replace(entities.voice_remote, hash=b"paired", expires_at_ms=None),
        replace(entities.guest_visit, address=None),
        replace(entities.security_event, alert=False),
        replace(entities.former_address, session_id=None),
        replace(entities.login_code, device=None, approved=False),
        replace(entities.dm_card, published_at_ms=1),
        replace(entities.dm_key_file, version=3, passkey_id=None),
        replace(entities.kept_restriction, name="Tea"),
        replace(entities.page_entry, title=None),
        replace(entities.page_version, public=False),
    ]
    await populated.commit(changed, [])
    kinds = {type(entity) for entity in changed}
    stored = await stored_entities(populated)
    assert [n for n in stored if n in changed] != []
    for entity in changed:
        assert entity in stored
    assert len(stored) == len(ENTITIES)
    assert kinds | {Mention, RecoveryCode, DismissedMention} == {table.struct for table in TABLES}


async def test_only_the_card_that_a_user_names_is_current(populated: SqlMetadataStore) -> None:
    retired = replace(entities.dm_card, hash="c2", published_at_ms=1)
    await populated.commit([retired, replace(entities.dm_card, user_id=BOB)], [])
    assert await populated.dm_cards(ANN) == [retired, entities.dm_card]
    assert await populated.current_dm_cards([ANN, BOB]) == {ANN: entities.dm_card}
    assert await populated.dm_key_file_version(ANN, "c1", entities.dm_key_file.name) == 2
    await populated.commit([], [entities.passkey])
    assert await populated.dm_key_file_version(ANN, "c1", entities.dm_key_file.name) == 0


async def test_the_last_record_with_a_key_is_saved(populated: SqlMetadataStore) -> None:
    names = [replace(entities.bob, username=f"bob{i}") for i in range(3)]
    await populated.commit(names, [])
    assert await populated.users([BOB]) == names[-1:]


async def test_deletes_run_before_saves(populated: SqlMetadataStore) -> None:
    await populated.commit([User(id=900, username="bob")], [entities.bob])
    assert await populated.user_by_name("bob") == User(id=900, username="bob")
    assert await populated.users([BOB]) == []


async def test_deleting_a_missing_record_changes_nothing(populated: SqlMetadataStore) -> None:
    await populated.commit(
        [], [User(id=901, username="ghost"), Token(hash=b"", user_id=1, created_at_ms=0)]
    )
    assert has_same_items(await stored_entities(populated), ENTITIES)


async def test_a_commit_can_have_thousands_of_records(populated: SqlMetadataStore) -> None:
    users = [User(id=10_000 + i, username=f"p{i}") for i in range(5_000)]
    members = [Member(guild_id=GUILD, user_id=p.id, joined_at_ms=1, roles=(ROLE,)) for p in users]
    await populated.commit([*members, *users], [])
    snapshot = await populated.guild(GUILD)
    assert snapshot is not None
    assert list(snapshot.members.values()) == [entities.ann_member, entities.bob_member, *members]
    assert list(snapshot.users.values()) == [entities.ann, entities.bob, *users]
    assert len({id(member.roles) for member in snapshot.members.values()}) == 1
    assert await populated.users([p.id for p in users]) == users
    await populated.commit([], members[1:])
    assert len((await populated.guild(GUILD) or snapshot).members) == 3


# Dependent records


async def test_deleting_a_guild_deletes_its_records(populated: SqlMetadataStore) -> None:
    await erase_guild(populated, entities.guild)
    left = [
        entities.ann,
        entities.bob,
        entities.bot,
        entities.credential,
        entities.token,
        entities.application,
    ]
    left += [entities.token_use, entities.account, entities.second_factor, entities.recovery_code]
    left += [entities.reset_link, *entities.SIGN_IN, *entities.OAUTH]
    left += [entities.application_emoji, entities.request_log]
    left += [
        entities.operator_log_entry,
        entities.dm,
        entities.ann_recipient,
        entities.bob_recipient,
        entities.roster,
    ]
    left += [entities.friend, entities.note, entities.setting, entities.notification_settings]
    left += [
        entities.dismissed,
        entities.saved_message,
        entities.scheduled_message,
        entities.character,
        entities.scheduled_login,
        entities.harvest,
        entities.decisions,
    ]
    left += [entities.alert, entities.dm_icon, *entities.MAIL, *entities.MAINTENANCE]
    left += [entities.device, entities.device_use, visit, stopped_import, objection, erasure]
    left += [entities.guest_visit]
    left += [entities.voice_remote, entities.outbox_entry, entities.stream_position, erased]
    left += [
        entities.receipt,
        entities.login_code,
        entities.security_event,
        entities.former_address,
    ]
    assert has_same_items(await stored_entities(populated), left)
    assert {name for name, found in (await rows(populated)).items() if found} == {
        "application_emojis",
        "request_logs",
        "users", "credentials", "tokens", "applications", "channels", "recipients", "rosters",
        "operator_log", "token_uses", "accounts", "second_factors", "recovery_codes", "links",
        "alerts", "stored_settings", "figures", "characters",
        "relationships", "notes", "settings", "notification_settings", "dismissed_mentions",
        "saved_messages", "scheduled_messages", "harvests", "notification_decisions",
        "assets", "mail_addresses", "letters", "digests", "known_devices",
        "passkeys", "used_challenges", "identities", "login_codes", "dm_cards", "dm_key_files",
        "security_events", "former_addresses",
        "authorizations", "authorization_codes", "access_tokens", "signing_keys",
        "devices", "device_uses", "visits", "imports", "objections", "erasures", "scheduled_logins",
        "guest_visits",
        "voice_remotes", "outbox", "stream_positions", "erased_messages", "receipts",
    }  # fmt: skip


async def test_the_archive_pages_through_posts(populated: SqlMetadataStore) -> None:
    posts = [
        Channel(id=id, guild_id=GUILD, type=11, name="", parent_id=CHANNEL) for id in range(1, 6)
    ]
    accounts = [Account(user_id=ANN), Account(user_id=BOB, disabled=DELETED)]
    await populated.commit([*posts, *accounts, replace(entities.ann, bot=False)], [])
    assert await populated.publishing_guild_ids() == [GUILD]
    assert await populated.post_ids(CHANNEL, 5, 2) == [4, 3]
    assert await populated.post_cursors(CHANNEL, 2) == [5, 3]
    assert await populated.archive_threads(CHANNEL, [1, CATEGORY]) == {1: posts[0]}
    assert await populated.published_roots([1, CHANNEL, CATEGORY]) == {1: CHANNEL, CHANNEL: CHANNEL}
    assert await populated.archive_choices(GUILD, [ANN, BOB, BOT]) == {ANN: "all", BOT: "app"}


async def test_deleted_accounts_are_found_among_others(populated: SqlMetadataStore) -> None:
    await populated.commit([Account(user_id=BOB, disabled=DELETED)], [])
    assert await populated.deleted_user_ids([ANN, BOB, 1]) == {BOB}
    assert await populated.deleted_user_ids([ANN]) == await populated.deleted_user_ids([]) == set()


async def test_users_are_listed_by_their_provider(populated: SqlMetadataStore) -> None:
    issuer = entities.identity.issuer
    await populated.commit([Account(user_id=ANN), replace(entities.ann, bot=False)], [])
    assert await populated.linked_user_ids(issuer) == [ANN]
    assert await populated.unlinked_user_ids(["other", issuer], 5) == []
    assert await populated.unlinked_user_ids(["other"], 5) == [ANN]
    assert await populated.leaving_identities() == []
    await populated.commit([leaving := replace(entities.identity, grants=("1/20", "3/0"))], [])
    assert await populated.leaving_identities() == [leaving]
    await populated.commit([Account(user_id=ANN, operator=True, disabled=DELETED)], [])
    assert await populated.linked_user_ids(issuer) == await populated.leaving_identities() == []
    assert await populated.unlinked_user_ids(["other"], 5) == []


async def test_deleting_a_user_deletes_their_records(populated: SqlMetadataStore) -> None:
    await populated.commit([replace(entities.guild, owner_id=BOB)], [entities.application])
    await populated.commit([], [entities.ann])
    assert await populated.credential(ANN) is None
    assert await populated.user_tokens(ANN) == []
    assert await populated.account(ANN) is await populated.second_factor(ANN) is None
    assert await populated.recovery_codes(ANN) == await populated.one_time_links("reset") == []
    assert await populated.passkeys(ANN) == await populated.identities(ANN) == []
    assert await populated.token_uses(ANN) == {}
    assert await populated.get_email_address(ANN) is await populated.get_last_digest(ANN) is None
    assert (
        await populated.list_due_emails(1 << 60, 10)
        == await populated.list_known_devices(ANN)
        == []
    )
    assert await populated.read_states(ANN) == []
    assert await populated.user_guild_ids(ANN) == []
    snapshot = await populated.guild(GUILD)
    assert snapshot is not None
    assert list(snapshot.members) == list(snapshot.users) == [BOB]


async def test_owners_cannot_be_deleted_before_their_guilds(populated: SqlMetadataStore) -> None:
    with pytest.raises(ConflictError):
        await populated.commit([], [entities.ann])
    await erase_guild(populated, entities.guild)
    await populated.commit([], [entities.ann, entities.application])
    left = [
        entities.bob,
        entities.bot,
        entities.operator_log_entry,
        entities.alert,
        entities.dm_icon,
    ]
    left += [*entities.MAINTENANCE, entities.outbox_entry, entities.stream_position]
    left += [entities.receipt]
    left += [entities.signing_key, visit, objection, erasure, erased, stopped_import]
    assert has_same_items(await stored_entities(populated), left)


async def test_deleting_a_bot_deletes_its_application(populated: SqlMetadataStore) -> None:
    await populated.commit([], [entities.bot])
    assert await populated.bot_application(BOT) is None


async def test_deleting_a_channel_deletes_read_states_and_mentions(
    populated: SqlMetadataStore,
) -> None:
    await populated.commit([], [entities.channel])
    assert await populated.read_states(ANN) == []
    assert (await rows(populated))["mentions"] == []
    assert await populated.aggregate_id_of(CHANNEL) is None
    assert await populated.aggregate_id_of(CATEGORY) == GUILD


# Atomic commits


class Unknown(Struct):
    """A record type that no table stores."""


BAD: list[tuple[Struct, type[Exception]]] = [
    (Unknown(), TypeError),
    (User(id=902, username="bob"), ConflictError),
    (Application(id=903, bot_id=BOT, owner_id=ANN, name="second of one bot"), ConflictError),
    (Role(id=904, guild_id=905, name="of no guild"), ConflictError),
    (Member(guild_id=GUILD, user_id=906, joined_at_ms=0), ConflictError),
    (User(id=MAX_ID + 1, username="too great"), OverflowError),
]


@pytest.mark.parametrize(("bad", "error"), BAD, ids=[repr(bad)[:20] for bad, _ in BAD])
@pytest.mark.parametrize("last", [True, False])
async def test_an_invalid_record_cancels_the_whole_commit(
    populated: SqlMetadataStore, bad: Struct, error: type[Exception], last: bool
) -> None:
    before = await rows(populated)
    good = replace(entities.role, name="renamed")
    for act in (
        populated.commit([good, bad] if last else [bad, good], [entities.token]),
        populated.consume("unread", 1, [good, bad] if last else [bad, good], [entities.token]),
    ):
        with pytest.raises(error):
            await act
    assert await rows(populated) == before
    assert await populated.cursor("unread") == 0
    await populated.commit([good], [])


# Reading


async def test_records_are_found_by_name_and_location(populated: SqlMetadataStore) -> None:
    await populated.commit([replace(entities.guild, id=2000), replace(entities.guild, id=1500)], [])
    await populated.commit([Member(guild_id=1500, user_id=BOB, joined_at_ms=0)], [])
    assert await populated.user_by_name("bob") == entities.bob
    assert await populated.user_by_name("Bob") is None
    assert await populated.guild_ids() == [1000, 1500, 2000]
    assert await populated.guild_ids_by_name(entities.guild.name) == [1000, 1500, 2000]
    assert await populated.guild_ids_by_name("gärten 🌱") == []
    assert await populated.user_guild_ids(BOB) == [1000, 1500]
    assert await populated.user_guild_ids(BOT) == []
    assert await populated.aggregate_id_of(CHANNEL) == GUILD
    assert await populated.aggregate_id_of(1) is None
    assert await populated.guild(1) is None
    assert await populated.token(b"x") is None
    assert await populated.credential(BOT) is None
    second = Token(hash=b"second", user_id=ANN, created_at_ms=1)
    await populated.commit([second], [])
    assert await populated.user_tokens(ANN) == [second, entities.token]
    assert await populated.token_hashes([ANN, 1]) == {second.hash, entities.token.hash}
    assert await populated.token_hashes([]) == set()
    guild_ids = (await populated.ready_data(ANN)).guild_ids
    assert await populated.memberships([ANN, 1], private=False) == [(ANN, guild_ids[0])]
    [private] = await populated.dm_channel_ids(ANN)
    assert await populated.memberships([ANN], private=True) == [(ANN, private)]
    assert await populated.audit_entries(GUILD, 1) == [entities.operator_entry]
    assert await populated.audit_entries(GUILD, 9, before=1011) == [entities.entry]
    assert await populated.audit_entries(1, 9) == []


async def test_the_greatest_id_includes_all_generated_ids(store: SqlMetadataStore) -> None:
    assert await store.greatest_id() == 0
    await store.commit(ENTITIES, [])
    assert await store.greatest_id() == 1011
    await store.commit([replace(entities.read_state, last_message_id=MAX_ID)], [])
    await store.commit([replace(entities.mention, message_id=MAX_ID)], [])
    assert await store.greatest_id() == 1011
    for entity in (
        replace(entities.bob, id=2000, username="b2"),
        replace(entities.application, id=2001, bot_id=2000),
        replace(entities.guild, id=2002),
        replace(entities.channel, id=2003),
        replace(entities.role, id=2004),
        replace(entities.entry, id=2005),
    ):
        await store.commit([entity], [])
        assert await store.greatest_id() == entity.id


# Mentions


def mentions(channel_id: int, *pairs: tuple[int, int]) -> list[Mention]:
    return [Mention(channel_id=channel_id, message_id=m, target_id=t) for m, t in pairs]


async def test_mentions_count_by_target_after_the_read_state(populated: SqlMetadataStore) -> None:
    rows = mentions(CHANNEL, (499, ANN), (500, ANN), (502, ROLE), (503, GUILD), (504, BOB))
    await populated.commit([*rows, *mentions(CATEGORY, (1, ANN))], [])
    # Message 501 mentions ann in the test data already. Messages 502 and 503 count for some targets
    # only.
    assert await populated.mention_counts(ANN, [ANN]) == {CHANNEL: 1, CATEGORY: 1}
    assert await populated.mention_counts(ANN, [ANN, ROLE, GUILD]) == {CHANNEL: 3, CATEGORY: 1}
    assert await populated.mention_counts(BOB, [BOB]) == {CHANNEL: 1}
    assert await populated.mention_counts(BOB, []) == {}
    assert await populated.mention_counts(BOT, [GUILD]) == {}, "he is no member"
    await populated.commit([replace(entities.read_state, last_message_id=503)], [])
    assert await populated.mention_counts(ANN, [ANN, ROLE, GUILD]) == {CATEGORY: 1}


async def test_a_message_counts_once(populated: SqlMetadataStore) -> None:
    await populated.commit(mentions(CHANNEL, (501, ROLE), (501, GUILD)), [])
    assert await populated.mention_counts(ANN, [ANN, ROLE, GUILD]) == {CHANNEL: 1}


async def test_only_direct_mentions_count_in_muted_channels(populated: SqlMetadataStore) -> None:
    rows = mentions(CHANNEL, (501, GUILD), (502, ROLE)) + mentions(CATEGORY, (1, GUILD))
    await populated.commit(rows, [])
    targets = [ANN, ROLE, GUILD]
    assert await populated.mention_counts(ANN, targets, [CHANNEL]) == {CHANNEL: 1, CATEGORY: 1}
    assert await populated.mention_counts(ANN, targets, [CATEGORY]) == {CHANNEL: 2}


async def test_mentions_before_joining_do_not_count(populated: SqlMetadataStore) -> None:
    joined_ms = EPOCH_MS + 1_000
    first = first_id(joined_ms)
    rows = mentions(CHANNEL, (first - 1, GUILD), (first, GUILD), (first + 1, GUILD))
    await populated.commit([replace(entities.bob_member, joined_at_ms=joined_ms), *rows], [])
    assert await populated.mention_counts(BOB, [GUILD]) == {CHANNEL: 2}


async def test_deleting_a_mention_clears_its_message(populated: SqlMetadataStore) -> None:
    await populated.commit(mentions(CHANNEL, (501, BOB), (502, BOB), (502, ROLE)), [])
    # An edit deletes all mentions of a message without knowing the old targets.
    await populated.commit(mentions(CHANNEL, (501, ROLE)), mentions(CHANNEL, (501, 0)))
    assert await populated.mention_counts(BOB, [BOB]) == {CHANNEL: 1}
    assert await populated.mention_counts(BOB, [BOB, ROLE]) == {CHANNEL: 2}


async def test_records_for_deleted_channels_and_users_are_dropped(
    populated: SqlMetadataStore,
) -> None:
    late = [
        *mentions(77, (501, ANN)),
        ReadState(user_id=ANN, channel_id=77, last_message_id=1),
        ReadState(user_id=78, channel_id=CHANNEL, last_message_id=1),
    ]
    here = ReadState(user_id=BOB, channel_id=CHANNEL, last_message_id=2)
    await populated.consume("unread", 5, [*late, here], [])
    assert await populated.cursor("unread") == 5
    assert await populated.read_states(BOB) == [here]
    assert await populated.read_states(ANN) == [entities.read_state]
    assert await populated.read_states(78) == []
    assert await populated.find_read_states([(BOB, CHANNEL), (ANN, 77)]) == [here]
    assert await populated.aggregate_ids(78) == ([], [])
    assert await populated.check() == []


@pytest.mark.parametrize(("blocker", "blocked"), [(71, 72), (72, 71)])
async def test_a_block_hides_presences_in_a_dm_both_ways(
    store: SqlMetadataStore, blocker: int, blocked: int
) -> None:
    rows: list[Struct] = [User(id=id, username=f"u{id}") for id in (71, 72, 73)]
    for dm, pair in ((81, (71, 72)), (82, (71, 73))):
        rows.append(Channel(id=dm, guild_id=None, type=1, name="", pair=dm_pair_key(*pair)))
        rows += [Recipient(channel_id=dm, user_id=id, joined_at_ms=1, open=True) for id in pair]
    await store.commit(rows, [])
    assert await store.presence_watchers(71) == []
    members = [Member(guild_id=90, user_id=id, joined_at_ms=1) for id in (71, 72, 73)]
    await store.commit([Guild(id=90, name="Den", owner_id=71), *members], [])
    assert await store.presence_watchers(71) == [72, 73]

    kind = RelationshipType.BLOCKED
    await store.commit([Relationship(user_id=blocker, other_id=blocked, type=kind, since_ms=1)], [])
    assert await store.presence_watchers(71) == [73]
    assert await store.presence_watchers(72) == []


async def test_a_login_reads_everything_about_a_user_together(populated: SqlMetadataStore) -> None:
    for user_id in (ANN, BOB, BOT, 7):
        found = await populated.ready_data(user_id)
        assert found == ReadyData(
            guild_ids=await populated.user_guild_ids(user_id),
            private_ids=await populated.dm_channel_ids(user_id),
            private=await populated.open_dms(user_id),
            account=await populated.account(user_id),
            mfa=await populated.second_factor(user_id) is not None,
            address=await populated.get_email_address(user_id),
            personal=await populated.user_state(user_id),
            watchers=await populated.presence_watchers(user_id),
            security_alert_id=entities.security_event.id if user_id == ANN else 0,
            has_characters=user_id == ANN,
        )
    [ann], [bot_user] = await populated.users([ANN]), await populated.users([BOT])
    assert await populated.token_owner(entities.token.hash) == TokenOwner(ann, mfa=True, flags=0)
    assert await populated.token_owner(b"x") is None
    bot = replace(entities.token, hash=b"bot", user_id=BOT)
    application = await populated.bot_application(BOT)
    assert application is not None
    await populated.commit([bot], [])
    assert await populated.token_owner(b"bot") == TokenOwner(
        bot_user, mfa=False, flags=application.flags
    )


@pytest.mark.parametrize("strangers", [1, 70])
async def test_logins_at_one_moment_each_get_their_own(
    populated: SqlMetadataStore, strangers: int
) -> None:
    await populated.commit([replace(entities.token, hash=b"bot", user_id=BOT)], [])
    users = [ANN, *range(7000, 7000 + strangers), BOB, BOT, ANN]
    hashes = [entities.token.hash, *(b"%d" % number for number in range(strangers)), b"bot", b"bot"]
    await populated.commit(mentions(CHANNEL, (502, ROLE), (503, GUILD), (504, BOB)), [])
    readers = [(i, [i, *more]) for i in users for more in ([], [GUILD], [ROLE, GUILD])]

    def unread(reader):
        return populated.mention_counts(*reader)

    for read, keys in (
        (populated.ready_data, users),
        (unread, readers),
        (populated.token_owner, hashes),
    ):
        alone = [await read(key) for key in keys]
        cancelled, *tasks = [asyncio.create_task(read(key)) for key in (keys[0], *keys)]
        asyncio.get_running_loop().call_soon(cancelled.cancel)
        assert await asyncio.gather(*tasks) == alone


async def test_temporary_memberships_are_found_by_user(populated: SqlMetadataStore) -> None:
    guest = Member(guild_id=GUILD, user_id=BOB, joined_at_ms=1, temporary=True)
    await populated.commit([guest], [])
    assert await populated.temporary_memberships([ANN, BOB]) == [guest]
    assert await populated.temporary_memberships([ANN]) == []


# Journal consumers


async def test_a_consumer_processes_each_row_once(populated: SqlMetadataStore) -> None:
    assert await populated.cursor("unread") == 0
    await populated.consume("unread", 3, [replace(entities.bob, flags=3)], [])
    await populated.consume("search", 1, [], [])
    for n in (3, 2):
        await populated.consume(
            "unread", n, [replace(entities.bob, flags=n + 10)], [entities.token]
        )
    assert await populated.cursor("unread") == 3
    assert await populated.cursor("search") == 1
    assert await populated.users([BOB]) == [replace(entities.bob, flags=3)]
    assert await populated.token(entities.token.hash) == entities.token


# Concurrency


async def test_readers_never_see_partial_commits(populated: SqlMetadataStore) -> None:
    done = False

    async def write() -> None:
        nonlocal done
        for i in range(150):
            await populated.commit(
                [
                    replace(entities.guild, name=str(i)),
                    replace(entities.channel, name=str(i)),
                    replace(entities.role, name=str(i)),
                    replace(entities.ann, global_name=str(i)),
                ],
                [],
            )
        done = True

    async def read() -> int:
        seen: set[str] = set()
        while not done:
            snapshot = await populated.guild(GUILD)
            assert snapshot is not None
            names = {
                snapshot.guild.name,
                snapshot.channels[CHANNEL].name,
                snapshot.roles[ROLE].name,
                str(snapshot.users[ANN].global_name),
            }
            assert len(names) == 1
            seen |= names
        return len(seen)

    await populated.commit(
        [
            replace(entities.guild, name="x"),
            replace(entities.channel, name="x"),
            replace(entities.role, name="x"),
            replace(entities.ann, global_name="x"),
        ],
        [],
    )
    _, *seen = await asyncio.gather(write(), read(), read(), read())
    assert max(int(n or 0) for n in seen) > 1


async def test_writes_happen_in_order(populated: SqlMetadataStore) -> None:
    names = [replace(entities.bob, flags=i) for i in range(200)]
    await asyncio.gather(*[populated.commit([name], []) for name in names])
    assert await populated.users([BOB]) == names[-1:]


@pytest.mark.parametrize("engine", ["memory", "file", "postgres"])
async def test_closing_finishes_queued_writes(engine: str, tmp_path: Path) -> None:
    place = tmp_path / "hearth.db" if engine == "file" else None
    if engine == "postgres":
        place = server().create()
    store = await open_store(place)
    writes = [
        asyncio.create_task(store.commit([User(id=i, username=f"u{i}")], [])) for i in range(1, 50)
    ]
    await asyncio.sleep(0)
    await store.close()
    await asyncio.gather(*writes)
    await store.close()
    with pytest.raises(RuntimeError):
        await store.guild_ids()
    if place:
        again = await open_store(place)
        assert len(await again.users(range(50))) == 49
        await again.close()


# Full disks


@pytest.mark.parametrize("place", ["memory", "file"], indirect=True)
async def test_a_full_disk_rejects_writes_and_changes_nothing(populated: SqlMetadataStore) -> None:
    before = await rows(populated)
    pages: list[int] = []
    await populated._database.read(
        lambda c: pages.append(int((c.one("PRAGMA page_count") or (0,))[0]))
    )
    await run_sql(populated, f"PRAGMA max_page_count = {pages[0] + 4}")
    users = [User(id=10_000 + i, username="u" * 100 + str(i)) for i in range(1_000)]
    with pytest.raises(StorageFullError):
        await populated.commit([replace(entities.role, name="renamed"), *users], [entities.token])
    with pytest.raises(StorageFullError):
        await populated.consume("unread", 1, users, [])
    assert await rows(populated) == before
    assert await populated.cursor("unread") == 0
    await run_sql(populated, "PRAGMA max_page_count = 1000000")
    await populated.commit(users, [])
    assert await populated.check() == []


# Private channels


async def test_a_dm_can_be_loaded_alone(populated: SqlMetadataStore) -> None:
    assert await populated.aggregate_id_of(1008) == 1008
    assert await populated.aggregate_id_of(CHANNEL) == GUILD
    aggregate = await populated.load_snapshot(1008)
    assert aggregate is not None
    assert aggregate.guild is None
    assert aggregate.channels == {1008: entities.dm}
    assert aggregate.recipients == {ANN: entities.ann_recipient, BOB: entities.bob_recipient}
    assert aggregate.members.keys() == aggregate.users.keys() == {ANN, BOB}
    guild = await populated.load_snapshot(GUILD)
    assert guild is not None
    assert guild.guild == entities.guild
    assert 1008 not in guild.channels
    cached_id, *others = guild.users
    cached = guild.users[cached_id]
    lean = await populated.load_snapshot(GUILD, {cached_id: cached}.get)
    assert lean is not None
    assert lean.members[cached_id].user_id is cached.id
    assert (lean.members, [*lean.users]) == (guild.members, others)
    assert await populated.load_snapshot(CHANNEL) is None
    assert await populated.load_snapshot(5) is None


async def test_dms_are_found_by_user_and_by_pair(populated: SqlMetadataStore) -> None:
    (found,) = await populated.open_dms(ANN)
    assert found.channel == entities.dm
    assert found.recipients == (entities.ann_recipient, entities.bob_recipient)
    # Bob has closed this channel.
    assert await populated.open_dms(BOB) == []
    for user_id in (ANN, BOB):
        assert await populated.dm_channel_ids(user_id) == [1008]
    assert await populated.open_dms(BOT) == []
    assert await populated.dm_channel_ids(BOT) == []
    assert await populated.dm_by_pair(f"{ANN}-{BOB}") == 1008
    assert await populated.dm_by_pair(f"{ANN}-{BOT}") is None
    assert await populated.has_more_members(GUILD, 1)
    with_guest = await populated.member_count(GUILD) + 1
    assert not await populated.has_more_members(GUILD, with_guest)
    assert await populated.shared_guilds(BOB, ANN, 1 << 42) == {GUILD: True}
    assert await populated.shared_guilds(ANN, BOB, 1 << 42) == {GUILD: False}, "ann is held back"
    assert await populated.shared_guilds(BOB, ANN, 1) == {GUILD: False}, "DMs are paused"
    with pytest.raises(ConflictError):
        await populated.commit([replace(entities.dm, id=2000)], [])
    await populated.commit([], [entities.dm])
    assert await populated.dm_channel_ids(ANN) == []


async def test_mentions_in_dms_count_only_for_their_members(
    populated: SqlMetadataStore,
) -> None:
    message_id = first_id(EPOCH_MS + 5)
    await populated.commit([Mention(channel_id=1008, message_id=message_id, target_id=1008)], [])
    assert await populated.mention_counts(BOB, [BOB, 1008]) == {1008: 1}
    assert await populated.mention_counts(BOT, [BOT, 1008]) == {}
    later = replace(entities.bob_recipient, joined_at_ms=EPOCH_MS + 10)
    await populated.commit([later], [])
    assert await populated.mention_counts(BOB, [BOB, 1008]) == {}


# Stored forms that operators see


async def test_lists_are_stored_as_json_and_booleans_as_numbers(
    populated: SqlMetadataStore,
) -> None:
    stored = await rows(populated)
    overwrites = next(row for row in stored["channels"] if row[0] == CHANNEL)[9]
    assert msgspec.json.decode(str(overwrites), type=tuple[Overwrite, ...]) == (
        entities.channel.overwrites
    )
    assert [row[5] for row in stored["members"]] == ["[1003]", "[1003]"]
    assert [row[7:9] for row in stored["members"]] == [(1, 1), (0, 0)]


async def test_an_emoji_is_found_without_its_guild(populated: SqlMetadataStore) -> None:
    assert await populated.emoji(entities.emoji.id) == entities.emoji
    assert await populated.emoji(5) is None


async def test_settings_are_found_by_channel(populated: SqlMetadataStore) -> None:
    mine = entities.notification_settings
    private = replace(mine, guild_id=0, overrides=(replace(mine.overrides[0], channel_id=7),))
    plain = replace(mine, user_id=BOB, overrides=())
    await populated.commit([private, plain], [])
    assert await populated.settings_with_overrides(0, -1, None, 5) == [private, mine]
    assert await populated.settings_with_overrides(ANN, 0, None, 5) == [mine]
    assert await populated.settings_with_overrides(0, -1, None, 1) == [private]
    assert await populated.settings_with_overrides(0, -1, 7, 5) == [private]
    assert await populated.settings_with_overrides(0, -1, CHANNEL, 5) == [mine]
    assert await populated.existing_channels([CHANNEL, 7]) == {CHANNEL}


async def test_deleted_channels_are_marked_for_purging(populated: SqlMetadataStore) -> None:
    snapshot, ids = await populated.guild(GUILD), await populated.channel_ids(GUILD)
    await populated.commit([], [snapshot.channels[CHANNEL]])
    assert (await populated.markers("purge/"))[CHANNEL] == GUILD
    await erase_guild(populated, snapshot.guild)
    assert await populated.markers("purge/") == dict.fromkeys(ids, GUILD)
    await populated.delete_markers("purge/", ids)
    assert await populated.markers("purge/") == {}


async def test_totals_and_lists(populated: SqlMetadataStore, store: SqlMetadataStore) -> None:
    entities = [get_wire_name(type(item)) for item in ENTITIES if item not in (*THREADS, deleted)]
    totals = await populated.totals()
    assert totals.users + totals.bots == entities.count("User") - 1  # One is imported.
    assert totals.bots == len([item for item in ENTITIES if isinstance(item, User) and item.bot])
    found = (totals.guilds, totals.channels, totals.members, totals.invites, totals.bans)
    kinds = ("Guild", "Channel", "Member", "Invite", "Ban")
    entities.remove("Member")  # One is a guest.
    assert found == tuple(entities.count(kind) for kind in kinds)
    files = [item for item in ENTITIES if isinstance(item, StoredFile)]
    assert (totals.files, totals.file_bytes) == (len(files), sum(file.size for file in files))
    (guild,) = await populated.guilds_after(GUILD - 1, 1)
    assert guild.id == GUILD
    members = [item for item in ENTITIES if isinstance(item, Member) and item.guild_id == GUILD]
    assert guild.members == sum(not member.is_guest for member in members)
    users = await populated.accounts_after(0, 1000, bots=False)
    assert len(users) == totals.users
    assert [item.id for item in users] == sorted(item.id for item in users)
    assert len(await populated.accounts_after(0, 1000, bots=True)) == totals.bots
    assert await populated.accounts_after(users[-1].id, 1000, bots=False) == []
