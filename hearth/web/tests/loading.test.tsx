// @vitest-environment happy-dom
// Failed loads of code and data are shown and retried.
import { cleanup, render } from "@solidjs/testing-library";
import { Suspense } from "solid-js";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { importChunk } from "../src/api/chunks.ts";
import { Refusal } from "../src/core/api/refusal.ts";
import { Placeholder } from "../src/parts/shell/LoadStatus.tsx";
import { createLoadReporter, failures, unreportedFailures } from "../src/ui/loading/failures.ts";
import { KeyBuffer } from "../src/ui/loading/KeyBuffer.ts";
import { lazy, pendingComponents } from "../src/ui/loading/lazy.ts";
import { LoadError } from "../src/ui/loading/LoadError.tsx";
import { createBackgroundResource, createResource } from "../src/ui/loading/resource.ts";

const failure = (status: number) => new Refusal(status, 0, "No luck.");
const script = (code: BodyInit) => new Response(code, { headers: { "Content-Type": "text/javascript" } });

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  cleanup();
  vi.useRealTimers();
  vi.restoreAllMocks();
});

test.each([
  ["network", () => Promise.reject(new TypeError()), 0],
  ["proxy", () => Promise.resolve(new Response("", { status: 502 })), 0],
  ["portal", () => Promise.resolve(new Response("<html>")), 0],
  ["proxy without a route", () => Promise.resolve(new Response("", { status: 404 })), 0],
  ["upgrade", () => Promise.resolve(Response.json({ code: 0 }, { status: 404 })), 404],
])("only the failed dependency of a chunk is downloaded again: %s", async (name, fail, status) => {
  const fetch = vi
    .spyOn(globalThis, "fetch")
    .mockResolvedValueOnce(script(""))
    .mockImplementationOnce(fail)
    .mockResolvedValue(script(""));
  const runImport = vi.fn(() => Promise.resolve("module"));
  const files = [`assets/page-${name}.js`, `assets/${name}.js`];
  await expect(importChunk(runImport, files)).rejects.toMatchObject({ status });
  expect(runImport).not.toHaveBeenCalled();
  expect(await importChunk(runImport, files)).toBe("module");
  expect(fetch.mock.calls.map(([url]) => url)).toEqual([`/assets/page-${name}.js`, `/assets/${name}.js`, `/assets/${name}.js`]);
});

test.each([
  ["finishes on a slow link", 20_000, "module"],
  ["fails on a silent link", 40_000, "failed"],
])("a chunk's download %s", async (name, gapMs, outcome) => {
  vi.spyOn(globalThis, "fetch").mockImplementation((_, options) => {
    const body = new ReadableStream({
      start(stream) {
        const timers = [1, 2, 3].map((part) => setTimeout(() => stream.enqueue(new Uint8Array(1)), part * gapMs));
        timers.push(setTimeout(() => stream.close(), 4 * gapMs));
        options?.signal?.addEventListener("abort", () => {
          timers.forEach(clearTimeout);
          stream.error(options.signal?.reason);
        });
      },
    });
    return Promise.resolve(script(body));
  });
  const result = importChunk(() => Promise.resolve("module"), [name]).catch(() => "failed");
  await vi.advanceTimersByTimeAsync(5 * gapMs);
  expect(await result).toBe(outcome);
});

test.each([
  [true, 1],
  [false, 0],
])("only a part that the user asked for gets a spinner: %s", (isActive, pending) => {
  vi.stubGlobal("navigator", { userActivation: { isActive } });
  const Part = lazy(() => new Promise<{ default: () => null }>(() => {}));
  render(() => <Part />);
  vi.unstubAllGlobals();
  expect(pendingComponents()).toBe(pending);
});

test.each([
  [0, "Try again", "Loaded"],
  [404, "Reload page", "Couldn't load"],
])("a lazy component that fails with status %i offers %s", async (status, button, later) => {
  const load = vi.fn(() => Promise.resolve({ default: () => <p>Loaded</p> })).mockRejectedValueOnce(failure(status));
  const Page = lazy(load);
  const view = render(() => (
    <Suspense fallback={<Placeholder />}>
      <Page />
    </Suspense>
  ));
  await vi.advanceTimersByTimeAsync(0);
  expect(view.getByRole("button").textContent).toBe(button);
  await vi.advanceTimersByTimeAsync(2000);
  expect(view.container.textContent).toContain(later);
});

test.each([
  ["a network failure", createResource, 0, 1, 3],
  ["a server error", createResource, 503, 1, 3],
  ["a refusal", createResource, 403, 0, 1],
  ["a background failure", createBackgroundResource, 0, 0, 3],
])("a resource handles %s until it unmounts", async (_, create, status, reported, attempts) => {
  const load = vi.fn(() => Promise.reject<string>(failure(status)));
  const view = render(() => {
    const [value] = create(load);
    return (
      <p>
        {value()} {value.latest}
      </p>
    );
  });
  await vi.advanceTimersByTimeAsync(7000);
  expect(unreportedFailures()).toHaveLength(reported);
  view.unmount();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(load).toHaveBeenCalledTimes(attempts);
  expect(failures()).toEqual([]);
});

test("an inline error replaces the empty state and the status bar", async () => {
  const load = vi.fn(() => Promise.resolve("One pin")).mockRejectedValueOnce(failure(0));
  const view = render(() => {
    const [pins] = createResource(load);
    return <LoadError of={pins}>{pins() ?? "No pins"}</LoadError>;
  });
  await vi.advanceTimersByTimeAsync(0);
  expect(view.container.textContent).toBe("No luck.Try again");
  expect(unreportedFailures()).toEqual([]);
  view.getByRole("button").click();
  await vi.advanceTimersByTimeAsync(0);
  expect(view.container.textContent).toBe("One pin");
});

test("a reported load is repeated until it succeeds", async () => {
  let attempts = 0;
  render(() => {
    const report = createLoadReporter();
    const load = () => report(++attempts < 3 ? failure(0) : undefined, load);
    load();
    return null;
  });
  await vi.advanceTimersByTimeAsync(60_000);
  expect([attempts, failures()]).toEqual([3, []]);
});

test("keys typed during a load are replayed as text, and never hold the push-to-talk key", async () => {
  const replayed: string[][] = [];
  const record = (event: KeyboardEvent) => {
    replayed.push([event.key, event.code]);
    event.preventDefault();
  };
  const field = render(() => <input on:keydown={record} />).getByRole("textbox");
  const buffer = render(() => <KeyBuffer target="input" onCancel={() => {}} />);
  for (const init of [
    { key: "`", code: "Backquote" },
    { key: "@", ctrlKey: true, altKey: true },
    { key: "r", ctrlKey: true },
  ]) {
    document.body.dispatchEvent(Object.assign(new KeyboardEvent("keydown", init), { getModifierState: () => init.key === "@" }));
  }
  field.focus();
  buffer.unmount();
  await vi.advanceTimersByTimeAsync(0);
  expect(replayed).toEqual([
    ["`", ""],
    ["@", ""],
  ]);
});
