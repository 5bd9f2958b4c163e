// The voice connection on narrow screens: one line with what the user sends, and the way back to the room.
import { type JSX, Show } from "solid-js";
import { leave } from "../../actions/voice/voice.ts";
import { voice as text } from "../../i18n/voice.ts";
import { channelName } from "../../store/guilds/channels.ts";
import { place } from "../../store/shell/place.ts";
import { hearingRestriction, speakingRestriction } from "../../store/voice/restriction.ts";
import { callStatus } from "../../store/voice/status.ts";
import { myChannel, own } from "../../store/voice/voice.ts";
import { IconButton } from "../../ui/Button.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { narrow } from "../../ui/media.ts";
import { follow } from "../../ui/router.ts";
import { uncoverCall } from "./showCall.ts";
import { LiveControls } from "./LiveControls.tsx";
import { Bars } from "./Quality.tsx";
import { roomInSight, stayWords } from "./VoiceNotes.tsx";
import styles from "./VoiceStrip.module.css";

/** The strip under a channel's header. A page without a channel has tabs, and the strip above them. */
export default function VoiceStrip(): JSX.Element {
  return (
    <Show when={narrow() && place().channel && !roomInSight()}>
      <CallBar />
    </Show>
  );
}

export function CallBar(): JSX.Element {
  const reason = () => {
    if (!own.failure) return hearingRestriction() || speakingRestriction();
    return own.failure.text === text.disconnected.title ? own.failure.way : own.failure.text;
  };
  return (
    <section class={styles.strip} aria-label={text.strip} data-call-controls>
      <a href={`/channels/${own.guildId ?? "@me"}/${own.channelId}`} onClick={(event) => { follow(event); uncoverCall(); }} data-state={callStatus()}>
        <Show when={callStatus() === "connected"} fallback={<Icon name={own.phase === "failed" ? "warning" : "signal"} size={18} />}>
          <Bars />
        </Show>
        <span class="cut">
          <b>{stayWords()}</b> · {channelName(myChannel() ?? { id: "0", type: 2, name: text.deletedChannel })}
          <Show when={reason()}>
            <span class={`cut ${styles.reason}`}>{reason()}</span>
          </Show>
        </span>
      </a>
      <Show when={own.phase !== "failed"}>
        <LiveControls />
      </Show>
      <IconButton icon="hangUp" label={text.disconnect} class={styles.off} onClick={leave} />
    </section>
  );
}
