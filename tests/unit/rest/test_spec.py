"""Operations have the names, methods, paths and status codes of Discord's API (facts.json)."""

import json
from http import HTTPStatus

import pytest

from hearth.actions.all import MODULES
from hearth.core.operations import OPERATIONS
from tests.support.paths import ROOT

assert MODULES

FACTS = json.loads((ROOT / "tests/conformance/facts.json").read_text())["operations"]

BEYOND = {
    "search_gifs": "the GIF picker",
    "list_my_gifs": "the GIF picker",
    "add_favorite_gif": "the GIF picker",
    "delete_favorite_gif": "the GIF picker",
    "add_recent_gif": "the GIF picker",
    "clear_recent_gifs": "the GIF picker",
    "create_gif_upload": "the GIF picker",
    "get_guild_retention": "retention rules",
    "preview_guild_retention": "retention rules",
    "set_guild_retention": "retention rules",
    "get_channel_retention": "retention rules",
    "preview_channel_retention": "retention rules",
    "set_channel_retention": "retention rules",
    "list_saved_messages": "people save messages for later",
    "save_message": "and are reminded of them",
    "delete_saved_message": "until they have dealt with them",
    "list_scheduled_messages": "people write messages that the server sends later",
    "schedule_message": "at a time that they choose",
    "update_scheduled_message": "and change them",
    "delete_scheduled_message": "or delete them before that time",
    "call_in_console": "operators run the server from the web client",
    "put_import_piece": "and upload exports of any size",
    "create_console_proof": "and prove who they are before a change",
    "list_moderator_actions": "moderators see what was deleted, and what an account did",
    "undo_moderator_actions": "and take it back",
    "undo_my_actions": "also their own action of a moment ago",
    "erase_moderator_action": "the owner erases deleted things before their time",
    "delete_recent_messages": "moderators delete a person's last hour",
    "get_raid_protection": "moderators see how joins compare with the guild's normal",
    "update_raid_protection": "set the limit and raise the alarm",
    "list_raid_queue": "see the newcomers who wait",
    "decide_raid_queue": "and let them in or remove them",
    "get_member_verification": "newcomers read the rules and questions",
    "update_member_verification": "which managers write",
    "submit_join_request": "people accept the rules and answer the questions",
    "list_my_join_requests": "see the state of their requests",
    "delete_my_join_request": "and withdraw them",
    "get_onboarding_responses": "members see their answers in the onboarding",
    "put_onboarding_responses": "and choose roles with them",
    "put_guild_new_member_welcome": "managers write the guide for new members",
    "update_guild_vanity_url": "and choose the vanity address",
    "dry_run_auto_moderation_rule": "moderators see what a rule would catch before they save it",
    "create_poll_vote": "people vote in polls",
    "attend_scheduled_event": "people say that they attend an event",
    "leave_scheduled_event": "or take that back",
    "list_scheduled_event_occurrences": "they see the next dates of a series",
    "answer_scheduled_event_occurrence": "and answer each of them",
    "create_guild_from_template": "Discord's description omits this route of its reference",
    "list_discoverable_guilds": "people find the communities that want to be listed",
    "join_listed_guild": "and join them without an invite",
    "list_live_stages": "and find stages that are live",
    "report_message": "members report a message to the moderators",
    "report_member": "or a person",
    "list_reports": "moderators have a queue of reports",
    "decide_report": "and close them",
    "get_my_cases": "people see the outcomes of their reports, and their bans",
    "ack_my_cases": "and mark them as read",
    "list_my_claims": "people see which imported authors are theirs",
    "claim_imported_author": "and prove that they wrote old messages",
    "list_imported_authors": "administrators see the authors of an imported guild",
    "steer_imported_author": "and assign, release or erase them",
    "steer_invitation": "one message invites everybody from the old community",
    "greet_imported_author": "its page greets people by their old name",
    "appeal_ban": "banned people appeal",
    "list_appeals": "moderators have a queue of appeals",
    "decide_appeal": "and accept or deny them",
    "replace_webhook_token": "a leaked webhook gets a new address",
    "bulk_delete_webhook_messages": "and its recent messages are deleted",
    "get_guild_command_index": "clients offer the commands of a guild's bots",
    "get_dm_command_index": "and those of the bot in a DM",
    "list_applications": "people see their applications",
    "get_application_allowance": "and whether they can create one",
    "create_application": "create one",
    "delete_application": "and delete it",
    "update_application_bot": "they set the name and picture of its bot",
    "reset_application_token": "replace the bot's token",
    "reset_application_secret": "and the client secret",
    "get_request_log": "authors of bots see why requests were refused",
    "clear_request_log": "and begin with an empty log",
    "create_interaction": "people run commands, press buttons and submit modals",
    "count_messages": "clients show how many messages are new, also if they have loaded few",
    "create_attachments": "people's clients and bots send files before their message",
    "delete_attachment": "and take them back",
    "refresh_attachment_urls": "addresses of files lapse",
    "login": "people log in by name and password",
    "logout": "and out",
    "get_registration": "people see whether they can create an account",
    "register": "people make their accounts",
    "check_claim_link": "a new operator sees at once that a link no longer works",
    "login_with_totp": "the second step of a log-in",
    "login_with_backup_code": "and the way around it",
    "start_passkey_login": "people log in with a passkey",
    "start_passkey_autofill": "which clients can offer in the name field",
    "login_with_passkey": "and need no username",
    "list_passkeys": "people see their passkeys",
    "create_passkey": "add one",
    "update_passkey": "name it",
    "delete_passkey": "and delete it",
    "start_sso_login": "people go to a provider of OpenID Connect",
    "login_with_sso": "come back logged in",
    "register_with_sso": "or create an account",
    "start_my_sso": "people with an account go there too",
    "link_identity": "to link both accounts",
    "unlink_identity": "until they part them",
    "get_ways_in": "people see how they can log in",
    "start_passkey_proof": "people without a password show who they are",
    "prove_with_passkey": "by a passkey",
    "prove_with_sso": "or at their provider",
    "convert_image": "browsers cannot crop animations or decode HEIC photos",
    "draw_totp_secret": "authenticators read their secret from a QR code",
    "forgot_password": "people's clients ask for a link by mail",
    "reset_password": "people set a password by a link",
    "verify_email": "people confirm their e-mail address",
    "resend_verification": "and ask for the link again",
    "create_voice_remote_code": "a browser has no global push-to-talk key, so it pairs a remote",
    "pair_voice_remote": "which exchanges the code for a token",
    "send_voice_remote_signal": "and talks, mutes and deafens with it",
    "get_voice_remote_status": "a remote shows whether its browser is muted",
    "update_voice_remote_status": "which that browser reports",
    "list_voice_remotes": "users see their remotes",
    "delete_voice_remote": "and revoke them",
    "list_auth_sessions": "people see where they are logged in",
    "logout_auth_sessions": "and log out there",
    "check_ended_session": "which deletes unsent texts on that device",
    "enable_totp": "people add a second factor",
    "disable_totp": "and remove it",
    "regenerate_backup_codes": "and print its codes",
    "set_guild_mfa_level": "owners ask it of moderators",
    "disable_my_account": "people go for a while",
    "delete_my_account": "or for good",
    "create_harvest": "people take their data along",
    "get_harvest": "see whether it is there",
    "download_harvest": "and fetch it",
    "create_guild_export": "owners take their community along",
    "get_guild_export": "see how far the export is",
    "download_guild_export": "and fetch it by a signed address",
    "get_user_profile": "people look at each other",
    "update_my_profile": "and say who they are",
    "check_voice": "guests' browsers try the ways to the media server",
    "get_oauth2_request": "people see what an application asks for",
    "answer_oauth2_request": "and grant it, or add a bot",
    "create_oauth2_token": "applications get Bearer tokens (in Discord's reference)",
    "revoke_oauth2_token": "and give them back (in Discord's reference)",
    "list_my_authorizations": "people see which applications they have authorized",
    "delete_my_authorization": "and revoke that",
    "list_guild_bots": "managers see the bots of a guild with their rights",
    "list_channel_followers": "managers see who follows an announcement channel",
    "delete_channel_follower": "and remove a follower",
    "get_my_verification": "members see what they lack for the verification level",
    "get_guild_bot": "members see what one bot may do",
    "take_over_guild_bot": "managers answer for a bot in place of the person who added it",
    "move_guild_role": "reorders roles that share a position",
    "update_guild_bots": "administrators cap bots at the people who added them",
    "find_guild_members": "moderators search and filter members",
    "act_on_guild_members": "act on many at once",
    "list_prunable_members": "see the names before a prune",
    "get_guild_person": "look a person up",
    "create_moderator_note": "write notes about them",
    "delete_moderator_note": "and delete these",
    "view_guild_as": "members see a guild as a role or member sees it",
    "explain_channel_permission": "and ask why",
    "dry_run_permissions": "managers see who gains and loses channels before they save",
    "list_private_channels": "people's clients and bots alike list their DMs",
    "list_relationships": "people have friends",
    "create_relationship": "make them, and block others",
    "send_friend_request": "ask them by name",
    "update_relationship": "give them nicknames",
    "delete_relationship": "and part",
    "list_notes": "people write down what they think of others",
    "get_note": "read it",
    "update_note": "and change it",
    "list_devices": "people see which devices get notifications",
    "register_device": "browsers and phones ask for them",
    "unregister_device": "or want none any more",
    "notify_my_devices": "and people try whether one arrives",
    "get_user_settings": "people's clients share settings",
    "update_user_settings": "and change them",
    "get_proto_settings": "some of them as protocol buffers",
    "update_proto_settings": "which nobody else reads",
    "update_notification_settings": "people say what they want to be told of",
    "update_all_notification_settings": "of many guilds at once",
    "get_notification_preferences": "people say when a notification may reach them",
    "update_notification_preferences": "and change it",
    "list_notification_decisions": "and see why a notification came or did not",
    "ack_message": "people's clients say what has been read",
    "delete_ack": "and forget it",
    "ack_bulk": "of many channels at once",
    "ack_guild": "of a whole guild",
    "get_mention_count": "clients correct a badge after a mention was deleted",
    "ack_pins": "and of pins",
    "list_recent_mentions": "people see who named them",
    "delete_recent_mention": "and forget it",
    "accept_invite": "people join by an invite",
    "create_my_guild": "people make guilds",
    "delete_guild": "and delete them",
    "delete_guild_by_post": "as their clients do",
    "update_my_nick": "of the reference, and not of its document",
    "channel_search": "people search one channel",
    "get_call": "people call each other",
    "update_call": "ask for another region",
    "ring_call": "ring",
    "stop_ringing": "and do not answer",
}
"""Paths that are missing in Discord's document because only Discord's own clients call them."""

