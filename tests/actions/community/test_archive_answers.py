"""What a visitor sees of a post's answer."""

import pytest

from hearth.actions.community.archive import reads
from hearth.actions.messages.consumers import unread
from tests.support.actions.app import ANN, CAT
from tests.support.actions.archive import PAGES, publish_forum
from tests.support.html_page import HtmlPage

ANSWER = "Use </script><b>this</b> & that"
MARKED = "section[@class='answer']"


@pytest.fixture
async def site(app):
    site = await publish_forum(app)
    await site.edit(questions=True)
    return site


async def mark(site, post, **target):
    await site.app.call("set_post_answer", ANN, target, channel_id=post)
    await site.app.run_job(unread.step)


async def count_solved(site):
    page = HtmlPage(await PAGES.channel(await site.read("list_archive_posts"), 0))
    return len(page.texts("span[@class='solved']"))


@pytest.mark.parametrize("page_size", [1, 50])
async def test_the_answer_comes_first_and_once(site, monkeypatch, page_size):
    monkeypatch.setattr(reads, "REPLIES_PER_PAGE", page_size)
    post = await site.post()
    guess = await site.send(post, content="A guess")
    answer = await site.send(post, CAT, content=ANSWER)
    before = (await site.html(post)).structured_data()
    assert (before["@type"], await count_solved(site)) == ("DiscussionForumPosting", 0)
    await mark(site, post, message_id=answer)
    page = await site.html(post)
    assert page.values("article", "id") == [f"m{id}" for id in (post, answer, guess)]
    assert page.values(f"{MARKED}/article", "id") == [f"m{answer}"]
    data = page.structured_data()
    question = data["mainEntity"]
    assert (data["@type"], question["@type"]) == ("QAPage", "Question")
    assert (question["name"], question["text"], question["answerCount"]) == ("Title", "Question", 1)
    assert question["acceptedAnswer"]["text"] == ANSWER
    assert question["acceptedAnswer"]["url"].endswith(f"#m{answer}")
    assert [comment["text"] for comment in question["comment"]] == ["A guess"]
    assert await count_solved(site) == 1
    await site.edit(questions=False)
    assert ((await site.html(post)).texts(MARKED), await count_solved(site)) == ([], 0)


@pytest.mark.parametrize("field", ["message_id", "post_id"])
async def test_a_hidden_answer_leaves_no_trace(site, field):
    post = await site.post()
    targets = {
        "message_id": await site.send(post, CAT, content=ANSWER),
        "post_id": await site.post(CAT),
    }
    await site.app.run_job(unread.step)
    await site.choose(CAT, "none")
    unsolved = (await site.html(post)).source
    await mark(site, post, **{field: targets[field]})
    assert ((await site.html(post)).source, await count_solved(site)) == (unsolved, 0)
    await site.choose(CAT, "new")
    assert str(targets[field]) in (await site.html(post)).values(f"{MARKED}//a")[0]
    assert await count_solved(site) == 1
