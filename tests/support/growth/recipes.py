"""The objects that the sweep's requests refer to. Whatever holds other objects is old and big."""

from functools import partial
from typing import Any

from msgspec.structs import replace

from hearth.core.guilds.roles import Role
from hearth.core.permissions import ALL_PERMISSIONS, P
from hearth.core.serialization import timestamp
from tests.support.growth.event_loop import get_skipping_loop
from tests.support.lived_in.content import HOUR_MS
from tests.support.lived_in.model import LivedIn
from tests.support.sweeps.account_recipes import ACCOUNT_RECIPES
from tests.support.sweeps.recipes import (
    IN_GUILD,
    IN_VOICE,
    LATER,
    NAMED,
    POLL,
    RECIPES,
    TEXT,
    after,
    result,
)
from tests.support.sweeps.tenant import Tenant


def old_objects(manifest: LivedIn) -> dict[str, Any]:
    """Return the objects that take the place of a tenant's new ones, and some further kinds."""
    ids = {
        "guild": manifest.guild,
        "owner": manifest.users["owner"],
        "channel": manifest.channels[0],
        "forum": manifest.forum,
        "tag": manifest.tags[0],
        "role": manifest.roles[0],
        "old_member": manifest.crowd[0],
        "old_moderator": manifest.users["mod"],
        "old_message": manifest.old_message,
        "old_post": manifest.archived_threads[0],
        "popular_message": manifest.popular_message,
        "popular_poll": manifest.poll,
        "regular": manifest.users["regular"],
        "busy": manifest.users["busy"],
        "old_bot": manifest.users["bot"],
    }
    return {kind: {"id": id} for kind, id in ids.items()}


async def moderator(tenant: Tenant) -> int:
    """Give `user` the highest role, with the permissions that the sample requests expect."""
    runtime, guild_id = tenant.app.leader, await tenant.id("guild")
    permissions = ALL_PERMISSIONS & ~P.ADMINISTRATOR
    role = Role(
        id=runtime.make_id(), guild_id=guild_id, name="top", position=999, permissions=permissions
    )
    aggregate = await runtime.load_aggregate(guild_id)
    async with aggregate.call_state.lock:
        await runtime.commit(aggregate, save=[role])
    await tenant.call("join_guild", {"user": "{user}"}, **IN_GUILD)
    await tenant.call("add_guild_member_role", by="owner", user_id="{user}", role_id=str(role.id))
    return await tenant.id("user")


async def enforce_rule(days: int, tenant: Tenant) -> int:
    """Set a retention rule, and end its grace period."""
    runtime, guild_id = tenant.app.leader, await tenant.id("guild")
    await tenant.call("set_guild_retention", {"message_days": days})
    (rule,) = await runtime.metadata.retention_rules([guild_id])
    await runtime.write([replace(rule, wait_ms=0)])
    return guild_id


async def abandoned_channel(tenant: Tenant) -> int:
    """Create a voice room, and leave it. Its grace period is over."""
    channel_id = await tenant.id("voice_room")
    aggregate = await tenant.app.leader.load_aggregate(await tenant.id("guild"))
    (creator_id,) = aggregate.snapshot.voice_states
    await tenant.call("request_voice_state", {"channel_id": None}, by=str(creator_id), **IN_GUILD)
    aggregate.kept_until[channel_id] = 0.0
    return channel_id


async def next_month(tenant: Tenant) -> int:
    """Schedule a message, a reminder and an event, and wait until everything is due."""
    soon = timestamp(tenant.app.leader.wall_ms() + HOUR_MS)
    await tenant.call("schedule_message", LATER | {"scheduled_at": soon})
    await tenant.call("save_message", {"due_at": soon})
    await tenant.call("create_guild_scheduled_event", IN_VOICE | {"scheduled_start_time": soon})
    get_skipping_loop().jump(31 * 86_400)
    return 0


async def private_poll(tenant: Tenant) -> Any:
    """Post a poll in a channel that only `user` and administrators can see."""
    overwrites = [
        {"id": "{guild}", "type": 0, "deny": str(int(P.VIEW_CHANNEL))},
        {"id": "{user}", "type": 1, "allow": str(int(P.VIEW_CHANNEL))},
    ]
    body = NAMED | {"permission_overwrites": overwrites}
    channel = await tenant.call("create_guild_channel", body)
    return await tenant.call("create_message", {"poll": POLL}, channel_id=channel["id"])


GROWTH_RECIPES = {
    **RECIPES,
    **ACCOUNT_RECIPES,
    "moderator": moderator,
    "next_month": next_month,
    "private_poll": private_poll,
    "abandoned_channel": abandoned_channel,
    "greeting": result("put_guild_greeting", {"text": "Hi", "channel_id": "{channel}"}),
    "greeting_dm": result("put_guild_greeting", {"text": "Hi"}),
    "lax_rule": partial(enforce_rule, 2000),
    "strict_rule": partial(enforce_rule, 1000),
    "deleted_forum": result("delete_channel", channel_id="{forum}"),
    "public_forum": after(
        "forum", "set_channel_archive", {"published": True}, channel_id="{forum}"
    ),
    "unused_role": result("create_guild_role", NAMED, by="owner"),
    "public_post": result("create_thread", NAMED | {"message": TEXT}, channel_id="{public_forum}"),
    "everyone_mention": result("create_message", {"content": "@everyone"}),
    "role_mention": result("create_message", {"content": "<@&{role}>"}),
}
