// Switches between a phone's front and back camera.
import { createEffect, createSignal, type JSX, Show } from "solid-js";
import { devices } from "../../actions/voice/devices.ts";
import { flipCamera } from "../../actions/voice/voiceVideo.ts";
import { call as text } from "../../i18n/call.ts";
import { own } from "../../store/voice/voice.ts";
import { IconButton } from "../../ui/Button.tsx";
import { touch } from "../../ui/media.ts";
import { attempt } from "../../ui/toast.tsx";

export function FlipCameraButton(props: { class?: string }): JSX.Element {
  const [cameraCount, setCameraCount] = createSignal(0);
  // Browsers list all cameras only once one is allowed.
  createEffect(() => {
    if (own.camera && touch()) void attempt(async () => setCameraCount((await devices()).cameras.length));
  });
  return (
    <Show when={own.camera && cameraCount() > 1}>
      <IconButton icon="flip" label={text.flipCamera} tip="above" class={props.class} onClick={() => void attempt(flipCamera)} />
    </Show>
  );
}
