"""Events of votes in polls (Discord topic, "Gateway events")."""

from typing import Any

from hearth.core.events.base import Context, Event, Intent, event, of_guild
from hearth.core.wire_names import wire_name


@event("MESSAGE_POLL_VOTE_ADD", intent=Intent.GUILD_MESSAGE_POLLS, to="messages")
@wire_name("PollVoteAdd")
class PollVoteAdd(Event):
    """A user voted for an answer. Each answer has an event of its own."""

    channel: int
    message_id: int
    user: int
    answer_id: int

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, at: Context) -> Any:
        return {
            "user_id": str(self.user),
            "channel_id": str(self.channel),
            "message_id": str(self.message_id),
            "answer_id": self.answer_id,
            **of_guild(at),
        }


@event("MESSAGE_POLL_VOTE_REMOVE", intent=Intent.GUILD_MESSAGE_POLLS, to="messages")
@wire_name("PollVoteRemove")
class PollVoteRemove(PollVoteAdd):
    """A user took back the vote for an answer."""
