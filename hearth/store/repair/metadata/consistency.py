"""Restores the rules between tables that the server relies on."""

# ruff: noqa: S608
from hearth.core.guilds.channels import ChannelType
from hearth.core.imports.claims.models import ERASED
from hearth.core.messages.erasure.models import DELETED_NAME
from hearth.core.threads.models import searchable_name
from hearth.core.users.auth.models import DELETED
from hearth.core.users.models import deleted_username
from hearth.core.users.relationships import RelationshipType
from hearth.store.metadata.queries.channels import IS_THREAD
from hearth.store.repair.metadata.draft import Draft
from hearth.store.repair.metadata.fill import DELETED_USERNAME, record_loss
from hearth.store.repair.metadata.policies import NOBODY

_LACKS_PARENT = (
    "NOT EXISTS (SELECT 1 FROM channels p"
    " WHERE p.id = channels.parent_id AND p.guild_id = channels.guild_id)"
)
_IS_PRIVATE = f"type IN ({ChannelType.DM:d}, {ChannelType.GROUP_DM:d})"
_KNOWN_TYPES = ", ".join(f"{kind:d}" for kind in ChannelType)
_RECIPIENTS = "FROM recipients WHERE channel_id = channels.id"
_GUILD_ROLES = "(SELECT id FROM roles r WHERE r.guild_id = members.guild_id)"

_UNUSABLE = {
    "channels": f"({IS_THREAD} AND {_LACKS_PARENT}) OR (id IN (SELECT id FROM doubted_channels)"
    f" AND (({_IS_PRIVATE}) <> (guild_id IS NULL) OR type NOT IN ({_KNOWN_TYPES})))",
    "recipients": "channel_id IN (SELECT id FROM channels WHERE guild_id NOT NULL)",
    "invites": "targeted AND code NOT IN (SELECT code FROM invite_targets)",
    "uploads": "name IN (SELECT upload_name FROM doubted_upload_parts)",
    "relationships": f"type <> {RelationshipType.BLOCKED:d}"
    " AND (other_id, user_id) IN (SELECT user_id, other_id FROM doubted_relationships)",
}
"""Rows that make no sense without another one, although no foreign key says so."""

_BEFORE_REMOVALS = (
    f"UPDATE guilds SET owner_id = {NOBODY} WHERE owner_id NOT IN (SELECT id FROM users)",
    f"INSERT OR IGNORE INTO users (id, username) SELECT {NOBODY}, '{deleted_username(NOBODY)}'"
    f" WHERE {NOBODY} IN (SELECT owner_id FROM guilds UNION SELECT user_id FROM integrations)",
    # The backup's owner may have left the guild since, or deleted it.
    "INSERT OR IGNORE INTO members (guild_id, user_id, joined_at_ms)"
    f" SELECT id, owner_id, 0 FROM guilds WHERE owner_id = {NOBODY}"
    " OR id NOT IN (SELECT id FROM doubted_guilds WHERE _unsure LIKE '%owner_id%')",
    "INSERT OR IGNORE INTO roles (id, guild_id, name) SELECT id, id, '@everyone' FROM guilds",
    "UPDATE roles SET name = '@everyone', guild_id = id"
    " WHERE id IN (SELECT id FROM doubted_roles INTERSECT SELECT id FROM guilds)",
    "UPDATE users SET bot = 1"
    " WHERE id IN (SELECT id FROM doubted_users INTERSECT SELECT bot_id FROM applications)",
    f"UPDATE users SET username = {DELETED_USERNAME}"
    " WHERE id IN (SELECT id FROM doubted_users) AND id IN deleted_users",
    f"UPDATE accounts SET disabled = {DELETED}, operator = 0"
    " WHERE user_id IN (SELECT user_id FROM doubted_accounts) AND user_id IN deleted_users",
    "UPDATE channels SET auto_archive_duration = coalesce(auto_archive_duration, 1440),"
    " archive_changed_ms = coalesce(archive_changed_ms, 0)"
    f" WHERE {IS_THREAD} AND id IN (SELECT id FROM doubted_channels)",
    # The backup has the titles that a ban or a purge has removed since.
    f"UPDATE channels SET name = '{DELETED_NAME}', name_words = '{searchable_name(DELETED_NAME)}'"
    f" WHERE {IS_THREAD} AND id IN (SELECT id FROM doubted_channels)"
    " AND (id IN (SELECT thread_id FROM kept_titles)"
    f" OR owner_id IN (SELECT user_id FROM erasures WHERE state = {ERASED}"
    f" UNION SELECT id FROM imported_authors WHERE state = {ERASED}))",
    "DELETE FROM settings WHERE data = x''"
    " AND (user_id, kind) IN (SELECT user_id, kind FROM doubted_settings)",
    # Without a message, the server would delete the file as unsent.
    "UPDATE attachments SET message_id = id WHERE message_id IS NULL AND scheduled_id IS NULL"
    " AND id IN (SELECT id FROM doubted_attachments WHERE _unsure LIKE '%message_id%')",
)

