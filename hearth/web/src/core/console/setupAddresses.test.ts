import { expect, test } from "vitest";
import { publicUrl, voiceAddresses } from "./setupAddresses.ts";

const LAN = "192.168.1.5";
const proposal = { host: LAN, port: 30180, voice_addresses: [LAN], voice_follows_host: true, voice_port: 30180 };

test.each([
  [LAN, `https://${LAN}:30180`, [LAN]],
  [" HTTP://Chat.Example.org:443/ ", "https://chat.example.org", ["chat.example.org", LAN]],
  ["nas.local", "https://nas.local:30180", [LAN]],
  ["fd00::5", "https://[fd00::5]:30180", ["fd00::5", LAN]],
  ["", undefined, [LAN]],
])("the addresses for %j", (typed, origin, voice) => {
  expect(publicUrl(typed, proposal)?.origin).toBe(origin);
  expect(voiceAddresses(typed, proposal)).toEqual(voice);
});
