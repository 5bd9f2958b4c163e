"""SDP offers: parsing, validation and answers."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hearth.sfu import rtp, sdp
from tests.support.sfu.sdp import OFFER, answered


def test_an_offer_is_parsed():
    offer = sdp.parse(OFFER)
    assert offer.ufrag == "abcd"
    assert offer.fingerprints == [("sha-256", "AA:BB")]
    audio, camera, slot, data = offer.sections
    assert audio.codecs == (sdp.Codec("opus", 111, None),)
    assert audio.extensions == {rtp.AUDIO_LEVEL: 14, rtp.MID: 4}
    # With bundle-only, port 0 does not reject a section. VP8 is preferred to H264.
    assert camera.usable
    assert camera.codecs == (sdp.Codec("VP8", 96, 97), sdp.Codec("H264", 102, 103, "42e01f"))
    assert camera.rids == ("q", "h", "f")
    assert (camera.sends, camera.receives) == (True, False)
    assert (slot.sends, slot.receives) == (False, True)
    assert data.rejected


def test_the_answer_matches_the_offer():
    session, audio, camera, slot, data = answered()
    assert "a=ice-lite" in session
    assert "a=group:BUNDLE 0 1 2" in session
    assert audio[0] == "m=audio 8080 UDP/TLS/RTP/SAVPF 111"
    assert "a=recvonly" in audio
    assert "a=setup:passive" in audio
    assert any(line.startswith("a=candidate:1 1 udp ") for line in audio)
    assert any(line.endswith("tcptype passive") for line in audio)
    assert "a=simulcast:recv q;h;f" in camera
    assert "a=rtcp-fb:96 transport-cc" in camera
    assert "a=rtcp-fb:96 goog-remb" not in camera
    assert f"a=extmap:3 {rtp.TRANSPORT_CC}" in camera
    assert f"a=extmap:2 {rtp.ABS_SEND_TIME}" not in camera
    assert "a=sendonly" in slot
    assert "a=rtcp-fb:96 goog-remb" in slot
    assert "a=ssrc-group:FID 5 6" in slot
    assert data[0].startswith("m=application 0 ")
    assert "a=inactive" in data


@pytest.mark.parametrize(
    ("direction", "offered", "expected"),
    [
        ("sendonly", "42001f 42e01f 640c1f", "42e01f 42001f"),
        ("inactive", "42001f 42e01f", "42e01f 42001f"),
        ("recvonly", "42001f 42e01f", "42e01f"),
        ("recvonly", "42001f", "42001f"),
        ("sendonly", "42E034 4d001f", "42e01f"),
    ],
)
def test_senders_may_use_both_baseline_profiles(direction: str, offered: str, expected: str):
    lines = ["m=video 9 UDP/TLS/RTP/SAVPF 40 41 42", "a=mid:4", "a=rtcp-mux", f"a={direction}"]
    for number, profile in enumerate(offered.split(), 40):
        lines.append(f"a=rtpmap:{number} H264/90000")
        lines.append(f"a=fmtp:{number} packetization-mode=1;profile-level-id={profile}")
    section = answered(OFFER + "\r\n".join(lines))[-1]
    assert [line[-6:] for line in section if "profile-level-id" in line] == expected.split()


def test_an_inactive_section_keeps_its_layers_extensions_and_feedback():
    expected = [[line.replace("recvonly", "inactive") for line in part] for part in answered()]
    assert answered(OFFER.replace("a=sendonly", "a=inactive")) == expected


@pytest.mark.parametrize("stereo", [(), ("0",), ("2",)])
def test_stereo_is_requested_only_for_chosen_sections(stereo: tuple[str, ...]):
    audio = answered(OFFER, *stereo)[1]
    (format_line,) = [line for line in audio if line.startswith("a=fmtp:111 ")]
    assert ("stereo=1" in format_line) == ("usedtx" not in format_line) == (stereo == ("0",))


@pytest.mark.parametrize(
    ("before", "behind"),
    [
        ("v=0", "v=1"),
        ("a=ice-ufrag:abcd", "a=x"),
        ("a=fingerprint:sha-256 AA:BB", "a=x"),
        ("a=setup:actpass", "a=setup:passive"),
        ("a=mid:1", "a=mid:0"),
        ("a=mid:1", "a=mid:a b"),
        ("a=mid:1", "a=mid:12345678901234567"),
        ("a=rid:h send", "a=rid:q send"),
        ("a=rid:h send", "a=rid:! send"),
        ("m=audio 9 UDP/TLS/RTP/SAVPF 111 63", "m=audio 9"),
        pytest.param("s=-", "s=" + "x" * sdp.MAX_OFFER_BYTES, id="bytes"),
        pytest.param("s=-", "\r\n".join(["a=x"] * 8000), id="lines"),
        ("a=mid:3", "a=mid:3\r\n" + "m=audio 9 A 1\r\n" * 65),
    ],
)
def test_invalid_offers_are_rejected_with_a_reason(before: str, behind: str):
    assert before in OFFER
    with pytest.raises(ValueError, match=r"^[A-Z][^\r\n]*\.$"):
        sdp.parse(OFFER.replace(before, behind))


def test_the_answer_contains_no_unchecked_text():
    offer = OFFER.replace("m=application 9 UDP/DTLS/SCTP webrtc-datachannel", "m=x<y 9 a\tb <c> d")
    *_, data = answered(offer)
    assert data[0] == "m=application 0 UDP/TLS/RTP/SAVPF b"


@given(st.lists(st.tuples(st.integers(0, len(OFFER) - 1), st.characters(max_codepoint=300))))
def test_a_mutated_offer_is_answered_or_rejected(changes: list[tuple[int, str]]):
    text = list(OFFER)
    for at, character in changes:
        text[at] = character
    try:
        sdp.parse("".join(text))
    except ValueError:
        return
    answered("".join(text))
