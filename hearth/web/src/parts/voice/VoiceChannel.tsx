// A voice channel or stage with its chat: beside the call, below it in small windows, or in its place on phones.
import { type JSX, Show, Suspense } from "solid-js";
import type { Channel } from "../../core/api/types.ts";
import { channelName } from "../../store/guilds/channels.ts";
import { chatting, panel } from "../../store/shell/place.ts";
import { narrow, tight } from "../../ui/media.ts";
import { Composer } from "../messages/composer/Composer.tsx";
import Room from "./room/Room.tsx";
import { Timeline } from "../messages/timeline/Timeline.tsx";
import styles from "./VoiceChannel.module.css";

export default function VoiceChannel(props: { channel: Channel }): JSX.Element {
  return (
    <div class={styles.layout} data-stacked={tight() || panel() !== "none" || undefined}>
      <Show when={!(chatting() && narrow())}>
        <Room channel={props.channel} />
      </Show>
      <Show when={chatting()}>
        <div class={styles.chat}>
          <div class={styles.timeline} data-region>
            <Suspense>
              <Timeline channel={props.channel} name={channelName(props.channel)} />
            </Suspense>
          </div>
          <div data-region>
            <Suspense>
              <Composer channel={props.channel} name={channelName(props.channel)} />
            </Suspense>
          </div>
        </div>
      </Show>
    </div>
  );
}
