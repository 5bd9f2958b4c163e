// Interactions that wait for a bot or have failed, and the open modal.
import { createSignal } from "solid-js";
import { createStore } from "solid-js/store";
import type { Modal, Suggestion } from "../../core/bots/interactions.ts";
import { type Id, type Message, MessageFlag } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { setInteracting } from "../messages/ephemeral.ts";
import { addStore } from "../index.ts";
import { myId } from "../users/session.ts";

/** A command or the use of a component that has no answer. */
export interface Attempt {
  key: string;
  channelId: Id;
  /** The name and the type of a command. */
  command?: { name: string; type: number };
  /** The message and the `custom_id` of a component. */
  messageId?: Id;
  customId?: string;
  /** Why there is no answer. The person then tries again or dismisses it. */
  failed?: string;
  failedAt?: number;
  /** Whether another try would fail too. */
  final?: boolean;
  retry: () => void;
  /** Puts a command back into the composer. */
  edit?: () => void;
}

const [attempts, setAttempts] = createStore<Attempt[]>([]);
const [modal, setModal] = createSignal<Modal | null>(null);
export { modal };

export const closeModal = (): void => void setModal(null);

/** Return the commands of a channel that wait or have failed, oldest first. */
export const commandsIn = (channelId: Id): Attempt[] => attempts.filter((one) => one.command && one.channelId === channelId);

/** Return whether a component waits for its bot. */
export const isBusy = (messageId: Id, customId: string): boolean =>
  attempts.some((one) => one.messageId === messageId && one.customId === customId && !one.failed);

/** Return the last use of a message's components, if it failed. */
export const failureAt = (messageId: Id): Attempt | undefined => attempts.findLast((one) => one.messageId === messageId && one.failed);

/** Note an attempt. It replaces the failed ones of its message, or the failed commands of its channel. */
export function begin(attempt: Attempt): void {
  setInteracting(true);
  setAttempts((all) => [...all.filter((one) => !(one.failed && one.channelId === attempt.channelId && one.messageId === attempt.messageId)), attempt]);
}

export function fail(key: string, why: string, final = false): void {
  setAttempts((one) => one.key === key, { failed: why, failedAt: serverNow(), final });
}

/** Time to read a failure, before the messages of other people replace it. */
const READ_MS = 30_000;

/** Forget the failed commands that would stand below a new message. */
function moveOn(message: Message): void {
  const before = message.author.id === myId() ? Infinity : serverNow() - READ_MS;
  for (const one of commandsIn(message.channel_id)) if (one.failedAt && one.failedAt < before) dismiss(one.key);
}

/** Forget an attempt: the bot answered, or the person dismissed the failure. */
export function dismiss(key: string): void {
  setAttempts((all) => all.filter((one) => one.key !== key));
}

/** The end of an interaction. A bot that answered autocomplete has `choices`. */
export interface Outcome {
  answered: boolean;
  offline?: boolean;
  choices?: Suggestion[];
}

/** The functions that wait for an outcome, by nonce. Events with other nonces belong to other windows. */
const waiting = new Map<string, { done: (outcome: Outcome) => void; timer?: ReturnType<typeof setTimeout> }>();

/** Time beyond the bot's limit after which the server's event counts as lost, such as by a restart. */
const LOST_MS = 10_000;

export function awaitOutcome(nonce: string, done: (outcome: Outcome) => void): void {
  waiting.set(nonce, { done });
}

export function conclude(nonce: string, outcome: Outcome): void {
  const found = waiting.get(nonce);
  waiting.delete(nonce);
  clearTimeout(found?.timer);
  found?.done(outcome);
}

/** Note that the server has an interaction. If the server names the bot's time, that replaces an earlier limit. */
export function accepted(nonce: string, answerSeconds?: number): void {
  const found = waiting.get(nonce);
  if (!found || (found.timer && !answerSeconds)) return;
  clearTimeout(found.timer);
  found.timer = setTimeout(() => conclude(nonce, { answered: false }), (answerSeconds ?? 0) * 1000 + LOST_MS);
}

/** The newest answer to the person that is no new row of the history: ephemeral, or in the place of "thinking". */
const [lastAnswer, setLastAnswer] = createSignal<Message>();
export { lastAnswer };

const thinking = new Set<Id>();

function hear(message: Message, isNew: boolean): void {
  if (message.interaction_metadata?.user.id !== myId()) return;
  if (message.flags & MessageFlag.LOADING) thinking.add(message.id);
  else if (thinking.delete(message.id) || isNew) setLastAnswer(message);
}

let person = myId();

addStore({
  reducers: {
    READY() {
      if (person === myId()) return;
      person = myId();
      setAttempts([]);
      closeModal();
    },
    MESSAGE_CREATE(d: Message) {
      moveOn(d);
      hear(d, false);
    },
    MESSAGE_UPDATE: (d: Message) => hear(d, false),
    EPHEMERAL_MESSAGE_CREATE: (d: Message) => hear(d, true),
    INTERACTION_CREATE: (d: { nonce: string; answer_seconds: number }) => accepted(d.nonce, d.answer_seconds),
    INTERACTION_SUCCESS: (d: { nonce: string }) => conclude(d.nonce, { answered: true }),
    INTERACTION_FAILURE: (d: { nonce: string; offline: boolean }) => conclude(d.nonce, { answered: false, offline: d.offline }),
    APPLICATION_COMMAND_AUTOCOMPLETE_RESPONSE: (d: { nonce: string; choices: Suggestion[] }) => conclude(d.nonce, { answered: true, choices: d.choices }),
    INTERACTION_MODAL_CREATE: (d: Modal) => waiting.has(d.nonce) && setModal(d),
  },
});
