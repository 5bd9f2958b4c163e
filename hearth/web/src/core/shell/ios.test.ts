import { expect, test } from "vitest";
import { isIosBefore } from "./ios.ts";

test.each([
  ["(iPhone; CPU iPhone OS 17_7_2 like Mac OS X)", true],
  ["(iPhone; CPU iPhone OS 18_3 like Mac OS X)", true],
  ["(iPhone; CPU iPhone OS 18_4 like Mac OS X)", false],
  ["(iPad; CPU OS 26_0 like Mac OS X)", false],
  ["(Macintosh; Intel Mac OS X 10_15_7) Version/18.2 Safari/605.1.15", true],
  ["(Macintosh; Intel Mac OS X 10_15_7)", false],
])("%s is before iOS 18.4: %s", (agent, expected) => {
  expect(isIosBefore(agent, { major: 18, minor: 4 })).toBe(expected);
});
