// The body of a push, and the address that its notification opens. The page and its service worker use both.

/**
 * A push in the declarative form, which Safari shows without running the worker.
 *
 * Pages send the same body to the worker, so that a notification looks the same from either side.
 */
export interface Pushed {
  web_push: 8030;
  notification: {
    title: string;
    body?: string;
    /** The page that a click opens. */
    navigate: string;
    /** Replaces the notification with the same tag. Messages of a channel have "c" and its ID. */
    tag?: string;
    icon?: string;
    silent?: boolean;
    timestamp?: number;
    data?: {
      /** `read`: everything under this tag was read elsewhere, so the notification goes away. */
      kind?: string;
      /** Other tags that were read elsewhere, and when. */
      dismiss?: Record<string, number>;
      encrypted?: boolean;
      /** The words in `body` that stand for an encrypted message's text. Absent if notifications hide the text. */
      placeholder?: string;
    };
  };
  /** Unread mentions and DMs, for the badge of the installed app. */
  app_badge?: number;
}

/** The tag of the notification for a channel's messages. */
export const tagOf = (channelId: string): string => `c${channelId}`;

/** Return the path of an address on this server. The server may know itself by another host name. */
export function pathOf(address: unknown, here: string): string {
  if (typeof address !== "string" || !URL.canParse(address, here)) return "/";
  const { protocol, pathname, search } = new URL(address, here);
  // A path with two slashes at its start would be the address of another host.
  return /^https?:$/.test(protocol) ? pathname.replace(/^\/+/, "/") + search : "/";
}

/** Return the channel and the message of a path, if it has both. */
export function messageOf(path: string): { channel: string; message: string } | null {
  const [, channel, message] = /^\/channels\/(?:@me|\d+)\/(\d+)\/(\d+)$/.exec(path) ?? [];
  return channel && message ? { channel, message } : null;
}
