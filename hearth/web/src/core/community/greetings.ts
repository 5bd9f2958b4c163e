// Fills in a greeting for its preview, as hearth/core/community/greetings.py does for the message.
import type { Id } from "../api/types.ts";
import { escapeMarkdown } from "../messages/markup/escape.ts";

export const MAX_GREETING_LENGTH = 1500;

export const PLACEHOLDERS = { member: "{member}", community: "{community}", count: "{count}" };
export type Placeholder = keyof typeof PLACEHOLDERS;

const PLACEHOLDER =
  /\{(?:(mention|username|(?:member|user)(?:\.(?:mention|name|username))?)|(community|(?:server|guild)(?:\.name)?)|count|(?:server\.|guild\.)?member_?count|server\(members\))\}/gi;

export function renderGreeting(text: string, userId: Id, guildName: string, memberCount: number): string {
  return text.replace(PLACEHOLDER, (_, member?: string, community?: string) => {
    if (member) return `<@${userId}>`;
    return community ? escapeMarkdown(guildName) : String(memberCount);
  });
}