_AFTER_REMOVALS = (
    f"UPDATE channels SET parent_id = NULL WHERE parent_id NOT NULL AND {_LACKS_PARENT}"
    " AND id NOT IN (SELECT channel_id FROM deleted_channels)",
    f"UPDATE channels SET owner_id = (SELECT min(user_id) {_RECIPIENTS})"
    f" WHERE type = {ChannelType.GROUP_DM:d} AND owner_id IN (SELECT id FROM users)"
    f" AND owner_id NOT IN (SELECT user_id {_RECIPIENTS})",
    # The lost role may have restricted its members.
    "INSERT INTO doubted_members (guild_id, user_id) SELECT guild_id, user_id FROM members"
    f" WHERE EXISTS (SELECT 1 FROM json_each(roles) WHERE value NOT IN {_GUILD_ROLES})",
)


def restore_consistency(draft: Draft) -> None:
    """Add the rows that others need, and remove those that have lost their parent."""
    for statement in _BEFORE_REMOVALS:
        draft.sql.execute(statement)
    while _remove_dangling_rows(draft):
        pass
    for statement in _AFTER_REMOVALS:
        draft.sql.execute(statement)


def _remove_dangling_rows(draft: Draft) -> bool:
    """Return whether anything has changed, which can leave further rows without a parent."""
    sql = draft.sql
    sql.execute(
        "CREATE TABLE scratch.dangling AS"
        ' SELECT "table" AS subject, v."rowid" AS id, fkid FROM pragma_foreign_key_check v'
    )
    changes = sql.total_changes
    for table, number in sql.execute("SELECT DISTINCT subject, fkid FROM dangling").fetchall():
        rows = f"rowid IN (SELECT id FROM dangling WHERE subject = '{table}' AND fkid = {number})"
        key = draft.find(f"pragma_foreign_key_list('{table}')", {"id": number})
        if key is not None and key["on_delete"] == "SET NULL":
            sql.execute(f"UPDATE {table} SET {key['from']} = NULL WHERE {rows}")
        else:
            _remove(draft, table, rows)
    for table, condition in _UNUSABLE.items():
        _remove(draft, table, condition)
    has_changed = sql.total_changes > changes
    sql.execute("DROP TABLE dangling")
    return has_changed


def _remove(draft: Draft, table: str, condition: str) -> None:
    draft.sql.execute(
        f"CREATE TABLE scratch.removed AS SELECT rowid AS id FROM {table} WHERE {condition}"
    )
    for row in draft.select(f"SELECT * FROM {table} WHERE rowid IN removed"):
        record_loss(draft, table, row)
    draft.sql.execute(f"DELETE FROM {table} WHERE rowid IN removed")
    draft.sql.execute("DROP TABLE removed")
