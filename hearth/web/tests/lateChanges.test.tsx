// @vitest-environment happy-dom
// A change that meets a bad link isn't lost, and never overwrites a newer one.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { edit } from "../src/actions/messages/messages.ts";
import { vote } from "../src/actions/messages/polls.ts";
import { hasWaitingChanges, sendUnfinished } from "../src/actions/messages/unfinished.ts";
import { request } from "../src/api/client.ts";
import { newKey } from "../src/api/idempotency.ts";
import { MessageEditor } from "../src/parts/messages/editor/MessageEditor.tsx";
import { removeSoon } from "../src/parts/messages/undo.ts";
import { keep, readAll } from "../src/store/shell/kept.ts";
import { ann, logIn, M1, message } from "./support/session.ts";

const http = vi.fn<(url: string, init: RequestInit) => Promise<Response>>();
const mine = message(M1, { author: ann, content: "one", edited_timestamp: null });
const respond = () => Promise.resolve(Response.json(mine));

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal("fetch", http);
  http.mockReset().mockImplementation(respond);
  localStorage.clear();
  logIn();
});

afterEach(() => {
  cleanup();
  vi.clearAllTimers();
});

const editsSent = () => http.mock.calls.filter(([, init]) => init.method === "PATCH").map(([, init]) => init.body);

async function saveInEditor(text: string): Promise<void> {
  render(() => <MessageEditor message={mine} onDone={() => {}} />);
  fireEvent.input(screen.getByLabelText("Edit message"), { target: { value: text } });
  fireEvent.click(screen.getByText("save"));
  await vi.advanceTimersByTimeAsync(1000);
}

test("only a change that no later page would send outlives its page", async () => {
  await request("PATCH", "/users/@me/settings", { body: { status: "invisible" } });
  await edit(mine, "two", false);
  await vote(mine, [1]);
  removeSoon([mine]);
  dispatchEvent(new Event("pagehide"));
  await vi.advanceTimersByTimeAsync(1);
  expect(http.mock.calls.map(([, init]) => Boolean(init.keepalive))).toEqual([true, false, false, true]);
});

test("an edit that gets no response is stored until it's sent", async () => {
  http.mockRejectedValue(new TypeError("offline"));
  await saveInEditor("two");
  http.mockReset().mockImplementation(respond);
  await sendUnfinished(() => {});
  expect(editsSent()).toEqual([expect.stringContaining("two")]);
  expect(readAll("unfinished.")).toEqual({});
});

test("canceling the editor withdraws its stored edit", async () => {
  http.mockRejectedValue(new TypeError("offline"));
  await saveInEditor("two");
  expect(Object.keys(readAll("unfinished."))).toHaveLength(1);
  fireEvent.click(screen.getByText("cancel"));
  expect(readAll("unfinished.")).toEqual({});
});

test("canceling the editor aborts its running request, and reports no failure", async () => {
  http.mockImplementation(
    (_url, { signal }) => new Promise((_done, fail) => signal?.addEventListener("abort", () => fail(signal.reason as Error))),
  );
  await saveInEditor("two");
  const hadFailedEdits = hasWaitingChanges();
  fireEvent.click(screen.getByText("cancel"));
  await vi.advanceTimersByTimeAsync(1000);
  expect(http.mock.calls.map(([, init]) => init.signal?.aborted)).toEqual([true]);
  expect(hasWaitingChanges()).toBe(hadFailedEdits);
});

test("a change that another tab has taken over is no failure", async () => {
  http.mockResolvedValue(Response.json({ code: 990404 }, { status: 409 }));
  await expect(edit(mine, "two", false)).resolves.toBeUndefined();
});

test("a newer edit doesn't overtake a stored one that is on its way", async () => {
  http.mockRejectedValue(new TypeError("offline"));
  await saveInEditor("two");
  const slow = Promise.withResolvers<Response>();
  http.mockReset().mockImplementation(respond).mockImplementationOnce(respond).mockReturnValueOnce(slow.promise);
  void sendUnfinished(() => {});
  await vi.advanceTimersByTimeAsync(100);
  const saving = edit(mine, "three", false);
  await vi.advanceTimersByTimeAsync(100);
  expect(editsSent()).toEqual([expect.stringContaining("two")]);
  slow.resolve(Response.json(mine));
  await saving;
  expect(editsSent()).toHaveLength(2);
});

test("the editor is busy until the server responds", async () => {
  const slow = Promise.withResolvers<Response>();
  http.mockReturnValueOnce(slow.promise);
  await saveInEditor("two");
  expect(screen.getByText("save").getAttribute("aria-busy")).toBe("true");
  slow.resolve(Response.json({}, { status: 403 }));
  await vi.advanceTimersByTimeAsync(100);
  expect(screen.getByText("save").getAttribute("aria-busy")).toBeNull();
});

/** Return the IDs of each change that was sent: its own, and then those that it abandons. */
const changeIds = () =>
  http.mock.calls
    .flatMap(([, init]) => new Headers(init.headers).get("X-Hearth-Change") ?? [])
    .map((header) => header.split(","));

test("a change names only the earlier ones that got no response", async () => {
  http.mockRejectedValueOnce(new TypeError("offline"));
  const lost = vote(mine, [1]).catch(() => {});
  await vi.advanceTimersByTimeAsync(1000);
  await lost;
  await vote(mine, [2]);
  await vote(mine, [3]);
  const [first = [], second = [], third = []] = changeIds();
  expect(second).toContain(first[0]);
  expect(third).not.toContain(second[0]);
});

test("a page abandons the change that a closed page left behind", async () => {
  const id = newKey();
  keep(`unfinished.${ann.id}./channels/${mine.channel_id}/messages/${mine.id}`, {
    id,
    method: "PATCH",
    body: { content: "two" },
  });
  await sendUnfinished(() => {});
  const [ownId, ...abandoned] = changeIds()[0] ?? [];
  expect(ownId).not.toBe(id);
  expect(abandoned).toContain(id);
});
