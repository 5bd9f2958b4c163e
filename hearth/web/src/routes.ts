// Views by address. Each view is loaded when it is first shown.
import { lazy } from "./ui/loading/lazy.ts";
import type { Kind as Form } from "./views/users/auth/Entry.tsx";

/** A page for people who are not logged in: a form of Entry, a page of MailPage, the way back from a provider, a login code or a recovery key. */
export type Kind = Form | "forgot" | "verify" | "sso" | "code" | "recover";

export const Entry = lazy(() => import("./views/users/auth/Entry.tsx"));
export const MailPage = lazy(() => import("./views/users/auth/MailPage.tsx"));
export const Sso = lazy(() => import("./views/users/auth/Sso.tsx"));
export const CodeLogin = lazy(() => import("./views/users/auth/CodeLogin.tsx"));
export const Recover = lazy(() => import("./views/users/auth/Recover.tsx"));
export const Invite = lazy(() => import("./views/guilds/Invite.tsx"));
export const Guest = lazy(() => import("./views/voice/guests/Guest.tsx"));
export const Move = lazy(() => import("./views/imports/Move.tsx"));
export const Authorize = lazy(() => import("./views/oauth/Authorize.tsx"));
export const VoiceCheck = lazy(() => import("./views/voice/VoiceCheck.tsx"));
export const TalkButton = lazy(() => import("./views/voice/remotes/TalkButton.tsx"));
export const Setup = lazy(() => import("./views/console/setup/Setup.tsx"));
export const Trust = lazy(() => import("./views/console/setup/Trust.tsx"));
export const Welcome = lazy(() => import("./views/guilds/Welcome.tsx"));
export const UseTemplate = lazy(() => import("./views/community/discovery/UseTemplate.tsx"));
export const Console = lazy(() => import("./views/console/Console.tsx"));
export { Settings } from "./views/settings/lazySettings.ts";

/** Return whether everyone can open a page, logged in or not. */
export function isOpen(path: string): boolean {
  return /^\/(voice-check|remote|setup|trust|move\/[\w-]+)\/?$/.test(path);
}

/**
 * Return the entry page of an address, or null. Claim and reset codes log a person in, so they stand behind
 * the "#", which browsers never send. A path would reach the logs of servers.
 */
export function entryOf(path: string, hash: string): { kind: Kind; code: string } | null {
  const link = /^(claim|invite|reset|verify)=([\w-]+)$/.exec(hash);
  if (link) return { kind: link[1] as Kind, code: link[2] as string };
  const other = /^\/login\/(code|recover)$/.exec(path);
  if (other) return { kind: other[1] as Kind, code: hash };
  const back = /^\/login\/sso\/(\w+)$/.exec(path);
  if (back) return { kind: "sso", code: back[1] as string };
  const page = /^\/(?:(login|register|forgot)|invite\/([\w-]+))\/?$/.exec(path);
  return page && { kind: (page[1] ?? "invite") as Kind, code: page[2] ?? "" };
}
