// Applications as the people see them who authorize them or add their bots.
import type { Id, User } from "../api/types.ts";

export interface PublicApplication {
  id: Id;
  name: string;
  icon: string | null;
  description: string;
  bot?: User;
}

/** A community that a person can add an application to, with the person's permissions there. */
export interface GuildChoice {
  id: Id;
  name: string;
  permissions: string;
  everyone_permissions: string;
  has_bot: boolean;
  channels: { id: Id; name: string }[];
}

/** The request in a link to the page that asks for authorization. */
export interface Asked {
  application: PublicApplication;
  owner: User;
  user: User;
  scopes: string[];
  permissions: string;
  redirect_uri: string | null;
  authorized: boolean;
  guilds: GuildChoice[];
}

export interface Answer {
  authorize: boolean;
  guild_id?: Id;
  permissions?: string;
  webhook_channel_id?: Id;
}

export interface Authorization {
  id: Id;
  application: PublicApplication;
  scopes: string[];
  created_at: string;
}

/** An application in a community. `user` has added it; without one, the operator did. */
export interface GuildBot {
  integration: { id: Id; application: PublicApplication; user?: User };
  role_id: Id | null;
  permissions: string;
  withheld: string;
  stranded: boolean;
  /** Whether its owner was kicked or banned. */
  paused: boolean;
  /** Whether it still has what is `withheld`, because it was added before bots were limited. */
  cap_deferred?: boolean;
}

/** Return where a redirect address leads, for people: its host, or the scheme of an app. */
export function destinationOf(address: string): string {
  if (!URL.canParse(address)) return address;
  const { host, protocol } = new URL(address);
  return /^https?:$/.test(protocol) ? host : protocol;
}

/** Return whether a page can open an address without running it as code. */
export function isSafeToOpen(address: string): boolean {
  return URL.canParse(address) && !/^(javascript|data|blob|vbscript|file):$/.test(new URL(address).protocol);
}
