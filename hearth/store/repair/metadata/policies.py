"""The repair policy for each table's missing rows. `locks.py` then makes them safe."""

# ruff: noqa: S608
from collections.abc import Mapping
from typing import NamedTuple

from hearth.core.guilds.channels import ChannelType
from hearth.core.ids import MAX_ID
from hearth.core.imports.claims.models import ANONYMIZED
from hearth.core.messages.log import PURGE_MARKER
from hearth.core.users.relationships import RelationshipType
from hearth.core.users.settings import JSON_SETTINGS
from hearth.store.metadata.queries.channels import IS_THREAD
from hearth.store.repair.metadata.draft import in_gap

NOBODY = 1
"""The ID of a deleted user who stands in for an unknown owner."""


class Policy(NamedTuple):
    """How to replace a table's missing rows. `label` names them for the operator.

    By default, a row comes from the backup only if a witness proves that it still existed.
    """

    label: str
    unwitnessed: str = ""
    """The condition under which the backup's row `b` fills a gap without a witness."""
    template: Mapping[str, object] | None = None
    """Values that complete a row that the backup lacks. Without them, the row is lost."""
    presumed: str = ""
    """A query for the keys of the rows that a gap must be presumed to have had."""
    witness: str = ""
    """The condition under which other rows prove that the backup's row `b` still existed."""
    is_content: bool = False
    """Whether the operator decides on rows without a witness. They give no access."""
    erasable: tuple[str, ...] = ()
    """The columns that a user can clear. The operator decides on the backup's values."""
    uses_backup: bool = True
    quotes_users: bool = False
    """Whether an account's deletion redacts rows that mention it."""
    advice: str = ""
    """The remedy for a loss that no lock covers."""
    placeholder_note: str = ""
    """Tells the operator the effect of a row from the template."""


def _bookkeeping(label: str, *, advice: str = "") -> Policy:
    """Return the policy for rows that give no access, start no work, and show nothing deleted."""
    return Policy(label, "true", advice=advice)


def _content(label: str, *, quotes_users: bool = False) -> Policy:
    """Return the policy for rows whose only risk is that somebody has deleted them."""
    return Policy(label, is_content=True, quotes_users=quotes_users)


def _transient(label: str, advice: str = "") -> Policy:
    """Return the policy for rows whose earlier state would repeat something."""
    return Policy(label, uses_backup=False, advice=advice)


_USERS = "SELECT id AS user_id FROM users WHERE imported_in IS NULL"
_HUMANS = f"{_USERS} AND NOT bot AND id NOT IN deleted_users"
_BOTS = "FROM members m JOIN applications a ON a.bot_id = m.user_id"
_MEMBERS = "SELECT guild_id, user_id FROM members"
_AUTHORS = f"SELECT * FROM ({_MEMBERS} UNION SELECT guild_id, user_id FROM departures)"
_IMAGE_IS_USED = (
    "b.emoji_id IN (SELECT id FROM emojis) OR b.sticker_id IN (SELECT id FROM stickers)"
    " OR b.hash IN (SELECT avatar FROM users WHERE id = b.user_id"
    " UNION SELECT banner FROM accounts WHERE user_id = b.user_id"
    " UNION SELECT avatar FROM characters WHERE user_id = b.user_id"
    " UNION SELECT icon FROM guilds WHERE id = b.guild_id"
    " UNION SELECT icon FROM roles WHERE id = b.role_id)"
)
_REPEAT_DELETIONS = (
    "Ask moderators to search for the messages that they deleted shortly before the damage, also"
    " through a ban, and to delete those that are still there."
)
_IMPORT_AGAIN = "Another import can bring back content that was deleted."

