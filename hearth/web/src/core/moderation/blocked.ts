// The sentence for a text that automod has blocked. It is loaded at the first such refusal.
import { blocked as words } from "../../i18n/blocked.ts";

/** The reason why automod blocked a text. */
export interface Blocked {
  trigger_type: number;
  custom_message: string | null;
  matched_content: string | null;
}

/** Return the reason for a blocked text, followed by the moderators' own explanation. */
export function blockedWords({ trigger_type: trigger, custom_message, matched_content }: Blocked): string {
  const why = matched_content ? words.word({ word: matched_content.slice(0, 60) }) : trigger === 3 || trigger === 5 ? words[trigger] : words.any;
  return `${why} ${custom_message ?? ""}`.trim();
}
