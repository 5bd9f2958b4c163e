"""Keeps the guilds' newer restrictions in restored metadata.

Deleted channels and roles come back, because that is what a restore is for. Access
stays as strict as the newer data has it.
"""

# ruff: noqa: S608
import time
from collections import defaultdict

import msgspec

from hearth.core.backups.restrictions import Removal
from hearth.core.backups.stricter import Row
from hearth.core.community.models import SCREENING_FEATURE
from hearth.core.guilds.channels import ChannelType, Overwrite, OverwriteType
from hearth.core.permissions import P
from hearth.core.users.auth.models import DELETED
from hearth.core.users.models import deleted_username
from hearth.store.backups.comparison import Comparison
from hearth.store.repair.metadata.policies import NOBODY

_IN_GUILD = "guild_id IN shared_guilds"
_MEMBERSHIP = f"{_IN_GUILD} AND user_id IN people"
_IS_COMPLETE = "guild_id IN complete_guilds"
_IS_OWNER = "(guild_id, user_id) IN (SELECT id, owner_id FROM main.guilds)"
_OVERWRITES = "FROM {} c, json_each(c.overwrites) o WHERE o.value ->> 'type' = 0"
_TIMEOUT = "communication_disabled_until_ms"

_Key = tuple[int, int]
"""A guild's ID and a user's."""


def keep_guild_restrictions(data: Comparison) -> None:
    """Narrow each guild that both sides have. The operator lifts restrictions in this order."""
    _define_sets(data)
    owners = _replace_owners(data)
    _remove_members(data)
    for guild_id, old_id, new_id in owners:
        about = {"guild_id": guild_id, "user_id": old_id}
        data.record("owner", about, {"owner_id": old_id}, {"owner_id": new_id})
    _follow_owner_actions(data)
    _keep_departures(data)
    _keep_demotions(data)
    _narrow_roles(data)
    _reorder_roles(data)
    _narrow_members(data, _add_denying_roles(data))
    _keep_timeout_history(data)
    _narrow_channels(data)
    _narrow_settings(data)
    _narrow_automations(data)


def _define_sets(data: Comparison) -> None:
    """Name the users and guilds that both sides have.

    A missing row proves a removal only in `complete_guilds`. Others may be half erased.
    """
    sets = {
        "people": "SELECT id FROM main.users INTERSECT SELECT id FROM later_users"
        f" EXCEPT SELECT user_id FROM later_accounts WHERE disabled = {DELETED}",
        "shared_guilds": "SELECT id FROM main.guilds INTERSECT SELECT id FROM later_guilds",
        "complete_guilds": f"SELECT id FROM later_guilds WHERE {data.continues}"
        " AND (id, owner_id) IN (SELECT guild_id, user_id FROM later_members)"
        " AND id NOT IN (SELECT guild_id FROM later_deleted_guilds"
        " EXCEPT SELECT guild_id FROM later_owner_actions WHERE is_deletion)",
    }
    for name, query in sets.items():
        data.sql.execute(f"CREATE TEMP TABLE {name} (id INTEGER PRIMARY KEY)")
        data.sql.execute(f"INSERT INTO {name} {query}")


def _replace_owners(data: Comparison) -> list[tuple[int, int, int]]:
    """Keep each transfer. Return the IDs of its guild, former owner and owner."""
    people = data.ids("SELECT id FROM people")
    transfers: list[tuple[int, int, int]] = []
    for old, new in data.changed("guilds"):
        if new is None or new["owner_id"] == old["owner_id"] or old["owner_id"] not in people:
            continue
        owner_id = new["owner_id"]
        if owner_id not in people:  # The backup lacks their account.
            owner_id = NOBODY
            data.insert("users", {"id": NOBODY, "username": deleted_username(NOBODY)})
        membership = {"guild_id": old["id"], "user_id": owner_id}
        data.update("guilds", old, {"owner_id": owner_id})
        data.insert("members", membership | {"joined_at_ms": int(time.time() * 1000)})
        if data.has("bans"):
            data.delete("bans", membership)
        if owner_id == new["owner_id"]:
            _follow_succession(data, old, new)
        transfers.append((old["id"], old["owner_id"], owner_id))
    return transfers


