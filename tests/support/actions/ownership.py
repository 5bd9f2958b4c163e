"""Proves an owner's identity, and erases guilds."""

from hearth.actions.community.former_guilds import start_erasing_guild
from hearth.actions.community.ownership import delete_guild
from hearth.actions.users.auth.passwords import hash_password
from hearth.core.guilds.ownership import OwnerProof
from hearth.core.operations import OPERATOR, SYSTEM
from hearth.core.users.models import Credential
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from tests.support.actions.app import ANN, GUILD
from tests.support.harness import PASSWORD


async def proof(runtime: Runtime, user_id: int = ANN) -> dict[str, str]:
    """Give a user a password, and return the body that has it."""
    credential = Credential(user_id=user_id, password_hash=await hash_password(PASSWORD))
    await runtime.write([credential])
    return {"password": PASSWORD}


async def delete_for_good(runtime: Runtime, guild_id: int = GUILD) -> None:
    """Delete a guild, and start its erasure without waiting for the undo period."""
    await dispatch(runtime, delete_guild, OPERATOR, {"guild_id": guild_id}, OwnerProof())
    await dispatch(runtime, start_erasing_guild, SYSTEM, {"guild_id": guild_id})
