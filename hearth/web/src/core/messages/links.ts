// Links that lead to a place in Hearth, in Hearth's own form and in Discord's, and the links of a message.
import { type Node, parse } from "./markup/markdown.ts";
import type { LinkNode } from "./markup/linkSafety.ts";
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

/**
 * Return the place that an address names, or null. The host doesn't matter, because a community keeps its IDs
 * when it moves, and bot libraries write Discord's host. The caller checks that the place exists here.
 */
export function linkedPlace(url: string): LinkedPlace | null {
  if (!URL.canParse(url)) return null;
  const found = PLACE.exec(new URL(url).pathname.replace(SPLIT_VIEW, "$1"));
  return found && { guild: found[1] as Id, channel: found[2] ?? null, message: found[3] ?? null };
}

const BRIDGE_LABEL = /^(?:Poll|File|Forwarded message|Full message) on Discord: $/;

/** Return whether a line of subtext is the bridge's "File on Discord: <URL>" or the like. Its link leads to what didn't cross. */
export function leadsToDiscord([label, link, ...rest]: Node[]): boolean {
  return label?.type === "text" && BRIDGE_LABEL.test(label.text) && link?.type === "link" && !rest.length;
}

/** Return the client ID in a link that adds a bot at Discord, and the same request at this server. Libraries write such links. */
export function linkedApplication(url: string): { id: Id; path: string } | null {
  if (!url.includes("/oauth2/authorize") || !URL.canParse(url)) return null;
  const { hostname, search, searchParams } = new URL(url);
  const id = searchParams.get("client_id") ?? "";
  return DISCORD.test(hostname) && /^\d{1,19}$/.test(id) ? { id, path: `/oauth2/authorize${search}` } : null;
}

/** Return whether only this computer can open a link. */
export const isLocalLink = (link: string): boolean => /^((.+\.)?localhost|127\.[\d.]+|\[::1\])$/.test(new URL(link).hostname);

export type LinkedInvite = { invite: string };

/** Maximum cards below a message. */
const MOST_CARDS = 5;
const HERE = /\/(?:channels\/|invite\/|trust#|(?:www\.)?discord\.gg\/)/;

/** Return the places and this server's invites that a message links to, without links in <angle brackets>. */
export function linkedHere(
  text: string,
  origins: string[],
  localPath?: (url: string) => string | undefined,
): (LinkedInvite | LinkedPlace)[] {
  // Most messages have no such link.
  if (!HERE.test(text)) return [];
  const found = new Map<string, LinkedInvite | LinkedPlace>();
  for (const { url, hidden } of links(parse(text))) {
    const { origin: from, hostname, pathname, hash } = new URL(localPath?.(url) ?? url, origins[0]);
    // In a home network, invites lead through the help page, which has plain HTTP and another port.
    const helps = pathname === "/trust" && origins.some((origin) => new URL(origin).hostname === hostname);
    const code = helps ? /^#invite=([\w-]+)$/.exec(hash) : origins.includes(from) && /^\/invite\/([\w-]+)\/?$/.exec(pathname);
    const to = code ? { invite: code[1] as string } : linkedPlace(url);
    if (to && !hidden && !text.includes(`<${url}`)) found.set(JSON.stringify(to), to);
  }
  return [...found.values()].slice(0, MOST_CARDS);
}

/** Return the links of a text that stand in a spoiler. */
export function spoilerLinks(text: string): string[] {
  return links(parse(text)).flatMap(({ url, hidden }) => (hidden ? [url] : []));
}

interface FoundLink {
  url: string;
  /** It stands in a spoiler. */
  hidden: boolean;
  node: LinkNode;
}

export const linksIn = (text: string): FoundLink[] => links(parse(text));

function links(nodes: Node[], hidden = false): FoundLink[] {
  return nodes.flatMap((node) => {
    if (node.type === "link") return [{ url: node.url, hidden, node }];
    // Anybody can write this line with any host, and a card would vouch for that host.
    if (node.type === "subtext" && !hidden && leadsToDiscord(node.children)) return [];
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
