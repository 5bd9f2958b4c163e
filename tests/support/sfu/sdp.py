"""A sample offer and its answer."""

from hearth.sfu import rtp, sdp

OFFER = "\r\n".join(
    [
        "v=0",
        "o=- 1 2 IN IP4 127.0.0.1",
        "s=-",
        "t=0 0",
        "a=group:BUNDLE 0 1 2",
        "m=audio 9 UDP/TLS/RTP/SAVPF 111 63",
        "c=IN IP4 0.0.0.0",
        "a=ice-ufrag:abcd",
        "a=ice-pwd:0123456789012345678901",
        "a=fingerprint:sha-256 AA:BB",
        "a=setup:actpass",
        "a=mid:0",
        f"a=extmap:14 {rtp.AUDIO_LEVEL}",
        f"a=extmap:4 {rtp.MID}",
        "a=extmap:15 urn:some-other",
        "a=sendonly",
        "a=rtcp-mux",
        "a=rtpmap:111 opus/48000/2",
        "a=rtpmap:63 red/48000/2",
        "m=video 0 UDP/TLS/RTP/SAVPF 96 97 102 103",
        "a=bundle-only",
        "a=mid:1",
        "a=sendonly",
        "a=rtcp-mux",
        f"a=extmap:4 {rtp.MID}",
        f"a=extmap:10 {rtp.RID}",
        f"a=extmap:3 {rtp.TRANSPORT_CC}",
        f"a=extmap:2 {rtp.ABS_SEND_TIME}",
        "a=rtpmap:102 H264/90000",
        "a=fmtp:102 level-asymmetry-allowed=1;packetization-mode=1;profile-level-id=42e01f",
        "a=rtpmap:103 rtx/90000",
        "a=fmtp:103 apt=102",
        "a=rtpmap:96 VP8/90000",
        "a=rtpmap:97 rtx/90000",
        "a=fmtp:97 apt=96",
        "a=rid:q send",
        "a=rid:h send",
        "a=rid:f send",
        "a=simulcast:send q;h;f",
        "m=video 9 UDP/TLS/RTP/SAVPF 96 97",
        "a=mid:2",
        "a=recvonly",
        "a=rtcp-mux",
        f"a=extmap:4 {rtp.MID}",
        f"a=extmap:2 {rtp.ABS_SEND_TIME}",
        "a=rtpmap:96 VP8/90000",
        "a=rtpmap:97 rtx/90000",
        "a=fmtp:97 apt=96",
        "m=application 9 UDP/DTLS/SCTP webrtc-datachannel",
        "a=mid:3",
        "",
    ]
)


def answered(offer: str = OFFER, *stereo: str) -> list[list[str]]:
    """Return the lines of the answer: first the session, then each section."""
    candidates = [
        sdp.IceCandidate("udp", "192.0.2.1", 8080),
        sdp.IceCandidate("tcp", "192.0.2.1", 8080),
    ]
    slots = {"2": sdp.SsrcPair(5, 6)}
    created = sdp.build_answer(sdp.parse(offer), "uf", "pw", "CC:DD", candidates, slots, 1, stereo)
    parts: list[list[str]] = [[]]
    for line in created.split("\r\n"):
        if line.startswith("m="):
            parts.append([])
        parts[-1].append(line)
    return parts
