import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { KeyHolders } from "./keyHolders.ts";

const ALL = ["1", "2", "3"];
const events: string[] = [];
let holders: KeyHolders;

/** Let time pass, and return the events since the last call. */
function after(ms: number): string[] {
  vi.advanceTimersByTime(ms);
  return events.splice(0);
}

beforeEach(() => {
  vi.useFakeTimers();
  holders = new KeyHolders({ resync: () => events.push("resync"), exposed: (on) => events.push(on ? "pause" : "resume") });
  holders.setListed(ALL, true);
  holders.setGroup("a", ALL, []);
});
afterEach(() => void vi.useRealTimers());

test.each([true, false])("leaves on the main gateway pause media until the keys change (still connected: %s)", (isLive) => {
  holders.setListed(["1"], true);
  holders.setListed(["1"], isLive);
  expect([after(4_999), after(1), after(60_000)]).toEqual([["resync"], ["pause"], []]);
  holders.setGroup("", [], []);
  expect(after(0)).toEqual(["resume"]);
});

test("a leave on the voice gateway counts, and new keys help only if they exclude the user", () => {
  holders.setGroup("a", ALL, ["3"]);
  expect(after(4_000)).toEqual([]);
  holders.setGroup("b", ALL, ["3"]);
  expect(after(1_000)).toEqual(["pause"]);
  holders.setGroup("c", ["1", "2"], []);
  expect(after(0)).toEqual(["resume"]);
});

test("an unlisted newcomer counts only while the main gateway is connected", () => {
  holders.setListed(ALL, false);
  holders.setGroup("b", [...ALL, "4"], []);
  expect(after(60_000)).toEqual([]);
  holders.setListed(ALL, true);
  expect(after(5_000)).toEqual(["resync", "pause"]);
  holders.setListed([...ALL, "4"], true);
  expect(after(0)).toEqual(["resume"]);
});

test("a user may return while the main gateway is disconnected", () => {
  holders.setListed(["1", "2"], false);
  holders.setGroup("b", ALL, []);
  expect(after(60_000)).toEqual([]);
});

test("overlapping leaves don't add up, and hanging up cancels the timers", () => {
  holders.setGroup("a", ALL, ["3"]);
  expect(after(4_000)).toEqual([]);
  holders.setGroup("b", ["1", "2"], ["2"]);
  expect(after(4_000)).toEqual([]);
  holders.close();
  expect(after(60_000)).toEqual([]);
});
