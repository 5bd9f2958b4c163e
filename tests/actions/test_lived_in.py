"""The lived-in server has the same content in all stores, and operations can read it."""

from hearth.runtime.maintenance import check_stores
from tests.support.actions.app import AppHarness
from tests.support.lived_in.model import LivedIn


async def test_the_lived_in_server_has_its_shape(app: AppHarness, lived_in: LivedIn) -> None:
    shape, general = lived_in.shape, lived_in.channels[0]
    leader = app.leader_of(lived_in.guild)
    snapshot = (await leader.load_aggregate(lived_in.guild)).snapshot
    assert snapshot is not None
    assert (len(snapshot.members), len(snapshot.channels)) == (shape.members, shape.channels)
    holders = sum(lived_in.roles[0] in member.roles for member in snapshot.members.values())
    assert round(3 * holders / shape.members) == 2

    mod, busy = lived_in.users["mod"], lived_in.users["busy"]
    popular = await app.call(
        "get_message", mod, channel_id=general, message_id=lived_in.popular_message
    )
    assert sum(reaction["count"] for reaction in popular["reactions"]) == shape.reactions
    post = await app.call("get_channel", mod, channel_id=lived_in.archived_threads[0])
    assert post["message_count"] == 3
    assert len(await app.call("list_messages", busy, channel_id=lived_in.dms[0])) == 2
    assert await check_stores(leader) == []
