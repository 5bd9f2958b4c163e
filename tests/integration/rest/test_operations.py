"""The result of every operation for each kind of caller, through every interface.

The guild lets @everyone see channels and nothing else. `below` and `above` have exactly the
permission that the operation needs. `below` ranks under the affected member and roles, `above`
ranks over them. `blind` has the permission too, but cannot see the channel. `stranger` is not a
member.
"""

import asyncio
import re
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import pytest

from hearth.actions.all import MODULES
from hearth.core.operations import OPERATIONS
from hearth.net.cluster.admin import COORDINATOR_DISK_OPERATIONS
from hearth.net.compression.policy import COMPRESSED_OPERATIONS
from hearth.net.rest.oauth import TOKEN_ROUTES
from hearth.runtime.scopes import PublicScope
from tests.conformance.facts import response_errors
from tests.support.cluster.nodes import Node, assignment
from tests.support.cluster.outages import three_nodes
from tests.support.harness import PASSWORD, AdminError, ApiResponse, Gateway, Server
from tests.support.integration.role_matrix import (
    REST,
    RETENTION,
    ROLES,
    RoleMatrixEnv,
    a_report,
    a_sticker,
    an_appeal,
    an_emoji,
)
from tests.support.sweeps.compression import exposed_fields
from tests.support.variants import variants

assert MODULES


IMAGES = {"emoji": an_emoji, "sticker": a_sticker}


SOCKET: dict[str, dict[str, Any]] = {
    "explain_permission": {"user": "victim", "channel": "#general", "permission": "VIEW_CHANNEL"},
    "create_user": {"username": "made", "password": PASSWORD},
    "create_token": {"user": "victim"},
    "create_claim_link": {},
    "list_appeals_as_operator": {},
    "record_objection": {"id": 5},
    "decide_appeal_as_operator": {"appeal": "{appeal}", "state": "accepted"},
    "report_push": {"user": "victim"},
    "create_reset_link": {"user": "victim"},
    "recover_user": {"user": "made", "remove": {"passkeys": True}},
    "secure_user": {"user": "made"},
    "review_user": {"user": "made"},
    "list_user_history": {"user": "made"},
    "suspend_user": {"user": "made"},
    "restore_user": {"user": "made"},
    "export_user": {"user": "made"},
    "delete_user": {"user": "made"},
    "create_guild": {"name": "Run", "owner": "victim"},
    "create_bot": {"username": "madebot", "owner": "victim"},
    "find_guild": {"guild": "House"},
    "export_guild": {"guild": "Run"},
    "export_guild_for_download": {"guild": "Run"},
    "join_guild": {"user": "stranger"},
    "join_bot": {"user": "madebot", "permissions": 8},
    "check_storage": {},
    "compact_storage": {},
    "rebuild_search": {},
    "read_messages": {"channel": "{text}"},
    "read_operator_log": {},
    "add_operator": {"user": "bad"},
    "list_operators": {},
    "count_passkey_accounts": {},
    "remove_operator": {"user": "bad"},
    "list_alerts": {},
    "delete_alert": {"key": "none"},
    "find_accounts": {"query": "vic"},
    "create_person": {"username": "linked"},
    "find_deletion_obstacles": {"user": "victim"},
    "create_bot_for": {"username": "tokenless", "owner": "victim"},
    "add_member": {"guild": "Run", "user": "tokenless"},
    "find_guilds": {"by_size": True},
    "find_invites": {},
    "read_guild_messages": {"channel": "{text}"},
    "list_reports_as_operator": {},
    "decide_report_as_operator": {"report": "{report}", "state": "dismissed"},
    "list_users": {},
    "list_bots": {},
    "list_guilds": {},
    "show_account": {"user": "victim"},
    "list_sessions": {"user": "victim"},
    "show_guild": {"guild": "House"},
    "measure_guild": {"guild": "House"},
    "show_stats": {},
    "show_metrics_token": {},
    "show_server": {},
    "show_figures": {},
    "show_server_settings": {},
    "confirm_clock": {},
    "confirm_data": {},
    "list_kept_restrictions": {},
    "decide_kept_restrictions": {"lift": True},
    "get_server_retention": {},
    "preview_server_retention": RETENTION,
    "set_server_retention": RETENTION,
    "create_backup_key": {},
    "start_task": {"name": "stats"},
    "start_recovery": {"step": "discard"},
    "list_imports": {},
    "list_import_files": {},
    "report_voice": {},
    "report_health": {},
    "list_members_as_operator": {"guild": "House"},
    "create_invite": {"channel": "{text}"},
    "list_invites_as_operator": {"guild": "House"},
    "delete_invite": {"code": "{code}"},
    "list_roles_as_operator": {"guild": "House"},
    "grant_role": {"guild": "House", "user": "member", "role": "{low}"},
    "revoke_role": {"guild": "House", "user": "member", "role": "{low}"},
    "add_ban": {"guild": "Run", "user": "bad"},
    "list_bans_as_operator": {"guild": "Run"},
    "remove_ban": {"guild": "Run", "user": "bad"},
    "list_emojis_as_operator": {"guild": "House"},
    "delete_emoji": {"guild": "House", "emoji": "{emoji}"},
    "list_stickers_as_operator": {"guild": "House"},
    "delete_sticker": {"guild": "House", "sticker": "{sticker}"},
    "show_message": {"channel": "{text}", "message": "{message}"},
    "delete_message_as_operator": {"channel": "{text}", "message": "{message}"},
    "transfer_guild": {"guild": "Run", "user": "member"},
    "reset_bot_token": {"user": "madebot"},
    "end_sessions": {"user": "madebot"},
    "create_backup": {"directory": "{folder}/backup"},
    "send_backup": {},
    "confirm_sso_removals": {"guild": "Run"},
    "erase_deleted_as_operator": {"guild": "Run"},
    "delete_guild_as_operator": {"guild": "Run"},
    "list_deleted_guilds": {},
    "restore_guild_as_operator": {"guild": "Run"},
}
"""Operations of the operator with their bodies, in order. Only the Unix socket has them."""

