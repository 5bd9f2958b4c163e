"""Takes back effects on people: bans, removals, timeouts and nicknames."""

from collections import defaultdict

from msgspec.structs import replace

from hearth.actions.moderation.step import Step
from hearth.core.effects import holder_spot, removal_spot, spots_of
from hearth.core.ids import created_ms
from hearth.core.models.audit import AuditAction
from hearth.core.models.members import Member
from hearth.core.models.undo import BanChanged, FieldChanged, MembersRemoved, OverwriteChanged
from hearth.core.models.undo_forms import HOUR_S, Outlook
from hearth.core.permissions import P
from hearth.core.personal_access import with_access
from hearth.core.wire import timestamp

TIMEOUT = "communication_disabled_until_ms"

NEEDS = {
    "nick": P.MANAGE_NICKNAMES,
    TIMEOUT: P.MODERATE_MEMBERS,
    "mute": P.MUTE_MEMBERS,
    "deaf": P.DEAFEN_MEMBERS,
}
"""The permission for each of `core.effects.MEMBER_FIELDS`."""


def revert_ban(step: Step, effect: BanChanged) -> None:
    """Lift a ban, or ban again. If the user has joined since, that counts as a later change."""
    draft, user_id = step.draft, effect.ban.user_id
    member = None if effect.added else draft.members.get(user_id)
    outlook: Outlook = "done"
    if member is not None and step.here.home.user(user_id).bot:
        outlook = "gone"  # Only a new ban also removes what belongs to the bot.
    elif (draft.bans.get(user_id) is not None) == effect.added:
        outlook = step.outlook(
            allowed=step.may(P.BAN_MEMBERS) and (member is None or step.outranks(member)),
            changed=member is not None or step.collides(spots_of(effect)),
        )
    kind = "banned" if effect.added else "unbanned"
    if step.report(kind, outlook, user_id, user_id=str(user_id)):
        draft.bans.put(user_id, None if effect.added else effect.ban)
        if member is not None:
            draft.members.put(user_id, None)


def return_members(step: Step, effect: MembersRemoved) -> None:
    """Make removed people members again, with their roles, names, pictures and dates of joining.

    Nothing is kept of bots, of deleted accounts, and of people who came back and left on their own.
    """
    users: defaultdict[Outlook, list[int]] = defaultdict(list)
    lost: defaultdict[int, list[OverwriteChanged]] = defaultdict(list)
    for change in effect.overwrites:
        lost[change.id].append(change)
    for user_id in effect.user_ids:
        kept = step.members.get(user_id)
        users["gone" if kept is None else _return(step, kept, lost[user_id])].append(user_id)
    step.report_users("removed", users, step.action.target_id or step.action.guild_id)
    for path, asset in step.pictures.items():
        member = step.draft.members.get(asset.user_id or 0)
        if member is not None and asset.hash in (member.avatar, member.banner):
            step.draft.pictures.put(path, asset)


def _return(step: Step, kept: Member, lost: list[OverwriteChanged]) -> Outlook:
    draft, action, user_id = step.draft, step.action, kept.user_id
    now = draft.members.get(user_id)
    roles = [role for id in kept.roles if (role := draft.roles.get(id))]
    missing = [role for role in roles if now is None or role.id not in now.roles]
    channels = [
        after
        for change in lost
        if change.old
        and (channel := draft.channel(change.channel_id))
        and (after := with_access(channel, change.old)) != channel
    ]
    if now is not None and not missing and not channels:
        return "done"
    if now is None and kept.temporary and not roles:
        return "gone"
    if draft.bans.get(user_id) is not None:
        # Only the undo of that ban, or an unban, lets the person in.
        return "changed"
    # Moderators can correct their own recent mistake without the right to give roles.
    age_ms = step.here.world.wall_ms() - created_ms(action.id)
    own = action.user_id == step.here.who.user_id and age_ms < HOUR_S * 1000
    needs = P.BAN_MEMBERS if action.action_type == AuditAction.MEMBER_BAN_ADD else P.KICK_MEMBERS
    if (missing or channels) and not own:
        needs |= P.MANAGE_ROLES
    stored = [draft.roles.stored.get(role.id, role) for role in missing]
    spots = [removal_spot(user_id), *(holder_spot(role.id, user_id) for role in missing)]
    spots += [spot for change in lost for spot in spots_of(change)]
    outlook = step.outlook(
        allowed=step.may(needs) and all(map(step.outranks, [*missing, *stored])),
        changed=step.collides(spots),
    )
    if outlook == "ready":
        held = tuple(sorted({*(now.roles if now else ()), *(role.id for role in roles)}))
        draft.members.put(user_id, replace(now or kept, roles=held, joined_at_ms=kept.joined_at_ms))
        for channel in channels:
            draft.put_channel(channel)
    return outlook


def revert_member_field(step: Step, effect: FieldChanged) -> None:
    """Set back the timeout, the nickname or the voice state that a moderator gave a member."""
    id, field, old, new = effect.id, effect.field, effect.old, effect.new
    member = step.draft.members.get(id)
    outlook: Outlook = "gone" if member is None else "done"
    if member is not None and (now := getattr(member, field)) != old:
        stored = step.draft.members.stored.get(id, member)
        outlook = step.outlook(
            allowed=step.may(NEEDS[field]) and step.outranks(member) and step.outranks(stored),
            changed=now != new or step.collides(spots_of(effect)),
        )
    if field == TIMEOUT:
        old, new = old and timestamp(old), new and timestamp(new)
    shown = {"key": field.removesuffix("_ms"), "old_value": old, "new_value": new}
    if step.report("member_changed", outlook, id, user_id=str(id), **shown) and member:
        step.draft.members.put(id, replace(member, **{field: effect.old}))
