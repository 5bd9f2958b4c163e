import { expect, test } from "vitest";
import { judge } from "./quality.ts";

test("the worst of it is what is said", () => {
  const good = { roundTripMs: 20, lossPercent: 0, jitterMs: 2, route: "udp" as const };
  expect(judge(good)).toMatchObject({ grade: "good", way: "" });
  expect(judge({ ...good, roundTripMs: null })).toMatchObject({ grade: "good" });
  expect(judge({ ...good, lossPercent: 3 })).toMatchObject({ grade: "fair", words: "Some packet loss" });
  expect(judge({ ...good, roundTripMs: 200, lossPercent: 9 })).toMatchObject({ grade: "poor", words: "High packet loss" });
  expect(judge({ ...good, roundTripMs: 400 })).toMatchObject({ grade: "poor", words: "High latency", grades: { roundTripMs: "poor", lossPercent: "good" } });
  expect(judge({ ...good, jitterMs: 40, route: "tcp" }).way).toMatch("blocks UDP");
  for (const fault of [{ jitterMs: 40 }, { lossPercent: 3 }]) expect(judge({ ...good, ...fault, route: "websocket" }).way).toMatch("WebSocket");
});
