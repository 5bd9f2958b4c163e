// Conversation URLs: /channels/GUILD/CHANNEL[/MESSAGE][/threads/THREAD].
import type { Id } from "../../api/types.ts";

const ROUTE = /^\/channels\/([^/]+)(?:\/([^/]+)(?:\/([^/]+))?(?:\/threads\/(\d+))?)?\/?$/;

export interface Place {
  /** "@me" for DMs and friends. */
  guild: Id | null;
  channel: Id | null;
  /** The message to jump to in `channel`. */
  message: Id | null;
  /** The thread that is open beside `channel`. */
  thread?: Id;
}

/** Return what a path shows. Without room for two conversations, the thread replaces its channel. */
export function parsePlace(path: string, isWide: () => boolean): Place {
  const [, guild = null, channel = null, message = null, thread] = ROUTE.exec(path.replace("%40", "@")) ?? [];
  return thread && !isWide() ? { guild, channel: thread, message: null } : { guild, channel, message, thread };
}
