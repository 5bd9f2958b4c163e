"""Notifies users of incoming calls, and replaces the notification when the ringing stops."""

from collections.abc import Callable, Collection

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.notifications.evaluator import NotificationEvaluator
from hearth.actions.notifications.push.grouping import NotificationGrouper
from hearth.actions.notifications.push.outbox import PushJob, PushOutbox
from hearth.actions.notifications.summaries import get_channel_location, get_display_name
from hearth.core.ids import created_ms
from hearth.core.notifications.formatting import (
    build_call_notification,
    call_tag,
    notification_icon,
)
from hearth.core.notifications.rules import NotifiablePost, NotificationVerdict
from hearth.core.voice.models import Call
from hearth.runtime.runtime import Runtime

NOTIFY_TASK = "notify-call"


# On a crash: only state in memory is lost.
class CallNotifier(Struct, eq=False, kw_only=True):
    """Sends the pushes of the calls in this leader's DMs."""

    runtime: Runtime
    evaluator: NotificationEvaluator
    grouper: NotificationGrouper
    outbox: PushOutbox
    on_withheld: Callable[[int, NotifiablePost, NotificationVerdict], None]
    on_dismissed: Callable[[int, int], None]
    """Called with a user and a channel whose call must leave no notification."""
    _ringing: dict[int, dict[int, bool]] = {}
    """The ringing users by channel, and whether each one got a push."""

    def is_ringing(self, channel_id: int, user_id: int) -> bool:
        """Return whether a channel's call is ringing a user."""
        return user_id in self._ringing.get(channel_id, ())

    def update(self, call: Call, ringing: Collection[int], missed: Collection[int]) -> None:
        """Apply a change. Users who are in neither list have answered or declined."""
        before = self._ringing.pop(call.channel_id, {})
        if ringing:
            self._ringing[call.channel_id] = {id: before.get(id, False) for id in ringing}
        for user_id in before.keys() - {*ringing, *missed}:
            self.on_dismissed(user_id, call.channel_id)
        for user_id in {*ringing} - before.keys() | {*missed}:
            post = NotifiablePost(
                id=call.message_id,
                channel_id=call.channel_id,
                guild_id=0,
                author_id=self._find_caller(call, user_id),
                at_ms=created_ms(call.message_id),
                channel_ancestry=(call.channel_id,),
                call=True,
            )
            self.notify(user_id, post, was_pushed=before.get(user_id, False))

    def _find_caller(self, call: Call, user_id: int) -> int:
        aggregate = self.runtime.aggregates.get(call.channel_id)
        present = aggregate.snapshot.voice_states if aggregate and aggregate.snapshot else ()
        return next((id for id in (*present, *call.joined) if id != user_id), 0)

    def notify(self, user_id: int, post: NotifiablePost, *, was_pushed: bool = False) -> None:
        """Push a call as incoming if it is ringing the user, and as missed otherwise."""
        if self.runtime.notifications.push_transports:
            rings = self.is_ringing(post.channel_id, user_id)
            work = self._push(user_id, post, rings=rings, was_pushed=was_pushed)
            self.runtime.tasks.start(work, name=NOTIFY_TASK)

    async def _push(
        self, user_id: int, post: NotifiablePost, *, rings: bool, was_pushed: bool
    ) -> None:
        channel_id, recipients = post.channel_id, self.evaluator.recipients
        aggregate = await self.runtime.load_aggregate(channel_id)
        await self.runtime.load_users([post.author_id])
        await recipients.load([user_id])
        if rings != self.is_ringing(channel_id, user_id):
            return  # A later change has overtaken this one.
        location = get_channel_location(aggregate, channel_id)
        verdict = self.evaluator.evaluate(aggregate, user_id, post, 0)
        is_wanted = verdict.when == "now" or (was_pushed and verdict.rule == "active")
        if location is None or not is_wanted:
            if was_pushed:
                self.on_dismissed(user_id, channel_id)
            elif rings or verdict.rule == "active":
                self.on_withheld(user_id, post, verdict)
            return
        verdict = NotificationVerdict("now", "call")
        notification = build_call_notification(
            location,
            get_display_name(aggregate, post.author_id),
            notification_icon(aggregate.user(post.author_id)),
            self.runtime.wall_ms(),
            recipients.get_translations(user_id),
            text=recipients.get_settings(user_id).preferences.show_text,
            missed_id=0 if rings else post.id,
        )
        notification = replace(notification, badge=self.grouper.badge_count(user_id))
        job = PushJob(user_id=user_id, notification=notification, posts=[(post, verdict)])
        if rings:
            self._ringing[channel_id][user_id] = True
            job.aggregate_id = channel_id
        else:
            self.grouper.track(user_id, channel_id, post.id, call_tag(channel_id))
        self.outbox.put(job)
