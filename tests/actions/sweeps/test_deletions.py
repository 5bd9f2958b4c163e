"""What one step destroys can come back for the undo period, unless it has a reason to be final."""

import re

import pytest
from msgspec.structs import replace

from hearth.core.operations import OPERATIONS
from hearth.core.permissions import P
from hearth.server.jobs import CLEANUP_JOBS, LOG_JOBS
from tests.support.integration.role_matrix import IMAGE
from tests.support.sweeps.requests import Request

pytestmark = pytest.mark.parametrize("app", [1], indirect=True)

DESTRUCTIVE = re.compile(
    "delet|remov|purge|prune|erase|clear|revoke|expire|discard|sweep|withdraw|leave|(^|_)ban_|undo"
)

OBJECTS = {
    "delete_guild_emoji": ("emoji", "list_guild_emojis"),
    "delete_guild_sticker": ("sticker", "list_guild_stickers"),
    "delete_guild_soundboard_sound": ("sound", "list_guild_soundboard_sounds"),
    "delete_auto_moderation_rule": ("rule", "list_auto_moderation_rules"),
    "delete_guild_scheduled_event": ("event", "list_guild_scheduled_events"),
}
"""Deletions that this module restores, each with its kind of object and the list that has it."""

DECISIONS = {
    "It goes to Recently deleted, or a moderator can revert it.": f"""
        {" ".join(OBJECTS)} delete_channel delete_abandoned_channel temporary-channels
        delete_guild_role delete_guild_member delete_guild_member_role delete_message
        delete_channel_permission_overwrite bulk_delete_messages resume_bulk_deletion
        delete_recent_messages ban_user_from_guild bulk_ban_users_from_guild unban_user_from_guild
        run_ban_sweeps sweep_banned ban-sweeps sweep_thread prune_guild resume_prune remove_ban
        revoke_role remove_sso_members confirm_sso_removals undo_moderator_actions undo_my_actions
        resume_undo finish_move
    """,
    "The owner or an operator can restore the community.": """
        delete_guild delete_guild_by_post delete_guild_as_operator
    """,
    "It ends the undo period, on time or on purpose.": """
        erase_actions erase_action_batch erase_deletions erase_moderator_action erase_guild
        erase_deleted_as_operator erase_my_former_guild erase_guild_as_operator start_erasing_guild
        channel-purges expiry
    """,
    "An author's own deletion is final. So is a group DM that its last member has left.": """
        delete_webhook_message delete_original_webhook_message bulk_delete_webhook_messages
        delete_scheduled_message delete_attachment delete_my_message_reaction delete_my_join_request
        delete_application_emoji delete_favorite_gif clear_recent_gifs delete_favorite_channel
        delete_saved_message delete_recent_mention delete_ack clear_request_log
        delete_moderator_note delete_page delete_character
    """,
    "The erasure of an account, a bot or an imported author is final.": """
        delete_my_account delete_user purge_user erase_user delete_application delete_messages_of
        delete_guild_messages_of delete_hidden_messages delete_orphaned_messages account-purges
        sweep_authors withdraw_author withdraw_claimed purge_page erase_guest
        remove_characters character-erasure
    """,
    "An operator removes what must not be stored, or undoes an import after a preview.": """
        delete_message_as_operator delete_damaged_message delete_emoji delete_sticker
        delete_import_file
    """,
    "A retention rule waits a day after each change, and the change can be reverted.": """
        expire_messages expire_thread retention
    """,
    "It ends access or a secret, which must not come back.": """
        delete_webhook delete_webhook_by_token invite_revoke delete_invite delete_guild_template
        delete_guild_integration revoke_bot_access revoke_oauth2_token delete_my_authorization
        delete_login_code delete_passkey unlink_identity unregister_device delete_voice_remote
        remove_review_item remove_user_item remove_grant remove_ways_in remove_operator
        remove_invite_target_user bulk_remove_invite_target_users delete_relationship
        revoke_planted_invite revoke_planted_webhook revoke_application_url revoke_hidden_access
        delete_page_version remove_guest delete_calendar_address
    """,
    "It changes a setting, a mark or a membership, and no message or file goes with it.": """
        delete_pin deprecated_delete_pin delete_user_message_reaction delete_all_message_reactions
        delete_all_message_reactions_by_emoji delete_role_menu delete_guild_greeting poll_expire
        delete_channel_follower delete_stage_instance delete_guild_scheduled_event_exception
        delete_application_command delete_guild_application_command leave_guild leave_thread
        leave_voice leave_scheduled_event delete_thread_member delete_group_dm_user
        delete_post_answer delete_contact_settings
    """,
    "It destroys nothing that anybody has made.": """
        discard_empty_thread clear_leader_search delete_alert list_deleted_guilds record_deletion
        find_deletion_obstacles preview_import_undo withdraw_knock deny_knock
    """,
}


