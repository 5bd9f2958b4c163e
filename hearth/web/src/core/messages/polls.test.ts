import { expect, test } from "vitest";
import { countVote, myAnswers, type Poll, withVotes } from "./polls.ts";

const bare: Poll = { question: { text: "Tea?" }, answers: [], expiry: "", allow_multiselect: false };

test("an own vote counts once, and those of others always", () => {
  const poll = withVotes(bare, undefined);
  for (const mine of [true, true, false, false]) countVote(poll, 2, true, mine);
  expect(poll.results?.answer_counts).toEqual([{ id: 2, count: 3, me_voted: true }]);
  for (const mine of [true, true]) countVote(poll, 2, false, mine);
  expect(poll.results?.answer_counts).toEqual([{ id: 2, count: 2, me_voted: false }]);
});

test("events keep the votes so far, and the final result keeps the own vote", () => {
  const poll = withVotes(bare, undefined);
  countVote(poll, 1, true, true);
  expect(withVotes(bare, poll)).toEqual(poll);
  const final = withVotes({ ...bare, results: { is_finalized: true, answer_counts: [{ id: 1, count: 7, me_voted: false }] } }, poll);
  countVote(final, 1, true, false);
  expect([myAnswers(final), final.results?.answer_counts[0]?.count]).toEqual([[1], 7]);
});

test("a person counts once, from their first vote to the removal of their last", () => {
  const poll: Poll = { ...bare, results: { is_finalized: false, answer_counts: [], voter_count: 0 } };
  const count = (id: number, on: boolean, mine: boolean, changesVoters = false) => {
    countVote(poll, id, on, mine, changesVoters);
    return poll.results?.voter_count;
  };
  expect([count(1, true, true), count(1, true, true, true), count(2, true, true)]).toEqual([1, 1, 1]);
  expect([count(1, true, false, true), count(2, true, false)]).toEqual([2, 2]);
  expect([count(1, false, true), count(2, false, true), count(2, false, true, true)]).toEqual([2, 1, 1]);
});
