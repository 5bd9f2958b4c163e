// Reads the arguments of /ban, /kick, /timeout and /purge.
import type { Id, Member } from "../api/types.ts";
import type { ModeratorCommand } from "../messages/editor/shorthand.ts";
import { readDuration, resemblesUnit } from "../time/typedDuration.ts";

export interface CommandArguments {
  userId?: Id;
  /** The first word, if it may be a member's name. */
  name?: string;
  /** The length of a timeout. */
  seconds?: number;
  /** Whether the text has something like a length of time, which wasn't fully understood. */
  hasUnclearDuration?: boolean;
  /** The number of messages to purge. */
  count?: number;
  reason: string;
}

const USER = /^(?:<@!?(\d{1,20})>|(\d{15,20}))(?:\s+|$|(?<=>))/;
const COUNT = /^(\d{1,14})(?:\s+|$)/;
/** A number alone, which doesn't go on as in "1 1/2 hours" or "2 or 3 days". */
const MINUTES = /^(\d{1,7})(?!\s+(?:\d+\/\d|½|(?:or|to|-)\s*\d))(?:\s+|$)/i;
/** A number, but no ordinal as in "2nd offense". */
const NUMERIC = /^(?:for\s+)?[-+.]?\d(?!\d*(?:st|nd|rd|th)\b)/i;
const WORD = /^@?(\S+)\s*/;

/** Return whether a text starts with a number and something close to a unit, as in "2 huors". */
const hasMisspelledUnit = (text: string): boolean => resemblesUnit(/^\d+\s+(\p{L}+)/u.exec(text)?.[1] ?? "");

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
    if (command !== "timeout" || result.seconds !== undefined) return;
    const duration = readDuration(rest.replace(/^for\s+/i, ""));
    if (duration) {
      result.seconds = duration.seconds;
      rest = duration.rest;
    } else if (MINUTES.test(rest) && !hasMisspelledUnit(rest)) result.seconds = Number(take(MINUTES)?.[1]) * 60;
  }

  // Choosing the command in the list types an "@", which may still be there.
  take(/^@(?:\s+|$|(?=<@|\d{15,20}(?!\S)))/);
  takeAmount();
  const user = take(USER);
  if (user) result.userId = user[1] ?? user[2];
  else if (!isReply || rest.startsWith("@") || result.count !== undefined) result.name = take(WORD)?.[1];
  takeAmount();
  // After a duration, a number may start the reason, as in "1h 3 strikes".
  const isUnclear = result.seconds === undefined ? NUMERIC.test(rest) : /^\d+$/.test(rest) || hasMisspelledUnit(rest);
  if (command === "timeout" && isUnclear) result.hasUnclearDuration = true;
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