async def test_each_deletion_has_a_decision(app):
    jobs = {job.name for job in (*LOG_JOBS, *CLEANUP_JOBS)}
    deleting = {
        name
        for name, operation in OPERATIONS.items()
        if operation.method == "DELETE" or (operation.method != "GET" and DESTRUCTIVE.search(name))
    }
    deleting |= {*filter(DESTRUCTIVE.search, jobs)}
    decided = {name for names in DECISIONS.values() for name in names.split()}
    assert sorted(deleting - decided) == [], "make these restorable, or say why they are final"
    assert sorted(decided - OPERATIONS.keys() - jobs) == []


async def deleted_actions(tenant, by):
    query = {"deleted": "true"}
    page = await tenant.send(Request("list_moderator_actions", by=by, query=query))
    return page["actions"]


async def grant(tenant, permissions):
    """Give the user who didn't create the objects exactly these permissions."""
    await tenant.call("update_guild_role", {"permissions": str(permissions)}, by="owner")
    await tenant.call("add_guild_member_role", by="owner")


@pytest.mark.parametrize("name", OBJECTS)
async def test_a_deleted_object_comes_back(app, tenant, name):
    kind, list_name = OBJECTS[name]
    id = await tenant.id(kind)
    if kind == "event":
        await tenant.call("attend_scheduled_event", by="member")
    query = {"with_user_count": "true"} if kind == "event" else {}
    before = await tenant.call(list_name, query=query)
    files = await app.leader.metadata._ids("count(*)", "FROM assets")
    await tenant.call(name, by="owner")
    assert str(id) not in str(await tenant.call(list_name))
    (action,) = await deleted_actions(tenant, "owner")
    body = {"action_ids": [action["id"]], "user_id": None}

    await grant(tenant, P.VIEW_AUDIT_LOG)
    assert (await tenant.call("undo_moderator_actions", body, by="member"))["undone"] == []

    await tenant.call("undo_moderator_actions", body, by="owner")
    assert await tenant.call(list_name, query=query) == before
    assert await app.leader.metadata._ids("count(*)", "FROM assets") == files
    assert await deleted_actions(tenant, "owner") == []


async def test_only_its_creator_restores_what_they_have_deleted(app, tenant):
    await grant(tenant, P.CREATE_GUILD_EXPRESSIONS | P.VIEW_AUDIT_LOG)
    emoji = await tenant.call("create_guild_emoji", {"name": "own", "image": IMAGE}, by="member")
    await tenant.call("delete_guild_emoji", by="member", emoji_id=emoji["id"])
    assert await deleted_actions(tenant, "owner") == []
    (action,) = await deleted_actions(tenant, "member")
    body = {"action_ids": [action["id"]], "user_id": None}
    assert (await tenant.call("undo_moderator_actions", body, by="owner"))["undone"] == []
    assert (await tenant.call("undo_moderator_actions", body, by="member"))["undone"]


async def test_what_an_operator_deletes_stays_deleted(app, tenant):
    await tenant.call("delete_guild_emoji", by="operator")
    assert await deleted_actions(tenant, "owner") == []


async def test_a_restore_keeps_the_limit(app, tenant):
    await tenant.call("delete_guild_emoji", by="owner")
    app.leader.settings.limits = replace(app.leader.settings.limits, emojis=0)
    (action,) = await deleted_actions(tenant, "owner")
    assert action["effects"][0]["outlook"] == "limit"
