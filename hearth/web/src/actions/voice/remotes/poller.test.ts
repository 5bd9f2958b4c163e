import { expect, test, vi } from "vitest";
import { type PollResult, StatusPoller } from "./poller.ts";

vi.useFakeTimers();

test("only current responses count, and polling survives an outage", async () => {
  const pending: ((reply: object) => void)[] = [];
  vi.stubGlobal("fetch", () => new Promise((resolve) => pending.push(resolve)));
  const wait = () => vi.advanceTimersByTimeAsync(1000);
  const respond = (body: object, status = 200) => {
    pending.shift()?.(Response.json(body, { status }));
    return wait();
  };
  const muted = { in_call: true, self_mute: true, self_deaf: false };
  const results: PollResult[] = [];
  const poller = new StatusPoller("token", (result) => results.push(result));
  poller.start();
  await wait();
  await respond({ ...muted, in_call: false });
  await respond({}, 503);
  poller.refresh();
  await respond({ ...muted, self_mute: false });
  await respond(muted);
  await respond({ code: 990050 }, 404);
  poller.stop();
  poller.refresh();
  await respond(muted);
  expect(results).toEqual(["connecting", "offline", muted, "revoked"]);
  expect(pending).toEqual([]);
});
