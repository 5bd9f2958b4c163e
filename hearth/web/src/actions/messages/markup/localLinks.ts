// Finds out whether a link under one of Discord's hosts, or a former one, names something on this server.
import { type Accessor, createMemo } from "solid-js";
import { createStore } from "solid-js/store";
import { request } from "../../../api/client.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import type { User } from "../../../core/api/types.ts";
import { type DiscordLink, parseDiscordLink } from "../../../core/messages/discordLinks.ts";
import { type LinkedPlace, linkedPlace } from "../../../core/messages/links.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { ownOrigins } from "../../../store/shell/origins.ts";
import { session } from "../../../store/users/session.ts";
import { learn, users } from "../../../store/users/users.ts";
import { isUnmet, meetThread } from "../../threads/meeting.ts";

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
export function localTarget(url: string, { mayLookUp = true } = {}): DiscordLink | undefined {
  const link = parseDiscordLink(url);
  if (!link) return undefined;
  const user = link.kind === "user" || link.kind === "application" ? users[link.id] : undefined;
  if (user) return link.kind === "user" || user.bot ? link : undefined;
  if (found[keyOf(link)]) return link;
  if (mayLookUp && session.connection === "ready" && !requested.has(keyOf(link))) {
    requested.add(keyOf(link));
    queue = queue.then(() => lookUp(link));
  }
  return undefined;
}

/** Follow the path of a link to an event or a place on this server. It is undefined for all other links. */
export function createPathHere(url: Accessor<string>, mayLookUp: Accessor<boolean>): Accessor<string | undefined> {
  const place = createMemo(() => linkedPlace(url()));
  const isOwn = () => ownOrigins().includes(new URL(url()).origin);
  // Closed threads and posts aren't loaded, so only the server can tell them from those that never came here.
  meetThread(() => (mayLookUp() && guilds[place()?.guild ?? ""] && !isOwn() ? place()?.channel : null));
  return () => {
    const event = /^https?:\/\/[^/]+(\/events\/(\d+)\/\d+)/.exec(url());
    if (event) return guilds[event[2] ?? ""] && event[1];
    const to = place();
    if (!to || !(isOwn() || mayExist(to))) return undefined;
    return `/${["channels", to.guild, to.channel, to.message].filter(Boolean).join("/")}`;
  };
}

/** Return whether a place exists here. A channel of a known guild counts until the server denies it. */
function mayExist({ guild, channel }: LinkedPlace): boolean {
  const loaded = channels[channel ?? ""];
  if (loaded) return (loaded.guild_id ?? "@me") === guild;
  return guilds[guild] !== undefined && (!channel || isUnmet(channel));
}
