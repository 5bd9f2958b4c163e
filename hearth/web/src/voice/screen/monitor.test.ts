import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { StreamStatus } from "../machine.ts";
import type { VideoSample } from "../videoSampler.ts";
import { StreamMonitor } from "./monitor.ts";

const [OWN, WATCHED, CAMERA] = [1, 2, 3];
const HEALTHY = {
  mid: "0",
  width: 1920,
  height: 1080,
  frameRate: 60,
  codec: "H264",
  kbits: 6000,
  stalled: false,
  hasFrames: true,
};
const encodingInfo = vi.fn<(query: MediaEncodingConfiguration) => Promise<object>>();
let monitor: StreamMonitor;
let now = 0;

const encoding = (route: "server" | "direct" = "server") => monitor.own.encoding(6_000_000, route);
const report = (status: Partial<StreamStatus> = {}) => monitor.setStatuses([{ ssrc: OWN, codecs: ["VP8", "H264"], ...status }]);

function play(seconds: number, sample: Partial<VideoSample> = {}, ssrc = OWN): void {
  for (let elapsed = 0; elapsed < seconds; elapsed += 2) {
    monitor.update({ [ssrc]: { ...HEALTHY, sent: ssrc === OWN, ...sample } }, {}, (now += 2000));
  }
}

async function share(isGame: boolean): Promise<void> {
  monitor.share({} as MediaStream, isGame);
  await vi.dynamicImportSettled();
}

beforeEach(async () => {
  encodingInfo.mockImplementation(({ video }) =>
    Promise.resolve({ supported: true, powerEfficient: video?.contentType.endsWith("42001f") }),
  );
  vi.stubGlobal("navigator", { mediaCapabilities: { encodingInfo } });
  monitor = new StreamMonitor({ ownScreen: () => OWN, isScreen: (ssrc) => ssrc !== CAMERA, changed() {} });
  await share(true);
  report();
});
afterEach(() => vi.unstubAllGlobals());

test("only a game uses H.264, while the server and all viewers support it", async () => {
  report({ codecs: ["VP8"] });
  expect([encoding().profiles, monitor.details()[OWN]?.softwareReason]).toEqual([[], "viewer"]);
  monitor.setStatuses([]);
  expect(encoding().profiles).toEqual([]);
  report();
  expect(encoding().profiles).toEqual(["4200"]);
  await share(false);
  expect(encoding().profiles).toEqual([]);
});

test("a browser that rejects the query stays on VP8", async () => {
  encodingInfo.mockRejectedValue(new TypeError("unknown type"));
  await share(true);
  expect([encoding().profiles, monitor.details()[OWN]?.softwareReason]).toEqual([[], "unavailable"]);
});

test("the sender learns that its connection keeps a game in VP8", () => {
  const reasons = ["VP8", "VP8", "VP8", "H264"].map((codec) => {
    play(2, { codec });
    return monitor.details()[OWN]?.softwareReason;
  });
  expect(reasons).toEqual([undefined, undefined, "connection", undefined]);
});

test.each([{ stalled: true }, { isHardware: false }])("an encoder with %o is retried after growing pauses", (fault) => {
  for (const pause of [30, 120, 480, 480]) {
    play(4, fault);
    play(20, { isHardware: false, height: 270 });
    expect(encoding().profiles).toEqual(["4200"]);
    play(6, fault);
    play(pause - 2, { codec: "VP8" });
    expect(encoding().profiles).toEqual([]);
    play(2, { codec: "VP8" });
    expect(encoding().profiles).toEqual(["4200"]);
  }
});

test("a viewer withdraws H.264 for a while if a screen doesn't decode", () => {
  play(6, { stalled: true }, CAMERA);
  report({ ssrc: WATCHED, paused: true });
  play(6, { stalled: true }, WATCHED);
  expect(monitor.feedback(true).codecs).toContain("H264");
  report();
  play(10, { stalled: true, hasFrames: false }, WATCHED);
  play(2, {}, WATCHED);
  expect(monitor.feedback(true).codecs).toContain("H264");
  play(6, { stalled: true }, WATCHED);
  expect(monitor.feedback(true).codecs).toEqual(["VP8"]);
  play(30, {}, WATCHED);
  expect([monitor.feedback(true).codecs, monitor.feedback(false).codecs]).toEqual([["VP8", "H264"], ["VP8"]]);
});

test("the small layer runs only while it's needed and costs the others nothing", () => {
  const steps: [viewers: number, seconds: number, sample: Partial<VideoSample>, isOn: boolean][] = [
    [0, 2, {}, false],
    [1, 2, { limit: "sender_upload" }, false],
    [1, 2, { width: 320, height: 180 }, false],
    [1, 2, {}, true],
    [1, 6, { limit: "sender_cpu" }, false],
    [1, 28, {}, false],
    [1, 2, {}, true],
    [0, 8, {}, true],
    [0, 2, {}, false],
    [1, 2, {}, true],
    [1, 2, { stalled: true }, false],
  ];
  for (const [index, [viewers, seconds, sample, isOn]] of steps.entries()) {
    report({ limited_viewers: viewers });
    play(seconds, sample);
    expect(encoding(), `step ${index}`).toMatchObject({ smallLayer: isOn, maxBitrate: 6_000_000, profiles: ["4200"] });
  }
});

test("H.264 returns only once a viewer without it has stayed away", () => {
  report({ codecs: ["VP8"] });
  play(2);
  report();
  play(8);
  expect(encoding().profiles).toEqual([]);
  play(2);
  expect(encoding().profiles).toEqual(["4200"]);
});

test("a slow viewer keeps the small layer through another choice", async () => {
  report({ limited_viewers: 1 });
  play(2);
  await share(false);
  expect(encoding().smallLayer).toBe(true);
});

test("only a lasting limit is reported", () => {
  play(4, { limit: "sender_cpu" });
  expect(monitor.feedback(true).limits).toEqual({});
  play(2, { limit: "sender_cpu" });
  play(4);
  expect([monitor.feedback(true).limits, monitor.details()[OWN]?.limit]).toEqual([{ [OWN]: "sender_cpu" }, "sender_cpu"]);
  play(2);
  expect(monitor.feedback(true).limits).toEqual({});
});

test("the server's limits don't apply to a direct connection", () => {
  report({ max_bitrate: 900_000 });
  expect([encoding().maxBitrate, encoding("direct").maxBitrate]).toEqual([900_000, 6_000_000]);
  report({ ssrc: WATCHED, limit: "server_upload", paused: true });
  expect(monitor.details()[WATCHED]).toMatchObject({ limit: "server_upload", paused: true });
  monitor.update({}, { [WATCHED]: { ...HEALTHY, sent: false } }, now);
  expect(monitor.details()[WATCHED]).not.toHaveProperty("paused");
});
