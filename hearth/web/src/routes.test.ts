import { expect, test } from "vitest";
import { entryOf } from "./routes.ts";

test("codes behind the # open their page", () => {
  expect(entryOf("/", "claim=a-b_C")).toEqual({ kind: "claim", code: "a-b_C" });
  expect(entryOf("/channels/@me", "reset=x")).toEqual({ kind: "reset", code: "x" });
  expect(entryOf("/", "invite=x")).toEqual({ kind: "invite", code: "x" });
  expect(entryOf("/invite/x", "")).toEqual({ kind: "invite", code: "x" });
  expect(entryOf("/", "verify=x")).toEqual({ kind: "verify", code: "x" });
  expect(entryOf("/forgot", "")).toEqual({ kind: "forgot", code: "" });
  expect(entryOf("/login", "")).toEqual({ kind: "login", code: "" });
});

test("no path holds a secret", () => {
  expect(entryOf("/claim/x", "")).toBeNull();
  expect(entryOf("/reset/x", "")).toBeNull();
});
