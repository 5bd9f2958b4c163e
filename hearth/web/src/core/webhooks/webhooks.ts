// Webhooks, their addresses, and the search among them.
import { P } from "../guilds/permissions.ts";
import type { Channel, Id, Role, User } from "../api/types.ts";
import { fold } from "../text/words.ts";

export interface Webhook {
  id: Id;
  guild_id: Id;
  channel_id: Id;
  name: string;
  avatar: string | null;
  application_id: Id | null;
  user?: User;
  /** Missing if an application owns the webhook. */
  token?: string;
  last_used_at: string | null;
  /** True while the creator is sanctioned. */
  paused?: boolean;
  /** 2 follows an announcement channel. Its source is missing while following is paused. */
  type: number;
  source_guild?: { name: string };
  source_channel?: { name: string };
  /** True if it posts the entries of a feed, and so has no token. */
  feed?: boolean;
}

export const isFollower = (webhook: Webhook): boolean => webhook.type === 2;

/** Return whether other services post through a webhook's URL. Otherwise the server itself does. */
export const hasAddress = (webhook: Webhook): boolean => !isFollower(webhook) && !webhook.feed;

/** The end of an address, which says in which form its sender posts. */
export type Sender = "" | "/slack" | "/github";

export function addressOf(webhook: Pick<Webhook, "id" | "token">, origin: string, sender: Sender = ""): string {
  return `${origin}/api/webhooks/${webhook.id}/${webhook.token}${sender}`;
}

/** Return whether a search finds a webhook: by one of its `names`, its ID, or any address that it ever had. */
export function isFound(webhook: Pick<Webhook, "id">, names: string[], query: string): boolean {
  const wanted = fold(query.trim());
  return wanted.includes(webhook.id) || names.some((name) => fold(name).includes(wanted));
}

/** Return whether webhooks can mention @everyone in a channel. The server has the same rule. */
export function mentionsEveryone(channel: Pick<Channel, "permission_overwrites">, everyone: Pick<Role, "id" | "permissions">): boolean {
  const rule = channel.permission_overwrites?.find((one) => one.id === everyone.id);
  const granted = (BigInt(everyone.permissions) & ~BigInt(rule?.deny ?? 0)) | BigInt(rule?.allow ?? 0);
  return (granted & P.MENTION_EVERYONE) !== 0n;
}
