// The buttons that show what the user sends in a call, and stop it. Headphones appear while the user can't hear.
import { type JSX, Show } from "solid-js";
import { setCameraOn, setScreenOn } from "../../actions/voice/voiceVideo.ts";
import { room } from "../../i18n/room.ts";
import { own } from "../../store/voice/voice.ts";
import { IconButton } from "../../ui/Button.tsx";
import { keepFocus } from "../../ui/focus.ts";
import { attempt } from "../../ui/toast.tsx";
import { AudioButton } from "./AudioButton.tsx";
import { headphonesControl, microphoneControl } from "./audioControls.ts";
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
      <AudioButton control={microphoneControl()} />
      <Show when={headphonesControl().icon === "earsOff"}>
        <AudioButton control={headphonesControl()} />
      </Show>
    </div>
  );
}
