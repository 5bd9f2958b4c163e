import { expect, test } from "vitest";
import { Receiver } from "./receiver.ts";

/** A video receiver whose frames consist of their key's number. */
function setUp() {
  const keys = new Set<number | undefined>();
  const events: string[] = [];
  const receiver = new Receiver((data) => (keys.has(data[0]) ? data : null), () => events.push("request"));
  const push = (key: number, now: number, isKeyframe = false) =>
    receiver.push({ data: Uint8Array.of(key), isKeyframe, deliver: (_, decodable) => events.push(`${decodable ? "play" : "skip"} ${now}`) }, now);
  return { keys, events, receiver, push };
}

test("frames that overtake their key are played in order", () => {
  const { keys, events, receiver, push } = setUp();
  push(1, 0, true);
  push(1, 30);
  keys.add(1);
  receiver.retry(50);
  expect(events).toEqual(["play 0", "play 30"]);
});

test("a late key requests keyframes until one arrives", () => {
  const { keys, events, receiver, push } = setUp();
  push(1, 0, true);
  keys.add(1);
  receiver.retry(2000);
  for (const now of [2100, 3000, 3100, 4000]) push(1, now, now === 3100);
  expect(events).toEqual(["request", "skip 2100", "skip 3000", "request", "play 3100", "play 4000"]);
});

test("frames of a slot's previous owner don't delay the next one", () => {
  const { keys, events, receiver, push } = setUp();
  keys.add(2);
  push(1, 0);
  push(2, 10, true);
  keys.add(1);
  receiver.retry(20);
  expect(events).toEqual(["play 10"]);
});