REFUSING: dict[str, tuple[dict[str, Any], str]] = {
    "erase_guild_as_operator": ({"guild": "Run"}, "Unknown Guild"),
    "check_import": ({"kind": "dce"}, '"path"'),
    "show_import": ({"id": 1}, "Unknown Import"),
    "steer_import": ({"id": 1, "step": "pause"}, "Unknown Import"),
    "preview_import_undo": ({"id": 1}, "Unknown Import"),
    "describe_import_bot": ({"token": ""}, '"token"'),
    "begin_import_upload": ({"name": "export.zip", "size": 0}, '"size"'),
    "delete_import_file": ({"name": "../none"}, "Unknown Export"),
    "list_authors_as_operator": ({"guild": "House"}, "not imported"),
    "steer_author_as_operator": ({"guild": "House", "author": "1", "step": "erase"}, "Author"),
    "remove_user_item": ({"user": "victim", "type": "friend", "id": "1"}, "no such item"),
    "change_server_settings": ({"values": {"console.enabled": False}}, "cannot change"),
}
"""Operations of the operator that need an import or change the server, with a request that fails
and a part of its error. Their own tests run them with success.
"""

COMMANDS = {
    "request_channel_info": 43,
    "request_channel_statuses": 36,
    "request_guild_members": 8,
    "request_last_messages": 34,
    "request_soundboard_sounds": 31,
    "request_call_connect": 13,
    "request_voice_state": 4,
    "subscribe_guild": 14,
    "subscribe_guilds": 37,
    "update_presence": 3,
}
"""Operations of the gateway with their opcodes."""

