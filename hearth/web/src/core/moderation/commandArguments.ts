// Reads the arguments of /ban, /kick, /timeout and /purge.
import type { Id, Member } from "../api/types.ts";
import type { ModeratorCommand } from "../messages/editor/shorthand.ts";

export interface CommandArguments {
  userId?: Id;
  /** The first word, if it may be a member's name. */
  name?: string;
  /** The length of a timeout. */
  seconds?: number;
  /** The number of messages to purge. */
  count?: number;
  reason: string;
}

const USER = /^(?:<@!?(\d{1,20})>|(\d{15,20}))(?:\s+|$|(?<=>))/;
const COUNT = /^(\d{1,14})(?:\s+|$)/;
const DURATION = /^(\d{1,7}) ?(s|secs?|seconds?|m|mins?|minutes?|h|hrs?|hours?|d|days?|w|weeks?)(?:\s+|$|(?=\d))/i;
const MINUTES = /^(\d{1,7})(?:\s+|$)/;
const WORD = /^@?(\S+)\s*/;
const UNIT_SECONDS: Record<string, number> = { s: 1, m: 60, h: 3600, d: 86_400, w: 604_800 };

/** In a reply, the member is already chosen, so a plain first word starts the reason. A purge by number has none. */
export function parseArguments(command: ModeratorCommand, text: string, isReply: boolean): CommandArguments {
  const result: CommandArguments = { reason: "" };
  let rest = text.trim();

  function take(pattern: RegExp): RegExpExecArray | null {
    const match = pattern.exec(rest);
    rest = rest.slice(match?.[0].length);
    return match;
  }

  // The amount can come before or after the member.
  function takeAmount(): void {
    if (command === "purge" && result.count === undefined && COUNT.test(rest)) result.count = Number(take(COUNT)?.[1]);
    while (command === "timeout" && DURATION.test(rest)) {
      const [, amount, unit = ""] = take(DURATION) ?? [];
      result.seconds = (result.seconds ?? 0) + Number(amount) * (UNIT_SECONDS[unit.charAt(0).toLowerCase()] ?? 0);
    }
    if (command === "timeout" && result.seconds === undefined && MINUTES.test(rest))
      result.seconds = Number(take(MINUTES)?.[1]) * 60;
  }

  // Choosing the command in the list types an "@", which may still be there.
  take(/^@(?:\s+|$|(?=<@|\d{15,20}(?!\S)))/);
  takeAmount();
  const user = take(USER);
  if (user) result.userId = user[1] ?? user[2];
  else if (!isReply || rest.startsWith("@") || result.count !== undefined) result.name = take(WORD)?.[1];
  takeAmount();
  result.reason = rest;
  return result;
}

/**
 * Return the one member whom `name` can mean. A username doesn't win over a nickname, because anybody can pose under
 * another's username. "John" before the reason "Smith" can also mean John Smith.
 */
export function matchMember(members: Member[], name: string, reason: string): Member | undefined {
  const namesOf = ({ nick, user }: Member) => [user.username, (nick ?? user.global_name ?? user.username).toLowerCase()];
  const typed = `${name} ${reason} `.toLowerCase();
  const [only, other] = members.filter((member) => namesOf(member).some((each) => typed.startsWith(`${each} `)));
  return only && !other && namesOf(only).includes(name.toLowerCase()) ? only : undefined;
}
