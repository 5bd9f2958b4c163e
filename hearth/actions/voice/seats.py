"""Changes of voice states by the server itself: connecting, disconnecting and restarts."""

import hmac

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.voice.voice import move
from hearth.core.errors import (
    INVALID_TOKEN,
    UNAUTHORIZED,
    UNKNOWN_CHANNEL,
    UNKNOWN_VOICE_STATE,
    Refused,
)
from hearth.core.models.guilds import Snapshot
from hearth.core.models.voice import KeptVoice, VoiceState
from hearth.core.operations import Principal, operation
from hearth.core.permissions import P, resolve
from hearth.core.voice import may_stay
from hearth.world.scopes import Params, Scope
from hearth.world.voicing import StateChange, admit, change
from hearth.world.world import World


class InHome(Scope):
    """A call by the server itself, in the guild or private channel `home_id`."""

    __slots__ = ("snapshot",)

    holds_guild = True
    snapshot: Snapshot

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        return int(params["home_id"])

    def admit(self) -> None:
        if self.who.kind != "system":
            raise Refused(UNAUTHORIZED)
        if self.home.snapshot is None:
            raise Refused(UNKNOWN_CHANNEL)
        self.snapshot = self.home.snapshot


def _carried(here: InHome) -> VoiceState | None:
    """Return the voice state of `user_id`, unless its room has left the `node` that calls."""
    state = here.snapshot.voice_states.get(int(here.params["user_id"]))
    return state if state and here.params.get("node", state.node) == state.node else None


class VoiceToken(Struct, frozen=True):
    """The credentials of a voice connection."""

    user_id: int
    session_id: str
    token: str


@operation(name="enter_voice", commits=True)
async def enter_voice(here: InHome, body: VoiceToken) -> int:
    """Accept a voice token, and return the channel.

    A token is valid once, for a minute, and only while the user may stay in the channel.
    """
    state = here.snapshot.voice_states.get(body.user_id)
    ticket = here.home.tickets.get(body.user_id)
    if state is None or ticket is None or state.session_id != body.session_id:
        raise Refused(UNKNOWN_VOICE_STATE)
    good = hmac.compare_digest(ticket.token.encode(), body.token.encode())
    if not good or ticket.used or here.world.clock.now() >= ticket.until:
        raise Refused(INVALID_TOKEN)
    of = (ticket.session_id, ticket.channel_id)
    if of != (state.session_id, state.channel_id):
        raise Refused(INVALID_TOKEN)
    if not may_stay(here.snapshot, state, here.world.wall_ms()):
        raise Refused(UNKNOWN_VOICE_STATE)
    ticket.used = True
    return state.channel_id


@operation(name="leave_voice", commits=True)
async def leave_voice(here: InHome) -> None:
    """Disconnect `user_id` from voice if the named session or connection is still current.

    `session` is a gateway session, `session_id` a voice connection.
    """
    state = _carried(here)
    if state is not None and (
        state.session == here.params.get("session")
        or state.session_id == here.params.get("session_id")
    ):
        change(here.world, here.home, [(state, None)])


@operation(name="move_to_afk", commits=True)
async def move_to_afk(here: InHome) -> None:
    """Move `user_id`, who is idle, to the guild's AFK channel."""
    guild = here.snapshot.guild
    state = _carried(here)
    if guild is None or state is None or guild.afk_channel_id in (None, state.channel_id):
        return
    user = here.world.homes.get(state.user_id)
    if state.node and user is not None and not all(each.put.afk for each in user.presences):
        return  # The room's node knows only its own sessions.
    channel = here.snapshot.channels.get(guild.afk_channel_id or 0)
    member = here.snapshot.members.get(state.user_id)
    if channel is None or member is None:
        return
    if not resolve(here.snapshot, member, channel, here.world.wall_ms()) & P.VIEW_CHANNEL:
        return
    move(here.world, here.home, state, channel)


@operation(name="set_streaming", commits=True)
async def set_streaming(here: InHome) -> None:
    """Note whether `user_id` shares a screen by the connection `session_id`."""
    state = _carried(here)
    on = bool(here.params["on"])
    if state is None or state.session_id != here.params["session_id"] or state.self_stream == on:
        return
    change(here.world, here.home, [(state, replace(state, self_stream=on))])


@operation(name="readmit_voice", commits=True)
async def readmit_voice(here: InHome) -> None:
    """Let `user_id` reconnect after the connection `session_id` has crashed."""
    state = _carried(here)
    if state is None or state.session_id != here.params["session_id"]:
        return
    if state.self_stream:
        change(here.world, here.home, [(state, replace(state, self_stream=False))])
    here.tell(admit(here.world, here.home, state))


@operation(name="pass_voice", commits=True)
async def pass_voice(here: InHome) -> None:
    """Give the call of `user_id` from a lost gateway `session` to its `successor`.

    The voice connection goes on if it still works. Otherwise, the bot connects with the new token.
    """
    state = _carried(here)
    if state is None or state.session != here.params["session"]:
        return
    session, endpoint = str(here.params["successor"]), str(here.params["endpoint"])
    after = replace(state, session=session, endpoint=endpoint)
    token = admit(here.world, here.home, after)
    if token:
        here.home.tickets[state.user_id].unasked = True
    change(here.world, here.home, [(state, after)], token)


class Returned(Struct):
    """The saved voice states of a home, and the users whose gateway sessions were saved too."""

    kept: KeptVoice
    user_ids: list[int]


@operation(name="restore_voice", commits=True)
async def restore_voice(here: InHome, body: Returned) -> None:
    """Restore voice states after a restart.

    People whose gateway session still exists stay in voice, and are told where to connect. The
    others leave.
    """
    world, home, kept = here.world, here.home, body.kept
    states = [each for each in kept.states if each.user_id not in here.snapshot.voice_states]
    world.publish(home, [*states, *kept.channels, *kept.stages, *kept.calls])
    snapshot = home.snapshot
    assert snapshot is not None
    here_still = {
        each.user_id
        for each in states
        if each.user_id in body.user_ids and may_stay(snapshot, each, world.wall_ms())
    }
    gone: list[StateChange] = [(each, None) for each in states if each.user_id not in here_still]
    if gone:
        change(world, home, gone)
    staying = [each for each in states if each.user_id in here_still]
    world.publish(home, tell=[told for each in staying for told in admit(world, home, each)])


def keep_voice(world: World) -> list[KeptVoice]:
    """Return the voice states to save before a restart."""
    return [
        KeptVoice(
            home_id=home.key,
            states=list(home.snapshot.voice_states.values()),
            channels=list(home.snapshot.voice_channels.values()),
            stages=list(home.snapshot.stages.values()),
            calls=list(home.snapshot.calls.values()),
        )
        for home in world.homes.values()
        if home.snapshot is not None and home.snapshot.voice_states
    ]