INTERNAL = {
    "apply_import_step",
    "list_calendar_entries",
    "clear_leader_search",
    "close_import_source",
    "compact_leader",
    "complete_push",
    "create_author_link",
    "fetch_member_ids",
    "fetch_roster",
    "fetch_members",
    "find_activity",
    "record_activity",
    "find_live_stages",
    "check_read_mark",
    "store_read_marks",
    "list_leader_rooms",
    "list_loaded_guilds",
    "list_role_member_ids",
    "open_import_source",
    "poll_member_lists",
    "read_import_source",
    "record_push",
    "save_last_seen",
    "summarize_missed",
    "sync_copy",
    "remove_characters",
    "purge_page",
    "wake_email_queue",
    "withdraw_author",
    "advance_event",
    "count_template_use",
    "archive_idle_threads",
    "delete_abandoned_channel",
    "enable_expressions",
    "end_call",
    "restrict_guild",
    "enter_thread",
    "open_webhook_post",
    "start_interaction",
    "announce_commands",
    "change_imported_author",
    "settle_claim",
    "sweep_authors",
    "withdraw_claimed",
    "confirm_address",
    "find_presence",
    "end_sessions_of",
    "end_temporary_stay",
    "is_connected",
    "sweep_banned",
    "mark_cases_seen",
    "announce_direct_reports",
    "audit_guild_export",
    "erase_actions",
    "erase_action_batch",
    "erase_guild",
    "start_erasing_guild",
    "restore_guild",
    "announce_guild",
    "reinstate_owner",
    "move_guild_deadlines",
    "move_poll_end",
    "announce_role_invites",
    "lift_guild_restriction",
    "store_kept_restrictions",
    "delete_hidden_messages",
    "refresh_members",
    "restore_members",
    "resume_queue_decision",
    "resume_undo",
    "erase_deletions",
    "finish_restoring",
    "delete_guild_messages_of",
    "delete_orphaned_messages",
    "judge_newcomers",
    "time_out_caught",
    "set_feed_avatar",
    "take_feed_turn",
    "pause_feed_host",
    "search_in_leader",
    "look_up_users_in_leader",
    "search_members_in_leader",
    "show_mentions",
    "show_saved",
    "check_scheduled",
    "end_poll",
    "read_to_forward",
    "list_archive_guilds",
    "list_archive_channels",
    "list_archive_posts",
    "list_archive_sitemaps",
    "get_archive_post",
    "get_archive_sitemap",
    "get_archive_file",
    "search_archive",
    "finish_move",
    "wait_for_moves",
    "list_exported_guilds",
    "refresh_post_summaries",
    "get_archive_preview",
    "recheck_linked_answers",
    "find_archive_links",
    "add_follower",
    "deliver_crosspost",
    "finish_restoring_threads",
    "expire_messages",
    "expire_thread",
    "announce_retention_rules",
    "cancel_retention_rules",
    "sweep_thread",
    "claim_scheduled",
    "post_feed_entry",
    "post_scheduled",
    "settle_scheduled",
    "settle_refusal",
    "repeat_refusals",
    "forget_channel_settings",
    "show_user",
    "announce_thread",
    "discard_empty_thread",
    "post_system_message",
    "greet_members",
    "post_greeting",
    "send_greeting_dm",
    "post_greeting_dm",
    "pick_menu_role",
    "sync_picked_reactions",
    "sync_role_menu",
    "purge_user",
    "record_deletion",
    "record_pin_change",
    "register_member",
    "renew_knock",
    "drop_knock",
    "erase_guest",
    "resend_operator_alerts",
    "check_login_device",
    "end_blocked_call",
    "resume_automod_action",
    "resume_bulk_deletion",
    "resume_prune",
    "resume_install",
    "resume_webhook_grant",
    "run_ban_sweeps",
    "resync_users",
    "send_security_email",
    "take_code",
    "use_passkey",
    "save_login_claim",
    "save_identity",
    "update_identity",
    "sync_sso_member",
    "remove_sso_members",
    "remove_ways_in",
    "end_all_access",
    "remove_grant",
    "revoke_bot_access",
    "replace_reader_tokens",
    "revoke_application_url",
    "revoke_hidden_access",
    "revoke_planted_invite",
    "revoke_planted_webhook",
    "take_account_back",
    "learn_locale",
    "note_refused_answer",
    "tell_reminders",
    "settle_reminders",
    "repeat_reminders",
    "renew_password_hash",
    "confirm_login",
    "make_application_keys",
    "store_refusals",
    "replace_tokens",
    "set_password",
    "set_disabled",
    "set_operator",
    "put_alert",
    "show_alerts",
    "wake_expiry_alerts",
    "erase_user",
    "forget_user",
    "delete_messages_of",
    "delete_damaged_message",
    "open_private_channel",
    "install_application",
    "create_incoming_webhook",
    "store_oauth2_token",
    "end_authorization",
    "request_call_state",
    "enter_voice",
    "restore_voice",
    "count_upload",
    "forget_upload",
    "lease_upload",
    "claim_upload",
    "advance_upload",
    "adopt_voice",
    "place_rooms",
    "hear_voice_node",
    "find_voice_node",
    "end_ringing",
    "close_abandoned_stage",
    "poll_voice_remote_status",
    "set_streaming",
    "readmit_voice",
    "pass_voice",
    "leave_voice",
    "move_to_afk",
    "open_stage",
    "put_upload",
    "start_session",
}
"""Operations that only the server itself calls, and `PUT /upload/`, which is not part
of the API.
"""


