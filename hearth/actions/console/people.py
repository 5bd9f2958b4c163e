"""The console's operations on people and bots: a search, and new accounts without a token."""

from typing import Annotated

from msgspec import Meta, Struct
from msgspec.structs import replace

from hearth.actions.bots.owners import make_application
from hearth.actions.operator.admin import (
    BotCreate,
    Found,
    Username,
    UserNamed,
    find_user,
    make_person,
    require_existing,
)
from hearth.actions.operator.operator_log import person_of, user_meant, write_down
from hearth.actions.operator.statistics import STATES
from hearth.actions.people.accounts import make_link
from hearth.core.errors import INVALID_ACCOUNT_TYPE, Refused
from hearth.core.ids import MAX_ID, created_ms
from hearth.core.models.accounts import ACTIVE
from hearth.core.models.applications import INTENT_FLAGS
from hearth.core.models.desk import DAY_MS, date_of
from hearth.core.models.users import UserObject, user_object
from hearth.core.operations import operation
from hearth.core.ports.console import AccountFilter, AccountSearch, FoundAccount
from hearth.core.wire import Snowflake, timestamp
from hearth.world.scopes import AsOperator
from hearth.world.world import World


class AccountsAsked(Struct):
    """A page of people or bots. `query` is a part of a name, an ID, or a confirmed address."""

    query: Annotated[str, Meta(max_length=254)] = ""
    bots: bool = False
    only: AccountFilter = "all"
    before: Snowflake | None = None
    limit: Annotated[int, Meta(ge=2, le=200)] = 50


class AccountRow(Struct, kw_only=True):
    """A person or bot in the console's list. `last_seen` is a date, and bots have an `owner`."""

    id: str
    username: str
    global_name: str | None
    avatar: str | None
    state: str
    operator: bool
    created_at: str
    last_seen: str | None
    owner: UserObject | None


class AccountsFound(Struct):
    """The account with exactly the name, ID or address of the query, then the newest first."""

    accounts: list[AccountRow]


class PersonCreate(Struct):
    """The name of a new person."""

    username: Username


class PersonMade(Struct):
    """A new account, and the link with which its person sets a password."""

    id: str
    username: str
    link: str


class OwnedGuild(Struct):
    """A guild, and the username of its owner if that is a bot of the account."""

    id: str
    name: str
    bot: str | None


class Obstacles(Struct):
    """Everything that prevents the deletion of an account in the console."""

    guilds: list[OwnedGuild]
    last_operator: bool


@operation(name="find_accounts")
async def find_accounts(here: AsOperator, body: AccountsAsked) -> AccountsFound:
    """Search people or bots by name, ID or e-mail address."""
    world, text = here.world, body.query.strip().removeprefix("@")
    search = AccountSearch(text=text, bots=body.bots, only=body.only, before=body.before or MAX_ID)
    meant = await user_meant(world, text)
    found = await world.directory.find_accounts(search, body.limit + 1)
    found = [each for each in found if each.id != meant]
    if meant is not None and body.before is None:
        found = [*await world.directory.find_accounts(replace(search, id=meant), 1), *found]
    await world.load_users({each.owner_id for each in found if each.owner_id})
    return AccountsFound([_row(world, each) for each in found[: body.limit]])


def _row(world: World, found: FoundAccount) -> AccountRow:
    day = world.wall_ms() // DAY_MS if found.id in world.activity.visitors else found.day
    return AccountRow(
        id=str(found.id),
        username=found.username,
        global_name=found.global_name,
        avatar=found.avatar,
        state=STATES[found.disabled],
        operator=bool(found.operator),
        created_at=timestamp(created_ms(found.id)),
        last_seen=None if day is None else date_of(day),
        owner=user_object(world.user(found.owner_id)) if found.owner_id else None,
    )


@operation(name="find_deletion_obstacles")
async def find_deletion_obstacles(here: AsOperator, body: UserNamed) -> Obstacles:
    """Return all reasons for which `delete_user` would refuse an account."""
    world, directory = here.world, here.world.directory
    user = await find_user(world, body.user)
    bots = [each.bot_id for each in await directory.applications_of(user.id)]
    await world.load_users(bots)
    guilds: list[OwnedGuild] = []
    for owner_id in (user.id, *bots):
        bot = None if owner_id == user.id else world.user(owner_id).username
        names = await directory.guild_names([*await directory.guilds_owned_by(owner_id)])
        guilds += [OwnedGuild(str(id), name, bot) for id, name in sorted(names.items())]
    active = [each.id for each in await directory.operators() if each.disabled == ACTIVE]
    return Obstacles(guilds, last_operator=active == [user.id])


@operation(name="create_person")
async def create_person(here: AsOperator, body: PersonCreate) -> PersonMade:
    """Create a person's account. Return a link that sets its password."""
    user = await make_person(here.world, body.username, None)
    await write_down(here, "create_person", user.id)
    link = await make_link(here.world, "reset", user.id, maker_id=person_of(here))
    return PersonMade(str(user.id), user.username, link)


@operation(name="create_bot_for")
async def create_bot_for(here: AsOperator, body: BotCreate) -> Found:
    """Create an application and its bot for a person, who creates the token in their settings."""
    owner = await find_user(here.world, body.owner)
    if owner.bot:
        raise Refused(INVALID_ACCOUNT_TYPE)
    await require_existing(here.world, owner.id)
    made = await make_application(
        here.world, owner.id, body.username, flags=INTENT_FLAGS, by_operator=True
    )
    await write_down(here, "create_bot_for", made.bot_id)
    return Found(str(made.bot_id))
