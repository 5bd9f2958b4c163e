import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { SCREEN_AUDIO } from "../core/voice/streamAudio.ts";
import { openMicrophone } from "./devices.ts";
import { StreamAudio } from "./streamAudio.ts";

const guards = vi.hoisted(() => [] as { check: (equalsDefault?: boolean) => Promise<void>; close: () => void }[]);
vi.mock("./guardedInput.ts", () => ({
  GuardedInput: function (_: MediaStream, __: MediaStream, check: () => Promise<void>) {
    const guard = { track: { label: "Guarded" }, check, close: vi.fn() };
    guards.push(guard);
    return guard;
  },
}));

const GAME = "Hearth stream: chess";
const notify = vi.fn();
const refused = vi.fn();
const settle = () => vi.advanceTimersByTimeAsync(0);
let labels: string[];
let defaultLabel: string;
let opened: FakeTrack[];
let prompt: () => Promise<void>;

class FakeTrack extends EventTarget {
  readonly label: string;
  readonly constraints: MediaTrackConstraints;
  isLive = true;

  constructor(label: string, constraints = {}) {
    super();
    this.label = label;
    this.constraints = constraints;
  }

  stop = () => (this.isLive = false);
  getSettings = () => ({ deviceId: this.label.toLowerCase() });
}

function streamOf(first: FakeTrack): MediaStream {
  const tracks = new Set([first]);
  return {
    getAudioTracks: () => [...tracks],
    addTrack: (track: FakeTrack) => tracks.add(track),
    removeTrack: (track: FakeTrack) => tracks.delete(track),
  } as unknown as MediaStream;
}

const liveLabels = () => opened.filter(({ isLive }) => isLive).map(({ label }) => label);

async function plug(...connected: string[]): Promise<void> {
  labels = connected;
  navigator.mediaDevices.dispatchEvent(new Event("devicechange"));
  await settle();
}

/** Share a tab that has audio. `sent` is what the call was last told to send. */
async function share(choice = "") {
  opened.push(new FakeTrack("Tab"));
  const screen = streamOf(opened[0] as FakeTrack);
  const call = { sent: "Tab" };
  const changed = () => (call.sent = screen.getAudioTracks().reduce((all, { label }) => all + label, ""));
  const audio = new StreamAudio(screen, { changed, notify, refused });
  void audio.choose(choice);
  await settle();
  return { audio, call };
}

beforeEach(() => {
  vi.useFakeTimers();
  labels = ["Headset", "Cable", GAME];
  opened = [];
  prompt = () => Promise.resolve();
  const mediaDevices = Object.assign(new EventTarget(), {
    enumerateDevices: () => Promise.resolve(labels.map((label) => ({ kind: "audioinput", deviceId: label, label }))),
    async getUserMedia({ audio }: { audio: { deviceId?: { exact: string } } }) {
      await prompt();
      const label = audio.deviceId?.exact ?? defaultLabel;
      if (audio.deviceId && !labels.includes(label)) throw new DOMException("", "OverconstrainedError");
      const track = new FakeTrack(label, audio);
      opened.push(track);
      return streamOf(track);
    },
  });
  vi.stubGlobal("navigator", { mediaDevices, userAgent: "Windows Chrome/" });
  vi.stubGlobal("AudioContext", {});
  vi.stubGlobal("AudioWorkletNode", {});
});
afterEach(() => void vi.clearAllTimers().useRealTimers().unstubAllGlobals().resetAllMocks());

test.each([
  ["", GAME],
  ["Cable", "Cable"],
  ["Unplugged", GAME],
  [SCREEN_AUDIO, "Tab"],
])("with the choice '%s', a stream sends %s, and leaves nothing open", async (choice, expected) => {
  const { audio, call } = await share(choice);
  expect(call.sent).toBe(expected);
  audio.close();
  await plug("Headset", "Hearth stream: other");
  expect(liveLabels()).toEqual([]);
});

test("a device is captured in stereo and without voice processing", async () => {
  await share();
  const unprocessed = { echoCancellation: false, noiseSuppression: false, autoGainControl: false };
  expect(opened[1]?.constraints).toEqual({ ...unprocessed, channelCount: 2, deviceId: { exact: GAME } });
});

