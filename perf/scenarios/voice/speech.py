"""Measures what people hear and see in a call, beside Janus and a call without any server."""

import msgspec

from perf.support.registry import Result, Scale, scenario
from perf.support.speech import passages, scores
from perf.support.speech.call import Figures
from perf.support.tunnel.sandbox import run_in_namespace


def _at_most(key: str, values: list[float], limit: float, digits: int = 0) -> Result:
    text = " / ".join(f"{value:.{digits}f}" for value in values)
    return Result(key, text, f"≤ {limit}", max(map(abs, values)) <= limit)


def summarize(figures: Figures) -> list[Result]:
    clean = figures.hearings["clean"]
    down = figures.hearings["listener's loss"]
    up = figures.hearings["talker's loss"]
    listeners = [down["chromium"], down["firefox"]]
    repaired = [*listeners, up["chromium"]]
    janus = down["janus"].score
    offsets = [
        hearing.delay_ms - hearing.picture_delay_ms
        for hearings in figures.hearings.values()
        for hearing in hearings.values()
        if hearing.picture_delay_ms is not None
    ]
    silences = [each for transport in figures.silences_s.values() for each in transport.values()]
    return [
        Result(
            "speech.pesq",
            f"{' / '.join(f'{each.score:.2f}' for each in listeners)} (Janus: {janus:.2f})",
            "≥ Janus + 0.5",
            min(each.score for each in listeners) >= janus + 0.5,
            msgspec.to_builtins(figures),
        ),
        _at_most("speech.concealed", [each.concealed_percent for each in repaired], 1, digits=1),
        _at_most("speech.delay", [clean["chromium"].delay_ms - clean["bare"].delay_ms], 30),
        _at_most(
            "speech.delay.loss",
            [lossy["chromium"].delay_ms - lossy["bare"].delay_ms for lossy in (down, up)],
            120,
        ),
        Result("speech.sync", f"{max(offsets, key=abs):.0f}", "≤ 80", max(map(abs, offsets)) <= 80),
        _at_most("speech.silence", silences, 3, digits=1),
    ]


@scenario(
    "speech.pesq",
    "speech.concealed",
    "speech.delay",
    "speech.delay.loss",
    "speech.sync",
    "speech.silence",
    rounds=1,
)
def speech(scale: Scale) -> list[Result]:
    # The namespace has no network for a download, and a missing package should fail early.
    scores.install_scorer()
    passages.load(len(passages.VOICES))
    output = run_in_namespace("perf.support.speech.call", scale, "janus")
    return summarize(msgspec.json.decode(output, type=Figures))
