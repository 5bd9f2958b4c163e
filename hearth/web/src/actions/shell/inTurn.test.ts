import { expect, test } from "vitest";
import { inTurn } from "./inTurn.ts";

test("changes are sent in their order, and only the last answer counts", async () => {
  const send = inTurn();
  const log: string[] = [];
  const change = (name: string, fails = false) => async () => {
    log.push(`${name} sent`);
    await Promise.resolve();
    log.push(`${name} answered`);
    if (fails) throw new Error(name);
    return name;
  };
  const all = await Promise.allSettled([send(change("a")), send(change("b", true)), send(change("c"))]);
  expect(log).toEqual(["a sent", "a answered", "b sent", "b answered", "c sent", "c answered"]);
  expect(all.map((one) => (one.status === "fulfilled" ? one.value : "refused"))).toEqual([undefined, "refused", "c"]);
  expect(await send(change("d"))).toBe("d");
});
