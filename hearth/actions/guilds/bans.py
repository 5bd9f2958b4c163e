"""Bans (Discord reference, "Guild resource")."""

from contextlib import suppress

from hearth.actions.guilds.departing_bots import belongings
from hearth.actions.messages.keeping import new_action
from hearth.actions.messages.sweeping import channels_since, sweep_channel
from hearth.actions.threads.titles import TitleSweep, sweep_threads
from hearth.core.commits import Noun
from hearth.core.errors import (
    MISSING_PERMISSIONS,
    NOBODY_BANNED,
    UNAUTHORIZED,
    UNKNOWN_BAN,
    UNKNOWN_USER,
    Refused,
)
from hearth.core.events.base import Event
from hearth.core.events.guilds import GuildBanAdd, GuildBanRemove, GuildMemberRemove
from hearth.core.ids import first_id
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.bans import (
    Ban,
    BanObject,
    BanPut,
    BansQuery,
    BanSweep,
    BulkBan,
    BulkBanObject,
    ban_object,
)
from hearth.core.models.members import Member
from hearth.core.models.messages import Message, MessageType
from hearth.core.models.undo import ModeratorAction
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.permissions import P, outranks
from hearth.world.gate import call
from hearth.world.scopes import Audit, InGuild
from hearth.world.world import World

ON_ITS_WAY_MS = 5000
"""Milliseconds after a ban in which messages that were already on their way are deleted too."""


@operation("GET", "/guilds/{guild_id}/bans", needs=P.BAN_MEMBERS, anywhere=True)
async def list_guild_bans(here: InGuild, query: BansQuery) -> list[BanObject]:
    """Return the bans of a guild, ordered by user ID."""
    bans = await here.world.directory.bans(
        here.guild.id,
        query.limit,
        before=query.before,
        after=None if query.before is not None else query.after,
    )
    await here.world.load_users([ban.user_id for ban in bans])
    return [ban_object(ban, here.home.user(ban.user_id)) for ban in bans]


@operation("GET", "/guilds/{guild_id}/bans/{user_id}", needs=P.BAN_MEMBERS, anywhere=True)
async def get_guild_ban(here: InGuild, user_id: int) -> BanObject:
    """Return one ban."""
    ban = await _ban(here, user_id)
    await here.world.load_users([user_id])
    return ban_object(ban, here.home.user(user_id))


@operation("PUT", "/guilds/{guild_id}/bans/{user_id}", needs=P.BAN_MEMBERS, commits=True)
async def ban_user_from_guild(here: InGuild, user_id: int, body: BanPut) -> None:
    """Ban a user, member or not, and delete their messages of the last days if asked."""
    if not _may_ban(here, user_id):
        raise Refused(MISSING_PERMISSIONS)
    if not await _known(here, [user_id]):
        raise Refused(UNKNOWN_USER)
    sweeps = _sweeps(here, [user_id], body.delete_s)
    if not await here.world.directory.bans_among(here.guild.id, [user_id]):
        await _add(here, [user_id], sweeps, body.delete_s)
    elif sweeps:
        action = new_action(here, AuditAction.MEMBER_BAN_ADD, user_id, sweeps[0].action_id)
        await here.world.write([*sweeps, *([action] if here.who.user_id else [])])
    _start(here, sweeps)


@operation(
    "POST",
    "/guilds/{guild_id}/bulk-ban",
    needs=P.BAN_MEMBERS | P.MANAGE_GUILD,
    commits=True,
    rate=Rate(5, per=60),
)
async def bulk_ban_users_from_guild(here: InGuild, body: BulkBan) -> BulkBanObject:
    """Ban up to 200 users. The reply names the users who were not banned."""
    wanted = list(dict.fromkeys(body.user_ids))
    known = await _known(here, wanted)
    already = {ban.user_id for ban in await here.world.directory.bans_among(here.guild.id, wanted)}
    banned = [
        user_id
        for user_id in wanted
        if user_id in known and user_id not in already and _may_ban(here, user_id)
    ]
    if not banned:
        raise Refused(NOBODY_BANNED)
    delete_s = body.delete_message_seconds or 0
    sweeps = _sweeps(here, banned, delete_s)
    await _add(here, banned, sweeps, delete_s)
    _start(here, sweeps)
    return BulkBanObject(
        banned_users=[str(user_id) for user_id in banned],
        failed_users=[str(user_id) for user_id in wanted if user_id not in banned],
    )


@operation("DELETE", "/guilds/{guild_id}/bans/{user_id}", needs=P.BAN_MEMBERS, commits=True)
async def unban_user_from_guild(here: InGuild, user_id: int) -> None:
    """Remove a ban. The user needs an invite to come back."""
    ban = await _ban(here, user_id)
    await here.world.load_users([user_id])
    await here.commit(
        delete=[ban],
        audit=[Audit(AuditAction.MEMBER_BAN_REMOVE, user_id)],
        tell=[GuildBanRemove(ban)],
    )


async def remove_with_messages(here: InGuild, members: list[Member], *, ban: bool) -> None:
    """Kick or ban people in one commit, and delete what they wrote since the first one joined."""
    if not members:
        return
    user_ids = [each.user_id for each in members]
    seconds = (here.world.wall_ms() - min(each.joined_at_ms for each in members)) // 1000 + 1
    sweeps = _sweeps(here, user_ids, seconds)
    if ban:
        await _add(here, user_ids, sweeps, seconds)
    else:
        kicks = [Audit(AuditAction.MEMBER_KICK, s.user_id, id=s.action_id or 0) for s in sweeps]
        more = await belongings(here, user_ids)
        await here.commit(
            save=more.save,
            delete=[*members, *more.delete],
            audit=[*kicks, *more.audit],
            tell=[*(GuildMemberRemove(each, kicked=True) for each in members), *more.tell],
            beside=sweeps,
        )
    _start(here, sweeps)


