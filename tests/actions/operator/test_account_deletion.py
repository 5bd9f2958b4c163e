"""Account deletion: each fact in docs/operate/accounts.md, "Deleted accounts"."""

import pytest

from hearth.actions.users.auth.one_time_links import create_one_time_link
from hearth.core.errors import INVALID_ACCOUNT_TYPE, OWNS_GUILDS, ApiError, ErrorSpec
from hearth.core.guilds.bans import Ban
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.messages.files.assets import Asset
from hearth.core.users.auth.models import Account, RecoveryCode, SecondFactor
from hearth.core.users.models import Application, Credential, ReadState, Token, User
from hearth.core.users.settings import UserState
from tests.support.actions.account_deletion import operate
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness

DAN, BOT, OTHER = 4000, 4001, 4002


@pytest.fixture
async def dan(app: AppHarness) -> int:
    """Create a guild member with every kind of personal data and a bot. Return their ID."""
    await app.leader.save(
        [
            User(id=DAN, username="dan", skeleton="dan"),
            Credential(user_id=DAN, password_hash="x"),
            Token(hash=b"dan", user_id=DAN, created_at_ms=0),
            Account(user_id=DAN, bio="hello", pronouns="he", accent_color=1),
            SecondFactor(user_id=DAN, secret=b"x"),
            RecoveryCode(user_id=DAN, hash=b"x"),
            Asset(path=f"avatars/{DAN}", hash="x", blob=b"x", type="png", user_id=DAN),
            User(id=BOT, username="pinger", bot=True, skeleton="pinger"),
            Application(id=BOT, bot_id=BOT, owner_id=DAN, name="Pinger"),
            Token(hash=b"bot", user_id=BOT, created_at_ms=0),
            Guild(id=OTHER, name="Other", owner_id=ANN),
            Ban(guild_id=OTHER, user_id=DAN),
        ]
    )
    for user_id in (DAN, BOT):
        await operate(app, "join_guild", str(user_id), guild_id=GUILD)
    await create_one_time_link(app.leader, "reset", DAN)
    for user_id in (BOB, CAT):
        await app.call("create_relationship", user_id, {}, user_id=DAN)
        await app.call("create_relationship", DAN, {}, user_id=user_id)
    await app.call("update_note", DAN, {"note": "a friend"}, user_id=BOB)
    await app.call("update_note", BOB, {"note": "another"}, user_id=DAN)
    await app.call("update_user_settings", DAN, {"theme": "light"})
    await app.call("update_notification_settings", DAN, {"muted": True}, guild_id="@me")
    await app.leader.metadata.commit(
        [ReadState(user_id=DAN, channel_id=TEXT, last_message_id=1)], []
    )
    return DAN


async def is_refused(app: AppHarness, error: ErrorSpec, user: str, *, purge: bool = False) -> None:
    with pytest.raises(ApiError) as caught:
        await operate(app, "delete_user", user, purge=purge)
    assert caught.value.error is error


async def test_personal_data_is_deleted(app: AppHarness, dan: int) -> None:
    store = app.leader.metadata
    app.take_events()
    await operate(app, "delete_user", "dan")
    # Friends of the deleted user are notified.
    assert app.take_events().count("RELATIONSHIP_REMOVE") == 2
    assert await store.user_state(dan) == UserState()
    assert await store.account(dan) == Account(user_id=dan, disabled=3)
    assert await store.credential(dan) is None
    assert await store.user_tokens(dan) == await store.recovery_codes(dan) == []
    assert await store.second_factor(dan) is None
    assert await store.one_time_links("reset") == []
    assert await store.asset(f"avatars/{dan}") is None
    assert await store.bans(OTHER, 10) == []
    assert await store.user_guild_ids(dan) == []
    # Data that other users stored about the deleted user is deleted too.
    for user_id in (BOB, CAT):
        assert await app.call("list_relationships", user_id) == []
    assert await store.notes(BOB) == []


