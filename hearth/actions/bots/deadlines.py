"""Keeps interactions that wait for their bot, and ends those that get no answer in time."""

import asyncio

from hearth.actions.bots.request_log import note_refusal
from hearth.core.events.interactions import InteractionFailure
from hearth.core.models.interaction_metadata import InteractionType
from hearth.world.interactions import Waiting
from hearth.world.world import World

LOOK_AGAIN_S = 0.05
"""Minimum time between two looks at the deadlines."""

_SUBJECTS: dict[int, str] = {
    InteractionType.COMMAND: "Command",
    InteractionType.COMPONENT: "Component",
    InteractionType.AUTOCOMPLETE: "Autocomplete",
    InteractionType.MODAL: "Modal",
}


def begin_waiting(world: World, waiting: Waiting) -> None:
    """Wait for the answer to an interaction. One task watches all deadlines."""
    world.interactions.waiting[waiting.interaction.id] = waiting
    if not world.interactions.watching:
        world.interactions.watching = True
        world.tasks.start(_watch(world), name="interaction-deadlines")


def end_waiting(world: World, waiting: Waiting) -> None:
    """Stop waiting for an interaction, and wake the follow-ups that came early."""
    del world.interactions.waiting[waiting.interaction.id]
    waiting.over.set()


def is_open(world: World, waiting: Waiting) -> bool:
    """Return whether an interaction has no answer, and none is on its way."""
    return waiting.interaction.id in world.interactions.waiting and not waiting.answering


def fail(world: World, waiting: Waiting, reason: str, remedy: str) -> None:
    """End an open interaction. Tell its user, and write the reason into the request log."""
    interaction = waiting.interaction
    end_waiting(world, waiting)
    # The channel's home may be gone, so the event goes to that of the user.
    offline = waiting.offline and not waiting.refused
    failure = InteractionFailure(interaction.user_id, interaction.id, waiting.nonce, offline)
    world.publish(world.user_home(interaction.user_id), tell=[failure])
    subject = subject_of(waiting)
    note_refusal(
        world, interaction.application_id, "interaction", subject, reason=reason, remedy=remedy
    )


def subject_of(waiting: Waiting) -> str:
    """Return the name of an interaction in the request log."""
    about = waiting.interaction.about
    return f"{_SUBJECTS[about.type]} {about.name or waiting.custom_id}".strip()


def fail_overdue(world: World) -> None:
    """End all open interactions whose time is over."""
    now = world.clock.now()
    for waiting in list(world.interactions.waiting.values()):
        if waiting.deadline > now:
            break
        if not waiting.answering:
            fail(world, waiting, *_why_overdue(world, waiting))


def _why_overdue(world: World, waiting: Waiting) -> tuple[str, str]:
    """Return the reason and the remedy for the request log."""
    if waiting.refused:
        return (
            "The bot answered, but its answer was refused.",
            "Correct the error that this log shows for the request to `/callback`.",
        )
    late = f"The bot did not answer within {world.settings.answer_s} seconds."
    if waiting.offline:
        return late, "The bot appeared offline. Check that it runs and connects to this server."
    return late, (
        "Check that the bot runs, and that its code handles this interaction."
        " If its work takes longer, defer the answer first."
    )


async def _watch(world: World) -> None:
    try:
        while waiting := world.interactions.waiting:
            oldest = next(iter(waiting.values()))
            await asyncio.sleep(max(oldest.deadline - world.clock.now(), LOOK_AGAIN_S))
            fail_overdue(world)
    finally:
        world.interactions.watching = False
