// @vitest-environment happy-dom
// A prefix is never taken for text because the list of characters is outdated.
import { afterEach, expect, test, vi } from "vitest";
import { requirePrefixes } from "../src/actions/messages/characterList.ts";
import { characters } from "../src/store/messages/characters.ts";

afterEach(() => vi.unstubAllGlobals());

test("before READY, a first character from another device is loaded once", async () => {
  const kira = { id: "7", name: "Kira", avatar: null, tags: [{ prefix: "k:", suffix: "" }] };
  const fetch = vi.fn(() => Promise.resolve(Response.json([kira])));
  vi.stubGlobal("fetch", fetch);
  await requirePrefixes();
  await requirePrefixes();
  expect(characters()).toEqual([kira]);
  expect(fetch).toHaveBeenCalledOnce();
});