STATUSES = {"trigger_typing_indicator": 204}
"""Status codes where the document allows two. These are from the reference, "Channel resource"."""


@pytest.mark.parametrize("name", [name for name in OPERATIONS if name in FACTS])
def test_operations_have_discords_method_path_and_status(name: str) -> None:
    facts, operation = FACTS[name], OPERATIONS[name]
    assert (operation.method, operation.path) == (facts["method"], facts["path"])
    assert operation.status in facts["statuses"]
    assert operation.status == STATUSES.get(name, operation.status)
    assert (operation.body is not None) == bool(facts["body"])


def test_every_path_exists_in_discords_api() -> None:
    assert {name for name, item in OPERATIONS.items() if item.path} - FACTS.keys() == {*BEYOND}


@pytest.mark.parametrize("name", OPERATIONS)
def test_operations_use_all_parameters_of_their_path(name: str) -> None:
    operation = OPERATIONS[name]
    in_path = [part[1:-1] for part in operation.path.split("/") if part.startswith("{")]
    # The scope of an operation uses the other parameters. Operations without a path get theirs from
    # the calling code.
    assert {*operation.parameters} <= {*in_path} or not operation.path
    assert {*in_path} - {*operation.parameters} <= {
        "guild_id",
        "channel_id",
        "webhook_id",
        "webhook_token",
        "guild_scheduled_event_id",
        "interaction_id",
        "interaction_token",
    }
    assert operation.status in {
        HTTPStatus.OK,
        HTTPStatus.CREATED,
        HTTPStatus.ACCEPTED,
        HTTPStatus.NO_CONTENT,
    }
    assert operation.rate.limit > 0
    assert operation.rate.per > 0
    if operation.method == "GET":
        assert operation.body is None
        assert not operation.commits


def test_operations_have_different_paths_and_buckets() -> None:
    places = [
        (operation.method, operation.path) for operation in OPERATIONS.values() if operation.path
    ]
    assert len({*places}) == len(places)
    buckets = [operation.bucket for operation in OPERATIONS.values()]
    assert len({*buckets}) == len(buckets)
