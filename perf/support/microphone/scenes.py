"""Mixes the sound of each case, and scores how much of it is sent."""

from array import array
from dataclasses import dataclass
from statistics import fmean

import av

from perf.support.microphone import recordings
from perf.support.microphone.recordings import RATE, Sound, at_level, mix, power
from perf.support.speech import scores
from perf.support.speech.passages import PASSAGE_S
from perf.support.tunnel.tones import SAMPLE_RATE

FRAME = RATE // 100
SPEECH_DB = -26
QUIET_DB = -46
NOISE_DB = SPEECH_DB - 15
ROOM_DB = -80
"""No microphone delivers digital silence."""
NOISE_S = 60
AUDIBLE_SHARE = 10 ** (-15 / 10)
"""A frame is part of the voice if it has this share of the voice's mean power."""
CUT_SHARE = 10 ** (-20 / 10)
"""A frame is cut if less than this share of its power is sent."""
PAUSE_FRAMES = 30
SYLLABLE_FRAMES = 10


@dataclass(frozen=True)
class Scene:
    voice: Sound
    heard: Sound


def _line_up(passages: list[Sound], db: float = SPEECH_DB) -> Sound:
    """Return passages one after the other, each after a pause in which the gate closes."""
    sound = array("f")
    for passage in passages:
        sound += array("f", [0.0]) * (PASSAGE_S * RATE - len(passage))
        sound += at_level(passage, db)
    return sound


def build() -> dict[str, Scene]:
    passages = recordings.speech()
    speech = _line_up(passages)
    silence = array("f", [0.0]) * (NOISE_S * RATE)
    fan = recordings.fan(NOISE_S)
    room = at_level(fan, ROOM_DB)
    voices = {
        "clean": speech,
        "quiet": _line_up(passages, QUIET_DB),
        "whispers": _line_up(recordings.whispers(), NOISE_DB),
        "laughter": _line_up(recordings.laughter()),
        "singing": _line_up(recordings.singing()),
        "music": _line_up(recordings.music()),
    }
    scenes = {name: Scene(voice, mix(voice, room)) for name, voice in voices.items()}
    noises = {"typing": recordings.typing(NOISE_S), "fan": fan, "voices": recordings.other_voices()}
    for name, recording in noises.items():
        noise = mix(at_level(recording, NOISE_DB), room)
        scenes[name] = Scene(speech, mix(speech, noise))
        scenes[f"{name} alone"] = Scene(silence, mix(silence, noise))
    return scenes


def _frame_powers(sound: Sound) -> list[float]:
    return [power(sound[start : start + FRAME]) for start in range(0, len(sound), FRAME)]


def open_percent(sent: Sound) -> float:
    return 100 * fmean(frame > 0 for frame in _frame_powers(sent))


def cut_percent(voice: Sound, sent: Sound) -> tuple[float, float]:
    """Return how much is missing of the whole voice, and of its first 100 ms after each pause."""
    spoken = _frame_powers(voice)
    threshold = AUDIBLE_SHARE * fmean(frame for frame in spoken if frame > 0)
    cut: list[bool] = []
    first_cut: list[bool] = []
    last_audible = -PAUSE_FRAMES
    onset = 0
    for number, (before, after) in enumerate(zip(spoken, _frame_powers(sent), strict=True)):
        if before < threshold:
            continue
        if number - last_audible >= PAUSE_FRAMES:
            onset = number
        last_audible = number
        cut.append(after < CUT_SHARE * before)
        if number - onset < SYLLABLE_FRAMES:
            first_cut.append(cut[-1])
    return 100 * fmean(cut), 100 * fmean(first_cut)


def to_wideband(sound: Sound) -> "array[int]":
    """Return a sound in the format that `scores` takes."""
    frame = av.AudioFrame(format="flt", layout="mono", samples=len(sound))
    frame.sample_rate = RATE
    frame.planes[0].update(sound.tobytes())
    (converted, *_) = av.AudioResampler("s16", "mono", SAMPLE_RATE).resample(frame)
    return array("h", bytes(converted.planes[0])[: 2 * converted.samples])


def mean_pesq(voice: Sound, sent: Sound) -> float:
    size = PASSAGE_S * RATE
    spans = [slice(start, start + size) for start in range(0, len(voice), size)]
    return fmean(scores.pesq(to_wideband(voice[span]), to_wideband(sent[span])) for span in spans)