@pytest.fixture(
    scope="module",
    params=variants(1, 2, 0),
    ids=["one worker", "two workers", "cluster"],
)
def server(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Server]:
    """Start a server. With two workers, all connections reach one that owns nothing.

    In the cluster, all connections reach a node that leads nothing, in front of two leaders.
    """
    data = tmp_path_factory.mktemp("server") / "data"
    env = {"HEARTH_APPLICATIONS_PER_PERSON": "100"}
    if not request.param:
        roles = "jobs", "jobs,voice", "gateway,rest,voice"
        with three_nodes(data.parent, request.getfixturevalue("s3"), roles=roles, **env) as nodes:
            yield nodes[2]
        return
    running = Server(data, HEARTH_SERVER_WORKERS=str(request.param), **env).start()
    yield running
    assert running.stop() == 0


@pytest.fixture(scope="module")
def built(server: Server) -> RoleMatrixEnv:
    """Create the shared guild."""
    env = RoleMatrixEnv(server)
    with asyncio.Runner() as runner:
        runner.run(env.build())
    return env


@pytest.fixture
async def app(built: RoleMatrixEnv) -> AsyncIterator[RoleMatrixEnv]:
    """Yield the guild, and close its connections after the test."""
    yield built
    while built.spare:
        await built.owner.delete(f"/channels/{built.spare.pop()}")
    await built.close()


def test_every_operation_is_in_the_table() -> None:
    assert set(OPERATIONS) == {*REST, *SOCKET, *REFUSING, *COMMANDS, *INTERNAL}
    for name, row in REST.items():
        assert OPERATIONS[name].path, name
        assert tuple(sorted(row.codes)) == tuple(sorted(ROLES)), name
    assert {name: op.op for name, op in OPERATIONS.items() if op.op is not None} == COMMANDS
    assert not any(OPERATIONS[name].path for name in (*SOCKET, *REFUSING, *COMMANDS, *INTERNAL))


def outcome(answer: ApiResponse) -> int:
    """Return the error code, or the status if there is none."""
    if answer.status < 300:
        return answer.status
    return answer.code or answer.status


