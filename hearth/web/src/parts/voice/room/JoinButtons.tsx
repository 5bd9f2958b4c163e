// The buttons that join a call. A touch screen has no mute button in sight, so it offers both ways to join.
import { type JSX, Show } from "solid-js";
import { join, joinUnmuted, setMuted } from "../../../actions/voice/voice.ts";
import type { Channel } from "../../../core/api/types.ts";
import { room } from "../../../i18n/room.ts";
import { shell } from "../../../i18n/shell.ts";
import { isPrivate } from "../../../store/guilds/channels.ts";
import { microphoneSign } from "../../../store/voice/signs.ts";
import { isStage } from "../../../store/voice/voice.ts";
import { deafened, muted } from "../../../store/voice/voiceDevice.ts";
import { Button } from "../../../ui/Button.tsx";
import { touch } from "../../../ui/media.ts";
import styles from "./Room.module.css";

const text = room.door;

export function JoinButtons(props: { channel: Channel }): JSX.Element {
  const hasChoice = () => touch() && !isStage(props.channel);
  const startsMuted = () => hasChoice() && (muted() || deafened() || microphoneSign().isChosen);

  function label(): string {
    if (startsMuted()) return text.joinUnmuted;
    if (isPrivate(props.channel)) return shell.header.joinCall;
    return isStage(props.channel) ? text.listen : text.join;
  }

  function joinMuted(): void {
    if (!muted() && !deafened()) setMuted(true);
    join(props.channel);
  }

  return (
    <div class={styles.join}>
      <Show when={hasChoice()}>
        <Button kind={startsMuted() ? "primary" : "plain"} icon="micOff" onClick={joinMuted}>
          {text.joinMuted}
        </Button>
      </Show>
      <Button
        kind={startsMuted() ? "plain" : "primary"}
        icon={isPrivate(props.channel) ? "phone" : "volume"}
        onClick={() => (startsMuted() ? void joinUnmuted(props.channel) : join(props.channel))}
      >
        {label()}
      </Button>
    </div>
  );
}