def _follow_succession(data: Comparison, old: Row, new: Row) -> None:
    """Pass on the automations that the new owner has in the newer data, which would be paused.

    Later steps take out the roles that the newer data doesn't offer. `choices.py` has the bots and
    webhooks.
    """
    heir_id = new["owner_id"]
    succession = old["owner_id"], heir_id
    for menu, later in data.changed("role_menus", f"guild_id = {old['id']:d}"):
        if later is not None and (menu["author_id"], later["author_id"]) == succession:
            data.update("role_menus", menu, {"author_id": heir_id})
    offer, later_offer = old.get("auto_role"), new.get("auto_role")
    if offer and later_offer and (offer["author_id"], later_offer["author_id"]) == succession:
        data.update("guilds", old, {"auto_role": offer | {"author_id": heir_id}})
    if "greeting_inherited" in old:
        is_same = all(old[name] == new[name] for name in ("greeting_sender_id", "greeting_text"))
        data.update("guilds", old, {"greeting_inherited": is_same and new["greeting_inherited"]})


def _follow_owner_actions(data: Comparison) -> None:
    """Let the newer data decide who can take a guild back, and erase no guild that is in use."""
    if not data.has("owner_actions"):
        return
    shared = data.ids("SELECT id FROM shared_guilds")
    live = shared - data.ids("SELECT guild_id FROM later_deleted_guilds")
    for old, new in data.changed("owner_actions"):
        if new is not None:
            continue
        if not old["is_deletion"]:
            if old["guild_id"] in shared:
                data.delete("owner_actions", old)
        elif old["guild_id"] in live:
            data.delete("owner_actions", old)
            data.sql.execute(
                "DELETE FROM main.deleted_guilds WHERE guild_id = ?", [old["guild_id"]]
            )
        else:  # It was erased or deleted again, so only an operator can bring it back.
            data.update("owner_actions", old, {"user_id": None})
    for transfer in data.added("owner_actions", f"{_MEMBERSHIP} AND NOT is_deletion"):
        data.insert("owner_actions", transfer)


def _key(row: Row) -> _Key:
    return row["guild_id"], row["user_id"]


def _remove_members(data: Comparison) -> None:
    """Keep out those who were banned or kicked, or who left."""
    others = f"{_MEMBERSHIP} AND NOT {_IS_OWNER}"
    bans = {_key(ban): ban for ban in data.added("bans", others)}
    query = "SELECT guild_id, user_id, expelled FROM later_departures"
    expelled = {(guild_id, id): flag for guild_id, id, flag in data.sql.execute(query)}
    complete = data.ids("SELECT id FROM complete_guilds")
    removals = {key: Removal() for key in bans}
    for old, new in data.changed("members", others):
        if new is None and (old["guild_id"] in complete or _key(old) in expelled):
            removals[_key(old)] = Removal()
    _revoke_overwrites(data, removals)
    for (guild_id, user_id), removal in removals.items():
        _remove_member(data, guild_id, user_id, removal)
        about = {"guild_id": guild_id, "user_id": user_id}
        if ban := bans.get((guild_id, user_id)):
            data.insert("bans", ban)
            data.record("ban", about, removal, {"id": ban.get("id")})
        else:
            kind = "kick" if expelled.get((guild_id, user_id)) else "departure"
            data.record(kind, about, removal, None)


