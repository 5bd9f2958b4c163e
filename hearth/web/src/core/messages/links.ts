// Links that lead to a place in Hearth, in Hearth's own form and in Discord's, and the links of a message.
import { type Node, parse } from "./markup/markdown.ts";
import type { Id } from "../api/types.ts";

export interface LinkedPlace {
  guild: Id | "@me";
  channel: Id | null;
  message: Id | null;
}

const DISCORD = /^(?:(?:www|ptb|canary)\.)?discord(?:app)?\.com$/;
/** A URL copied while a thread is open beside its channel links to the thread. */
const SPLIT_VIEW = /^(\/channels\/\d+)(?:\/\d+){1,2}\/threads(?=\/\d)/;
const PLACE = /^\/channels\/(@me|\d{1,20})(?:\/(\d{1,20}))?(?:\/(\d{1,20}))?\/?$/;

/** Return the place that an address names, or null; `origin` is the address of this server. */
export function linkedPlace(url: string, origin: string): LinkedPlace | null {
  if (!URL.canParse(url)) return null;
  const { hostname, pathname, origin: from } = new URL(url);
  // Bot libraries write Discord's address into the links to messages.
  const found = from === origin || DISCORD.test(hostname) ? PLACE.exec(pathname.replace(SPLIT_VIEW, "$1")) : null;
  return found && { guild: found[1] as Id, channel: found[2] ?? null, message: found[3] ?? null };
}

/** Return the client ID in a link that adds a bot at Discord, and the same request at this server. Libraries write such links. */
export function linkedApplication(url: string): { id: Id; path: string } | null {
  if (!url.includes("/oauth2/authorize") || !URL.canParse(url)) return null;
  const { hostname, search, searchParams } = new URL(url);
  const id = searchParams.get("client_id") ?? "";
  return DISCORD.test(hostname) && /^\d{1,19}$/.test(id) ? { id, path: `/oauth2/authorize${search}` } : null;
}

export type LinkedInvite = { invite: string };

/** Maximum cards below a message. */
const MOST_CARDS = 5;
const HERE = /\/(?:channels\/|invite\/|trust#|(?:www\.)?discord\.gg\/)/;

/** Return the invites and places of this server that a message links to, without links in <angle brackets>. */
export function linkedHere(text: string, origin: string, localPath?: (url: string) => string | undefined): (LinkedInvite | LinkedPlace)[] {
  // Most messages have no such link.
  if (!HERE.test(text)) return [];
  const found = new Map<string, LinkedInvite | LinkedPlace>();
  for (const { url, hidden } of links(parse(text))) {
    const { origin: from, hostname, pathname, hash } = new URL(localPath?.(url) ?? url, origin);
    // In a home network, invites lead through the help page, which has plain HTTP and another port.
    const helps = pathname === "/trust" && hostname === new URL(origin).hostname;
    const code = helps ? /^#invite=([\w-]+)$/.exec(hash) : from === origin && /^\/invite\/([\w-]+)\/?$/.exec(pathname);
    const to = code ? { invite: code[1] as string } : linkedPlace(url, origin);
    if (to && !hidden && !text.includes(`<${url}`)) found.set(JSON.stringify(to), to);
  }
  return [...found.values()].slice(0, MOST_CARDS);
}

/** Return the links of a text that stand in a spoiler. */
export function spoilerLinks(text: string): string[] {
  return links(parse(text)).flatMap(({ url, hidden }) => (hidden ? [url] : []));
}

function links(nodes: Node[], hidden = false): { url: string; hidden: boolean }[] {
  return nodes.flatMap((node) => {
    if (node.type === "link") return [{ url: node.url, hidden }];
    if (node.type === "list") return node.items.flatMap((item) => links(item, hidden));
    return "children" in node ? links(node.children, hidden || node.type === "spoiler") : [];
  });
}

/** Return the address that a text consists of; undefined for all other texts. */
export function addressIn(text: string): string | undefined {
  const trimmed = text.trim();
  return /^https?:\/\/[^\s<>]+$/i.test(trimmed) && URL.canParse(trimmed) ? trimmed : undefined;
}

/** Longest part of an address that is shown, in characters. It fits in one line on a phone. */
const SHOWN = 38;

/** Cut an address in three: its scheme, the part to show, and the rest. Return undefined if it fits whole. */
export function shorten(url: string): [scheme: string, shown: string, rest: string] | undefined {
  const [, scheme, host, path] = /^(https?:\/\/)([^/?#]*)(.*)$/i.exec(url) ?? [];
  // Readers always see the whole host. "name@host" looks like another host if it is cut.
  if (url.length <= SHOWN || !scheme || !host || host.includes("@")) return undefined;
  const all = host + path;
  // Half an ID says nothing.
  const shown = all.length > SHOWN ? all.slice(0, Math.max(SHOWN - 1, host.length + 1)).replace(/\/\d+$/, "/") : all;
  return [scheme, shown, all.slice(shown.length)];
}
