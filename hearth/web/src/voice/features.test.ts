import { expect, test } from "vitest";
import { type Features, obstacle, type Task } from "./features.ts";

const ALL: Features = {
  isSecureContext: true,
  RTCPeerConnection: 1, AudioContext: 1, AudioWorkletNode: 1, MediaRecorder: 1,
  navigator: { mediaDevices: { getUserMedia: 1, getDisplayMedia: 1 } },
};
/** Browsers hide these features from pages without https. */
const INSECURE: Features = { ...ALL, isSecureContext: false, AudioWorkletNode: undefined, navigator: {} };
const TASKS: Task[] = ["listen", "speak", "record", "camera", "screen"];

test("a whole browser can do everything", () => {
  for (const task of TASKS) expect(obstacle(task, ALL)).toBeNull();
});

test.each<[missing: string, browser: Features, stopped: Partial<Record<Task, string>>]>([
  ["https", INSECURE, { speak: "HTTPS", record: "HTTPS", camera: "HTTPS", screen: "HTTPS" }],
  ["https and WebRTC", { ...INSECURE, RTCPeerConnection: undefined }, { listen: "WebRTC", speak: "HTTPS", record: "HTTPS", camera: "HTTPS", screen: "HTTPS" }],
  ["WebRTC", { ...ALL, RTCPeerConnection: undefined }, { listen: "WebRTC" }],
  ["devices", { ...ALL, navigator: {} }, { speak: "getUserMedia", record: "getUserMedia", camera: "getUserMedia", screen: "getDisplayMedia" }],
  ["screens, as on phones", { ...ALL, navigator: { mediaDevices: { getUserMedia: 1 } } }, { screen: "getDisplayMedia" }],
  ["worklets", { ...ALL, AudioWorkletNode: undefined }, { speak: "AudioWorklet" }],
  ["AudioContext", { ...ALL, AudioContext: undefined }, { speak: "AudioContext", record: "AudioContext" }],
  ["the recorder", { ...ALL, MediaRecorder: undefined }, { record: "MediaRecorder" }],
])("without %s the true cause is named", (_, browser, stopped) => {
  for (const task of TASKS) {
    const cause = stopped[task];
    const found = obstacle(task, browser);
    if (cause === undefined) expect(found).toBeNull();
    else expect(found?.text).toContain(cause);
  }
});
