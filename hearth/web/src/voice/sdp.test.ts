import { expect, test } from "vitest";
import { askForStereo, keepPaused, preferPayloadType, receivesOnly, withAudioNack } from "./sdp.ts";

const section = (kind: string, direction: string, format: string) =>
  `m=${kind} 9 UDP/TLS/RTP/SAVPF 111 63\r\na=${direction}\r\na=rtpmap:63 red/48000/2\r\na=fmtp:63 111/111\r\na=rtpmap:111 opus/48000/2\r\na=fmtp:111 ${format}\r\n`;

test("retransmission is turned on for Opus alone", () => {
  const lines = withAudioNack(section("audio", "sendrecv", "minptime=10")).split("\r\n");
  expect(lines.filter((line) => line.includes("rtcp-fb"))).toEqual(["a=rtcp-fb:111 nack"]);
});

test("only chosen sections for sound ask for stereo, and once", () => {
  const [mono, stereo] = ["minptime=10;useinbandfec=1", "stereo=1;minptime=10;useinbandfec=1"];
  const offer = (format: string) =>
    `v=0\r\n${section("audio", "sendonly", mono)}${section("video", "recvonly", mono)}${section("audio", "recvonly", format)}`;
  expect(askForStereo(offer(mono), receivesOnly)).toBe(offer(stereo));
  expect(askForStereo(offer(stereo), receivesOnly)).toBe(offer(stereo));
  expect(askForStereo(offer("sprop-stereo=1"), (_, number) => number === 1)).toBe(offer("stereo=1;sprop-stereo=1"));
  expect(askForStereo("v=0\r\n", () => true)).toBe("v=0\r\n");
});

test("an answer changes only in the screen's section", () => {
  const section = (mid: number, types = "96 97 102", rids = "s;l") =>
    `m=video 9 UDP ${types}\r\na=mid:${mid}\r\na=simulcast:recv ${rids}\r\n`;
  const answer = section(1) + section(14);
  expect(preferPayloadType(answer, "1", 102)).toBe(section(1, "102 96 97") + section(14));
  expect(
    keepPaused(answer, "14", [
      { rid: "s", active: false },
      { rid: "l", active: true },
    ]),
  ).toBe(section(1) + section(14, undefined, "~s;l"));
});
