"""The soundboard."""

import io
import wave
from typing import Any

import pytest

from hearth.core.errors import (
    EFFECT_OUTSIDE_VOICE,
    EFFECT_WHILE_SILENCED,
    INVALID_FORM,
    MAX_SOUNDS,
    MISSING_PERMISSIONS,
    UNKNOWN_SOUND,
    WRONG_CHANNEL_TYPE,
)
from hearth.core.messages.limits import ContentLimits
from hearth.core.permissions import P
from hearth.core.voice.default_sounds import DEFAULT_SOUNDS, render_default_sound
from hearth.core.voice.soundboard import Sound
from tests.conformance.facts import schema_errors
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness
from tests.support.actions.interactions import InteractionEnv
from tests.support.actions.operator import operate
from tests.support.actions.voice_states import channel, grant, send_voice_state
from tests.support.samples.audio_video import flac, mp3, opus, wav
from tests.support.samples.images import data_uri, still

CREATE, SEND = "create_guild_soundboard_sound", "send_soundboard_sound"


async def put(app: AppHarness, guild_id: int, *ids: int) -> None:
    """Give a guild sounds without files, which takes no process that measures them."""
    aggregate = await app.leader_of(guild_id).load_aggregate(guild_id)
    sounds = [Sound(id=id, guild_id=guild_id, name="honk", volume_ppm=250_000) for id in ids]
    async with aggregate.call_state.lock:
        await app.leader_of(guild_id).commit(aggregate, save=sounds)
    await app.call("get_guild", BOB, guild_id=guild_id)
    app.take_events()


async def test_a_sound_is_created_changed_and_deleted(app: AppHarness) -> None:
    await grant(app, P.CREATE_GUILD_EXPRESSIONS)
    body = {"name": "honk", "volume": 0.35, "emoji_name": "📯", "sound": data_uri(mp3())}
    created = await app.call(CREATE, BOB, body, guild_id=GUILD)
    assert (created["volume"], created["emoji_name"], created["user"]["username"]) == (
        0.35,
        "📯",
        "bob",
    )
    plain = {key: value for key, value in created.items() if key != "user"}
    (name, _, told), (_, _, entry) = await InteractionEnv(app).events()
    assert (name, told, entry["action_type"]) == ("GUILD_SOUNDBOARD_SOUND_CREATE", plain, 130)
    assert schema_errors("SoundboardSoundResponse", told, "") == []
    listed = await app.call("list_guild_soundboard_sounds", CAT, guild_id=GUILD)
    assert listed == {"items": [plain]}
    at: Any = {"guild_id": GUILD, "sound_id": int(created["sound_id"])}
    await app.expect_error(MISSING_PERMISSIONS, "delete_guild_soundboard_sound", CAT, **at)
    patch = {"volume": None, "emoji_name": None}
    changed = await app.call("update_guild_soundboard_sound", BOB, patch, **at)
    assert changed == created | {"volume": 1, "emoji_name": None}
    (name, _, _), (_, _, entry) = await InteractionEnv(app).events()
    assert name == "GUILD_SOUNDBOARD_SOUND_UPDATE"
    assert {"key": "volume", "old_value": 0.35, "new_value": 1} in entry["changes"]
    path = f"soundboard-sounds/{created['sound_id']}"
    asset = await app.leader.metadata.asset(path)
    assert asset is not None
    assert await app.leader.metadata.filter_referenced_blobs([asset.blob])
    await app.call("delete_guild_soundboard_sound", ANN, **at)
    gone = {key: str(value) for key, value in at.items()}
    assert (await InteractionEnv(app).events())[0] == ("GUILD_SOUNDBOARD_SOUND_DELETE", 0, gone)
    await operate(app, "erase_deleted_as_operator", guild=str(GUILD))
    assert not await app.leader.metadata.filter_referenced_blobs([asset.blob])
    await app.expect_error(UNKNOWN_SOUND, "get_guild_soundboard_sound", ANN, **at)


