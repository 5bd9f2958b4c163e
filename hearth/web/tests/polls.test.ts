// @vitest-environment happy-dom
// A poll has distinct answers, and shows only the votes that the server has accepted.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { createPoll, vote } from "../src/actions/messages/polls.ts";
import { myAnswers } from "../src/core/messages/polls.ts";
import { messages } from "../src/store/messages/messages.ts";
import { loadHistory, logIn, M1, message, TEXT } from "./support/session.ts";

beforeEach(logIn);
afterEach(() => vi.unstubAllGlobals());

test.each([
  { statuses: [403, 403], shown: [] },
  { statuses: [200, 403], shown: [1] },
  { statuses: [403, 200], shown: [2] },
])("two quick votes that get $statuses leave $shown", async ({ statuses, shown }) => {
  const responses = statuses.map((status) => Response.json({}, { status }));
  vi.stubGlobal("fetch", () => Promise.resolve(responses.shift()));
  const answers = [1, 2].map((id) => ({ answer_id: id, poll_media: { text: `Day ${id}` } }));
  const posted = message(M1, { poll: { answers, results: { answer_counts: [], is_finalized: false } } });
  loadHistory(posted);
  await Promise.allSettled([vote(posted, [1]), vote(posted, [2])]);
  expect(myAnswers(messages[M1]?.poll)).toEqual(shown);
});

test("a poll with two equal answers isn't posted", async () => {
  vi.stubGlobal("fetch", () => Promise.resolve(Response.json(message(M1))));
  const answers = ["Soup", "Soup "].map((text) => ({ text, emoji: null }));
  const form = { question: "Lunch?", answers, hours: 1, multiple: false };
  await expect(createPoll(TEXT, form, false)).rejects.toThrow("Two answers are the same");
});