POLICIES = {
    # Accounts
    "users": Policy(
        "users",
        "true",
        {"username": "recovered_{id}", "skeleton": None},
        erasable=("global_name", "avatar", "imported_name"),
    ),
    "accounts": Policy(
        "account states and profiles", "true", {}, _USERS, erasable=("bio", "pronouns", "banner")
    ),
    "credentials": Policy("passwords", "", {"password_hash": ""}, _HUMANS, uses_backup=False),
    "second_factors": Policy("authenticators", "", {"secret": b"", "step": 0}, _HUMANS),
    "recovery_codes": Policy("backup codes"),
    "tokens": Policy("sessions and bot tokens", template={"created_at_ms": 0}),
    "token_uses": _bookkeeping("session activity times"),
    "links": Policy("one-time links"),
    "login_codes": Policy("login codes"),
    "passkeys": Policy("passkeys"),
    "used_challenges": Policy("used passkey challenges", "true", {"expires_at_ms": MAX_ID}),
    "identities": Policy("single sign-on links"),
    "mail_addresses": Policy("email addresses"),
    "former_addresses": Policy("replaced email addresses"),
    "security_events": _bookkeeping("entries of the security history"),
    "known_devices": Policy("known login devices"),
    "devices": Policy("push devices"),
    "device_uses": _bookkeeping("push delivery times"),
    "voice_remotes": Policy("voice remotes"),
    "dm_cards": _bookkeeping("public keys for encrypted DMs"),
    # A passkey's copy may have been deleted, but a keyring may be the only one.
    "dm_key_files": Policy("key files for encrypted DMs", "b.passkey_id IS NULL"),
    "guest_visits": _transient("visits of guests"),
    "erasures": _bookkeeping("records of deleted accounts"),
    "visits": _bookkeeping("dates of last visits"),
    # Users' own data
    "relationships": Policy(
        "friendships and blocks",
        f"b.type = {RelationshipType.BLOCKED:d}",
        {"type": RelationshipType.BLOCKED, "since_ms": 0},
    ),
    "settings": Policy(
        "user settings",
        "true",
        {"data": b""},
        f"SELECT user_id, {JSON_SETTINGS} AS kind FROM ({_HUMANS})",
    ),
    "archive_consents": Policy(
        "public archive choices",
        "true",
        {"choice": "none"},
        f"{_AUTHORS} WHERE guild_id IN (SELECT guild_id FROM channels WHERE published)",
    ),
    "bridge_consents": Policy(
        "bridge choices",
        "true",
        {"enabled": 0, "changed_at_ms": 0},
        f"{_AUTHORS} WHERE guild_id IN (SELECT guild_id FROM bridged_channels)",
    ),
    "notes": _content("user notes"),
    "characters": _content("characters"),
    "notification_settings": _bookkeeping("notification settings"),
    "notification_decisions": _bookkeeping("notification histories"),
    "read_states": _bookkeeping("read marks"),
    "mentions": Policy("unread mentions", template={}, is_content=True),
    "dismissed_mentions": _bookkeeping("dismissed mentions"),
    "pin_acks": _bookkeeping("read marks of pins"),
    "saved_messages": _content("saved messages"),
    "scheduled_messages": _transient("scheduled messages"),
    "scheduled_logins": _bookkeeping("sessions of scheduled messages"),
    "digests": _bookkeeping("email digest times"),
    "harvests": _transient("account exports"),
    # Communities
    "guilds": Policy(
        "communities",
        in_gap("roles", "b.id"),  # Otherwise, its @everyone role would be a witness.
        {"name": "Recovered {id}", "owner_id": NOBODY},
        erasable=("description", "icon", "banner", "splash"),
    ),
    "deleted_guilds": Policy("records of deleted communities", "true", {}),
    "owner_actions": Policy("undoable deletions and transfers of communities"),
    "channels": Policy(
        "channels, threads and DMs",
        f"'{PURGE_MARKER}' || b.id NOT IN (SELECT consumer FROM cursors)"
        " AND b.id NOT IN purged_channels AND coalesce(b.parent_id NOT IN purged_channels"
        f" OR NOT {IS_THREAD}, true)",
        {"name": "recovered-{id}"},
    ),
    "roles": Policy(
        "roles",
        template={"name": "Recovered {id}"},
        presumed="SELECT id, id AS guild_id FROM guilds"
        " UNION SELECT value, guild_id FROM members, json_each(roles)",
    ),
    "members": Policy(
        "memberships",
        template={"joined_at_ms": 0},
        presumed="SELECT DISTINCT guild_id, user_id FROM thread_members",
        erasable=("nick", "avatar", "bio", "banner"),
    ),
    "recipients": Policy(
        "DM memberships",
        template={"joined_at_ms": 0, "open": 1},
        presumed="SELECT c.id AS channel_id, u.value AS user_id FROM channels c,"
        " json_each('[' || replace(pair, '-', ',') || ']') u"
        f" WHERE c.type = {ChannelType.DM:d} AND pair NOT GLOB '*[^0-9-]*'",
    ),
    "rosters": _bookkeeping("rosters of encrypted DMs"),
    "thread_members": Policy("thread memberships", template={"joined_at_ms": 0}),
    "thread_counts": _bookkeeping("message counts of threads"),
    "invites": Policy("invites"),
    "invite_targets": _transient("guest lists of invites"),
    "vanity_addresses": Policy("vanity URLs", template={}),
    "welcomes": Policy("rules and onboarding settings"),
    "onboarding_answers": _content("onboarding answers"),
    "role_menus": Policy("role menus"),
    "join_requests": _transient("join requests"),
    "emojis": _content("emojis"),
    "emoji_images": _bookkeeping("emoji images"),
    "stickers": _content("stickers"),
    "sounds": _content("soundboard sounds"),
    "scheduled_events": _content("scheduled events"),
    "attendances": _content("event responses"),
    "templates": _content("community templates"),
    "guild_exports": _transient("community exports"),
    # Moderation
    "bans": Policy(
        "bans",
        f"(b.guild_id, b.user_id) NOT IN ({_MEMBERS})",
        {},
        placeholder_note="These users are still banned, but the reasons are lost.",
    ),
    "departures": Policy(
        "sanctions of former members", "true", {"expelled": 1, "queued": 1, "mute": 0, "deaf": 0}
    ),
    "automod_rules": _content("AutoMod rules"),
    "retention_rules": _transient("retention rules"),
    "audit_log": _content("audit log entries", quotes_users=True),
    "arrivals": _content("records of how members joined"),
    "former_names": _content("former names"),
    "member_flags": _content("member flags"),
    "moderator_notes": _content("moderator notes"),
    "reports": _content("reports", quotes_users=True),
    "report_authors": _content("authors in reports"),
    "report_files": _content("files of reports"),
    "appeals": _content("appeals"),
    "moderation_notices": _content("moderation notices"),
    "ban_sweeps": _transient("message deletions after bans", _REPEAT_DELETIONS),
    "moderator_actions": Policy(
        "undoable actions", template={"action_type": 0, "effects": "[]"}, quotes_users=True
    ),
    "deleted_channels": Policy("records of deleted channels"),
    "kept_members": Policy("undoable removals"),
    "kept_messages": Policy("undoable message deletions", quotes_users=True),
    "kept_blobs": Policy("files of undoable deletions", template={}),
    "kept_titles": Policy("undoable title removals"),
    # Messages and files
    "file_senders": Policy("records of who sent files"),
    "attachments": Policy(
        "attachments",
        "b.message_id IS NULL"
        " OR (b.channel_id, b.message_id) NOT IN (SELECT channel_id, id FROM erased_messages)",
        {"filename": "recovered"},
    ),
    "assets": Policy("avatars, icons and other images", witness=_IMAGE_IS_USED, is_content=True),
    "uploads": _transient("unsent uploads"),
    "upload_parts": _transient("parts of unsent uploads"),
    "open_polls": Policy("open polls"),
    "crossposts": _bookkeeping("links to published copies"),
    "copies": Policy("links to forwarded messages", "true", {"hidden": 0}),
    "pages": _bookkeeping("index entries of shared pages"),
    "page_versions": _content("earlier versions of shared pages", quotes_users=True),
    "erased_messages": _bookkeeping("records of deleted messages"),
    "message_locations": _bookkeeping("links to moved messages"),
    # Bots
    "applications": Policy("applications", template={"name": "Recovered {id}"}),
    "application_emojis": _content("application emojis"),
    "request_logs": _bookkeeping("request logs of bots"),
    "integrations": Policy(
        "integrations",
        template={"user_id": NOBODY, "scopes": '["bot"]'},
        presumed=f"SELECT guild_id, a.id AS application_id, bot_id {_BOTS}",
    ),
    "commands": Policy("bot commands"),
    "command_permissions": Policy(
        "command permissions",
        "true",
        {"overwrites": "[]"},
        f"SELECT guild_id, a.id, a.id AS application_id {_BOTS}"
        " UNION SELECT guild_id, application_id, application_id FROM integrations",
    ),
    "webhooks": Policy("webhooks"),
    "webhook_uses": _bookkeeping("webhook activity times"),
    # The log's nonces keep an earlier state from repeating entries.
    "feeds": Policy("feeds", "true", advice="Delete the feeds that report it, and add them again."),
    "authorizations": Policy("authorized applications"),
    "authorization_codes": _transient("authorization codes"),
    "access_tokens": Policy("OAuth2 tokens"),
    "signing_keys": Policy("OpenID signing keys"),
    "interactions": _transient("open interactions"),
    "ephemeral_messages": _transient("ephemeral messages"),
    # Imports and the bridge
    "imports": _transient("imports"),
    "import_cursors": _bookkeeping("import positions"),
    "imported_things": _bookkeeping("records of imported objects", advice=_IMPORT_AGAIN),
    "imported_pages": _bookkeeping("records of imported messages", advice=_IMPORT_AGAIN),
    "origins": _bookkeeping("origins of imported communities"),
    "imported_authors": _bookkeeping("imported authors"),
    "former_access": _bookkeeping("former permissions of imported authors"),
    "claims": Policy("claims of imported authors"),
    "claim_requests": Policy("claim requests"),
    "claim_secrets": _transient("claim codes"),
    "author_sweeps": _transient("pending changes to imported messages", _REPEAT_DELETIONS),
    "objections": Policy(
        "objections to imports",
        "true",
        {"state": ANONYMIZED},
        advice="Record them again with `hearth admin author object` before the next import.",
    ),
    "bridged_channels": Policy("bridged channels"),
    "bridge_streams": _bookkeeping("bridge positions"),
    "bridge_pairs": _bookkeeping("links to bridged messages"),
    "bridge_titles": _bookkeeping("links to bridged titles"),
    "bridge_changes": Policy("changes that wait for the bridge", advice=_REPEAT_DELETIONS),
    "bridge_members": _bookkeeping("roles and sanctions on Discord"),
    # The server
    "stored_settings": _transient(
        "console settings", "The config file applies instead. Check who may register."
    ),
    "operator_log": _content("operator log entries", quotes_users=True),
    "alerts": Policy("alerts"),
    "kept_restrictions": _transient("list entries of restrictions that a restore has kept"),
    "figures": _bookkeeping("statistics"),
    "cursors": Policy("positions of background work", f"b.consumer NOT LIKE '{PURGE_MARKER}%'"),
    "outbox": _transient("unfinished steps of changes", _REPEAT_DELETIONS),
    "letters": Policy("unsent emails"),
    "waiting_users": _transient("waiting notifications"),
    "stream_positions": _transient("event stream positions"),
    "receipts": _bookkeeping("receipts of requests"),
}
"""Parents come before the tables that refer to them."""
