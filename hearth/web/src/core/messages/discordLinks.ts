// Links under Discord's hosts that may name something on this server. Bot libraries hard-code these hosts.
import { linkedApplication } from "./links.ts";

export interface DiscordLink {
  kind: "application" | "invite" | "template" | "user";
  /** An ID or a code. */
  id: string;
  /** The equivalent page on this server. A user has none. */
  path?: string;
}

const SITE = String.raw`(?:(?:www|ptb|canary)\.)?discord(?:app)?\.com`;
const PATTERNS = [
  ["invite", String.raw`(?:(?:www\.)?discord\.gg(?:/invite)?|${SITE}/invite)/([\w-]{2,100})`],
  ["template", String.raw`(?:discord\.new|${SITE}/template)/([\w-]{2,100})`],
  ["user", String.raw`${SITE}/users/(\d{1,19})`],
] as const;

export function parseDiscordLink(url: string): DiscordLink | undefined {
  if (!/discord/i.test(url) || !URL.canParse(url)) return undefined;
  const application = linkedApplication(url);
  if (application) return { kind: "application", ...application };
  const { host, pathname, search } = new URL(url);
  for (const [kind, pattern] of PATTERNS) {
    const id = new RegExp(`^${pattern}/?$`).exec(host + pathname)?.[1];
    if (id) return { kind, id, path: kind === "user" ? undefined : `/${kind}/${id}${search}` };
  }
  return undefined;
}