test.each([true, false])("a vanished device is reported once, and used again on return (track ends: %s)", async (ends) => {
  const { call } = await share();
  if (ends) opened[1]?.dispatchEvent(new Event("ended"));
  await plug("Headset");
  expect([call.sent, liveLabels()]).toEqual(["Tab", ["Tab"]]);
  expect(notify).toHaveBeenCalledExactlyOnceWith(expect.stringContaining(`${GAME} was disconnected`));
  await plug("Headset", GAME);
  expect(call.sent).toBe(GAME);
});

test("a device that goes and returns without any event is followed too", async () => {
  const { call } = await share();
  labels = ["Headset"];
  await vi.advanceTimersByTimeAsync(200);
  expect(liveLabels()).toEqual(["Tab"]);
  labels = ["Headset", GAME];
  await vi.advanceTimersByTimeAsync(2_000);
  expect(call.sent).toBe(GAME);
});

test.each([
  ["Linux Chrome/", "Cable", ["Headset", "Cable"], "Guarded"],
  ["Linux Chrome/", GAME, ["Headset", GAME], "Guarded"],
  ["Linux Chrome/", GAME, [GAME], "Guarded"],
  ["Linux Firefox/", "Cable", ["Headset", "Cable"], "Cable"],
])("in %s, %s among %j is sent as %s", async (userAgent, choice, connected, expected) => {
  Object.assign(navigator, { userAgent });
  labels = connected;
  const { call } = await share(choice);
  expect(call.sent).toBe(expected);
});

test.each([
  [["Headset"], "Tab"],
  [["Cable", "Headset"], "Guarded"],
])("a capture that may have moved, with the inputs %j, ends before its check does", async (connected, expected) => {
  Object.assign(navigator, { userAgent: "Linux Chrome/" });
  labels = ["Cable"];
  const { call } = await share("Cable");
  const guard = guards.at(-1);
  await guard?.check();
  expect(guard?.close).not.toHaveBeenCalled();
  labels = connected;
  await guard?.check();
  expect(guard?.close).toHaveBeenCalledOnce();
  expect([opened[1]?.isLive, call.sent]).toEqual([false, expected]);
});

test("a capture that turns into the default input is reopened, and refused if its device is the default", async () => {
  Object.assign(navigator, { userAgent: "Linux Chrome/" });
  const { audio, call } = await share("Cable");
  await vi.advanceTimersByTimeAsync(60_000);
  await guards.at(-1)?.check(true);
  expect([opened[1]?.isLive, call.sent]).toEqual([false, "Guarded"]);
  await guards.at(-1)?.check(true);
  await vi.advanceTimersByTimeAsync(60_000);
  expect([liveLabels(), call.sent]).toEqual([["Tab"], "Tab"]);
  expect(refused).toHaveBeenCalledExactlyOnceWith({ id: "Cable", name: "Cable" });
  expect(notify).not.toHaveBeenCalled();
  await audio.choose("Cable");
  expect(call.sent).toBe("Guarded");
});

test.each(["the stream ends", "the choice changes"])("a device is closed if %s during its prompt", async (event) => {
  let allow = () => {};
  prompt = () => new Promise((resolve) => (allow = resolve));
  const { audio, call } = await share();
  if (event === "the stream ends") audio.close();
  else await audio.choose(SCREEN_AUDIO);
  allow();
  await settle();
  expect([call.sent, opened[1]?.isLive]).toEqual(["Tab", false]);
});

test("a refused device is reported, and not asked for again by itself", async () => {
  prompt = () => Promise.reject(new DOMException("", "NotAllowedError"));
  await share();
  await plug(GAME);
  expect(notify).toHaveBeenCalledExactlyOnceWith(expect.stringContaining("access is blocked"));
});

test.each([
  ["", GAME, [GAME, "Monitor of Speakers", "Headset", "Cable"], "Headset"],
  ["Unplugged", GAME, [GAME, "Headset"], "Headset"],
  ["", "Default", [GAME, "Headset"], "Headset"],
  ["", "Default", [GAME, "Headset", "Cable"], "Default"],
  ["", "Default", ["Headset"], "Default"],
  ["", "Default", [GAME], "No microphone found."],
  [GAME, "Headset", [GAME, "Headset"], GAME],
])("the microphone '%s', with the default %s among %j, is %s", async (id, systemDefault, connected, expected) => {
  defaultLabel = systemDefault;
  labels = connected;
  const failures: string[] = [];
  await openMicrophone(id, { echo: true, noise: "none", gain: true }).catch((error: { failure: { text: string } }) =>
    failures.push(error.failure.text),
  );
  expect([...liveLabels(), ...failures]).toEqual([expected]);
});