async def _ban(here: InGuild, user_id: int) -> Ban:
    found = await here.world.directory.bans_among(here.guild.id, [user_id])
    if not found:
        raise Refused(UNKNOWN_BAN)
    return found[0]


async def _known(here: InGuild, user_ids: list[int]) -> set[int]:
    """Load users, and return the IDs that belong to one."""
    await here.world.load_users(user_ids)
    return {each for each in user_ids if here.world.known_in(here.home.key, each) is not None}


def _may_ban(here: InGuild, user_id: int) -> bool:
    """Return whether the caller ranks above the user. Members cannot ban themselves."""
    member = here.snapshot.members.get(user_id)
    if here.member is None:
        # The operator can ban everybody except the owner: a guild needs one.
        return user_id != here.guild.owner_id
    return member is None or outranks(here.snapshot, here.member, member)


async def _add(here: InGuild, user_ids: list[int], sweeps: list[BanSweep], delete_s: int) -> None:
    """Ban users in one commit, which also stores the sweeps that delete their messages.

    The audit entries name the period whose messages are deleted.
    """
    bans = [
        Ban(
            guild_id=here.guild.id,
            user_id=i,
            reason=here.reason,
            id=here.world.make_id(),
            reason_shown=here.who.kind == "user",
        )
        for i in user_ids
    ]
    # Other processes need the user for GUILD_BAN_ADD, even if the user was never a member.
    here.tell((), save=[here.home.user(user_id) for user_id in user_ids])
    options = {"delete_message_seconds": str(delete_s)} if delete_s else None
    delete: list[Noun] = []
    tell: list[Event] = []
    for ban in bans:
        member = here.snapshot.members.get(ban.user_id)
        if member is not None:
            delete.append(member)
            tell.append(GuildMemberRemove(member))
        tell.append(GuildBanAdd(ban))
    ids = {each.user_id: each.action_id or 0 for each in sweeps}
    audit = [
        Audit(AuditAction.MEMBER_BAN_ADD, user_id, options=options, id=ids.get(user_id, 0))
        for user_id in user_ids
    ]
    more = await belongings(here, user_ids)
    await here.commit(
        save=[*bans, *more.save],
        delete=[*delete, *more.delete],
        audit=[*audit, *more.audit],
        tell=[*tell, *more.tell],
        beside=sweeps,
    )


def _sweeps(here: InGuild, user_ids: list[int], seconds: int) -> list[BanSweep]:
    """Return the sweeps that delete what these users wrote in the last `seconds`."""
    if not seconds:
        return []
    now = here.world.wall_ms()
    oldest, newest = first_id(now - seconds * 1000), first_id(now + ON_ITS_WAY_MS)
    return [
        BanSweep(
            guild_id=here.guild.id,
            user_id=each,
            oldest=oldest,
            newest=newest,
            action_id=here.world.make_id() if here.who.user_id else None,
        )
        for each in user_ids
    ]


def _start(here: InGuild, sweeps: list[BanSweep]) -> None:
    """Run sweeps in the background."""
    if sweeps:
        here.world.tasks.start(_sweep(here, sweeps), name="ban-sweep")


async def resume_sweeps(world: World) -> None:
    """Continue sweeps that a restart has interrupted."""
    for guild_id in {each.guild_id for each in await world.directory.ban_sweeps()}:
        # If the guild is gone or the disk is full, the next start tries again.
        with suppress(Refused):
            await call(world, OPERATIONS["sweep_banned"], SYSTEM, {"guild_id": guild_id})


@operation(name="sweep_banned")
async def sweep_banned(here: InGuild) -> None:
    """Delete the remaining messages of banned users in a guild."""
    if here.who.kind != "system":
        raise Refused(UNAUTHORIZED)
    known = await here.world.directory.ban_sweeps()
    await _sweep(here, [each for each in known if each.guild_id == here.guild.id])


async def _sweep(here: InGuild, sweeps: list[BanSweep]) -> None:
    """Delete the messages that the sweeps name, then the threads, then the sweeps."""
    of = {each.user_id: each for each in sweeps}
    ids = [each.action_id for each in sweeps if each.action_id]
    actions = {a.id: a for a in await here.world.directory.moderator_actions(here.guild.id, ids)}

    def wanted(message: Message) -> bool:
        if message.type == MessageType.AUTO_MODERATION_ACTION:
            return False  # An alert carries the person's name, but is the moderators' evidence.
        sweep = of.get(message.author_id)
        return sweep is not None and sweep.oldest <= message.id <= sweep.newest

    def action_of(message: Message) -> ModeratorAction | None:
        return actions.get(of[message.author_id].action_id or 0)

    oldest = min(each.oldest for each in sweeps)
    for channel_id in await channels_since(here, oldest):
        await sweep_channel(here, channel_id, oldest, wanted, action_of)
    titles = [TitleSweep(s.user_id, s.oldest, s.newest, s.action_id) for s in sweeps]
    await sweep_threads(here.world, here.guild.id, titles)
    await here.world.write([], sweeps)
