// @vitest-environment happy-dom
// On a slow link, uploads leave connections free, and an unsent message says so.
import { cleanup, render } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { attach, cancelUpload } from "../src/actions/messages/media/uploads.ts";
import { send } from "../src/actions/messages/send.ts";
import { serverNow } from "../src/core/time/serverClock.ts";
import { Pending } from "../src/parts/messages/Pending.tsx";
import { enqueue, leave, outbox } from "../src/store/messages/outbox.ts";
import { uploads } from "../src/store/messages/uploads.ts";
import { connectionIs } from "../src/store/users/session.ts";

/** The uploads that have started, each with a function that makes the server refuse it. */
const started = new Map<string, () => void>();

beforeEach(() => {
  vi.useFakeTimers();
  started.clear();
  vi.spyOn(globalThis, "fetch").mockImplementation((_, options) => {
    const { files } = JSON.parse(options?.body as string) as { files: [{ filename: string }] };
    return new Promise((resolve) => started.set(files[0].filename, () => resolve(Response.json({ code: 0 }, { status: 400 }))));
  });
});

afterEach(async () => {
  cleanup();
  leave();
  localStorage.clear();
  await refuse(...started.keys());
  vi.useRealTimers();
  vi.restoreAllMocks();
});

async function refuse(...names: string[]): Promise<void> {
  for (const name of names) started.get(name)?.();
  await vi.advanceTimersByTimeAsync(10);
}

async function attachFiles(...names: string[]): Promise<void> {
  const files = names.map((name) => new File(["x"], name));
  attach("1", files);
  await vi.advanceTimersByTimeAsync(10);
}

test("two files upload at a time, in order, and a removed one is skipped", async () => {
  await attachFiles("a", "b", "c", "d", "e");
  expect([...started.keys()]).toEqual(["a", "b"]);
  cancelUpload(uploads[2]?.key ?? "");
  await refuse("b");
  expect([...started.keys()]).toEqual(["a", "b", "d"]);
});

test("a waiting file isn't uploaded after a logout", async () => {
  await attachFiles("a", "b", "c");
  leave();
  await refuse("a", "b");
  expect([...started.keys()]).toEqual(["a", "b"]);
});

test("a message without a response is marked after two seconds", async () => {
  connectionIs("ready");
  enqueue({ nonce: "1", channel_id: "1", content: "On my way", at: serverNow() });
  const view = render(() => <Pending nonce="1" channelId="1" head reachable onFocus={() => {}} />);
  await vi.advanceTimersByTimeAsync(1500);
  expect(view.container.textContent).not.toContain("Sending");
  await vi.advanceTimersByTimeAsync(500);
  expect(view.container.textContent).toContain("Sending");
  connectionIs("waiting");
  expect(view.container.textContent).toContain("Not sent yet");
});

test("offline, a message with a file is marked like any other, and can be canceled", async () => {
  connectionIs("ready");
  await attachFiles("a");
  send("1", {}, true);
  const view = render(() => <Pending nonce={outbox[0]?.nonce ?? ""} channelId="1" head reachable onFocus={() => {}} />);
  expect(view.getByRole("status").textContent).toBe("Uploading a: 0% Cancel");
  connectionIs("waiting");
  expect(view.getByRole("status").textContent).toBe("Not sent yet. Cancel");
});
