// Polls, and how events change their counts.
import type { Emoji } from "../api/types.ts";

export interface PollAnswer {
  answer_id: number;
  poll_media: { text?: string; emoji?: Emoji };
}

export interface Poll {
  question: { text: string };
  answers: PollAnswer[];
  expiry: string;
  allow_multiselect: boolean;
  /** Answers without votes may be missing, and only multiple choice has `voter_count`. Events about an open poll have no results. */
  results?: { is_finalized: boolean; voter_count?: number; answer_counts: { id: number; count: number; me_voted: boolean }[] };
}

/** Return the IDs of the answers that the person voted for. */
export const myAnswers = (poll: Poll | undefined): number[] => poll?.results?.answer_counts.filter((one) => one.me_voted).map((one) => one.id) ?? [];

/** Add or remove a vote. The person's own vote counts once, although it arrives from the click and from the server. */
export function countVote(poll: Poll | undefined, id: number, on: boolean, mine: boolean, changesVoters = false): void {
  const results = poll?.results;
  if (!results || results.is_finalized) return;
  if (!results.answer_counts.some((one) => one.id === id)) results.answer_counts.push({ id, count: 0, me_voted: false });
  const found = results.answer_counts.find((one) => one.id === id);
  if (!found || (mine && found.me_voted === on)) return;
  found.count = Math.max(0, found.count + (on ? 1 : -1));
  if (mine) found.me_voted = on;
  const isFirstOrLast = mine ? myAnswers(poll).length === Number(on) : changesVoters;
  if (isFirstOrLast && results.voter_count !== undefined) results.voter_count = Math.max(0, results.voter_count + (on ? 1 : -1));
}

/** Return a poll from an event with what the event does not know: the votes so far, and which are the person's. */
export function withVotes(next: Poll, was: Poll | undefined): Poll {
  if (!next.results) return { ...next, results: was?.results ?? { is_finalized: false, answer_counts: [] } };
  const mine = myAnswers(was);
  const answer_counts = next.results.answer_counts.map((one) => ({ ...one, me_voted: one.me_voted || mine.includes(one.id) }));
  return { ...next, results: { ...next.results, answer_counts } };
}
