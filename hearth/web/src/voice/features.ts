// The browser features that voice needs. Ask here before using one, so that people read the true cause.
import { voice } from "../i18n/voice.ts";
import type { Failure } from "./machine.ts";

const text = voice.feature;

export type Task = "listen" | "speak" | "record" | "camera" | "screen";

/** The parts of a browser that are asked for; tests pass their own. */
export interface Features {
  isSecureContext?: boolean;
  RTCPeerConnection?: unknown;
  AudioContext?: unknown;
  AudioWorkletNode?: unknown;
  MediaRecorder?: unknown;
  navigator?: { mediaDevices?: { getUserMedia?: unknown; getDisplayMedia?: unknown } };
}

interface Need {
  /** Its name in messages. */
  name: string;
  has(browser: Features): boolean;
  /** Browsers hide it from pages without https. */
  secure?: true;
}

const CALLS: Need = { name: "WebRTC", has: (browser) => Boolean(browser.RTCPeerConnection) };
const DEVICES: Need = { name: "getUserMedia", has: (browser) => Boolean(browser.navigator?.mediaDevices?.getUserMedia), secure: true };
const SCREENS: Need = { name: "getDisplayMedia", has: (browser) => Boolean(browser.navigator?.mediaDevices?.getDisplayMedia), secure: true };
const SOUND: Need = { name: "AudioContext", has: (browser) => Boolean(browser.AudioContext) };
const WORKLETS: Need = { name: "AudioWorklet", has: (browser) => Boolean(browser.AudioWorkletNode), secure: true };
const RECORDER: Need = { name: "MediaRecorder", has: (browser) => Boolean(browser.MediaRecorder) };

const NEEDS: Record<Task, Need[]> = {
  listen: [CALLS],
  speak: [DEVICES, SOUND, WORKLETS],
  record: [DEVICES, SOUND, RECORDER],
  camera: [DEVICES],
  screen: [SCREENS],
};

/** Return why this browser cannot do a task, or null if it can. */
export function obstacle(task: Task, browser: Features = globalThis as Features): Failure | null {
  const missing = NEEDS[task].find((need) => !need.has(browser));
  if (!missing) return null;
  if (missing.secure && browser.isSecureContext === false) {
    return { text: text.https[task], way: text.https.way, again: false };
  }
  const way = task === "screen" ? text.missing.wayScreen : text.missing.way;
  return { text: text.missing[task]({ feature: missing.name }), way, again: false };
}

/** Return whether this browser can carry a call over a WebSocket. */
export function supportsFallback(): boolean {
  return ["AudioWorkletNode", "AudioEncoder", "AudioDecoder", "VideoEncoder", "VideoDecoder"].every((name) => name in globalThis);
}
