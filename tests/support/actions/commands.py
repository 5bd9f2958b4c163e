"""Bots and their application commands."""

from typing import Any

from hearth.actions.users.auth.passwords import make_credential
from hearth.actions.users.auth.tokens import issue_token
from hearth.core.errors import ApiError
from hearth.core.guilds.members import Member
from hearth.core.users.models import Application, User
from tests.support.actions.app import ANN, BOB, GUILD, AppHarness

BOT, OTHER = 4001, 4002
CHANGED = "GUILD_APPLICATION_COMMAND_INDEX_UPDATE"
APP: dict[str, Any] = {"application_id": BOT}
HERE: dict[str, Any] = {**APP, "guild_id": GUILD}


async def add_bots(app: AppHarness) -> None:
    """Create two bots of Ann. Only the first is in the guild."""
    for id, name in ((BOT, "robot"), (OTHER, "other")):
        application = Application(id=id, bot_id=id, owner_id=ANN, name=name)
        await app.leader.save([User(id=id, username=name, bot=True), application])
        app.bots.add(id)
    aggregate = await app.leader.load_aggregate(GUILD)
    async with aggregate.call_state.lock:
        await app.leader.commit(
            aggregate, save=[Member(guild_id=GUILD, user_id=BOT, joined_at_ms=4)]
        )
    app.take_events()


def slash(name: str, **more: Any) -> dict[str, Any]:
    """Return the request for a slash command, or with `type` for an option."""
    return {"name": name, "description": f"About {name}", **more}


async def put(app: AppHarness, commands: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Replace the bot's global commands."""
    app.clock.seconds += 1
    return await app.call("bulk_set_application_commands", BOT, commands, **APP)


async def index(app: AppHarness, who: int = BOB, **query: str) -> dict[str, Any]:
    """Return the guild's index."""
    return await app.call("get_guild_command_index", who, query=query, guild_id=GUILD)


PROOF = {"password": "correct horse"}


async def log_in(app: AppHarness, user_id: int) -> None:
    """Give a user the password of `PROOF` and a session."""
    await app.leader.write([await make_credential(user_id, PROOF["password"])])
    await app.leader.load_users([user_id])
    token = await issue_token(app.leader, app.leader.user(user_id), "password")
    who = await app.entry.tokens.authenticate(token)
    assert who is not None
    app.principals[user_id] = who


async def create(app: AppHarness, name: str = "Pinger", owner: int = BOB) -> int:
    """Create an application, and return its ID."""
    await log_in(app, owner)
    created = int((await app.call("create_application", owner, {"name": name}))["id"])
    app.bots.add(created)
    return created


def field_errors(refused: ApiError) -> dict[str, Any]:
    """Return the code of each wrong field, as a tree."""

    def codes(tree: dict[str, Any]) -> Any:
        if "_errors" in tree:
            return tree["_errors"][0]["code"]
        return {key: codes(inner) for key, inner in tree.items()}

    return codes(refused.extra["errors"])
