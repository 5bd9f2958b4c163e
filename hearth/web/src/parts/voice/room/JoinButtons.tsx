// The buttons that join a call. A touch screen has no mute button in sight, so it offers both ways to join.
import { type JSX, Show } from "solid-js";
import { call, leave, setMuted } from "../../../actions/voice/voice.ts";
import type { Channel } from "../../../core/api/types.ts";
import { room } from "../../../i18n/room.ts";
import { shell } from "../../../i18n/shell.ts";
import { isPrivate } from "../../../store/guilds/channels.ts";
import { isStage } from "../../../store/voice/voice.ts";
import { deafened, muted } from "../../../store/voice/voiceDevice.ts";
import { Button } from "../../../ui/Button.tsx";
import { touch } from "../../../ui/media.ts";
import { attempt } from "../../../ui/toast.tsx";
import styles from "./Room.module.css";

const text = room.door;

export function JoinButtons(props: { channel: Channel }): JSX.Element {
  const hasChoice = () => touch() && !isStage(props.channel);
  const startsMuted = () => hasChoice() && (muted() || deafened());

  function label(): string {
    if (startsMuted()) return text.joinUnmuted;
    if (isPrivate(props.channel)) return shell.header.joinCall;
    return isStage(props.channel) ? text.listen : text.join;
  }

  function join(mute: boolean): void {
    if (mute !== startsMuted()) {
      // The call that the user comes from must not hear the open microphone.
      if (!mute) leave();
      setMuted(mute);
    }
    void attempt(() => call(props.channel, false));
    // A join keeps the mute of another device, which this choice overrules.
    if (hasChoice() && !mute && muted()) setMuted(false);
  }

  return (
    <div class={styles.join}>
      <Show when={hasChoice()}>
        <Button kind={startsMuted() ? "primary" : "plain"} icon="micOff" onClick={() => join(true)}>
          {text.joinMuted}
        </Button>
      </Show>
      <Button
        kind={startsMuted() ? "plain" : "primary"}
        icon={isPrivate(props.channel) ? "phone" : "volume"}
        onClick={() => join(false)}
      >
        {label()}
      </Button>
    </div>
  );
}
