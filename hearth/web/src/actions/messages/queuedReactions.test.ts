// @vitest-environment happy-dom
import { beforeEach, expect, test, vi } from "vitest";
import { cat, loadHistory, logIn, M1, message, ready, receive } from "../../../tests/support/session.ts";
import { messages } from "../../store/messages/messages.ts";
import { queuedReactions } from "../../store/messages/reactions/queue.ts";
import { connectionIs } from "../../store/users/session.ts";
import { react } from "./messages.ts";
import { sendQueuedReactions } from "./queuedReactions.ts";

vi.hoisted(() => vi.useFakeTimers());

const report = vi.fn<(text: string) => void>();
const toggle = (name: string, on: boolean) => react(message(M1), { id: null, name }, on);
const shown = () => messages[M1]?.reactions?.map(({ emoji }) => emoji.name).join();

function reconnect(status: number): string[] {
  const requests: string[] = [];
  connectionIs("ready");
  vi.stubGlobal("fetch", (url: string, { method }: RequestInit) => {
    requests.push(`${method} ${url.split("/").at(-2)}`);
    return Promise.resolve(new Response(status === 204 ? null : "{}", { status }));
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
  await sendQueuedReactions(report);
  expect([requests, shown(), queuedReactions()]).toEqual([["PUT a", "DELETE b"], "a", []]);
});

test("a click during the request wins", async () => {
  const requests = reconnect(204);
  await Promise.all([sendQueuedReactions(report), toggle("a", false)]);
  expect([requests, shown()]).toEqual([["PUT a", "DELETE a"], ""]);
});

test("a server error keeps the reaction, and a refusal undoes it", async () => {
  reconnect(500);
  await expect(sendQueuedReactions(report)).rejects.toThrow();
  expect(shown()).toBe("a");
  reconnect(403);
  await sendQueuedReactions(report);
  expect([shown(), queuedReactions(), report.mock.calls.length]).toEqual(["", [], 1]);
});

test("the next user doesn't inherit the queue", () => {
  receive("READY", ready({ user: cat }));
  expect(queuedReactions()).toEqual([]);
});
