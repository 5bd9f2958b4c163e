// The voice connection on narrow screens: a line above the page with the way back to the room.
import { type JSX, Show } from "solid-js";
import { leave, setMuted } from "../../actions/voice/voice.ts";
import { voice as text } from "../../i18n/voice.ts";
import { channelName } from "../../store/guilds/channels.ts";
import { callStatus } from "../../store/voice/status.ts";
import { isMuted, myChannel, own } from "../../store/voice/voice.ts";
import { IconButton } from "../../ui/Button.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { narrow } from "../../ui/media.ts";
import { follow } from "../../ui/router.ts";
import { uncoverCall } from "./showCall.ts";
import { Bars } from "./Quality.tsx";
import { roomInSight, stayWords } from "./VoiceNotes.tsx";
import "./notices.ts";
import styles from "./VoiceStrip.module.css";

/** A `standalone` strip is the call bar of a phone's lists, and outside the main window at any width. */
export default function VoiceStrip(props: { standalone?: boolean }): JSX.Element {
  return (
    <Show when={props.standalone || narrow()}>
      {/* For screen readers: the panel that announces changes is absent on narrow screens. */}
      <p class="unseen" role="status" data-voice={props.standalone ? callStatus() : undefined}>
        {stayWords()}
      </p>
      <Show when={props.standalone || !roomInSight()}>
        <CallBar />
      </Show>
    </Show>
  );
}

export function CallBar(): JSX.Element {
  return (
    <section class={styles.strip} aria-label={text.strip}>
      <a href={`/channels/${own.guildId ?? "@me"}/${own.channelId}`} onClick={(event) => { follow(event); uncoverCall(); }} data-state={callStatus()}>
        <Show when={callStatus() === "connected"} fallback={<Icon name={own.phase === "failed" ? "warning" : "signal"} size={18} />}>
          <Bars />
        </Show>
        <span class="cut">
          <b>{stayWords()}</b> · {channelName(myChannel() ?? { id: "0", type: 2, name: text.deletedChannel })}
        </span>
      </a>
      <Show when={own.phase !== "failed"}>
        <IconButton icon={isMuted() ? "micOff" : "mic"} label={isMuted() ? text.unmute : text.mute} class={isMuted() ? styles.off : undefined} onClick={() => setMuted(!isMuted())} />
      </Show>
      <IconButton icon="hangUp" label={text.disconnect} class={styles.off} onClick={leave} />
    </section>
  );
}