@pytest.mark.parametrize("app", [1], indirect=True)
async def test_limits_of_files_and_sounds(app: AppHarness) -> None:
    for field, value, code in (
        ("sound", "honk", "SOUND_INVALID"),
        ("sound", data_uri(still()), "SOUND_INVALID"),
        ("sound", data_uri(flac()), "SOUND_INVALID"),
        ("sound", data_uri(b"OggS" + bytes(99)), "SOUND_INVALID"),
        ("sound", data_uri(wav(5.3)), "SOUND_TOO_LONG"),
        ("sound", data_uri(wav(5, 96_000)), "BINARY_TYPE_MAX_SIZE"),
        ("volume", 1.1, "NUMBER_TYPE_MAX"),
        ("emoji_name", "horn", "EMOJI_INVALID"),
        ("emoji_id", 9, "EMOJI_INVALID"),
    ):
        body = {"name": "honk", "sound": data_uri(opus()), field: value}
        error = await app.expect_error(INVALID_FORM, CREATE, ANN, body, guild_id=GUILD)
        assert error.extra["errors"][field]["_errors"][0]["code"] == code
    for file in (opus(), wav(5.2)):
        await app.call(CREATE, ANN, {"name": "honk", "sound": data_uri(file)}, guild_id=GUILD)
    app.leader.settings.limits = ContentLimits(sounds=3)
    await put(app, GUILD, 5002)
    await app.expect_error(MAX_SOUNDS, CREATE, ANN, {"name": "honk", "sound": ""}, guild_id=GUILD)


async def test_users_in_a_voice_channel_play_sounds(app: AppHarness) -> None:
    talk = await channel(app)
    club = int((await app.call("create_my_guild", BOB, {"name": "Club"}))["id"])
    await put(app, GUILD, 5000)
    await put(app, club, 5001)
    own, external = {"sound_id": 5000}, {"sound_id": 5001, "source_guild_id": club}
    await app.expect_error(EFFECT_OUTSIDE_VOICE, SEND, BOB, own, channel_id=talk)
    await app.expect_error(WRONG_CHANNEL_TYPE, SEND, ANN, own, channel_id=TEXT)
    await send_voice_state(app, BOB, talk, self_mute=True)
    await send_voice_state(app, CAT, talk)
    app.take_events()
    for body in (own, {"sound_id": 1}, external):
        await app.call(SEND, BOB, body, channel_id=talk)
    played = [received for _, _, received in await InteractionEnv(app).events()]
    assert [item["sound_id"] for item in played] == ["5000", "1", "5001"]
    place = {"guild_id": str(GUILD), "channel_id": str(talk), "user_id": str(BOB)}
    assert played[0] == place | {"sound_id": "5000", "sound_volume": 0.25, "emoji": None}
    await app.expect_error(UNKNOWN_SOUND, SEND, CAT, external, channel_id=talk)
    rule = {"type": 0, "deny": P.USE_EXTERNAL_SOUNDS}
    await app.call(
        "set_channel_permission_overwrite", ANN, rule, channel_id=talk, overwrite_id=GUILD
    )
    await app.call("update_guild_member", ANN, {"mute": True}, guild_id=GUILD, user_id=CAT)
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, SEND, BOB, external, channel_id=talk)
    await app.expect_error(EFFECT_WHILE_SILENCED, SEND, CAT, own, channel_id=talk)


def test_default_sounds_are_short_files_that_are_not_silent() -> None:
    for id in DEFAULT_SOUNDS:
        with wave.open(io.BytesIO(render_default_sound(id))) as file:
            assert 0.3 < file.getnframes() / file.getframerate() < 2
            assert any(file.readframes(1000))


async def test_a_sound_loses_its_location(app: AppHarness) -> None:
    place = b"+12.3456+065.4321/"
    data = wav(1) + b"ICMT" + len(place).to_bytes(4, "little") + place
    created = await app.call(CREATE, ANN, {"name": "honk", "sound": data_uri(data)}, guild_id=GUILD)
    sound = Sound(id=int(created["sound_id"]), guild_id=GUILD, name="honk", volume_ppm=0)
    asset = await app.leader.metadata.asset(sound.path)
    assert asset is not None
    stored = b"".join([chunk async for chunk in app.leader.blobs.read(asset.blob)])
    assert stored == data.replace(place, b"+00.0000+000.0000/")
