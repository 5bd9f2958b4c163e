// Puts encryption between the client and the server. Requests pass the allowlist, and responses and events are opened.
import { untrack } from "solid-js";
import { type Options, request, useFilter } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import { KEYS_CHANGED } from "../../core/api/schema.ts";
import type { Channel, Id, Message } from "../../core/api/types.ts";
import { classify, type Sealing } from "../../core/e2ee/allowlist.ts";
import { whenIdle } from "../../core/time/idle.ts";
import { common } from "../../i18n/common.ts";
import { isEncrypted, keyState } from "../../store/e2ee/keys.ts";
import { apply } from "../../store/index.ts";
import { conversationWith, findMessages, type Found, stripPart } from "./finding.ts";
import { retryOpening, startOpener } from "./opener.ts";

/** The paths whose responses can have messages of a DM. */
const MESSAGE_PATHS = /^\/(channels\/|users\/@me\/.*(messages|mentions))/;

/** For each channel, the events that wait for a message to be opened, starting with that message's. */
const queues = new Map<Id, { found: Found[]; deliver: () => void }[]>();

const channelOf = (path: string) => /^\/channels\/(\d+)/.exec(path)?.[1];

function encryptedChannelOf(path: string): Id | undefined {
  const channel = channelOf(path);
  return channel && isEncrypted(channel) ? channel : undefined;
}

function failLoad(error: unknown): never {
  throw error instanceof Refusal ? error : new Refusal(0, 0, common.loadFailed);
}

const loadOpening = () => import("./opening.ts").catch(failLoad);

/** Load the worker and the page's part of opening, while the messages are still on their way. */
function preload(): void {
  startOpener();
  loadOpening().catch(() => {});
}

async function open(found: Found[]): Promise<void> {
  if (found.length) await (await loadOpening()).openAll(found);
}

/** Open the messages in the response to a request. */
export async function openResponse<T>(path: string, data: T): Promise<T> {
  if (!MESSAGE_PATHS.test(path)) return data;
  const isScheduled = path.includes("/scheduled-messages");
  // The response to a change is applied as an update.
  if (!isScheduled) stripPart(data as Message | null);
  await open(findMessages(data, isScheduled, encryptedChannelOf(path)));
  return data;
}

function sealingOf(method: string, path: string, { query, body, original }: Options): Sealing | null {
  // An effect that makes a request must not run again when a key changes.
  return untrack(() => classify({ method, path, query, body, channel: original?.channel_id }, isEncrypted));
}

async function transmit(
  method: string,
  path: string,
  options: Options,
  send: (options: Options) => Promise<unknown>,
): Promise<unknown> {
  const sealing = sealingOf(method, path, options);
  if (sealing) {
    const { seal } = await import("./sealing.ts").catch(failLoad);
    return seal(sealing, { method, path, ...options }, (body) => send({ ...options, body }));
  }
  // The conversation can become encrypted while a request waits for its turn or its next attempt.
  const beforeAttempt = () => {
    options.beforeAttempt?.();
    if (sealingOf(method, path, options)) throw new Refusal(409, KEYS_CHANGED, "");
  };
  try {
    return await send({ ...options, beforeAttempt });
  } catch (error) {
    if (!(error instanceof Refusal) || error.code !== KEYS_CHANGED) throw error;
    const body = options.body as { channel_id?: Id; content?: string } | undefined;
    const channel = channelOf(path) ?? body?.channel_id ?? options.original?.channel_id;
    // The event that says so may still be on its way.
    const isNews = channel && body?.content !== undefined && !isEncrypted(channel);
    if (isNews) apply("CHANNEL_UPDATE", await request<Channel>("GET", `/channels/${channel}`));
    if (!sealingOf(method, path, options)) throw error;
    return transmit(method, path, options, send);
  }
}

useFilter(async (method, path, options, send) => {
  const willOpen = untrack(() => path.includes("/messages") && encryptedChannelOf(path) && keyState().identities.length);
  if (willOpen) preload();
  return openResponse(path, await transmit(method, path, options, send));
});

void globalThis.window?.early?.page?.reply.then((page) => {
  if ((page as Message[] | null)?.some((message) => message.ciphertext)) preload();
});

/** Start the worker ahead of the first click, if this device has an encrypted conversation to read. */
export async function prepareOpener(): Promise<void> {
  const { identities, contacts } = keyState();
  if (!identities.length || !Object.keys(contacts.conversations).length) return;
  await whenIdle();
  preload();
}

async function drain(channel: Id): Promise<void> {
  const queue = queues.get(channel) ?? [];
  const isWanted = () => queues.get(channel) === queue;
  for (const { found, deliver } of queue) {
    await retryOpening(() => open(found), isWanted);
    if (!isWanted()) return;
    try {
      deliver();
    } catch (error) {
      // One faulty event must not block its channel.
      reportError(error);
    }
  }
  queues.delete(channel);
}

/** Forget the events that wait, because the session has ended or a new one has replaced all state. */
export const dropHeldEvents = (): void => queues.clear();

/** Call `deliver` once an event's messages are open, and its channel's earlier events are delivered. Usually, that is at once. */
export function openEvent(name: string, data: unknown, deliver: () => void): void {
  if (name === "READY") dropHeldEvents();
  // Changes of a channel don't wait, because they decide whether and for whom to encrypt.
  if (!name.includes("MESSAGE") && name !== "TYPING_START") return deliver();
  const event = data as Message & { save_data?: { channel_id: Id } };
  const channel = event.channel_id ?? event.save_data?.channel_id;
  if (name === "MESSAGE_UPDATE") stripPart(event);
  const found = findMessages(event, name.startsWith("SCHEDULED_") && name !== "SCHEDULED_MESSAGE_DELETE");
  const queue = queues.get(channel);
  if (!queue && !found.length) return deliver();
  // The event's message can turn up in an encrypted conversation during the wait.
  const isInPlace = () => (conversationWith(event.id) ?? event.channel_id) === event.channel_id;
  const held = { found, deliver: () => isInPlace() && deliver() };
  if (queue) return void queue.push(held);
  queues.set(channel, [held]);
  void drain(channel);
}