def _revoke_overwrites(data: Comparison, removals: dict[_Key, Removal]) -> None:
    """Take away what channels allow to these users, and to the roles of these bots."""
    bots = {role["id"]: role.get("bot_id") for role in data.rows("roles")}
    for channel in data.rows("channels", f"{_IN_GUILD} AND overwrites <> '[]'"):
        kept: list[Row] = []
        for each in channel["overwrites"]:
            user_id = bots.get(each["id"]) or each["id"]
            removal = removals.get((channel["guild_id"], user_id))
            if removal is None:
                kept.append(each)
                continue
            removal.overwrites.append((channel["id"], msgspec.convert(each, Overwrite)))
            if each["deny"] and each["type"] == OverwriteType.MEMBER:
                kept.append(each | {"allow": 0})
        if kept != channel["overwrites"]:
            data.update("channels", channel, {"overwrites": kept})


def _remove_member(data: Comparison, guild_id: int, user_id: int, removal: Removal) -> None:
    """Move a membership's rows into `removal`."""

    def take(table: str, column: str) -> list[Row]:
        if column not in data.list_columns(f"main.{table}"):
            return []
        rows = data.rows(table, f"guild_id = ? AND {column} = ?", guild_id, user_id)
        for row in rows:
            data.delete(table, row)
        return rows

    removal.thread_ids = [row["thread_id"] for row in take("thread_members", "user_id")]
    removal.member = next(iter(take("members", "user_id")), None)
    removal.integration = next(iter(take("integrations", "bot_id")), None)
    removal.role = next(iter(take("roles", "bot_id")), None)


def _keep_departures(data: Comparison) -> None:
    """Keep the sanctions that former members get again if they return."""
    for row in data.later("departures", _MEMBERSHIP):
        data.insert("departures", row)
        data.update("departures", row, {name: value for name, value in row.items() if value})


def _keep_demotions(data: Comparison) -> None:
    """Keep the limits on the webhooks, invites and bots of demoted people."""
    # A demotion gives its person's bots a sponsor, if they had none.
    is_known = (
        f"{_MEMBERSHIP} AND (guild_id, bot_id) IN (SELECT guild_id, user_id FROM main.members)"
        " AND application_id IN (SELECT id FROM main.applications)"
    )
    for integration in data.added("integrations", is_known):
        data.insert("integrations", integration)
    # Version 0.2.0 knows no demotions. It pauses the same things after a kick.
    if _is_new_column(data, "departures", "demoted"):
        data.sql.execute(
            "UPDATE main.departures SET expelled = 1 WHERE (guild_id, user_id) IN"
            " (SELECT guild_id, user_id FROM later_departures WHERE demoted)"
        )
    # It limits either all bots of a guild, or none.
    if _is_new_column(data, "integrations", "is_cap_deferred"):
        has_capped_bot = (
            "id IN (SELECT guild_id FROM later_integrations WHERE NOT is_cap_deferred"
            " AND (guild_id, bot_id) IN (SELECT guild_id, bot_id FROM main.integrations))"
        )
        for guild in data.rows("guilds", has_capped_bot):
            if "bots_capped" in guild:
                about = {"guild_id": guild["id"]}
                data.change("community", "guilds", guild, {"bots_capped": 1}, about)


def _is_new_column(data: Comparison, table: str, column: str) -> bool:
    """Return whether both sides have a table, and only the newer one has this column."""
    if not data.has(table) or column in data.list_columns(f"main.{table}"):
        return False
    return column in data.list_columns(f"temp.later_{table}")


def _keep_timeout_history(data: Comparison) -> None:
    """Copy the audit entries of running timeouts. A member who rejoins gets theirs from these."""
    running = (
        f"SELECT guild_id, user_id FROM later_members WHERE {_TIMEOUT} > ?1"
        " UNION SELECT guild_id, user_id FROM later_departures WHERE timeout_until_ms > ?1"
    )
    where = f"{_IN_GUILD} AND target_id IN people AND (guild_id, target_id) IN ({running})"
    for entry in data.later("audit_log", where, int(time.time() * 1000)):
        data.insert("audit_log", entry)


def _narrow_roles(data: Comparison) -> None:
    for old, new in data.changed("roles"):
        if new is not None:
            data.narrow("role", "roles", old, new)


