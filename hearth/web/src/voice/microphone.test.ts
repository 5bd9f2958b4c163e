import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { Treatment } from "./devices.ts";
import { Microphone } from "./microphone.ts";

const { openMicrophone, microphoneContext } = vi.hoisted(() => ({ openMicrophone: vi.fn(), microphoneContext: vi.fn() }));
vi.mock("./devices.ts", () => ({ need: vi.fn(), openMicrophone }));
vi.mock("./microphoneContext.ts", () => ({ microphoneContext }));
vi.mock("./playback/resume.ts", () => ({ keepPlaying: () => vi.fn() }));

const TREAT: Treatment = { echo: true, noise: "browser", gain: true };
const ended = vi.fn();
const settle = () => new Promise((resolve) => setTimeout(resolve));
let microphone: Microphone;
let headset: FakeStream;

class FakeStream {
  active = true;
  settings: MediaTrackSettings = { deviceId: "headset" };
  getTracks = () => [{ stop: () => (this.active = false), getSettings: () => this.settings }];
  getAudioTracks = this.getTracks;
}

class FakeNode {
  port = {};
  stream = new FakeStream();
  context = { createMediaStreamDestination: (): FakeNode => new FakeNode() };
  connect = vi.fn();
  disconnect = vi.fn();
}

beforeEach(async () => {
  vi.stubGlobal("navigator", { userAgent: "Firefox/140.0" });
  vi.stubGlobal("document", { hasFocus: () => true });
  vi.stubGlobal("AudioWorkletNode", FakeNode);
  const node = () => new FakeNode();
  // A real context also reports "running" for a while after `close`.
  microphoneContext.mockReturnValue({
    state: "running",
    audioWorklet: { addModule: vi.fn() },
    createMediaStreamSource: node,
    resume: () => Promise.resolve(),
    close: vi.fn(),
  });
  microphone = await Microphone.make({ level: vi.fn(), plain: vi.fn(), ended });
  openMicrophone.mockResolvedValueOnce((headset = new FakeStream()));
  await microphone.open("", TREAT);
});
afterEach(() => void vi.unstubAllGlobals().resetAllMocks());

test.each([false, true])("Firefox reopens the device in use, even after a failed switch (hang-up: %s)", async (hangsUp) => {
  const reopened = new FakeStream();
  openMicrophone.mockRejectedValueOnce(new Error("busy")).mockResolvedValueOnce(reopened);
  await expect(microphone.open("webcam", TREAT)).rejects.toThrow("busy");
  microphone.dropBacklog();
  if (hangsUp) microphone.close();
  await settle();
  expect(openMicrophone).toHaveBeenLastCalledWith("headset", TREAT);
  expect([headset.active, reopened.active]).toEqual([false, !hangsUp]);
});

test.each(["being switched", "revoked"])("a device that is %s isn't reopened", (state) => {
  openMicrophone.mockReturnValue(new Promise(() => {}));
  if (state === "revoked") headset.active = false;
  else void microphone.open("webcam", TREAT);
  microphone.dropBacklog();
  expect(openMicrophone).not.toHaveBeenCalledWith("headset", TREAT);
});

test.each([false, true])("a failure to reopen is reported unless a switch overtook it (switch: %s)", async (switches) => {
  openMicrophone.mockRejectedValueOnce(new Error("busy")).mockResolvedValueOnce(new FakeStream());
  microphone.dropBacklog();
  if (switches) await microphone.open("webcam", TREAT);
  await settle();
  expect(ended).toHaveBeenCalledTimes(switches ? 0 : 1);
});

test.each([{ noiseSuppression: true }, { autoGainControl: true }, { echoCancellation: false }])(
  "a device that keeps %o while it is open is closed first",
  async (kept) => {
    const [shared, fresh] = [Object.assign(new FakeStream(), { settings: kept }), new FakeStream()];
    openMicrophone.mockImplementation(() => Promise.resolve(headset.active ? shared : fresh));
    await microphone.open("", { echo: true, noise: "none", gain: false });
    expect([headset.active, shared.active, fresh.active, microphone.deviceId]).toEqual([false, false, true, "headset"]);
  },
);

test("a microphone test waits until the call has changed its processing", async () => {
  const streams = [Object.assign(headset, { settings: { noiseSuppression: true } })];
  openMicrophone.mockImplementation(async (_: string, { noise }: Treatment) => {
    const settings = streams.find(({ active }) => active)?.settings ?? { noiseSuppression: noise === "browser" };
    const stream = Object.assign(new FakeStream(), { settings });
    streams.push(stream);
    await settle();
    return stream;
  });
  const trial = await Microphone.make({ level: vi.fn(), plain: vi.fn(), ended });
  await Promise.all([microphone, trial].map((each) => each.open("", { ...TREAT, noise: "none" })));
  expect(microphone.deviceTrack?.getSettings()).toEqual({ noiseSuppression: false });
});
