// Replaces file URLs that have expired, lack a signature, or name a local file under one of Discord's hosts.
import { createStore } from "solid-js/store";
import { request } from "../../../api/client.ts";
import type { RefreshedUrls } from "../../../core/api/schema.ts";
import { sentMs } from "../../../core/api/snowflake.ts";
import type { Message } from "../../../core/api/types.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { isFuture } from "../../../store/time/clock.ts";
import { myId, session } from "../../../store/users/session.ts";

const DISCORD_CDN = /^https?:\/\/(?:cdn|media)\.discordapp\.(?:com|net)\//;
const ATTACHMENT = /^https?:\/\/[^/]+(?:\/cdn|\/media)?(\/attachments\/\d+\/\d+\/)/;
const SIGNED_URLS = /https?:\/\/[^\s/"]+\/cdn\/attachments\/\d+\/\d+\/[^\s/?"]+\?ex=\w+&is=\w+&hm=[\da-f]+/g;
const URL_FIELDS = new Set(["url", "proxy_url", "icon_url", "proxy_icon_url"]);
const MAX_BATCH_SIZE = 50;
const MAX_URL_LENGTH = 2048;
const RETRY_MS = 600_000;

const [replacements, setReplacements] = createStore<Record<string, string>>({});
const requestedAt = new Map<string, number>();
const batch: string[] = [];

const expiryMs = (url: string) => parseInt(/[?&]ex=([\da-f]+)/.exec(url)?.[1] ?? "0", 16) * 1000;
const keyOf = (url: string) => `${myId()} ${ATTACHMENT.exec(url)?.[1] ?? url}`;
const isStale = (url: string) => DISCORD_CDN.test(url) || (ATTACHMENT.test(url) && !isFuture(expiryMs(url)));

function shouldRequest(key: string): boolean {
  if (session.connection !== "ready" || serverNow() - (requestedAt.get(key) ?? 0) < RETRY_MS) return false;
  requestedAt.set(key, serverNow());
  return true;
}

async function refreshBatch(): Promise<void> {
  const urls = batch.splice(0, MAX_BATCH_SIZE);
  try {
    const options = { body: { attachment_urls: urls }, limited: () => {} };
    const reply = await request<RefreshedUrls>("POST", "/attachments/refresh-urls", options);
    for (const { original, refreshed } of reply.refreshed_urls) {
      if (refreshed) setReplacements(keyOf(original), refreshed);
    }
  } catch {
    for (const url of urls) requestedAt.delete(keyOf(url));
  }
}

/** Return the best known form of a URL, and update the caller when the server has a better one for this reader. */
export function currentUrl(url: string): string {
  if (url.length > MAX_URL_LENGTH || !isStale(url)) return url;
  const current = replacements[keyOf(url)] ?? url;
  if (isStale(current) && shouldRequest(keyOf(url))) {
    if (batch.length % MAX_BATCH_SIZE === 0) queueMicrotask(() => void refreshBatch());
    batch.push(url);
  }
  return current;
}

/** Return an image, video, author or footer with its current URLs. */
export function withCurrentUrls<T extends object | undefined>(media: T): T {
  const urls = Object.entries(media ?? {}).flatMap(([field, value]: [string, unknown]) =>
    URL_FIELDS.has(field) && typeof value === "string" ? [[field, currentUrl(value)] as const] : [],
  );
  return media && { ...media, ...Object.fromEntries(urls) };
}

function sharedUrls(message: Message): string[] {
  const { author, content, embeds, components } = { ...message, ...message.message_snapshots?.[0]?.message };
  if (!author.bot && !embeds.length && !components?.length) return [];
  // A preview's own URL repeats the text, whose links only bots share.
  const parts = embeds.map((embed) => (embed.type === "rich" ? embed : [embed.thumbnail, embed.video]));
  return JSON.stringify([author.bot && content, parts, components]).match(SIGNED_URLS) ?? [];
}

async function reloadSharedUrls({ channel_id, id }: Message): Promise<void> {
  const message = await request<Message>("GET", `/channels/${channel_id}/messages/${id}`, { limited: () => {} });
  for (const url of sharedUrls(message)) {
    // The result also replaces links in other messages, so it must never lead to another host.
    const { pathname, search } = new URL(url);
    if (!isStale(url)) setReplacements(keyOf(url), location.origin + pathname + search);
  }
}

/** Reload a message's links when they expire. A reader may have access to a relayed file only through its message. */
export function watchSharedUrls(message: Message): void {
  const urls = sharedUrls(message).filter((url) => expiryMs(url) > sentMs(message));
  const hasExpired = urls.some((url) => isStale(url) && isStale(replacements[keyOf(url)] ?? url));
  if (hasExpired && shouldRequest(message.id)) reloadSharedUrls(message).catch(() => requestedAt.delete(message.id));
}
