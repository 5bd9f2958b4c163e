"""Closes the intact rows that depend on an unsure channel, guild, role, user or application.

Such an object may have been deleted or restricted, so nothing may grant or publish through it.
`tests/contract/metadata/test_repair_dependents.py` demands a decision for each table.
"""

# ruff: noqa: S608
from hearth.core.errors import MISSING_ACCESS
from hearth.store.metadata.queries.channels import IS_THREAD
from hearth.store.repair.metadata.draft import Draft
from hearth.store.repair.metadata.locks import Lock, may_show_deleted
from hearth.store.repair.metadata.policies import POLICIES


def _doubts(*columns: str) -> str:
    """Return the condition that a doubted row is lost, or unsure in one of these columns."""
    tests = (f"instr(' ' || _unsure || ' ', ' {name} ')" for name in columns)
    return f"(_unsure = '' OR {' OR '.join(tests)})"


# Doubtful overwrites only hide a channel: its invites and webhooks don't depend on them.
_CHANNEL_IDENTITY = _doubts("id", "guild_id", "parent_id", "type", "bridge")

# A revocation is final, and a flipped setting casts no doubt on the object itself.
_UNSURE = {
    "guilds": "SELECT id FROM doubted_guilds WHERE _unsure LIKE '%owner_id%'",
    "channels": "WITH places AS (SELECT id FROM channels"
    f" WHERE {may_show_deleted(_CHANNEL_IDENTITY)} OR guild_id IN unsure_guilds)"
    f" SELECT id FROM channels WHERE id IN places OR ({IS_THREAD} AND parent_id IN places)",
    # @everyone can't be deleted.
    "roles": "SELECT id FROM doubted_roles WHERE _unsure LIKE '%permissions%'"
    " EXCEPT SELECT id FROM guilds",
    "users": "SELECT user_id FROM doubted_accounts",
    "applications": "SELECT id FROM doubted_applications"
    f" WHERE {_doubts('id', 'bot_id', 'owner_id')}",
}

_OF_CHANNEL = "channel_id IN unsure_channels"
_OF_GUILD = "guild_id IN unsure_guilds"
_OF_APPLICATION = "application_id IN unsure_applications"
_IS_UNSURE_ROLE = "value ->> 'id' IN unsure_roles"


def _revoke(table: str, *conditions: str) -> Lock:
    text = f"Revoked {POLICIES[table].label} that depend on something uncertain"
    return Lock(table, "", text, "Their owners can create new ones.", " OR ".join(conditions))


def _deny_roles(table: str, field: str, denial: str, text: str) -> Lock:
    """Return the lock that sets a field in the overwrites for unsure roles."""
    overwrite = f"iif({_IS_UNSURE_ROLE}, json_set(value, '$.{field}', {denial}), value)"
    return Lock(
        table,
        f"overwrites = (SELECT json_group_array(json({overwrite})) FROM json_each(overwrites))",
        text,
        "The owner can allow the role again.",
        "EXISTS (SELECT 1 FROM json_each(overwrites)"
        f" WHERE {_IS_UNSURE_ROLE} AND value ->> '{field}')",
    )


DEPENDENT_LOCKS = (
    _revoke("invites", _OF_CHANNEL),
    _revoke("webhooks", _OF_CHANNEL, "source_channel_id IN unsure_channels", _OF_APPLICATION),
    _revoke("templates", _OF_GUILD),
    _revoke("links", "user_id IN unsure_users"),
    _revoke("login_codes", "user_id IN unsure_users"),
    _revoke("former_addresses", "user_id IN unsure_users"),
    _revoke(
        "tokens", "user_id IN (SELECT bot_id FROM applications WHERE id IN unsure_applications)"
    ),
    _revoke("access_tokens", _OF_APPLICATION),
    _revoke("authorization_codes", _OF_CHANNEL, _OF_GUILD, _OF_APPLICATION),
    _revoke("interactions", _OF_CHANNEL, _OF_APPLICATION),
    Lock(
        "channels",
        "published = 0",
        "Channels that left the public archive, because their community's settings are uncertain",
        "The owner can publish them again.",
        "published AND guild_id IN (SELECT id FROM doubted_guilds)",
    ),
    Lock(
        "scheduled_messages",
        f"error_code = {MISSING_ACCESS.code}, error = '{MISSING_ACCESS.text}'",
        "Scheduled messages that are on hold",
        "Their authors can schedule them again.",
        f"error_code IS NULL AND {_OF_CHANNEL}",
    ),
    Lock(
        # The server would take the channel for restored, and put the text back into its forwards.
        "copies",
        "source_channel_id = NULL",
        "Forwards from deleted channels that stay blank",
        "Users can forward the messages again.",
        "hidden AND source_channel_id IN unsure_channels",
    ),
    Lock(
        "former_access",
        "allow = 0",
        "Permissions in uncertain channels that a claim no longer restores",
        "A moderator can grant them.",
        f"allow AND {_OF_CHANNEL}",
    ),
    _deny_roles("channels", "allow", "0", "Channels that no longer allow a locked role anything"),
    _deny_roles(
        "command_permissions", "permission", "json('false')", "Commands that now deny a locked role"
    ),
    Lock(
        "automod_rules",
        "exempt_roles = (SELECT json_group_array(value) FROM json_each(exempt_roles)"
        " WHERE value NOT IN unsure_roles)",
        "AutoMod rules that no longer exempt a locked role",
        "The owner can exempt it again.",
        "EXISTS (SELECT 1 FROM json_each(exempt_roles) WHERE value IN unsure_roles)",
    ),
)


def list_unsure(draft: Draft) -> None:
    """Create the tables `scratch.unsure_KIND`, whose IDs `DEPENDENT_LOCKS` refer to."""
    for kind, query in _UNSURE.items():
        draft.sql.execute(f"CREATE TABLE scratch.unsure_{kind} (id INTEGER PRIMARY KEY)")
        # A NULL would become a new rowid. A lost row may lack its key.
        draft.sql.execute(
            f"WITH found (id) AS ({query})"
            f" INSERT OR IGNORE INTO unsure_{kind} SELECT id FROM found WHERE id NOT NULL"
        )


def has_unsure_bridge(draft: Draft) -> bool:
    """Return whether messages of an unsure channel would cross the bridge."""
    return any(draft.select("SELECT 1 FROM bridged_channels WHERE id IN unsure_channels"))
