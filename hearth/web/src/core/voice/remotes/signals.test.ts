import { expect, test } from "vitest";
import { RemoteKeys } from "./signals.ts";

const orders = <T>(items: T[]): T[][] => (items.length ? items.flatMap((item, i) => orders(items.filter((_, j) => j !== i)).map((rest) => [item, ...rest])) : [[]]);

test("a press expires unless it is repeated", () => {
  const keys = new RemoteKeys();
  keys.update("1", true, 1, 0);
  keys.update("1", true, 2, 500);
  keys.update("1", true, 2, 900);
  expect([keys.heldUntil(1999), keys.heldUntil(2000)]).toEqual([2000, 0]);
});

test("the last release wins in every order of arrival", () => {
  const signals: [boolean, number][] = [[true, 1], [false, 2], [true, 3], [true, 4], [false, 4]];
  for (const order of orders(signals)) {
    const keys = new RemoteKeys();
    for (const [down, sentAt] of order) keys.update("1", down, sentAt, 0);
    expect(keys.heldUntil(0)).toBe(0);
  }
});

test("one remote doesn't release another", () => {
  const keys = new RemoteKeys();
  keys.update("1", true, 1, 0);
  keys.update("2", false, 2, 10);
  expect(keys.heldUntil(10)).toBe(1500);
});

test("keys work again after the server's clock is set back", () => {
  const keys = new RemoteKeys();
  keys.update("1", false, 3_600_000, 0);
  keys.update("1", false, 1, 9000);
  keys.update("1", true, 2, 11_000);
  expect(keys.heldUntil(11_000)).toBe(12_500);
});
