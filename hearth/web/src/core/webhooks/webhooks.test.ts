// The search among webhooks, and their right to mention everyone.
import { expect, test } from "vitest";
import { P } from "../guilds/permissions.ts";
import { addressOf, isFound, mentionsEveryone } from "./webhooks.ts";

test("a webhook is found by a name and by an old address", () => {
  const webhook = { id: "1234567890123456789", token: "old" };
  const found = (query: string) => isFound(webhook, ["Builds", "#kiln"], query);
  expect(["", " bUI", "#k", addressOf(webhook, "https://a.example", "/github")].map(found)).toEqual([true, true, true, true]);
  expect(["deploys", addressOf({ id: "99", token: "old" }, "https://a.example")].map(found)).toEqual([false, false]);
});

test("only the rule for @everyone lets webhooks mention everyone", () => {
  const bit = String(P.MENTION_EVERYONE);
  const may = (permissions: string, id: string, allow: string, deny: string) =>
    mentionsEveryone({ permission_overwrites: [{ id, type: 0, allow, deny }] }, { id: "1", permissions });
  expect([may("0", "1", bit, "0"), may(bit, "2", "0", bit), may(bit, "1", "0", bit), may("0", "2", bit, "0")]).toEqual([true, true, false, false]);
});
