import { expect, test } from "vitest";
import { VideoSampler } from "./videoSampler.ts";

const sender = { mid: "0", sender: { getParameters: () => ({ encodings: [{ active: true, maxBitrate: 4e6 }] }) } };

/** Return the sample of one second, in which counters grow from those in `before`. */
function sample(type: string, after: object, before = {}) {
  const sampler = new VideoSampler();
  const read = (fields: object, now: number) => {
    const report = new Map([["v", { id: "v", type, kind: "video", mid: "0", mediaSourceId: "v", ...fields }]]);
    return sampler.read(report, [sender as RTCRtpTransceiver], now);
  };
  read(before, 0);
  return read(after, 1000)[0];
}

test.each([
  ["a busy CPU", { qualityLimitationReason: "cpu" }, "sender_cpu"],
  ["a narrow link", { qualityLimitationReason: "bandwidth", targetBitrate: 1e6 }, "sender_upload"],
  ["our own maximum", { qualityLimitationReason: "bandwidth", targetBitrate: 4e6 }, undefined],
  ["dropped frames", { frames: 30, framesEncoded: 5, bytesSent: 120_000, targetBitrate: 1e6 }, "sender_upload"],
  ["a still screen", { frames: 1, framesEncoded: 1, bytesSent: 100, targetBitrate: 1e6 }, undefined],
])("the sender's limit with %s", (_, fields, limit) => {
  expect(sample("outbound-rtp", fields)).toMatchObject({ limit, stalled: false });
});

test.each([
  ["outbound-rtp", { frames: 30 }, true],
  ["outbound-rtp", { frames: 30, transportId: "v", bytesReceived: 0 }, false],
  ["inbound-rtp", { bytesReceived: 900, packetsReceived: 9 }, true],
  ["inbound-rtp", { bytesReceived: 900, packetsReceived: 9, packetsLost: 3 }, false],
  ["inbound-rtp", { bytesReceived: 900, retransmittedBytesReceived: 900 }, false],
  ["inbound-rtp", {}, false],
])("%s with %o is stalled: %s", (type, fields, stalled) => {
  expect(sample(type, fields)).toMatchObject({ stalled });
});

test("a rising bandwidth estimate isn't a limit", () => {
  const after = { qualityLimitationReason: "bandwidth", targetBitrate: 1.2e6 };
  expect(sample("outbound-rtp", after, { targetBitrate: 1e6 })).toMatchObject({ limit: undefined });
});

test("counters that fall give no negative rates", () => {
  const found = sample("inbound-rtp", { framesDecoded: 20, packetsLost: 4 }, { framesDecoded: 500, packetsLost: 5 });
  expect(found).toMatchObject({ frameRate: 20, lossPercent: 0 });
});
