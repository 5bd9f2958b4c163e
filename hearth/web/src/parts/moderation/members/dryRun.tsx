// Before a change of permissions is saved: who would gain and lose sight of which channels.
import { For, type JSX, Show } from "solid-js";
import { dryRun, syncChannel } from "../../../actions/moderation/desk.ts";
import type { Change, DryRun, Effect } from "../../../core/moderation/desk.ts";
import { type Channel, ChannelType, type Id } from "../../../core/api/types.ts";
import { sight } from "../../../i18n/sight.ts";
import { channelName, channels, isVoice, mayIn } from "../../../store/guilds/channels.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { confirm } from "../../shell/dialogs.ts";
import styles from "./desk.module.css";
import { listed, namesOf } from "./words.ts";

const text = sight.dryRun;

/** Return "#general", or the plain name of a category or voice channel. */
export const placeName = (channel: Channel): string => `${channel.type === ChannelType.CATEGORY || isVoice(channel) ? "" : "#"}${channelName(channel)}`;

/** Return the effects of a change for a question, or undefined if everybody would see what they see now. */
export async function effectsOf(guildId: Id, change: Change): Promise<(() => JSX.Element) | undefined> {
  const found = await dryRun(guildId, change);
  // A change of one channel has no effects elsewhere, except in the channels of a category.
  const whole = mayIn(guildId, "ADMINISTRATOR") || ("channel_id" in change && channels[change.channel_id]?.type !== ChannelType.CATEGORY);
  return found.gains.length || found.losses.length ? () => <Effects guildId={guildId} found={found} whole={whole} /> : undefined;
}

/** Run `apply`. If it changes who sees a channel, show the effects and ask first. */
export function afterDryRun(guildId: Id, change: Change, apply: () => Promise<unknown>): void {
  void attempt(async () => {
    const details = await effectsOf(guildId, change);
    if (details) confirm({ title: text.title, text: text.intro, action: text.action, harmless: true, details, run: apply });
    else await apply();
  });
}

/** Offer a channel the permissions of the category that it was moved to, if they change who sees it. */
export async function offerSync(channel: Channel, category: Channel): Promise<void> {
  const guildId = channel.guild_id as Id;
  const details = await effectsOf(guildId, { change: "sync", channel_id: channel.id, parent_id: category.id });
  if (!details) return;
  const title = text.syncTitle({ channel: placeName(channel), category: placeName(category) });
  confirm({ title, text: text.syncIntro, action: text.sync, cancel: text.keep, harmless: true, details, run: () => syncChannel(guildId, channel.id) });
}

function Effects(props: { guildId: Id; found: DryRun; whole: boolean }): JSX.Element {
  const line = (kind: "gains" | "losses") => (effect: Effect) => (
    <li data-effect={kind}>
      <Icon name={kind === "gains" ? "eye" : "lock"} size={18} />
      <div class="grow">
        <p>{text[kind]({ count: effect.count, channels: <b>{listed(effect.channel_ids.flatMap((id) => (channels[id] ? placeName(channels[id]) : [])))}</b> })}</p>
        <p class="soft small">{namesOf(props.guildId, effect.members.map((one) => one.user.id), effect.count)}</p>
        <Show when={kind === "losses" && effect.includes_you}>
          <p class="bad small">{text.youLose}</p>
        </Show>
      </div>
    </li>
  );
  return (
    <>
      <ul class={styles.effects} tabindex="0" aria-label={text.title}>
        <For each={props.found.gains}>{line("gains")}</For>
        <For each={props.found.losses}>{line("losses")}</For>
      </ul>
      <Show when={!props.whole}>
        <p class="soft small">{text.hidden}</p>
      </Show>
    </>
  );
}
