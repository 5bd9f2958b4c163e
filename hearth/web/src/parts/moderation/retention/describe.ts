// Retention rules in words.
import { type Rule, strictest } from "../../../core/moderation/retention/rules.ts";
import { stampWithin } from "../../../core/time/time.ts";
import { retention as text } from "../../../i18n/retention.ts";
import { today } from "../../../store/time/clock.ts";
import type { Pending } from "../../../store/moderation/retention/rules.ts";
import { bytes } from "../../../core/time/duration.ts";

/** Say what the rules do to messages, files and pins, or return "" if they do nothing to them. */
export function describeRules(all: Rule[]): string {
  const rules = all.filter((rule) => rule.message_days || rule.file_days);
  if (!rules.length) return "";
  const { messages, files } = strictest(rules);
  const pins = strictest(rules.filter((rule) => !rule.keep_pins));
  const startsAt = rules.flatMap((rule) => (rule.starts_at ? [Date.parse(rule.starts_at)] : []));
  const sentences = [
    messages && text.messagesExpire({ count: messages }),
    files && text.filesExpire({ count: files }),
    pins.messages ? text.pinsExpire({ count: pins.messages }) : !pins.files && text.pinsStay,
    pins.files && text.pinnedFilesExpire({ count: pins.files }),
    startsAt.length && text.starts({ time: stampWithin(Math.min(...startsAt), today()) }),
  ];
  return sentences.filter(Boolean).join(" ");
}

/** Say what a community is about to lose, and when. */
export function describePending(pending: Pending): string {
  const counts = [
    (pending.messages || pending.partial) && text.messageCount({ count: pending.messages }),
    pending.files && text.fileCount({ count: pending.files, size: bytes(pending.file_bytes) }),
    pending.audit_log_entries && text.entryCount({ count: pending.audit_log_entries }),
  ];
  return (pending.partial ? text.pendingAtLeast : text.pending)({
    content: counts.filter(Boolean).join(", "),
    time: stampWithin(Date.parse(pending.at), today()),
  });
}
