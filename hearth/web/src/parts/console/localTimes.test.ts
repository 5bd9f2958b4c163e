import { expect, test } from "vitest";
import { full } from "../../core/time/time.ts";
import { withLocalTimes } from "./localTimes.ts";

test("an alert's time reads like the console's other times", () => {
  const local = full(Date.UTC(2027, 0, 18, 17, 47));
  expect(withLocalTimes("As early as 2027-01-18 17:47 UTC. Files: 1.")).toBe(`As early as ${local}. Files: 1.`);
});

test.each(["Restore the backup 2027-01-18.1.", "2027-99-99 17:47 UTC"])("%s stays as it is", (text) => {
  expect(withLocalTimes(text)).toBe(text);
});
