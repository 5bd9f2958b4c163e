"""Finds the members whom a commit admits, so that they get the guild's greeting.

This is a commit rule, so it covers joins, accepted rules and every other end of a hold.
"""

from collections.abc import Sequence

from hearth.core.commits import Entity
from hearth.core.community.greetings import GREET_MEMBERS, AdmittedMembers
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.moderation.member_records import JoinSource
from hearth.runtime.outbox import Step


def greeting_steps(
    before: Snapshot, save: Sequence[Entity], store_only: Sequence[object]
) -> list[Step]:
    """Return the step that greets the members who join or are released, if there is a greeting."""
    guild = before.guild
    if guild is None or guild.greeting_text is None:
        return []
    # Bots, imported members and those whom an undo brings back come without a join source.
    joining = {row.user_id for row in store_only if isinstance(row, JoinSource)}
    admitted = AdmittedMembers([], before.member_count)
    for member in save:
        if isinstance(member, Member) and not member.holds and not member.is_guest:
            former = before.members.get(member.user_id)
            if former is None:
                admitted.member_count += 1
            if member.user_id in joining or (former and former.holds):
                admitted.user_ids.append(member.user_id)
    return [Step(GREET_MEMBERS, {"guild_id": guild.id}, admitted)] if admitted.user_ids else []
