// This server's addresses: the one that this page uses, and the one for other people.
import { isLocalLink } from "../../core/messages/links.ts";
import { serverConfig } from "./serverConfig.ts";

/**
 * Return the origin of every link that leaves this page. The page's own may work only in one network.
 * A public URL on loopback gives way to an address that other devices can reach. The server's QR codes must agree.
 */
export function publicOrigin(): string {
  const configured = serverConfig().public_url;
  if (!configured || (isLocalLink(configured) && !isLocalLink(location.origin))) return location.origin;
  return configured;
}

/** Return the origins under which links lead to this server. */
export const ownOrigins = (): string[] => [location.origin, new URL(publicOrigin()).origin];

/** Return a link to this server under the page's own origin, where the user is logged in. Other links are unchanged. */
export function withPageOrigin(link: string): string {
  if (!URL.canParse(link)) return link;
  const { origin, pathname, search, hash } = new URL(link);
  return ownOrigins().includes(origin) ? location.origin + pathname + search + hash : link;
}
