import { afterEach, expect, test, vi } from "vitest";
import { loadQuotedUsers } from "../../../actions/messages/markup/quotedUsers.ts";
import { withNames } from "./quoted.ts";

afterEach(() => vi.unstubAllGlobals());

test("an operator outside a community reads names, and each user is requested once", async () => {
  const fetch = vi.fn<(url: string) => Promise<Response>>(async (url) =>
    url.endsWith("/users/2")
      ? Response.json({ id: "2", username: "bob" })
      : Response.json({ code: 10013, message: "Unknown User" }, { status: 404 }),
  );
  vi.stubGlobal("fetch", fetch);
  const text = "||<@2>|| <@!2> <@3> <#4> <#5> <@&6>";
  expect(withNames(text, "1")).not.toMatch(/\d/);
  await loadQuotedUsers(text);
  expect(withNames(text, "1", [{ id: "4", name: "general" }])).toBe(
    "||@bob|| @bob @Unknown user #general #no access @unknown role",
  );
  await loadQuotedUsers(text);
  expect(fetch).toHaveBeenCalledTimes(2);
});
