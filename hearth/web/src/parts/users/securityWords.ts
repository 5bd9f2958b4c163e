// Describes security events and items of access. A newer server may send types that this client doesn't know.
import type { ReviewItem, SecurityEventObject } from "../../core/api/schema.ts";
import { secureAccount } from "../../i18n/secureAccount.ts";
import { securityEvents } from "../../i18n/securityEvents.ts";

const lookUp = (words: Record<string, string>, key?: string | null): string | undefined => words[key ?? ""];

export function eventTitle({ type, detail }: Pick<SecurityEventObject, "type" | "detail">): string {
  const event = lookUp(securityEvents.types, type) ?? securityEvents.unknown;
  if (type === "login") return lookUp(securityEvents.logins, detail) ?? event;
  if (type === "operator_action") return lookUp(securityEvents.operatorActions, detail) ?? event;
  if (type === "access_ended" && detail) return securityEvents.named({ event, name: detail.split(" ").map(kindName).join(", ") });
  return detail ? securityEvents.named({ event, name: detail }) : event;
}

const ITEM_KINDS: Record<ReviewItem["type"], string> = secureAccount.types;

const kindName = (type: string): string => lookUp(ITEM_KINDS, type) ?? secureAccount.unknown;

export const itemKind = (item: ReviewItem): string => kindName(item.type);

export const itemName = (item: ReviewItem): string => item.name || itemKind(item);

/** Return what to know before removing an item, if its name doesn't say so. */
export const itemNote = (item: ReviewItem): string | undefined => lookUp(secureAccount.notes, item.type);
