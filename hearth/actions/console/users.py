"""Console operations for users and bots: search, and account creation without a token."""

from typing import Annotated

from msgspec import Meta, Struct
from msgspec.structs import replace

from hearth.actions.bots.developer_portal import create_application_with_bot
from hearth.actions.operator.operator_log import (
    get_operator_id,
    log_operator_action,
    resolve_user_id,
)
from hearth.actions.operator.provisioning import (
    AdminBotForm,
    ResolvedId,
    Username,
    UserSelector,
    find_user,
    provision_user,
    require_existing,
)
from hearth.actions.operator.statistics import ACCOUNT_STATES
from hearth.actions.users.auth.one_time_links import create_one_time_link
from hearth.core.bots.models import INTENT_FLAGS
from hearth.core.errors import INVALID_ACCOUNT_TYPE, ApiError
from hearth.core.ids import MAX_ID, created_ms
from hearth.core.moderation.member_records import DAY_MS, day_to_date
from hearth.core.operations import operation
from hearth.core.operator.ports import AccountFilter, AccountSearch, AccountSearchRow
from hearth.core.serialization import Snowflake, timestamp
from hearth.core.users.auth.models import ACTIVE
from hearth.core.users.models import UserObject, user_object
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import OperatorScope


class AccountSearchForm(Struct):
    """A user or bot search. `query` is part of a name, an ID, or a verified email address."""

    query: Annotated[str, Meta(max_length=254)] = ""
    bots: bool = False
    only: AccountFilter = "all"
    before: Snowflake | None = None
    limit: Annotated[int, Meta(ge=2, le=200)] = 50


class AccountRow(Struct, kw_only=True):
    """A user or bot in the console's list. `last_seen` is a date, and bots have an `owner`."""

    id: str
    username: str
    global_name: str | None
    avatar: str | None
    state: str
    operator: bool
    created_at: str
    last_seen: str | None
    owner: UserObject | None


class AccountSearchResult(Struct):
    """The exact match by name, ID or email address, followed by other matches, newest first."""

    accounts: list[AccountRow]


class ConsoleUserCreate(Struct):
    """The name of a new user."""

    username: Username


class ConsoleUserCreated(Struct):
    """A new account and its password setup link."""

    id: str
    username: str
    link: str


class OwnedGuild(Struct):
    """A guild, and the username of its owner if that is a bot of the account."""

    id: str
    name: str
    bot: str | None


class DeletionBlockers(Struct):
    """Everything that prevents the deletion of an account in the console."""

    guilds: list[OwnedGuild]
    last_operator: bool


@operation()
async def find_accounts(scope: OperatorScope, body: AccountSearchForm) -> AccountSearchResult:
    """Search users or bots by name, ID or email address."""
    runtime, text = scope.runtime, body.query.strip().removeprefix("@")
    search = AccountSearch(text=text, bots=body.bots, only=body.only, before=body.before or MAX_ID)
    exact_id = await resolve_user_id(runtime, text)
    accounts = await runtime.metadata.find_accounts(search, body.limit + 1)
    accounts = [account for account in accounts if account.id != exact_id]
    if exact_id is not None and body.before is None:
        accounts = [
            *await runtime.metadata.find_accounts(replace(search, id=exact_id), 1),
            *accounts,
        ]
    await runtime.load_users({account.owner_id for account in accounts if account.owner_id})
    return AccountSearchResult([_build_row(runtime, item) for item in accounts[: body.limit]])


def _build_row(runtime: Runtime, account: AccountSearchRow) -> AccountRow:
    today = runtime.wall_ms() // DAY_MS
    day = today if account.id in runtime.activity.visitors else account.day
    return AccountRow(
        id=str(account.id),
        username=account.username,
        global_name=account.global_name,
        avatar=account.avatar,
        state=ACCOUNT_STATES[account.disabled],
        operator=bool(account.operator),
        created_at=timestamp(created_ms(account.id)),
        last_seen=None if day is None else day_to_date(min(day, today)),
        owner=user_object(runtime.user(account.owner_id)) if account.owner_id else None,
    )


@operation()
async def find_deletion_obstacles(scope: OperatorScope, body: UserSelector) -> DeletionBlockers:
    """Return all reasons for which `delete_user` would reject an account."""
    runtime, metadata = scope.runtime, scope.runtime.metadata
    user = await find_user(runtime, body.user)
    bots = [application.bot_id for application in await metadata.owned_applications(user.id)]
    await runtime.load_users(bots)
    guilds: list[OwnedGuild] = []
    for owner_id in (user.id, *bots):
        bot = None if owner_id == user.id else runtime.user(owner_id).username
        names = await metadata.get_guild_names([*await metadata.guilds_owned_by(owner_id)])
        guilds += [OwnedGuild(str(id), name, bot) for id, name in sorted(names.items())]
    active = [
        application.id
        for application in await metadata.operators()
        if application.disabled == ACTIVE
    ]
    return DeletionBlockers(guilds, last_operator=active == [user.id])


@operation()
async def create_person(scope: OperatorScope, body: ConsoleUserCreate) -> ConsoleUserCreated:
    """Create a user's account. Return a link that sets its password."""
    user = await provision_user(scope.runtime, body.username, None)
    await log_operator_action(scope, "create_person", user.id)
    link = await create_one_time_link(
        scope.runtime, "reset", user.id, creator_id=get_operator_id(scope)
    )
    return ConsoleUserCreated(str(user.id), user.username, link)


@operation()
async def create_bot_for(scope: OperatorScope, body: AdminBotForm) -> ResolvedId:
    """Create an application and its bot for a user, who creates the token in their settings."""
    owner = await find_user(scope.runtime, body.owner)
    if owner.bot:
        raise ApiError(INVALID_ACCOUNT_TYPE)
    await require_existing(scope.runtime, owner.id)
    application = await create_application_with_bot(
        scope.runtime, owner.id, body.username, flags=INTENT_FLAGS, by_operator=True
    )
    await log_operator_action(scope, "create_bot_for", application.bot_id)
    return ResolvedId(str(application.bot_id))
