"""The client's allowlist for encrypted DMs classifies every operation that can name a channel."""

import json
import re
from collections.abc import Iterator
from typing import Any

import pytest
from msgspec.inspect import type_info

from hearth.actions.all import MODULES
from hearth.core.operations import OPERATIONS, Operation
from tests.support.paths import ROOT

assert MODULES

ALLOWLIST = ROOT / "hearth/web/src/core/e2ee/allowlist.ts"

REFUSED = {
    "The server would have to read or write a message.": """
        channel_search global_search look_up_search_users create_gif_upload create_poll_vote
        get_answer_voters list_poll_non_voters poll_expire
    """,
    "Apps would be readers.": """
        create_interaction create_interaction_response get_dm_command_index
        execute_slack_compatible_webhook answer_oauth2_request
    """,
    "Only a member's signature adds a reader.": """
        create_channel_invite list_channel_invites invite_resolve
    """,
    "The client doesn't use them.": """
        deprecated_list_pins deprecated_create_pin deprecated_delete_pin update_call
    """,
    "Only communities have them.": """
        delete_user_message_reaction delete_all_message_reactions
        delete_all_message_reactions_by_emoji create_my_guild set_channel_permission_overwrite
        delete_channel_permission_overwrite set_channel_archive put_role_menu
        create_stage_instance get_stage_instance update_stage_instance delete_stage_instance
        update_temporary_channel update_voice_channel_status create_webhook list_channel_webhooks
        update_webhook preview_channel_retention set_channel_retention
        get_channel_member_permissions get_channel_role_permissions set_channel_bridge put_page
        delete_page list_page_versions delete_page_version get_post_answer set_post_answer
        delete_post_answer move_messages explain_channel_permission deny_knock admit_guest
        create_thread create_thread_from_message contact_moderators list_public_archived_threads
        list_private_archived_threads list_my_private_archived_threads thread_search
        list_thread_members get_thread_member join_thread add_thread_member leave_thread
        delete_thread_member preview_feed create_feed update_feed follow_channel
        list_channel_followers delete_channel_follower crosspost_message
    """,
}
"""Operations that the allowlist refuses by not listing them, by reason."""

UNTYPED = {"create_interaction", "call_in_console"}
"""Operations that name a channel in a body without declared fields."""


@pytest.fixture(scope="module")
def rules() -> dict[str, str]:
    """Each allowed route with its fields, read from the source because Node can't import texts."""
    tables = re.findall(
        r"const (?:PASSED|SEALED)\b.*? = \{\n(.*?)\n\};", ALLOWLIST.read_text(), re.DOTALL
    )
    text = re.sub(r'^ *//.*|" \+\s+"', "", "\n".join(tables), flags=re.MULTILINE)
    return json.loads("{" + text.replace(": ANY", ': ""').rstrip(",") + "}")


def field_names(kind: Any, parents: tuple[str, ...] = ()) -> Iterator[str]:
    for field in getattr(kind, "fields", ()):
        yield field.encode_name
        if field.encode_name not in parents:
            yield from field_names(field.type, (*parents, field.encode_name))
    wrapped = [getattr(kind, name, None) for name in ("type", "item_type", "value_type")]
    for inner in filter(None, [*wrapped, *getattr(kind, "types", ())]):
        yield from field_names(inner, parents)


def fields_of(operation: Operation) -> set[str]:
    kinds = filter(None, (operation.body, operation.query))
    return {name for kind in kinds for name in field_names(type_info(kind))}


def can_name_a_dm(operation: Operation) -> bool:
    if not operation.method or operation.path.startswith(("/guilds/", "/applications/")):
        return False
    names = [*re.findall(r"\{(\w+)\}", operation.path), *fields_of(operation)]
    return operation.name in UNTYPED or any("channel" in name for name in names)


def shape(route: str) -> str:
    return re.sub(r"\{\w+\}|:id|:text", "*", route)


ROUTES = {shape(f"{each.method} {each.path}"): each for each in OPERATIONS.values() if each.method}


def test_every_operation_that_can_name_a_dm_is_classified(rules: dict[str, str]):
    allowed = {ROUTES[shape(route)].name for route in rules}
    refused = set(" ".join(REFUSED.values()).split())
    rest = {name for name, each in OPERATIONS.items() if can_name_a_dm(each)} - allowed
    assert not rest - refused, f"add these to {ALLOWLIST.name} or REFUSED: {sorted(rest - refused)}"
    assert not refused - rest, f"remove these from REFUSED: {sorted(refused - rest)}"


def test_the_allowlist_names_only_fields_that_exist(rules: dict[str, str]):
    for route, fields in rules.items():
        assert set(fields.split()) <= fields_of(ROUTES[shape(route)]), route
