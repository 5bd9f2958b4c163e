// @vitest-environment happy-dom
// A list of threads shows those that start while it loads.
import { createRoot } from "solid-js";
import { expect, onTestFinished, test, vi } from "vitest";
import { foundThreads } from "../src/parts/threads/found.ts";
import { logIn, NEW, receive, TEXT, thread } from "./support/session.ts";

test("a thread whose event overtakes the first page is listed", async () => {
  logIn();
  vi.stubGlobal("fetch", () => {
    receive("THREAD_CREATE", thread(NEW));
    return Promise.resolve(Response.json({ threads: [], members: [], has_more: false }));
  });
  const found = createRoot((dispose) => {
    onTestFinished(dispose);
    return foundThreads(TEXT, () => ({ name: "", archived: false, sort_by: "last_message_time" }));
  });
  await vi.waitFor(() => expect(found.phase()).toBe("all"));
  expect(found.threads().map(({ id }) => id)).toEqual([NEW]);
});
