"""Gateway events for votes in polls (Discord topic, "Gateway events")."""

from typing import Any

from hearth.core.events.base import Event, EventContext, Intent, event, guild_id_field


@event("MESSAGE_POLL_VOTE_ADD", intent=Intent.GUILD_MESSAGE_POLLS, to="messages")
class PollVoteAdd(Event):
    """A user voted for an answer. Each answer has an event of its own."""

    channel: int
    message_id: int
    user: int
    answer_id: int
    changes_voters: bool = False
    """Whether this adds the user's first vote in a multiple-choice poll, or removes their last."""

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, context: EventContext) -> Any:
        return {
            "user_id": str(self.user),
            "channel_id": str(self.channel),
            "message_id": str(self.message_id),
            "answer_id": self.answer_id,
            **({"changes_voter_count": True} if self.changes_voters else {}),
            **guild_id_field(context),
        }


@event("MESSAGE_POLL_VOTE_REMOVE", intent=Intent.GUILD_MESSAGE_POLLS, to="messages")
class PollVoteRemove(PollVoteAdd):
    """A user removed their vote for an answer."""
