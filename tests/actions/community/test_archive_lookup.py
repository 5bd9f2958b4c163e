"""How a visitor finds public posts: by a link to the app, a tag or a search."""

from types import SimpleNamespace

import pytest

from hearth.actions.community.archive import search
from hearth.actions.messages.consumers import search as indexer
from hearth.actions.messages.consumers import unread
from hearth.core.community.archive.parts import hue_of
from hearth.core.errors import UNKNOWN_CHANNEL, ApiError
from hearth.core.operations import SYSTEM
from hearth.core.permissions import P
from hearth.net.rest.archive import routes
from hearth.runtime.dispatch import dispatch
from hearth.util import fair_queue
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT
from tests.support.actions.archive import PAGES, publish_forum, publish_news
from tests.support.html_page import HtmlPage

UNKNOWN = 987654321


@pytest.fixture
async def site(app):
    return await publish_forum(app)


async def write_post(site, title, content="Question", who=BOB, **fields):
    site.app.clock.seconds += 60
    body = {"name": title, "message": {"content": content}, **fields}
    return int((await site.app.call("create_thread", who, body, channel_id=site.id))["id"])


async def find(site, text):
    await site.app.run_job(indexer.catch_up)
    params, body = {"channel_id": site.id}, search.ArchiveSearch(text)
    return await dispatch(site.app.entry, search.search_archive, SYSTEM, params, body)


async def found_ids(site, text):
    return [hit.message.id for hit in (await find(site, text)).hits]


async def describe(app, *ids):
    path = "/".join(map(str, ("/channels", *ids)))
    return await routes.ArchiveRoutes(app.entry, 1).describe_link(path, "reader")


async def test_each_kind_of_link_leads_to_its_page(app, site):
    post = await write_post(site, 'A "<b>" title', "It ||secretly|| fails")
    reply = await site.send(post, content="Try this")
    channel_path, post_path = f"/archive/{site.id}", f"/archive/{site.id}/{post}"
    reply_path = f"{post_path}?after={reply - 1}#m{reply}"
    expected = {
        (): channel_path,
        (site.id,): channel_path,
        (post,): post_path,
        (post, post): post_path,
        (site.id, "threads", post): post_path,
        (post, reply): reply_path,
        (site.id, "threads", post, reply): reply_path,
    }
    assert {ids: (await describe(app, GUILD, *ids)).path for ids in expected} == expected
    page = HtmlPage((await describe(app, GUILD, post)).add_to("<head><title></title></head>"))
    assert page.values("meta[@property='og:title']", "content") == ['A "<b>" title']
    assert page.values("noscript/meta", "content") == [f"0; url={post_path}"]
    assert "secretly" not in page.source
    back = (await site.follow(reply_path)).values("header/a[@rel]")
    assert back == [f"/login?next=/channels/{GUILD}/{post}/{reply}"]
    await publish_news(app)
    assert (await describe(app, GUILD)).path == f"/archive?after={GUILD - 1}"


async def test_a_link_to_something_hidden_is_like_one_to_nothing(app, site):
    post, hidden_post = await site.post(), await site.post(CAT)
    hidden_reply = await site.send(post, CAT, content="Mine")
    await site.choose(CAT, "none")
    targets = [HIDDEN], [TEXT], [hidden_post], [post, hidden_reply], [post, UNKNOWN], [UNKNOWN]
    for ids in (*targets, ["9" * 19]):
        assert await describe(app, GUILD, *ids) is None
    await site.deny(P.VIEW_CHANNEL)
    for ids in [GUILD], [GUILD, site.id], [GUILD, post], [UNKNOWN]:
        assert await describe(app, *ids) is None


async def test_links_follow_a_merged_post_while_it_stays_public(app, site):
    duplicate = await write_post(site, "Duplicate", "Older question")
    reply = await site.send(duplicate, BOB, content="Older reply")
    post = await site.post()
    await app.call("move_messages", ANN, {"channel_id": post}, channel_id=duplicate)
    assert await site.replies(post) == ["Older question", "Older reply"]
    paths = {id: f"/archive/{site.id}/{post}?after={id - 1}#m{id}" for id in (duplicate, reply)}
    assert (await describe(app, GUILD, duplicate)).path == paths[duplicate]
    assert (await describe(app, GUILD, duplicate, reply)).path == paths[reply]
    archive = routes.ArchiveRoutes(app.entry, 1)
    request = SimpleNamespace(path=f"/archive/{site.id}/{duplicate}", query={}, headers={})
    assert (await archive.respond(request, "reader")).headers["Location"] == paths[duplicate]
    body = {"channel_id": TEXT, "messages": [duplicate, reply]}
    await app.call("move_messages", ANN, body, channel_id=post)
    assert await describe(app, GUILD, duplicate, reply) is None
    assert (await archive.respond(request, "reader")).status == 404


async def test_a_busy_server_defers_the_lookup_of_every_link(app, site):
    archive = routes.ArchiveRoutes(app.entry, 1)
    for _ in range(routes.PAGES_PER_ADDRESS.limit):
        await archive.describe_link(f"/channels/{UNKNOWN}", "reader")
    for id, location in (site.id, f"/archive/{site.id}"), (HIDDEN, None):
        path = f"/channels/{GUILD}/{id}"
        deferred = await archive.describe_link(path, "reader")
        assert deferred.path == f"/archive{path}"
        response = await archive.respond(SimpleNamespace(path=deferred.path), "reader")
        assert response.headers["Location"] == (location or f"/login?next={path}")


