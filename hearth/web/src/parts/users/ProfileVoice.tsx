// The voice channel that a user is in, and their volume. The user menu has all other voice controls.
import { type JSX, Show } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { voiceCard as text } from "../../i18n/voiceCard.ts";
import { channels } from "../../store/guilds/channels.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { changeVolume, volumeOf } from "../../store/voice/voiceDevice.ts";
import styles from "./Profile.module.css";
import { MAX_VOLUME, voiceStateOf } from "./voiceItems.ts";

export function ProfileVoice(props: { id: Id; guildId?: Id }): JSX.Element {
  const volume = () => volumeOf(props.id);
  return (
    <Show when={channels[voiceStateOf(props.id, props.guildId)?.channel_id ?? ""]}>
      {(channel) => (
        <section class={styles.box}>
          <p class="cut">{text.where({ channel: <b>{channel().name || text.call}</b> })}</p>
          <Show when={props.id !== myId()}>
            <div class={styles.volume}>
              <input
                type="range"
                max={MAX_VOLUME}
                step="5"
                value={volume()}
                aria-label={text.slider({ name: nameIn(props.guildId, props.id) })}
                onInput={(event) => changeVolume(props.id, event.currentTarget.valueAsNumber)}
              />
              <span>{volume() ? text.percent({ number: volume() }) : text.muted}</span>
            </div>
          </Show>
        </section>
      )}
    </Show>
  );
}
