import { afterEach, expect, test, vi } from "vitest";
import { enterCallMode } from "./callMode.ts";

afterEach(() => vi.unstubAllGlobals());

test("a call renews its wake lock, and releases even one that is granted late", async () => {
  const release = vi.fn();
  const request = vi.fn(() => Promise.resolve({ release, released: true }));
  const audioSession = { type: "auto" };
  vi.stubGlobal("navigator", { wakeLock: { request }, audioSession });
  vi.stubGlobal("document", new EventTarget());
  const leave = enterCallMode();
  expect(audioSession.type).toBe("play-and-record");
  document.dispatchEvent(new Event("visibilitychange"));
  leave();
  document.dispatchEvent(new Event("visibilitychange"));
  await vi.waitFor(() => expect(release).toHaveBeenCalledTimes(1));
  expect(request).toHaveBeenCalledTimes(2);
  expect(audioSession.type).toBe("auto");
});
