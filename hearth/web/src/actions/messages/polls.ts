// Creates and ends polls, votes, and lists voters.
import { request } from "../../api/client.ts";
import { myAnswers } from "../../core/messages/polls.ts";
import type { Emoji, Id, Message, User } from "../../core/api/types.ts";
import { apply } from "../../store/index.ts";
import { messages, voteAtOnce } from "../../store/messages/messages.ts";
import { learn } from "../../store/users/users.ts";
import { inTurn } from "../shell/inTurn.ts";
import { postMessage } from "./post.ts";
import { requestDurably } from "./unfinished.ts";

export interface PollForm {
  question: string;
  answers: { text: string; emoji: Emoji | null }[];
  hours: number;
  multiple: boolean;
}

const path = (message: Message) => `/channels/${message.channel_id}/polls/${message.id}`;
const turn = inTurn();

/** Post a poll. */
export async function createPoll(channelId: Id, form: PollForm, consent: boolean): Promise<void> {
  const answers = form.answers.map((poll_media) => ({ poll_media }));
  const poll = { question: { text: form.question }, answers, duration: form.hours, allow_multiselect: form.multiple };
  apply("MESSAGE_CREATE", await postMessage(channelId, { poll, archive_consent: consent }));
}

/** Replace the person's votes. They show at once, and are undone if the server refuses. */
export async function vote(message: Message, answerIds: number[]): Promise<void> {
  const before = myAnswers(messages[message.id]?.poll);
  voteAtOnce(message.id, answerIds);
  try {
    await turn(() => requestDurably("PUT", `${path(message)}/answers/@me`, { body: { answer_ids: answerIds } }));
  } catch (error) {
    voteAtOnce(message.id, before);
    throw error;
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
