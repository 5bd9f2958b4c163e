// A preview of the person's camera, which nobody else sees.
import { createEffect, createSignal, type JSX, on, Show } from "solid-js";
import { lookThroughCamera } from "../../actions/voice/devices.ts";
import { changeBlur } from "../../actions/voice/voiceVideo.ts";
import { offersBlur } from "../../core/voice/blur.ts";
import { call } from "../../i18n/call.ts";
import { voiceSettings as text } from "../../i18n/voiceSettings.ts";
import { blur, camera } from "../../store/voice/voiceDevice.ts";
import { Button } from "../../ui/Button.tsx";
import { Switch } from "../../ui/Field.tsx";
import { attempt } from "../../ui/toast.tsx";
import { createDeviceTest } from "./deviceTest.ts";
import styles from "./Preview.module.css";

export function Preview(props: { onSeen: () => void }): JSX.Element {
  const [media, setMedia] = createSignal<MediaStream | null>(null);
  const test = createDeviceTest();
  const stop = () => {
    test.stop();
    setMedia(null);
  };
  const look = () =>
    attempt(async () => {
      stop();
      let stream!: MediaStream;
      const isRunning = await test.start(async () => {
        stream = await lookThroughCamera();
        return () => stream.getTracks().forEach((track) => track.stop());
      });
      if (!isRunning) return;
      setMedia(stream);
      props.onSeen();
    });
  createEffect(on(camera, () => media() && void look(), { defer: true }));
  let video!: HTMLVideoElement;
  return (
    <div class={styles.preview}>
      <Show when={media()} fallback={<Button icon="eye" onClick={() => void look()}>{text.preview.start}</Button>}>
        {(stream) => (
          <>
            <video
              ref={(element) => {
                video = element;
                createEffect(() => {
                  video.srcObject = stream();
                });
              }}
              autoplay
              playsinline
              muted
              aria-label={text.preview.label}
            />
            <Button icon="close" onClick={stop}>
              {text.preview.stop}
            </Button>
          </>
        )}
      </Show>
      <Show when={media() ? offersBlur(media()) : blur()}>
        <Switch label={call.blur} checked={blur()} onChange={(on) => void attempt(() => changeBlur(on, media()))} />
      </Show>
    </div>
  );
}
