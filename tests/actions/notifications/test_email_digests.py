"""Emails about missed messages, with a real mail server on loopback."""

from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from hearth.actions.messages.consumers import unread
from hearth.actions.notifications.unsubscribe import unsubscribe, unsubscribe_url
from hearth.core.i18n.negotiation import get_translations
from hearth.core.i18n.texts import pluralize
from hearth.core.notifications.email.digests import digest_due_ms
from hearth.core.notifications.models import NotificationPreferences
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT
from tests.support.actions.default_channel import add_default_channel
from tests.support.actions.digests import MINUTE, DigestEnv, post

__all__ = ["post"]


async def test_twenty_mentions_are_one_mail(post: DigestEnv) -> None:
    ids = [await post.say(ANN, f"<@{BOB}> number {i}") for i in range(20)]
    assert await post.later(14) == []
    ((to, text),) = await post.later(60)
    assert to == "bob"
    assert "You missed 20 mentions on Hearth." in text
    assert "#text · Den" in text
    assert text.count("ann: @bob number") == 20
    assert f"https://den.test/channels/{GUILD}/{TEXT}/{ids[0]}\n" in text
    assert await post.later(180) == []


async def test_a_conversation_arrives_as_one_and_the_next_mail_an_hour_later(
    post: DigestEnv,
) -> None:
    dm = int((await post.app.call("create_dm", ANN, {"recipient_id": str(BOB)}))["id"])
    for i in range(17):
        await post.say(ANN, f"part {i}", dm)
        assert await post.later(1) == []
    ((_, text),) = await post.later(3)
    assert "17 direct messages" in text
    assert f"https://den.test/channels/@me/{dm}/" in text
    await post.say(ANN, "one more", dm)
    assert await post.later(55) == []
    ((_, text),) = await post.later(10)
    assert ("1 direct message on" in text, "part" in text) == (True, False)


@pytest.mark.low_thresholds
async def test_what_was_read_muted_hidden_or_deleted_stays_out(post: DigestEnv) -> None:
    app = post.app
    read = await post.say(CAT, f"<@{ANN}> read")
    await post.say(ANN, f"<@{CAT}> hidden", HIDDEN)
    gone = await post.say(ANN, f"<@{CAT}> <@{BOB}> gone")
    await post.say(ANN, f"<@&{MODS}> <@{BOB}> shown")
    await post.say(ANN, "@everyone hello")
    await app.run_job(unread.step)
    await app.call("ack_message", ANN, {}, channel_id=TEXT, message_id=read)
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=gone)
    await app.call("update_notification_settings", BOB, {"muted": True}, guild_id=str(GUILD))
    ((to, text),) = await post.later(20)
    assert to == "cat"
    assert ("shown" in text, "hidden" in text, "gone" in text) == (True, True, False)
    await post.say(ANN, f"<@{CAT}> secret", HIDDEN)
    await app.call("delete_guild_member_role", ANN, guild_id=GUILD, user_id=CAT, role_id=MODS)
    assert await post.later(90) == []


async def test_readers_choose_how_often_and_whether_with_text(post: DigestEnv) -> None:
    change = post.app.call
    await change("update_notification_preferences", ANN, {"mail": "never"})
    await change("update_notification_preferences", BOB, {"show_text": False})
    post.app.leader_of(BOB).email.text_allowed = True
    await post.say(CAT, f"<@{ANN}> <@{BOB}> a secret")
    ((to, text),) = await post.later(20)
    assert to == "bob"
    assert "1 mention on Hearth" in text
    assert not any(item in text for item in ("secret", "cat:", "#text", str(TEXT)))


async def test_a_mail_server_that_is_away_gets_one_mail_later(post: DigestEnv) -> None:
    await post.say(ANN, f"<@{BOB}> hello")
    post.box.answer = "451 Later"
    assert await post.later(30) == []
    await post.say(ANN, f"<@{BOB}> still there?")
    post.box.answer = ""
    ((_, text),) = await post.later(10)
    assert "2 mentions" in text
    # The next start must not repeat the email.
    post.restart()
    assert await post.later(90) == []
    why = await post.app.call("list_notification_decisions", BOB)
    assert [(item["result"], item["way"]) for item in why] == [("sent", "mail")] * 2


async def test_a_daily_mail_arrives_at_eight_in_the_readers_time_zone(post: DigestEnv) -> None:
    # The web client sends the time zone of the device with this choice.
    wish = {"mail": "daily", "time_zone": "Asia/Tokyo"}
    await post.app.call("update_notification_preferences", BOB, wish)
    clock = post.app.clock
    eight = datetime(2027, 1, 16, 8, tzinfo=ZoneInfo("Asia/Tokyo")).timestamp()
    for _ in range(2):
        await post.say(ANN, f"<@{BOB}> hello")
        assert await post.later(20) == []
        clock.seconds += eight - clock.wall() - 2.5 * MINUTE
        assert await post.later(2) == []
        ((to, text),) = await post.later(1)
        assert to == "bob"
        assert "1 mention" in text
        eight += 24 * 60 * MINUTE


async def test_a_daily_mail_is_sent_after_a_long_stop(post: DigestEnv) -> None:
    await post.app.call("update_notification_preferences", BOB, {"mail": "daily"})
    await post.say(ANN, f"<@{BOB}> hello")
    assert await post.later(1) == []
    post.app.clock.seconds += 40 * 60 * MINUTE
    post.restart()
    ((to, _),) = await post.later(1)
    assert to == "bob"


async def test_mails_are_in_the_readers_language(post: DigestEnv) -> None:
    await post.app.call("update_user_settings", BOB, {"locale": "de"})
    await post.say(ANN, f"<@{BOB}> <@{CAT}> hello")
    found = dict(await post.later(20))
    german = get_translations("de").digest
    intro = german.intro.format(server="Hearth", missed=pluralize(german.mentions, 1))
    assert found["bob"].startswith(intro)
    assert found["cat"].startswith("You missed 1 mention on Hearth.")


def test_daily_mails_come_in_the_morning_of_the_reader() -> None:
    daily = NotificationPreferences(mail="daily", time_zone="Europe/Berlin")
    evening = 1_766_170_800_000  # 19 December 2025, 19:00 UTC
    assert (
        digest_due_ms(evening, evening, 0, daily) == 1_766_214_000_000
    )  # 20 December, 8:00 in Berlin


async def test_a_link_ends_the_mails(post: DigestEnv) -> None:
    link = unsubscribe_url(post.app.leader, BOB)
    await unsubscribe(post.app.leader, link.rpartition("/")[2])
    kept = await post.app.call("get_notification_preferences", BOB)
    assert kept["mail"] == "never"
    await post.say(ANN, f"<@{BOB}> hello")
    assert await post.later(30) == []


async def test_a_channel_with_the_guilds_id_is_no_dm(post: DigestEnv) -> None:
    await add_default_channel(post.app)
    for text in ("hello", "@everyone", f"<@{BOB}>"):
        await post.say(ANN, text, GUILD)
    assert [to for to, _ in await post.later(20)] == ["bob"]
