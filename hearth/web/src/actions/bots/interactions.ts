// Interactions with bots: run a command, use a component, submit a modal, ask for suggestions.
import { request } from "../../api/client.ts";
import { fullName, InteractionType, type Invocation, type Modal, type Suggestion } from "../../core/bots/interactions.ts";
import { Refusal, reasonOf } from "../../core/api/refusal.ts";
import type { Id, Message } from "../../core/api/types.ts";
import { language } from "../../i18n/index.ts";
import { interactions as words } from "../../i18n/interactions.ts";
import { channels } from "../../store/guilds/channels.ts";
import { accepted, type Attempt, awaitOutcome, begin, closeModal, conclude, dismiss, fail, isBusy, modal, type Outcome } from "../../store/bots/interactions.ts";
import { session } from "../../store/users/session.ts";
import { sawNotice } from "../../store/community/notice.ts";
import { newKey, withKey } from "../../api/idempotency.ts";

/** The person's language, with the region that the browser names. */
const LOCALE = navigator.languages.find((one) => one.split("-")[0] === language) ?? language;

const SLOW_MODE = 20016;
/** The codes for a bot or a message that is gone. */
const GONE = [10002, 10008];
const UPLOAD_MS = 30 * 60_000;

interface Sent {
  type: number;
  application_id: Id;
  channel_id: Id;
  message_id?: Id;
  message_flags?: number;
  archive_consent: boolean;
  data: object;
}

/** Return a body with its files. They cannot go ahead as those of messages do: a read-only channel would refuse them. */
function withFiles(body: Sent, files: File[]): FormData {
  const form = new FormData();
  const attachments = files.map((file, index) => ({ id: String(index), filename: file.name || "file" }));
  form.set("payload_json", JSON.stringify({ ...body, data: { ...body.data, attachments } }));
  files.forEach((file, index) => form.set(`files[${index}]`, file, file.name || "file"));
  return form;
}

/** Slow mode can last for hours, so the person gets the command back instead of waiting. */
function limited(_seconds: number, why: Refusal): void {
  if (why.code === SLOW_MODE) throw why;
}

/** The interactions that this page is sending, as JSON. */
const running = new Set<string>();

/** Send an interaction. Throws `Refusal`; otherwise the result has the promise of the bot's answer. */
function send(sent: Sent, files: File[] = []): Promise<{ outcome: Promise<Outcome> }> {
  const identity = JSON.stringify(sent);
  // Nothing has failed yet, so the user means a second one, such as another roll of the dice.
  if (running.has(identity)) return sendAs(newKey(), sent, files);
  running.add(identity);
  return withKey([sent, files], (key, isResubmitted) => sendAs(key, sent, files, undefined, isResubmitted)).finally(() => running.delete(identity));
}

/** The outcomes of requests without a response. A retry doesn't reach the bot again, so it gets no events. */
const unconfirmed = new Map<string, Promise<Outcome>>();

async function sendAs(nonce: string, sent: Sent, files: File[], signal?: AbortSignal, isResubmitted = false): Promise<{ outcome: Promise<Outcome> }> {
  // The answer can arrive before the reply to the request.
  const outcome = unconfirmed.get(nonce) ?? new Promise<Outcome>((done) => awaitOutcome(nonce, done));
  unconfirmed.delete(nonce);
  const place = { guild_id: channels[sent.channel_id]?.guild_id, session_id: session.sessionId, locale: LOCALE };
  const body = { ...sent, ...place, nonce };
  try {
    await request("POST", "/interactions", { key: nonce, isResubmitted, signal, limited, ...(files.length ? { body: withFiles(body, files), timeoutMs: UPLOAD_MS } : { body }) });
  } catch (error) {
    if (error instanceof Refusal && error.passing) unconfirmed.set(nonce, outcome);
    else conclude(nonce, { answered: false });
    throw error;
  }
  accepted(nonce);
  return { outcome };
}

