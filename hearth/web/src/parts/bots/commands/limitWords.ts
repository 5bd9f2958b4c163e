// Says in sentences what the limits of a command amount to.
import { outcome, type Side } from "../../../core/bots/commandLimits.ts";
import { type Limit, TargetType } from "../../../core/bots/commands.ts";
import type { Id } from "../../../core/api/types.ts";
import { commands } from "../../../i18n/commands.ts";
import { language } from "../../../i18n/index.ts";

const text = commands.limits.result;
const listed = (names: string[]) => new Intl.ListFormat(language).format(names);

/** `needs` are the permissions that the bot demands for the command. */
export function summary(name: string, needs: string | null, people: Side, channels: Side, nameOf: (id: Id) => string): string {
  const named = (limits: Limit[]) => limits.map((one) => nameOf(one.id));
  const [members, places] = [outcome(people), outcome(channels)];
  // Only an entry of the command itself lifts the bot's demand.
  const free = members.allowed.filter((one) => needs === null || people.own.includes(one));
  const bound = needs === "0" ? [] : members.open ? [text.members] : named(members.allowed.filter((one) => !free.includes(one)));
  const some = [...named(free), ...bound.map((name) => text.withPermissions({ name }))];
  if (!some.length || (!places.open && !places.allowed.length)) return text.only({ list: text.admins, name });
  const denied = members.denied.filter((one) => members.open || one.type === TargetType.USER);
  const isRole = (one: Limit) => one.type === TargetType.ROLE;
  const forAll = members.open && needs === null;
  return [
    !forAll ? text.only({ list: listed([...some, text.admins]), name }) : denied.length ? text.except({ list: listed(named(denied)), name }) : text.all({ name }),
    !forAll && denied.length && text.denied({ list: listed(named(denied)) }),
    denied.some(isRole) && members.allowed.length && text.allowedWins,
    places.open ? places.denied.length && text.notIn({ list: listed(named(places.denied)) }) : text.onlyIn({ list: listed(named(places.allowed)) }),
  ].filter(Boolean).join(" ");
}
