// Pins or unpins a message, and warns if only its pin kept it from expiring.
import { pin } from "../../../actions/messages/messages.ts";
import type { Message } from "../../../core/api/types.ts";
import { afterRetention, DAY_MS } from "../../../core/moderation/retention/rules.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { messages as text } from "../../../i18n/messages.ts";
import { channelRules } from "../../../store/moderation/retention/rules.ts";
import { say } from "../../../ui/toast.tsx";

export async function setPinned(message: Message, on: boolean): Promise<void> {
  await pin(message, on);
  if (on) return;
  const rules = channelRules[message.channel_id]?.filter((rule) => rule.keep_pins) ?? [];
  const unpinned = { ...message, pinned: false };
  const left = afterRetention(unpinned, rules, serverNow() + DAY_MS);
  if (left !== unpinned) say(left ? text.unpinnedFilesExpire : text.unpinnedExpires, true);
}