async def test_bots_are_deleted_with_their_owner(app: AppHarness, dan: int) -> None:
    store = app.leader.metadata
    await operate(app, "delete_user", "dan")
    (bot,) = await store.users([BOT])
    assert (bot.username, bot.bot) == (f"deleted_user_{BOT:x}", True)
    assert await store.user_tokens(BOT) == []
    assert await store.bot_application(BOT) is None
    assert not {dan, BOT} & {*(await app.snapshot()).members}


async def test_messages_and_reactions_stay(app: AppHarness, dan: int) -> None:
    created = await app.call("create_message", dan, {"content": "hi"}, channel_id=TEXT)
    at = {"channel_id": TEXT, "message_id": int(created["id"])}
    await app.call("add_my_message_reaction", dan, emoji_name="👍", **at)
    await operate(app, "delete_user", "dan")
    (shown,) = await app.call("list_messages", BOB, channel_id=TEXT)
    name = f"deleted_user_{dan:x}"
    assert (shown["content"], shown["author"]["username"]) == ("hi", name)
    assert shown["reactions"][0]["count"] == 1
    users = await app.call("list_message_reactions_by_emoji", BOB, emoji_name="👍", **at)
    assert [user["username"] for user in users] == [name]


@pytest.mark.parametrize("closed", [False, True])
async def test_the_other_participant_keeps_the_dm(app: AppHarness, dan: int, closed: bool) -> None:
    dm = int((await app.call("create_dm", dan, {"recipient_id": BOB}))["id"])
    await app.call("create_message", dan, {"content": "hi"}, channel_id=dm)
    if closed:
        await app.call("delete_channel", dan, channel_id=dm)
    await operate(app, "delete_user", "dan")
    (listed,) = await app.call("list_private_channels", BOB)
    name = f"deleted_user_{dan:x}"
    assert [recipient["username"] for recipient in listed["recipients"]] == [name]
    (message,) = await app.call("list_messages", BOB, channel_id=dm)
    assert (message["content"], message["author"]["username"]) == ("hi", name)
    assert await app.leader.metadata.open_dms(dan) == []


async def test_groups_get_a_new_owner(app: AppHarness, dan: int) -> None:
    created = await app.call("create_dm", dan, {"recipients": [BOB, CAT]})
    group = int(created["id"])
    await operate(app, "delete_user", "dan")
    result = await app.call("get_channel", BOB, channel_id=group)
    assert [recipient["id"] for recipient in result["recipients"]] == [str(CAT)]
    assert result["owner_id"] in (str(BOB), str(CAT))
    assert await app.leader.metadata.dm_channel_ids(dan) == []


@pytest.mark.parametrize("owner", [DAN, BOT])
async def test_an_owner_must_transfer_guilds_before_deletion(
    app: AppHarness, dan: int, owner: int
) -> None:
    """This includes guilds of their bots: a guild's owner must be a member."""
    mine = Guild(id=4100, name="Mine", owner_id=owner)
    member = Member(guild_id=4100, user_id=owner, joined_at_ms=1)
    await app.leader.save([mine, member], aggregate_id=4100)
    await is_refused(app, OWNS_GUILDS, "dan")
    assert len(await app.leader.metadata.user_tokens(owner)) == 1
    await app.leader.metadata.commit([], [mine])
    await operate(app, "delete_user", "dan")


async def test_messages_can_be_deleted_after_the_account(app: AppHarness, dan: int) -> None:
    await app.call("create_message", dan, {"content": "hi"}, channel_id=TEXT)
    await app.call("create_message", BOB, {"content": "I stay"}, channel_id=TEXT)
    await operate(app, "delete_user", "dan")
    assert len(await app.call("list_messages", BOB, channel_id=TEXT)) == 2
    await operate(app, "delete_user", str(dan), purge=True)
    (left,) = await app.call("list_messages", BOB, channel_id=TEXT)
    assert left["content"] == "I stay"
    await is_refused(app, INVALID_ACCOUNT_TYPE, str(dan))
