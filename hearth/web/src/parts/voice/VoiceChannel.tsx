// A voice channel or stage with its chat: beside the call, below it in small windows, or in its place on phones.
import { createEffect, type JSX, Show, Suspense } from "solid-js";
import type { Channel } from "../../core/api/types.ts";
import { voiceRooms } from "../../i18n/voiceRooms.ts";
import { channelName } from "../../store/guilds/channels.ts";
import { chatting, panel, place } from "../../store/shell/place.ts";
import { myRoomOf } from "../../store/voice/voice.ts";
import { narrow, tight } from "../../ui/media.ts";
import { navigate } from "../../ui/router.ts";
import { Composer } from "../messages/composer/Composer.tsx";
import Room from "./room/Room.tsx";
import { Timeline } from "../messages/timeline/Timeline.tsx";
import styles from "./VoiceChannel.module.css";

export default function VoiceChannel(props: { channel: Channel }): JSX.Element {
  // A channel that creates rooms leads on to the user's room, and Back skips it.
  createEffect(() => {
    const room = place().channel === props.channel.id && myRoomOf(props.channel);
    if (room) navigate(`/channels/${room.guild_id}/${room.id}`, { replace: true });
  });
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
            <Show when={props.channel.temporary}>
              <p role="note" class={styles.notice}>
                {voiceRooms.chat}
              </p>
            </Show>
            <Suspense>
              <Composer channel={props.channel} name={channelName(props.channel)} />
            </Suspense>
          </div>
        </div>
      </Show>
    </div>
  );
}
