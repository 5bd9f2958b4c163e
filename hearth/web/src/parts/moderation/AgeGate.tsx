// Shows its content only after the user has confirmed their age for an age-restricted channel.
import { type JSX, Show } from "solid-js";
import { isThread } from "../../core/threads/threads.ts";
import type { Channel } from "../../core/api/types.ts";
import { ageGate as text } from "../../i18n/ageGate.ts";
import { channels, isVoice, isWritten } from "../../store/guilds/channels.ts";
import { isAgeGated } from "../../store/moderation/ageGate.ts";
import { Button } from "../../ui/Button.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { navigate } from "../../ui/router.ts";
import styles from "./AgeGate.module.css";
import { confirmAge } from "../../store/moderation/ageConfirmation.ts";

/** The last channel that was shown without a gate. */
let lastOpenChannel: Channel | undefined;

/** Return to the previous channel, or else to any unrestricted one. The browser's history may lead out of the app. */
function goBack(guildId: string): void {
  const textChannels = Object.values(channels).filter(
    (channel) => channel.guild_id === guildId && isWritten(channel) && !isVoice(channel) && !isThread(channel),
  );
  const target = [lastOpenChannel, ...textChannels].find((channel) => channel && !isAgeGated(channel.id));
  navigate(target ? `/channels/${target.guild_id ?? "@me"}/${target.id}` : "/channels/@me");
}

export function AgeGate(props: { channel: Channel; children: JSX.Element }): JSX.Element {
  if (!isAgeGated(props.channel.id)) lastOpenChannel = props.channel;
  return (
    <Show when={isAgeGated(props.channel.id) && props.channel.guild_id} fallback={props.children} keyed>
      {(guildId) => (
        <div class={styles.gate} data-fills data-region>
          <Icon name="warning" size={56} />
          <h2>{text.title}</h2>
          <p class="soft">{text.question}</p>
          <div class={styles.buttons}>
            <Button onClick={() => goBack(guildId)}>{text.back}</Button>
            <Button kind="primary" onClick={() => confirmAge(guildId)}>
              {text.confirm}
            </Button>
          </div>
        </div>
      )}
    </Show>
  );
}
