import { afterEach, expect, test, vi } from "vitest";
import { precache } from "./precache.ts";

const script = (text: string) => new Response(text, { headers: { "Content-Type": "text/javascript" } });
const page = () => new Response("Back soon", { headers: { "Content-Type": "text/html; charset=utf-8" } });

async function stored(path: string, earlier: Response | undefined, served: Response): Promise<string | undefined> {
  vi.stubGlobal("caches", { match: () => Promise.resolve(earlier) });
  vi.stubGlobal("fetch", () => Promise.resolve(served));
  const put = vi.fn<Cache["put"]>();
  await precache({ put } as unknown as Cache, path);
  return put.mock.lastCall?.[1].text();
}

afterEach(() => void vi.unstubAllGlobals());

test("only an asset is taken from an earlier version", async () => {
  expect(await stored("/assets/a.js", script("earlier"), script("served"))).toBe("earlier");
  expect(await stored("/a.js", script("earlier"), script("served"))).toBe("served");
});

test("a proxy's page or an error is never stored as a file", async () => {
  await expect(stored("/assets/a.js", undefined, page())).rejects.toThrow("/assets/a.js");
  await expect(stored("/assets/a.js", undefined, new Response("", { status: 404 }))).rejects.toThrow("/assets/a.js");
  expect(await stored("/assets/a.js", page(), script("served"))).toBe("served");
});
