// The values that are offered for an option: its choices, people, roles, channels, or the suggestions of its bot.
import { type Accessor, createEffect, createSignal, on, onCleanup } from "solid-js";
import { locale } from "../../../actions/bots/commands.ts";
import { labelOf, type Option, OptionType } from "../../../core/bots/commands.ts";
import type { Value } from "../../../core/bots/commandValues.ts";
import { fit } from "../../../core/text/fit.ts";
import type { Invocation } from "../../../core/bots/interactions.ts";
import { type Channel, ChannelType, type Id } from "../../../core/api/types.ts";
import { commands as words } from "../../../i18n/commands.ts";
import { channelName, channels, channelsOf, isSuggestible, isVoice } from "../../../store/guilds/channels.ts";
import { members, nameIn, rolesOf } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { users } from "../../../store/users/users.ts";
import type { IconName } from "../../../ui/Icon.tsx";
import { autocomplete } from "../../../actions/bots/interactions.ts";

export interface Offer {
  label: string;
  /** Without a value, the offer is to keep the typed text. */
  value?: Value;
  note?: string;
  userId?: Id;
  icon?: IconName;
}

/** Pause after a key before the bot is asked for suggestions. */
const ASK_MS = 200;

export const namesPeople = (option: Option): boolean => option.type === OptionType.USER || option.type === OptionType.MENTIONABLE;

function all(option: Option, channel: Channel): Offer[] {
  const guildId = channel.guild_id;
  if (option.choices) return option.choices.map((one) => ({ label: labelOf(one), value: one.value }));
  if (option.type === OptionType.BOOLEAN) return [{ label: words.yes, value: true }, { label: words.no, value: false }];
  if (option.type === OptionType.CHANNEL) {
    return (guildId ? channelsOf(guildId).filter(isSuggestible) : [channel])
      .filter((one) => option.channel_types?.includes(one.type) ?? true)
      .map((one) => ({
        label: channelName(one),
        value: one.id,
        note: channels[one.parent_id ?? ""]?.name ?? undefined,
        icon: one.type === ChannelType.CATEGORY ? "folder" : isVoice(one) ? "volume" : "hash",
      }));
  }
  const ids = !namesPeople(option) ? [] : guildId ? Object.keys(members[guildId] ?? {}) : [...(channel.recipient_ids ?? []), myId()];
  const roles = guildId && option.type !== OptionType.USER ? rolesOf(guildId) : [];
  return [
    ...ids.map((id) => ({ label: nameIn(guildId, id), value: id, note: users[id]?.username, userId: id })),
    ...roles.map((role): Offer => ({ label: role.name, value: role.id, note: words.types[OptionType.ROLE], icon: "role" })),
  ];
}

/** Return the values of an option with a closed list that fit the typed text, best first. */
export function offersFor(option: Option, channel: Channel, text: string): Offer[] {
  const query = option.choices ? text : text.replace(/^[@#]/, "");
  const rank = (one: Offer) => Math.max(fit(one.label, query), one.userId ? fit(one.note ?? "", query) : 0);
  return all(option, channel)
    .map((offer) => ({ offer, rank: rank(offer) }))
    .filter((one) => one.rank > 0)
    .sort((a, b) => b.rank - a.rank)
    .map((one) => one.offer);
}

/** Return the value that a text names beyond doubt, for a person who types a whole name and picks nothing. */
export function exactly(option: Option, channel: Channel, text: string): Value | undefined {
  const wanted = text.trim().toLowerCase();
  const names = (one: Offer) => [one.label, `@${one.label}`, `#${one.label}`, one.userId ? one.note : String(one.value)];
  const [only, other] = all(option, channel).filter((one) => names(one).some((name) => name?.toLowerCase() === wanted));
  return other ? undefined : only?.value;
}

/** Return the suggestions of a bot for what `asked` returns. Answers to earlier questions are dropped. */
export function suggestions(asked: Accessor<Invocation | undefined>): Accessor<Offer[] | "loading" | "failed"> {
  const [found, setFound] = createSignal<Offer[] | "loading" | "failed">("loading");
  createEffect(
    on(asked, (invocation, before) => {
      setFound("loading");
      if (!invocation) return;
      const stop = new AbortController();
      const ask = async () => {
        const choices = await autocomplete(invocation, stop.signal);
        setFound(choices.map((one) => ({ label: one.name_localizations?.[locale] || one.name, value: one.value })));
      };
      const timer = setTimeout(() => ask().catch(() => stop.signal.aborted || setFound("failed")), before ? ASK_MS : 0);
      onCleanup(() => {
        clearTimeout(timer);
        stop.abort();
      });
    }),
  );
  return found;
}
