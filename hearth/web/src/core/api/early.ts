// Requests that the page's first script starts while the other scripts load. They take it over.

/** A connection to the gateway, and a page of messages. */
export interface Early {
  /** The person that both are for. */
  token: string;
  opened?: Opened | undefined;
  page?: Page | undefined;
}

/** A socket with the frames that have arrived. The first one is HELLO, and was answered with IDENTIFY. */
export interface Opened {
  socket: WebSocket;
  frames: (string | ArrayBuffer)[];
  /** The parts that IDENTIFY has named. Another tab may have replaced the stored ones since. */
  parts?: GuildParts;
}

/** Fields of communities as JSON, by the server's hash of them. */
export type GuildParts = Record<string, string>;

interface Page {
  channelId: string;
  /** The messages, or null if the request failed. */
  reply: Promise<unknown>;
}

declare global {
  interface Window {
    early?: Early;
  }
}

/** Messages in one request. */
export const PAGE = 50;

/** Return the address of the gateway on the server of this page. */
export const gatewayUrl = (): string => `${location.origin.replace(/^http/, "ws")}/gateway`;

/** The version of the gateway and the form of its frames, behind its address. */
export let GATEWAY_FORM = "?v=10&encoding=json&compress=deflate-dictionary&spread=1";

/** Make this page's later connections uncompressed. */
export function disableCompression(): void {
  GATEWAY_FORM = "?v=10&encoding=json&spread=1";
}

const MAX_PAGE_WAIT_MS = 2000;

export const PARTS_KEY = "hearth.guildParts";
/** These limits keep IDENTIFY below its maximum size. */
const [MAX_HASHES, MAX_HASH_LENGTH] = [400, 32];

/** Return the parts that an earlier page has stored. */
export function storedParts(): GuildParts {
  try {
    return { ...JSON.parse(localStorage.getItem(PARTS_KEY)!) } as GuildParts;
  } catch {
    return {};
  }
}

/** Return the content of IDENTIFY. */
export function introduction(token: string, parts: GuildParts): Record<string, unknown> {
  const cached_parts = Object.keys(parts).filter((hash) => hash.length <= MAX_HASH_LENGTH).slice(0, MAX_HASHES);
  return { token, properties: { os: navigator.platform, browser: "hearth", device: "" }, capabilities: 0, compress: false, cached_parts, confirms: true, batches_presences: true };
}

/** Return the connection that was opened early for this person, once. A closed one is useless. */
export function takeSocket(token: string): Opened | null {
  const early = window.early;
  const opened = early?.opened;
  if (!early || !opened) return null;
  early.opened = undefined;
  if (early.token === token && opened.socket.readyState <= WebSocket.OPEN) return opened;
  opened.socket.close();
  return null;
}

/** Return the messages that were requested early, if the first channel that this person opens is theirs. */
export async function takePage<T>(token: string | null, channelId: string): Promise<T | null> {
  const early = window.early;
  const page = early?.page;
  if (!early || !page) return null;
  early.page = undefined;
  if (early.token !== token || page.channelId !== channelId) return null;
  // The request may sit on a dead connection of an earlier page, and the connection monitor can't see it.
  const late = new Promise<null>((done) => setTimeout(done, MAX_PAGE_WAIT_MS, null));
  return (await Promise.race([page.reply, late])) as T | null;
}