@pytest.mark.parametrize("name", REST)
@pytest.mark.low_thresholds
async def test_http_requests_of_each_role(app: RoleMatrixEnv, name: str) -> None:
    operation, row = OPERATIONS[name], REST[name]
    for role in (app.low, app.high):
        path = f"/guilds/{app.guild}/roles/{role}"
        await app.do("PATCH", path, permissions=row.needs)
    got: dict[str, int] = {}
    fresh: dict[str, Any] = {}
    is_unchanged = False
    for role in ROLES:
        if row.prepare and not is_unchanged:
            fresh = await row.prepare(app)
        params = {"guild_id": app.guild, "channel_id": app.text, **fresh}
        path = operation.path.format(**params)
        headers: dict[str, str] = {}
        if name == "logout" and role != "anonymous":
            created = app.server.admin_call("create_token", {"user": role})
            headers["Authorization"] = created["token"]
        json = fresh.get("json", row.body)
        extra: dict[str, Any] = {} if json is None else {"json": json}
        extra["params"] = fresh.get("query", row.query)
        response = await app.people[role].call(operation.method, path, headers=headers, **extra)
        got[role] = outcome(response)
        # A read or a rejected request leaves the objects as the next role needs them.
        is_unchanged = operation.method == "GET" or response.status >= 400
        if response.status == 401:  # Libraries discard their token then.
            assert role == "anonymous" or operation.scope.token_in_path or name in TOKEN_ROUTES
        if response.status in (200, 201) and response.headers["Content-Type"] != "image/png":
            assert response_errors(name, response.body) == [], role
            if name in COMPRESSED_OPERATIONS:
                assert exposed_fields(response.body) == set(), "add it to SECRET_FIELDS"
            else:
                assert "Content-Encoding" not in response.headers
    assert got == row.codes


async def test_a_remote_token_works_only_on_the_routes_for_remotes(app: RoleMatrixEnv) -> None:
    player, nobody = app.server.create_user("player"), app.people["anonymous"]
    app.clients.append(player)
    gateway = await player.connect()
    code = (await player.post("/voice/remote-codes", {})).body["code"]
    pairing = {"code": code, "name": "PC", "sets_activity": True}
    token = (await nobody.post("/voice/remotes", pairing)).body["token"]
    await nobody.post("/voice/remote-activity", {"token": token, "activity": {"name": "Chess"}})
    assert (await gateway.event("VOICE_REMOTE_SIGNAL"))["activity"]["name"] == "Chess"
    for action in ("press", "release"):
        body = {"token": token, "action": action}
        await nobody.post("/voice/remote-signals", body, headers={"Connection": "close"})
        assert (await gateway.event("VOICE_REMOTE_SIGNAL"))["action"] == action
    await nobody.post("/voice/remote-status", {"token": token})
    assert (await gateway.event("VOICE_REMOTE_SIGNAL"))["action"] == "report"
    status = {"in_call": True, "self_mute": True, "self_deaf": False}
    await player.put("/voice/remote-status", status)
    assert (await nobody.post("/voice/remote-status", {"token": token})).body == status
    for operation in (OPERATIONS[name] for name in REST):
        if issubclass(operation.scope, PublicScope) or operation.name == "download_calendar":
            continue  # They ignore the header.
        path = re.sub(r"{\w+}", str(app.guild), operation.path)
        headers = {"Authorization": f"Bearer {token}" if operation.oauth else token}
        response = await nobody.call(operation.method, path, headers=headers)
        assert response.status == 401, operation.name
    rejected = await Gateway.open(app.server)
    await rejected.send(2, {"token": token, "properties": {}, "intents": 0})
    assert await rejected.closed() == 4004
    await rejected.close()


@pytest.mark.low_thresholds
async def test_operations_of_the_operator(app: RoleMatrixEnv, tmp_path: Path) -> None:
    facts = {
        "text": app.text,
        "low": app.low,
        "message": await app.message(app.text),
        **{name: (await created(app))[f"{name}_id"] for name, created in IMAGES.items()},
        "folder": tmp_path,
        "appeal": (await an_appeal(app))["appeal_id"],
        "report": (await a_report(app))["report_id"],
    }
    for name, body in SOCKET.items():
        params = {"guild_id": app.guild} if name.startswith("join_") else {}
        filled = {
            key: item.format(**facts) if isinstance(item, str) else item
            for key, item in body.items()
        }
        server = app.server
        if isinstance(server, Node) and name in COORDINATOR_DISK_OPERATIONS:
            coordinator, _ = assignment(server)[0]
            with pytest.raises(AdminError, match=f"Run it on {coordinator}"):
                server.admin_call(name, filled)
            server = Server(server.data.with_name(coordinator))
        value = server.admin_call(name, filled, **params)
        if name == "create_guild":
            app.server.join(int(value["id"]), "member")
        elif name == "create_invite":
            facts["code"] = value["id"]
    for name, (body, error) in REFUSING.items():
        with pytest.raises(AdminError, match=error):
            app.server.admin_call(name, body)
    for name in (*REST, *COMMANDS, *INTERNAL, "nothing"):
        with pytest.raises(AdminError, match="404: Not Found"):
            app.server.admin_call(name, {}, guild_id=app.guild)


