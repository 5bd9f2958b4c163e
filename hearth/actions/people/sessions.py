"""A person's login sessions: their list, and how they end (discord-userdoccers)."""

import base64
import hashlib
import logging
from collections.abc import Sequence

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.messages.scheduled import hold_scheduled
from hearth.actions.people.accounts import links_made_by
from hearth.actions.people.auth import make_token, prove
from hearth.actions.people.ended_sessions import ended
from hearth.actions.people.visits import write_visits
from hearth.core.commits import Noun
from hearth.core.errors import invalid_form
from hearth.core.events.base import Event
from hearth.core.events.users import AuthSessionChange
from hearth.core.models.accounts import (
    AuthSessionsLogout,
    AuthSessionsObject,
    TokenUse,
    auth_session_object,
)
from hearth.core.operations import operation
from hearth.core.ports.failures import Conflict, StorageFull
from hearth.world.scopes import AsPerson, SignedIn
from hearth.world.world import World

logger = logging.getLogger(__name__)

USES_S = 600.0
"""Interval at which the last use of tokens is saved."""


def id_hash(token_hash: bytes) -> str:
    """Return the public ID of a session, which reveals nothing about its token."""
    digest = hashlib.sha256(b"auth session" + token_hash).digest()
    return base64.urlsafe_b64encode(digest).rstrip(b"=").decode()


@operation("GET", "/auth/sessions")
async def list_auth_sessions(here: AsPerson) -> AuthSessionsObject:
    """Return the caller's login sessions, most recently used first."""
    world, me = here.world, here.who.user_id
    written = await world.directory.token_uses(me)
    found = [
        auth_session_object(
            token,
            id_hash(token.hash),
            world.wall_ms()
            if token.hash in world.tokens.used or token.hash == here.who.token
            else written.get(token.hash, token.created_at_ms),
        )
        for token in await world.directory.tokens_of(me)
    ]
    found.sort(key=lambda each: each.approx_last_used_time, reverse=True)
    return AuthSessionsObject(user_sessions=found)


@operation("POST", "/auth/sessions/logout", commits=True)
async def logout_auth_sessions(here: AsPerson, body: AuthSessionsLogout) -> None:
    """End some of the caller's login sessions and close their connections."""
    world, me = here.world, here.who.user_id
    if body.password is not UNSET and body.password is not None:
        await prove(here, body.password)
    wanted = {*body.session_id_hashes}
    tokens = await world.directory.tokens_of(me)
    gone = [each for each in tokens if id_hash(each.hash) in wanted]
    if len(gone) < len(wanted):
        known = {id_hash(each.hash) for each in gone}
        raise invalid_form(
            *(
                (("session_id_hashes", i), "INVALID_SESSION", "There is no such session.")
                for i, each in enumerate(body.session_id_hashes)
                if each not in known
            )
        )
    ends_others = any(each.hash != here.who.token for each in gone)
    links = await links_made_by(world, me) if ends_others else []
    trusted = {token.hash: token.hash for token in tokens if token not in gone}
    held, tell = await hold_scheduled(world, me, trusted) if ends_others else ((), ())
    await world.commit(here.home, [], [*gone, *links], tell, [*ended(world, gone), *held])


async def renew_token(
    here: SignedIn,
    *,
    save: Sequence[Noun] = (),
    beside: Sequence[Noun] = (),
    delete: Sequence[Noun] = (),
    tell: Sequence[Event] = (),
) -> str:
    """Save a change, revoke all tokens and console links of the caller, and return a new token.

    The caller's own gateway sessions continue with the new token. The caller must hold the lock of
    its home.
    """
    world, me = here.world, here.who.user_id
    old = await world.directory.tokens_of(me)
    text, new = make_token(world, me, here)
    mine = next((each for each in old if each.hash == here.who.token), None)
    if mine is not None:
        new = replace(new, os=mine.os, platform=mine.platform, address=mine.address)
    # Deleting a token deletes its devices. Those of the caller continue with the new token.
    devices = [
        replace(each, login=new.hash)
        for each in await world.directory.devices(me)
        if each.login == here.who.token
    ]
    changed = AuthSessionChange(me, here.who.token, new.hash, id_hash(new.hash))
    others = ended(world, [each for each in old if each is not mine])
    held, updates = await hold_scheduled(world, me, {here.who.token: new.hash})
    beside = [*beside, new, *devices, *others, *held]
    links = await links_made_by(world, me)
    await world.commit(here.home, save, [*delete, *old, *links], [changed, *tell, *updates], beside)
    return text


async def write_uses(world: World) -> None:
    """Save which tokens were used, and who was here. Call this regularly and at the end."""
    await write_visits(world)
    used, world.tokens.used = world.tokens.used, set()
    now = world.wall_ms()
    try:
        await world.directory.commit([TokenUse(hash=each, used_at_ms=now) for each in used], [])
    except Conflict:
        # A token was revoked meanwhile. The others will be used again soon.
        logger.debug("uses not written count=%d", len(used))
    except StorageFull as error:
        logger.warning("%s, uses lost=%d", error.reason, len(used))