def _reorder_roles(data: Comparison) -> None:
    """Keep the newer ranking, which decides who can moderate whom."""
    by_guild = defaultdict[int, list[tuple[int, int, int]]](list)
    query = (
        "SELECT r.guild_id, r.id, r.position, l.position FROM main.roles r"
        " JOIN later_roles l USING (id) WHERE r.id <> r.guild_id ORDER BY r.position, r.id DESC"
    )
    for guild_id, id, position, later_position in data.sql.execute(query).fetchall():
        by_guild[guild_id].append((id, position, later_position))
    for guild_id, roles in by_guild.items():
        ranked = sorted(roles, key=lambda role: (role[2], -role[0]))
        if ranked == roles:
            continue
        backup = {id: position for id, position, _ in roles}
        # Equal positions rank by ID, so each role needs its own.
        positions = [position for _, position, _ in roles]
        for index in range(1, len(positions)):
            positions[index] = max(positions[index], positions[index - 1] + 1)
        kept = {role[0]: position for role, position in zip(ranked, positions, strict=True)}
        for id, position in kept.items():
            data.update("roles", {"id": id}, {"position": position})
        data.record("role_order", {"guild_id": guild_id}, backup, kept)


def _add_denying_roles(data: Comparison) -> set[int]:
    """Return the newer roles that deny something, such as "Muted". New ones grant nothing."""
    denying = data.ids(
        f"SELECT o.value ->> 'id' {_OVERWRITES.format('later_channels')} AND o.value ->> 'deny'"
        " AND c.id IN (SELECT id FROM main.channels)"
        f" INTERSECT SELECT id FROM later_roles WHERE NOT permissions & {P.ADMINISTRATOR:d}"
    )
    plain = {"permissions": 0, "position": 1, "managed": 0, "bot_id": None, "icon": None}
    for role in data.added("roles", _IN_GUILD):
        if role["id"] in denying:
            data.insert("roles", {name: plain.get(name, value) for name, value in role.items()})
    return denying


def _narrow_members(data: Comparison, denying: set[int]) -> None:
    """Keep sanctions and lost roles. A deleted role that grants nothing returns to its members."""
    granting = data.ids(
        f"SELECT o.value ->> 'id' {_OVERWRITES.format('main.channels')} AND o.value ->> 'allow'"
        " UNION SELECT r.id FROM main.roles r JOIN main.roles everyone ON everyone.id = r.guild_id"
        " WHERE r.permissions & ~everyone.permissions"
    )
    for rule in data.rows("automod_rules"):
        granting.update(rule["exempt_roles"])
    for row in data.rows("command_permissions"):
        granting.update(each["id"] for each in row["overwrites"] if each["permission"])
    deleted = data.ids("SELECT id FROM main.roles EXCEPT SELECT id FROM later_roles")
    harmless = (deleted | denying) - granting
    now_ms = int(time.time() * 1000)
    for old, new in data.changed("members", _MEMBERSHIP):
        if new is None:
            continue
        if (new[_TIMEOUT] or 0) < now_ms:
            new[_TIMEOUT] = None
        data.narrow("sanction", "members", old, new)
        roles = {id for id in old["roles"] if id in new["roles"] or id in harmless}
        roles |= denying.intersection(new["roles"])
        data.change("member_roles", "members", old, {"roles": sorted(roles)})


