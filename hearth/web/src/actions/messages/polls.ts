// Creates and ends polls, votes, and lists voters.
import { request } from "../../api/client.ts";
import { myAnswers } from "../../core/messages/polls.ts";
import { timeAnswer } from "../../core/messages/pollTimes.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import type { Emoji, Id, Message, User } from "../../core/api/types.ts";
import { polls } from "../../i18n/polls.ts";
import { apply } from "../../store/index.ts";
import { messages, voteAtOnce } from "../../store/messages/messages.ts";
import { learn } from "../../store/users/users.ts";
import { inTurn } from "../shell/inTurn.ts";
import { postMessage } from "./post.ts";
import { requestDurably } from "./unfinished.ts";
import { speechIn } from "../../store/messages/characters.ts";

export interface PollForm {
  question: string;
  answers: { text: string; emoji: Emoji | null }[];
  /** The answers of a date poll, as the values of date fields. */
  times?: string[];
  hours: number;
  multiple: boolean;
}

const path = (message: Message) => `/channels/${message.channel_id}/polls/${message.id}`;
const turn = inTurn();
/** For each poll with votes on their way: the latest vote, and the answers that the server last accepted. */
const voting = new Map<Id, { latest: number[]; accepted: number[] }>();

/** Post a poll. */
export async function createPoll(channelId: Id, form: PollForm, consent: boolean): Promise<void> {
  const times = form.times?.map(Date.parse).sort((a, b) => a - b);
  if (times?.some((ms) => ms <= serverNow())) throw new Error(polls.form.past);
  const given = times?.map((ms) => ({ text: timeAnswer(ms), emoji: null })) ?? form.answers;
  const labels = new Set(given.map(({ text, emoji }) => JSON.stringify([text.trim(), emoji?.id ?? emoji?.name])));
  // A poll can't be edited, and equal answers would split their votes.
  if (labels.size < given.length) throw new Error(polls.form.duplicate);
  const answers = given.map((poll_media) => ({ poll_media }));
  const poll = { question: { text: form.question }, answers, duration: form.hours, allow_multiselect: form.multiple };
  const character_id = speechIn(channelId).character?.id;
  apply("MESSAGE_CREATE", await postMessage(channelId, { poll, character_id, archive_consent: consent }));
}

/** Replace the person's votes. They show at once, and are undone if the server refuses. */
export async function vote(message: Message, answerIds: number[]): Promise<void> {
  const state = voting.get(message.id) ?? { latest: answerIds, accepted: myAnswers(messages[message.id]?.poll) };
  state.latest = answerIds;
  voting.set(message.id, state);
  voteAtOnce(message.id, answerIds);
  try {
    await turn(() => requestDurably("PUT", `${path(message)}/answers/@me`, { body: { answer_ids: answerIds } }));
    state.accepted = answerIds;
  } catch (error) {
    if (state.latest === answerIds) voteAtOnce(message.id, state.accepted);
    throw error;
  } finally {
    if (state.latest === answerIds) voting.delete(message.id);
  }
}

export async function endPoll(message: Message): Promise<void> {
  apply("MESSAGE_UPDATE", await request<Message>("POST", `${path(message)}/expire`));
}

/** Return people who voted for an answer, by ID. */
export async function listVoters(message: Message, answerId: number, after?: Id): Promise<User[]> {
  const { users } = await request<{ users: User[] }>("GET", `${path(message)}/answers/${answerId}`, { query: { limit: 100, after } });
  users.forEach(learn);
  return users;
}

/** Return the people who can see a poll and haven't voted, or null if too many can see it. */
export async function listNonVoters(message: Message): Promise<User[] | null> {
  const { users } = await request<{ users: User[] | null }>("GET", `${path(message)}/non-voters`);
  users?.forEach(learn);
  return users;
}