async def test_lists_have_reply_counts_tags_and_the_colors_of_the_app(app, site):
    await site.edit(available_tags=[{"name": "Bug"}, {"name": "Idea"}])
    bug, idea = (await site.read("list_archive_posts")).channel.tags
    post = await write_post(site, "Crash", applied_tags=[bug])
    await write_post(site, "Other", applied_tags=[idea])
    await site.send(post, content="Same here")
    await app.run_job(unread.step)
    page = HtmlPage(await PAGES.channel(await site.read("list_archive_posts", tag_id=bug), 0, bug))
    assert page.texts("h2") == ["Crash"]
    assert page.texts("span[@class='count']") == ["1 reply"]
    assert page.values("a[@aria-current]") == [f"/archive/{site.id}?tag={bug}"]
    assert page.values("span[@data-hue]", "data-hue") == [str(hue_of(GUILD)), str(hue_of(BOB))]
    assert await site.read("list_archive_posts", tag_id=UNKNOWN) is None


async def test_search_finds_titles_first_and_each_post_once(site):
    titled = await write_post(site, "Décodage fails")
    post = await write_post(site, "Other", "About decodage")
    reply = await site.send(post, content="Long. " * 80 + "<i>decodage</i> ||secret||")
    assert await found_ids(site, "decoda") == [titled, reply]
    page = HtmlPage(await PAGES.search(await find(site, "decodage"), 'decodage "><'))
    assert page.texts("mark") == ["decodage"]
    assert page.values("input", "value") == ['decodage "><']
    assert page.values("h2/a")[1].endswith(f"#m{reply}")
    assert "secret" not in page.source
    assert await found_ids(site, "?!") == []


async def test_hidden_text_changes_no_result(app, site, monkeypatch):
    monkeypatch.setattr(search, "MAX_POSTS", 2)
    monkeypatch.setattr(search, "BATCH_SIZE", 2)
    older, newer = await write_post(site, "A", "kiln"), await write_post(site, "B", "kiln")
    renamed = await site.post()
    await site.choose(CAT, "none")
    before = await PAGES.search(await find(site, "kiln"), "kiln")
    hidden_post = await write_post(site, "kiln", "kiln", CAT)
    await site.send(hidden_post, content="kiln")
    await site.send(TEXT, content="kiln")
    await site.send(renamed, CAT, content="kiln")
    await site.send(renamed, embeds=[{"description": "Card", "footer": {"text": "kiln"}}])
    await site.send(renamed, content=f"Ask <@{CAT}>")
    body = {"name": "kiln", "archive_consent": False}
    await app.call("update_channel", ANN, body, channel_id=renamed)
    assert await PAGES.search(await find(site, "kiln"), "kiln") == before
    assert await found_ids(site, "kiln") == [newer, older]
    assert await found_ids(site, str(CAT)) == []
    await write_post(site, "C", "kiln")
    assert (await find(site, "kiln")).has_more
    await site.deny(P.VIEW_CHANNEL)
    with pytest.raises(ApiError) as refused:
        await find(site, "kiln")
    assert refused.value.error is UNKNOWN_CHANNEL


async def test_search_covers_announcements_but_not_their_private_threads(app):
    private = await app.call("create_thread", ANN, {"name": "kiln"}, channel_id=TEXT)
    news = await publish_news(app)
    await news.choose(ANN, "all")
    await news.send(int(private["id"]), content="kiln")
    announcement = await news.send(TEXT, content="A new kiln")
    assert await found_ids(news, "kiln") == [announcement]
    place = {"channel_id": TEXT, "message_id": announcement}
    await app.call("create_thread_from_message", ANN, {"name": "Talk"}, **place)
    reply = await news.send(announcement, content="glaze")
    assert await found_ids(news, "glaze") == [reply]
    await app.call("delete_channel", ANN, channel_id=announcement)
    assert await found_ids(news, "glaze") == []


@pytest.mark.parametrize("app", [1], indirect=True)
async def test_visitors_share_one_turn_and_have_a_rate_limit(app, site, monkeypatch):
    await app.run_job(indexer.catch_up)
    requesters, index = set(), app.leader.search.index
    index_find = index.find

    async def record(criteria):
        requesters.add(fair_queue._requester.get())
        return await index_find(criteria)

    monkeypatch.setattr(index, "find", record)
    monkeypatch.setattr(routes, "SEARCH_TIME_STEP_S", 0.001)
    monkeypatch.setattr(routes, "REFUSAL_DELAY_S", 0)
    archive = routes.ArchiveRoutes(app.entry, 1)

    async def get_status(address, path=f"/archive/{site.id}/search"):
        request = SimpleNamespace(path=path, query={"q": "kiln"}, headers={})
        with fair_queue.on_behalf_of(address):
            return (await archive.respond(request, address)).status

    limit = routes.SEARCHES_PER_ADDRESS.limit
    assert [await get_status("a") for _ in range(limit + 1)] == [200] * limit + [429]
    assert await get_status("b") == await get_status("a", f"/archive/{site.id}") == 200
    assert len(requesters) == 1


async def test_the_old_address_leads_to_a_post_in_another_forum(app, site):
    post = await site.post()
    archive = routes.ArchiveRoutes(app.entry, 1)
    request = SimpleNamespace(path=f"/archive/{HIDDEN}/{post}", query={}, headers={})
    location = (await archive.respond(request, "reader")).headers["Location"]
    assert location == f"/archive/{site.id}/{post}"
