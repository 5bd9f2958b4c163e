// Finds out whether a link under one of Discord's hosts names something on this server.
import { createStore } from "solid-js/store";
import { request } from "../../../api/client.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import type { User } from "../../../core/api/types.ts";
import { type DiscordLink, parseDiscordLink } from "../../../core/messages/discordLinks.ts";
import { session } from "../../../store/users/session.ts";
import { learn, users } from "../../../store/users/users.ts";

const [found, setFound] = createStore<Record<string, boolean>>({});
const requested = new Set<string>();
/** One request runs at a time, because a message can hold many links. */
let queue = Promise.resolve();

const keyOf = (link: DiscordLink) => `${link.kind} ${link.id}`;

async function lookUp(link: DiscordLink): Promise<void> {
  const quiet = { limited: () => {} };
  try {
    if (link.kind === "invite") await request("GET", `/invites/${link.id}`, quiet);
    else if (link.kind === "template") await request("GET", `/guilds/templates/${link.id}`, quiet);
    else learn(await request<User>("GET", `/users/${link.id}`, quiet));
    setFound(keyOf(link), true);
  } catch (error) {
    if (error instanceof Refusal && error.passing) requested.delete(keyOf(link));
  }
}

/** Return a link's target if it exists on this server, and update the caller once that is known. */
export function localTarget(url: string): DiscordLink | undefined {
  const link = parseDiscordLink(url);
  if (!link) return undefined;
  const user = link.kind === "user" || link.kind === "application" ? users[link.id] : undefined;
  if (user) return link.kind === "user" || user.bot ? link : undefined;
  if (found[keyOf(link)]) return link;
  if (session.connection === "ready" && !requested.has(keyOf(link))) {
    requested.add(keyOf(link));
    queue = queue.then(() => lookUp(link));
  }
  return undefined;
}