def _narrow_channels(data: Comparison) -> None:
    known = data.ids("SELECT id FROM main.roles UNION SELECT id FROM main.users")
    deleted = data.ids("SELECT id FROM main.roles EXCEPT SELECT id FROM later_roles")
    # The deletion of an account removes its overwrites anyway.
    deleted |= data.ids("SELECT id FROM main.users EXCEPT SELECT id FROM people")
    for old, new in data.changed("channels", _IN_GUILD):
        if new is None:
            continue
        # A deleted role returns with its overwrites, but without the members whom they let in.
        returning = [each for each in old["overwrites"] if each["id"] in deleted]
        new["overwrites"] = [each for each in new["overwrites"] if each["id"] in known] + returning
        data.narrow("channel", "channels", old, new)
    private = f"SELECT id FROM later_channels WHERE type = {ChannelType.PRIVATE_THREAD:d}"
    where = f"{_IS_COMPLETE} AND user_id IN people AND thread_id IN ({private})"
    for old, new in data.changed("thread_members", where):
        if new is None:
            (thread,) = data.rows("channels", "id = ?", old["thread_id"])
            data.delete("thread_members", old)
            data.record("thread_member", thread | old, old, None)


def _narrow_settings(data: Comparison) -> None:
    for old, new in data.changed("guilds"):
        if new is None:
            continue
        data.narrow("community", "guilds", old, new, {"guild_id": old["id"]})
        if SCREENING_FEATURE in {*new["features"]} - {*old["features"]}:
            _copy_screening_form(data, old["id"])
    for old, new in data.changed("welcomes"):
        if new is not None:
            data.narrow("onboarding", "welcomes", old, new)


def _copy_screening_form(data: Comparison, guild_id: int) -> None:
    """Give a guild the rules that its new members must accept."""
    for row in data.later("welcomes", "guild_id = ?", guild_id):
        form = {name: value for name, value in row.items() if name.startswith("form_")}
        data.insert("welcomes", {"guild_id": guild_id})
        data.update("welcomes", row, form)


def _narrow_automations(data: Comparison) -> None:
    """Keep what limits messages, commands and self-assigned roles, and what revoked a program."""
    for old, new in data.changed("automod_rules"):
        if new is not None and new["enabled"]:
            data.narrow("automod", "automod_rules", old, new)
    for new in data.added("automod_rules", f"{_IN_GUILD} AND enabled"):
        data.insert("automod_rules", new)
        data.record("automod", new, None, new)
    for old, new in data.changed("role_menus"):
        if new is not None:
            data.narrow("role_menu", "role_menus", old, new)
    _narrow_commands(data)
    for old, new in data.changed("feeds", "is_public"):
        if new is not None and not new["is_public"]:
            data.update("feeds", old, {"is_public": 0})
    # A webhook returns with its erased channel, and a feed has no URL to post to.
    posts = "channel_id IN (SELECT id FROM later_channels)"
    if data.list_columns("main.feeds"):
        posts += " AND id NOT IN (SELECT id FROM main.feeds)"
    for kind, table, where in (
        ("role_menu", "role_menus", "channel_id IN (SELECT id FROM later_channels)"),
        ("integration", "integrations", "bot_id IN people"),
        ("webhook", "webhooks", posts),
    ):
        for old, new in data.changed(table, f"{_IS_COMPLETE} AND {where}"):
            if new is None:
                data.delete(table, old)
                data.record(kind, _about(old), old, None)


def _about(row: Row) -> Row:
    """Return what names a deleted row. Its creator doesn't, but an application's bot does."""
    return row | {"user_id": row.get("bot_id")}


def _narrow_commands(data: Comparison) -> None:
    if not data.has("command_permissions"):
        return
    query = "SELECT id, name FROM main.commands UNION SELECT id, name FROM main.applications"
    names = dict[int, str](data.sql.execute(query))
    for old, new in data.changed("command_permissions", _IS_COMPLETE):
        about = old | {"name": names.get(old["id"])}
        if new is not None:
            data.narrow("command", "command_permissions", old, new, about)
        elif any(each["permission"] for each in old["overwrites"]):
            denials = [each for each in old["overwrites"] if not each["permission"]]
            data.change("command", "command_permissions", old, {"overwrites": denials}, about)
    for new in data.added("command_permissions", _IN_GUILD):
        if new["id"] in names:
            data.insert("command_permissions", new)
            data.record("command", new | {"name": names[new["id"]]}, None, new)
