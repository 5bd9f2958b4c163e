// Why a member has a permission in a channel or not: one sentence for each rule that matters, the result last.
import { permissions } from "../../i18n/permissions.ts";
import { MESSAGES, P, type Permission, type Place, resolve, type Rule, type Step, type Who, type World } from "./permissions.ts";

const text = permissions.why;

const ORDER: Rule[] = [
  "OWNER", "ROLE", "ADMINISTRATOR", "ORPHAN", "EVERYONE_OVERWRITE", "ROLE_OVERWRITE", "MEMBER_OVERWRITE",
  "PRIVATE_THREAD", "HIDDEN", "THREAD", "MUTE", "DISCONNECTED", "TIMEOUT", "HELD",
];

export interface Reason {
  text: string;
  /** Whether this rule gave the permission, took it, or is the result of all rules. */
  effect: "gives" | "takes" | "verdict";
}

/** Return the rules that decide about one permission. `name` is the member's name, `called` the permission's. */
export function why(
  world: World, member: Who, place: Place | null, permission: Permission, name: string, called: string, wallMs: number,
): { has: boolean; reasons: Reason[] } {
  const trace: Step[] = [];
  const bit = P[permission];
  const given = (resolve(world, member, place, wallMs, trace) & bit) !== 0n;
  // The messages of voice and stage channels need CONNECT. A timeout takes it away, but not the access to messages.
  const isVoice = place?.type === 2 || place?.type === 13;
  const closed = isVoice && (bit & MESSAGES) !== 0n && !(resolve(world, member, place, Infinity) & P.CONNECT);
  const has = given && !closed;
  trace.sort((a, b) => ORDER.indexOf(a.rule) - ORDER.indexOf(b.rule));
  const role = (id: string) => (id === world.id ? "@everyone" : `@${world.roles[id]?.name ?? text.deletedRole}`);
  const here = (gives: boolean, who: string) => (gives ? text.allowsHere({ who }) : text.deniesHere({ who }));
  const sentence = (step: Step, gives: boolean): string => {
    switch (step.rule) {
      case "OWNER":
        return text.owner({ name });
      case "ROLE":
        return text.role({ role: role(step.id) });
      case "ADMINISTRATOR":
        return text.administrator({ name });
      case "ORPHAN":
        return text.orphan;
      case "EVERYONE_OVERWRITE":
      case "ROLE_OVERWRITE":
        return here(gives, role(step.id));
      case "MEMBER_OVERWRITE":
        return here(gives, name);
      case "PRIVATE_THREAD":
        return text.privateThread;
      case "HIDDEN":
        return text.hidden({ name });
      case "THREAD":
        return gives ? text.threadYes({ name }) : text.threadNo({ name });
      case "MUTE":
        return text.mute;
      case "DISCONNECTED":
        return text.disconnected;
      case "HELD":
        return text.held({ name });
      case "TIMEOUT":
        return text.timeout({ name });
    }
  };
  const reasons: Reason[] = [];
  for (const step of trace) {
    const gives = (step.allow & bit) !== 0n;
    if (gives || (step.deny & bit) !== 0n) reasons.push({ effect: gives ? "gives" : "takes", text: sentence(step, gives) });
  }
  if (!reasons.some((reason) => reason.effect === "gives")) reasons.unshift({ effect: "takes", text: text.none({ name }) });
  if (given && closed) reasons.push({ effect: "takes", text: text.disconnected });
  const result = has ? text.yes : text.no;
  reasons.push({ effect: "verdict", text: result({ name, permission: called }) });
  return { has, reasons };
}
