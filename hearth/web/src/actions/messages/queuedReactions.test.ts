// @vitest-environment happy-dom
import { beforeEach, expect, test, vi } from "vitest";
import { ann, cat, loadHistory, logIn, M1, message, ready, receive } from "../../../tests/support/session.ts";
import { messages } from "../../store/messages/messages.ts";
import { keep, readAll } from "../../store/shell/kept.ts";
import { connectionIs } from "../../store/users/session.ts";
import { react } from "./messages.ts";
import { queuedReactions, sendUnfinished } from "./unfinished.ts";

vi.hoisted(() => vi.useFakeTimers());

const report = vi.fn<(text: string) => void>();
const toggle = (name: string, on: boolean) => react(message(M1), { id: null, name }, on);
const shown = () => messages[M1]?.reactions?.map(({ emoji }) => emoji.name).join();

function reconnect(status: number): string[] {
  const requests: string[] = [];
  connectionIs("ready");
  vi.stubGlobal("fetch", (url: string, { method }: RequestInit) => {
    requests.push(`${method} ${url.split("/").at(-2)}`);
    return Promise.resolve(new Response(status === 204 ? null : '{"code": 0}', { status }));
  });
  return requests;
}

beforeEach(async () => {
  localStorage.clear();
  report.mockClear();
  logIn();
  loadHistory(message(M1));
  connectionIs("waiting");
  await toggle("a", true);
});

test("only the last change of each emoji is sent", async () => {
  await toggle("b", true);
  await toggle("b", false);
  const requests = reconnect(204);
  await sendUnfinished(report);
  expect([requests, shown(), queuedReactions()]).toEqual([["PUT a", "DELETE b"], "a", []]);
});

test("a click during the request wins", async () => {
  const requests = reconnect(204);
  await Promise.all([sendUnfinished(report), toggle("a", false)]);
  expect([requests, shown()]).toEqual([["PUT a", "DELETE a"], ""]);
});

test("a server error keeps the reaction, and a refusal undoes it", async () => {
  reconnect(500);
  await expect(sendUnfinished(report)).rejects.toThrow();
  expect(shown()).toBe("a");
  reconnect(403);
  await sendUnfinished(report);
  expect([shown(), queuedReactions(), report.mock.calls.length]).toEqual(["", [], 1]);
});

test("an old reaction is sent, also from the queue of version 0.1.0", async () => {
  const { id, channel_id } = message(M1);
  keep(`queuedReactions.${ann.id}.${id}.b`, { id, channel_id, emoji: { id: null, name: "b" }, on: true, at: 1 });
  await vi.advanceTimersByTimeAsync(3_600_000);
  const requests = reconnect(204);
  await sendUnfinished(report);
  expect([requests, readAll("queuedReactions."), readAll("unfinished.")]).toEqual([["PUT b", "PUT a"], {}, {}]);
});

test("the next user doesn't inherit the queue", () => {
  receive("READY", ready({ user: cat }));
  expect(queuedReactions()).toEqual([]);
});