async def test_a_proof_of_the_console_works_at_every_worker(app: RoleMatrixEnv) -> None:
    keeper = app.server.create_user("keeper", PASSWORD)
    app.clients.append(keeper)
    app.server.admin_call("add_operator", {"user": "keeper"})
    path, body = "/console/calls/restore_user", {"arguments": {"user": "victim"}}
    assert (await keeper.post(path, body)).code == 990003
    proof = (await keeper.post("/console/proof", {"password": PASSWORD})).body["proof"]
    headers = {"X-Hearth-Proof": proof, "Connection": "close"}
    for _ in range(4):
        response = await keeper.call("POST", path, json=body, headers=headers)
        assert response.body == {"value": None}
    entries = app.server.admin_call("read_operator_log", {"limit": 4})["entries"]
    assert {(entry["person"], entry["summary"]) for entry in entries} == {
        ("keeper", "Enable victim")
    }


def test_errors_of_the_socket_name_missing_fields(app: RoleMatrixEnv) -> None:
    with pytest.raises(AdminError, match="guild_id"):
        app.server.admin_call("join_guild", {"user": "victim"})
    with pytest.raises(AdminError, match="BASE_TYPE_REQUIRED"):
        app.server.admin_call("create_guild", {"name": "x"}, guild_id=app.guild)
    with pytest.raises(AdminError, match="50002"):
        app.server.admin_call("join_bot", {"user": "victim"}, guild_id=app.guild)


@pytest.mark.parametrize("role", ["stranger", "member", "owner", "bot"])
async def test_gateway_commands_of_each_role(app: RoleMatrixEnv, role: str) -> None:
    server = app.server
    server.admin_call("join_guild", {"user": "victim"}, guild_id=app.guild)
    if role == "stranger":
        stranger = server.create_user("outsider")
        app.clients.append(stranger)
        app.people["stranger"] = stranger
    who = app.people[role]
    watcher = await app.victim.connect()
    # A bot without GUILD_MEMBERS can request single members, but not all.
    gateway = await who.connect(**({"intents": 1} if who.is_bot else {}))
    await gateway.send(8, {"guild_id": app.guild, "query": "", "limit": 0, "nonce": "all"})
    await gateway.send(8, {"guild_id": app.guild, "user_ids": [app.victim.id], "nonce": "one"})
    await gateway.send(3, {"status": "dnd", "since": None, "activities": [], "afk": False})
    await gateway.send(1, None)
    await gateway.other(11)
    wanted = {"stranger": [], "member": ["all", "one"], "owner": ["all", "one"], "bot": ["one"]}
    nonces = [(await gateway.event("GUILD_MEMBERS_CHUNK"))["nonce"] for _ in wanted[role]]
    assert nonces == wanted[role]
    if role != "stranger":
        event = await watcher.event("PRESENCE_UPDATE")
        while (event["user"]["id"], event["status"]) != (str(who.id), "dnd"):
            event = await watcher.event("PRESENCE_UPDATE")
        return
    # Events of later actions by others contain nothing from the stranger.
    other = await app.people["member"].connect()
    await other.send(3, {"status": "idle", "since": None, "activities": [], "afk": False})
    event = await watcher.event("PRESENCE_UPDATE")
    while event["status"] != "idle":
        assert event["user"]["id"] != str(who.id)
        event = await watcher.event("PRESENCE_UPDATE")
    assert "GUILD_MEMBERS_CHUNK" not in gateway.names()


async def test_a_command_before_identify_closes_the_connection(app: RoleMatrixEnv) -> None:
    for op in COMMANDS.values():
        gateway = await Gateway.open(app.server)
        await gateway.send(op, {"guild_id": app.guild})
        assert await gateway.closed() == 4003
        await gateway.close()
