// The status below an occupied voice channel's name.
import { createEffect, type JSX, Show } from "solid-js";
import { requestChannelStatuses } from "../../actions/voice/channelStatus.ts";
import type { Channel } from "../../core/api/types.ts";
import { channelStatus as text } from "../../i18n/channelStatus.ts";
import { may } from "../../store/guilds/channels.ts";
import { isAgeGated } from "../../store/moderation/ageGate.ts";
import { session } from "../../store/users/session.ts";
import { channelStatuses } from "../../store/voice/channelStatus.ts";
import { own } from "../../store/voice/voice.ts";
import { Icon } from "../../ui/Icon.tsx";
import { plainText } from "../messages/markup/plainText.ts";
import { openDialog } from "../shell/dialogs.ts";
import styles from "./ChannelStatus.module.css";

export default function ChannelStatus(props: { channel: Channel }): JSX.Element {
  createEffect(() => {
    const { id, guild_id: guildId } = props.channel;
    if (guildId && channelStatuses[id] === undefined && session.connection === "ready") requestChannelStatuses(guildId);
  });
  const status = () => plainText(channelStatuses[props.channel.id] ?? "", props.channel.guild_id);
  const canEdit = () =>
    may(props.channel, "SET_VOICE_CHANNEL_STATUS") &&
    (own.channelId === props.channel.id || (status() !== "" && may(props.channel, "MANAGE_CHANNELS")));
  const label = () => (
    <bdi class="cut" title={status()}>
      {status() || text.set}
    </bdi>
  );
  return (
    <Show when={!isAgeGated(props.channel.id) && (status() || canEdit())}>
      <Show when={canEdit()} fallback={<p class={styles.status}>{label()}</p>}>
        <button
          type="button"
          class={styles.status}
          aria-haspopup="dialog"
          onClick={() => openDialog({ kind: "channelStatus", channelId: props.channel.id })}
        >
          {label()}
          <Icon name="pencil" size={12} />
        </button>
      </Show>
    </Show>
  );
}