/** Show an attempt until its bot answers, or its failure. Throws `Refusal` after it has noted the failure. */
async function follow(attempt: Attempt, sent: Sent, files?: File[]): Promise<void> {
  begin(attempt);
  try {
    const { outcome } = await send(sent, files);
    void outcome.then((end) => (end.answered ? dismiss(attempt.key) : fail(attempt.key, silenceWords(end))));
  } catch (error) {
    fail(attempt.key, refusalWords(error), error instanceof Refusal && GONE.includes(error.code));
    throw error;
  }
}

const silenceWords = ({ offline }: Outcome) => (offline ? words.offline : words.noAnswer);

const refusalWords = (error: unknown) => (error instanceof Refusal && (words.code as Record<number, string>)[error.code]) || reasonOf(error);

function commandRequest(type: number, { channelId, command, options, targetId, consent }: Invocation): Sent {
  const data = { id: command.id, version: command.version, name: command.name, type: command.type, options, target_id: targetId };
  return { type, application_id: command.application_id, channel_id: channelId, archive_consent: consent ?? sawNotice(channelId), data };
}

/**
 * Run a command, and return when the server has taken it. Throws `Refusal`, with the wrong options in `fields`.
 *
 * The channel shows the command until the bot answers. If the bot does not, the person can try again, or `edit` the command.
 */
export async function runCommand(invocation: Invocation, edit?: () => void): Promise<void> {
  const key = newKey();
  const sent = commandRequest(InteractionType.COMMAND, invocation);
  const command = { name: fullName(invocation), type: invocation.command.type };
  const run = () => follow({ key, channelId: invocation.channelId, command, retry, edit }, sent, invocation.files);
  const retry = () => {
    dismiss(key);
    run().catch(() => {});
  };
  try {
    await run();
  } catch (error) {
    dismiss(key);
    throw error;
  }
}

/** Press a button, or choose `values` in a select. `isBusy` and `failureAt` of the store tell how it goes. */
export function useComponent(message: Message, component: { type: number; custom_id: string }, values?: string[]): void {
  if (isBusy(message.id, component.custom_id)) return;
  const sent = {
    type: InteractionType.COMPONENT,
    application_id: message.application_id ?? message.author.id,
    channel_id: message.channel_id,
    message_id: message.id,
    message_flags: message.flags,
    archive_consent: sawNotice(message.channel_id),
    data: { component_type: component.type, custom_id: component.custom_id, values },
  };
  const retry = () => useComponent(message, component, values);
  follow({ key: newKey(), channelId: message.channel_id, messageId: message.id, customId: component.custom_id, retry }, sent).catch(() => {});
}

/**
 * Submit a modal, and close it when the bot has answered. Otherwise this throws, and the modal stays open.
 *
 * The `values` of a file upload are indexes in `files`, as strings.
 */
export async function submitModal(open: Modal, components: unknown[], files?: File[]): Promise<void> {
  const data = { id: open.id, custom_id: open.custom_id, components };
  const sent = { type: InteractionType.MODAL, application_id: open.application.id, channel_id: open.channel_id, archive_consent: sawNotice(open.channel_id, "modal"), data };
  const { outcome } = await send(sent, files).catch((error) => {
    throw error instanceof Refusal ? new Refusal(error.status, error.code, refusalWords(error), error.fields) : error;
  });
  const end = await outcome;
  if (!end.answered) throw new Error(silenceWords(end));
  if (modal()?.id === open.id) closeModal();
}

/** Return the bot's suggestions for the option that is `focused`. Throws if the bot does not answer. */
export async function autocomplete(invocation: Invocation, signal?: AbortSignal): Promise<Suggestion[]> {
  const { outcome } = await sendAs(newKey(), commandRequest(InteractionType.AUTOCOMPLETE, invocation), [], signal);
  const end = await outcome;
  signal?.throwIfAborted();
  if (!end.choices) throw new Error(silenceWords(end));
  return end.choices;
}
