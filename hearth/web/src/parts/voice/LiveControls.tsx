// The buttons that show what the user sends in a call, and stop it.
import { type JSX, Show } from "solid-js";
import { setMuted } from "../../actions/voice/voice.ts";
import { setCameraOn, setScreenOn } from "../../actions/voice/voiceVideo.ts";
import { room } from "../../i18n/room.ts";
import { voice as text } from "../../i18n/voice.ts";
import { isMuted, own } from "../../store/voice/voice.ts";
import { IconButton } from "../../ui/Button.tsx";
import { keepFocus } from "../../ui/focus.ts";
import { attempt } from "../../ui/toast.tsx";
import styles from "./LiveControls.module.css";

export function LiveControls(): JSX.Element {
  return (
    <div ref={keepFocus} class={styles.controls}>
      <Show when={own.screen}>
        <IconButton
          icon="screen"
          label={room.screen.off}
          data-state="live"
          onClick={() => void attempt(() => setScreenOn(false))}
        />
      </Show>
      <Show when={own.camera}>
        <IconButton
          icon="camera"
          label={room.camera.off}
          data-state="live"
          onClick={() => void attempt(() => setCameraOn(false))}
        />
      </Show>
      <IconButton
        icon={isMuted() ? "micOff" : "mic"}
        label={isMuted() ? text.unmute : text.mute}
        data-state={isMuted() ? "off" : undefined}
        onClick={() => setMuted(!isMuted())}
      />
    </div>
  );
}
