"""Further kinds of objects for the placeholders of cases."""

from functools import partial
from typing import Any

from hearth.actions.messages.e2ee.checks import ROSTER_RATE
from hearth.core.e2ee.keys import MAX_CONTACTS_BYTES, MAX_RETIRED_BYTES
from hearth.core.e2ee.signed import signed_hash
from hearth.core.messages.limits import ContentLimits
from hearth.core.messages.pages import MAX_PAGE_VERSIONS
from perf.support.year_dataset import vocabulary
from tests.demo.content import TECHNICAL
from tests.support.actions.conversations import encrypt, sign_roster
from tests.support.e2ee import Keys, base64
from tests.support.growth.recipes import GROWTH_RECIPES
from tests.support.sweeps.recipes import (
    IN_VOICE,
    PROOF,
    after,
    lone_group,
    publish_own_card,
    result,
)
from tests.support.sweeps.tenant import Tenant

MARKUP = {"content": "\n".join(TECHNICAL)}


async def word(tenant: Tenant) -> str:
    """Return the most common word in messages. Some members' names start with it."""
    return vocabulary()[0]


async def kicked_member(tenant: Tenant) -> int:
    member_id = await tenant.recipes["member"](tenant)
    await tenant.call("delete_guild_member", user_id=str(member_id))
    return member_id


async def kick(tenant: Tenant) -> Any:
    await kicked_member(tenant)
    listed = await tenant.call("list_moderator_actions", query={"limit": 1})
    return listed["actions"][0]


async def imported_guild(tenant: Tenant) -> int:
    await tenant.get("author")
    return await tenant.id("guild")


async def top_role(tenant: Tenant) -> str:
    roles = await tenant.call("list_guild_roles")
    return next(role["id"] for role in roles if role["name"] == "top")


async def long_page(tenant: Tenant) -> int:
    """Return a page of the greatest length, with a full history."""
    page_id = await tenant.id("message")
    page = await tenant.call("put_page", message_id=str(page_id))
    for number in range(MAX_PAGE_VERSIONS + 1):
        content = f"{number}\n".ljust(ContentLimits().message_length, "x")
        body = {"content": content, "page_version_id": page["page"]["version_id"]}
        page = await tenant.call("update_message", body, message_id=str(page_id))
    return page_id


async def many_pages(tenant: Tenant) -> int:
    for _ in range(200):
        message = await tenant.call("create_message", MARKUP)
        await tenant.call("put_page", message_id=message["id"])
    return await tenant.id("guild")


async def many_key_files(tenant: Tenant) -> int:
    """Replace the user's card until the retired ones have as many bytes as they may."""
    contacts = {"contacts": base64(bytes(MAX_CONTACTS_BYTES - 1000))}
    keys = await publish_own_card(tenant)
    for _ in range(MAX_RETIRED_BYTES // MAX_CONTACTS_BYTES + 1):
        previous, keys = keys, Keys(keys.user)
        await tenant.call("publish_dm_card", keys.card_body(previous) | PROOF | contacts)
    return await tenant.id("user")


async def long_conversation(tenant: Tenant) -> Any:
    """Return an encrypted group with a day's limit of rosters, and the largest ciphertext."""
    keys, id = await publish_own_card(tenant), await lone_group(tenant)
    start = (await tenant.call("list_rosters", channel_id=id))["last_message_id"]
    latest = None
    for _ in range(ROSTER_RATE.limit):
        roster = sign_roster(keys, id, [keys], start=start, previous=latest)
        await tenant.call("create_roster", {"roster": roster}, channel_id=id)
        latest = signed_hash(roster)
    ciphertext = encrypt("x" * (ContentLimits().ciphertext_bytes - 1000), [keys])
    return {"id": id, "roster": latest, "ciphertext": ciphertext}


async def long_ciphertexts(tenant: Tenant) -> int:
    """Return an encrypted group whose newest page has the largest ciphertexts, and quotes more."""
    group = await long_conversation(tenant)
    body = {"content": "", "roster": group["roster"], "ciphertext": group["ciphertext"]}
    send = partial(tenant.call, "create_message", channel_id=group["id"])
    for quoted in [await send(body) for _ in range(100)]:
        await send(body | {"message_reference": {"message_id": quoted["id"]}})
    return group["id"]


async def repeating_event(tenant: Tenant) -> Any:
    rule = {"start": "2070-01-01T10:00:00Z", "frequency": 2, "time_zone": "Europe/Berlin"}
    body = IN_VOICE | {"description": "Bring **snacks**. " * 50, "recurrence_rule": rule}
    return await tenant.call("create_guild_scheduled_event", body)


WIDE_RECIPES = {
    "repeating_event": repeating_event,
    "long_page": long_page,
    "many_pages": many_pages,
    "long_ciphertexts": long_ciphertexts,
    "long_conversation": long_conversation,
    "many_key_files": many_key_files,
    **GROWTH_RECIPES,
    **{each.__name__: each for each in (word, kicked_member, kick, imported_guild, top_role)},
    "promoted_bot": after(
        "bot", "add_guild_member_role", by="owner", user_id="{bot}", role_id="{top_role}"
    ),
    "public_reply": result("create_message", MARKUP, channel_id="{public_post}", file="files[0]"),
    "public_file": result(
        "get_message", pick="attachments.0", channel_id="{public_post}", message_id="{public_reply}"
    ),
}
