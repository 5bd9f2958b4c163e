// The effects of a moderator's action in words.
import type { AuditChange, AuditEntry, Id } from "../../core/api/types.ts";
import type { Action, Effect } from "../../core/moderation/undo.ts";
import { retention } from "../../i18n/retention.ts";
import { undo as text } from "../../i18n/undo.ts";
import { type Line, linesOf } from "../../parts/moderation/auditWords.ts";
import { nameIn } from "../../store/guilds/guilds.ts";

const CATEGORY = 4;
const isThread = (type = 0) => type >= 10 && type <= 12;

/** Return the effects of an action, first the one that the others follow from. */
export function inOrder({ effects }: Action): Effect[] {
  const follows = (effect: Effect) => Number(!/_(created|deleted)$/.test(effect.kind));
  return [...effects].sort((a, b) => follows(a) - follows(b));
}

/** Return a sentence for an effect, without a full stop. */
export function sentenceOf(effect: Effect, guildId: Id): string {
  const { name, key, user_id, channel_type: type, count = 1 } = effect;
  const words = text.effects;
  const channel = name === undefined ? text.unseen : type === CATEGORY || isThread(type) ? name : `#${name}`;
  const role = name ?? text.goneRole;
  const people = user_id ? nameIn(guildId, user_id) : text.members({ count });
  switch (effect.kind) {
    case "emoji_deleted":
    case "sticker_deleted":
    case "sound_deleted":
    case "rule_deleted":
    case "event_deleted":
      return words[effect.kind]({ name: name ?? "" });
    case "channel_deleted":
      if (key === "closed") return words.roomClosed({ channel: name ?? channel });
      return (type === CATEGORY ? words.categoryDeleted : isThread(type) ? words.threadDeleted : words.channelDeleted)({ channel });
    case "channel_created":
      return words.channelCreated({ channel });
    case "channel_changed":
      return (key === "parent_id" || key === "position" ? words.channelMoved : words.channelChanged)({ channel });
    case "channel_retention":
      return words.channelRetention({ channel });
    case "guild_retention":
      return words.guildRetention;
    case "overwrite":
      return words.overwrite({ channel, target: user_id ? people : key ? `@${key.replace(/^@/, "")}` : text.goneRole });
    case "role_deleted":
      return words.roleDeleted({ role });
    case "role_created":
      return words.roleCreated({ role });
    case "role_changed":
      return words.roleChanged({ role });
    case "role_given":
      return words.roleGiven({ role, people });
    case "role_taken":
      return words.roleTaken({ role, people });
    case "member_changed":
      return (key !== "communication_disabled_until" ? words.memberChanged : effect.new_value ? words.timedOut : words.timeoutEnded)({ people });
    case "removed":
    case "banned":
    case "unbanned":
      return words[effect.kind]({ people });
    case "messages_moved":
      return words.messagesMoved({ count, channel });
    case "messages":
      if (!user_id) return words.messages({ count, channel });
      return name === undefined ? words.messagesBy({ count, people }) : words.messagesByIn({ count, people, channel });
    default:
      return words.guildChanged;
  }
}

/** Return the old and new values of an effect, as the audit log words them. */
export function valuesOf(effect: Effect, guildId: Id): Line[] {
  const { key = "", old_value, new_value } = effect;
  let changes: AuditChange[] = [{ key, old_value, new_value }];
  if (effect.kind === "overwrite") {
    const [was, is] = [old_value, new_value] as (Record<string, string> | undefined)[];
    changes = ["allow", "deny"].map((key) => ({ key, old_value: was?.[key], new_value: is?.[key] }));
  } else if (effect.kind.endsWith("_retention")) {
    changes = [{ key, old_value: old_value ?? retention.forever, new_value: new_value ?? retention.forever }];
  } else if (key === "position" || key === "icon" || key === "closed") return [];
  return linesOf({ action_type: 0, changes } as AuditEntry, guildId);
}
