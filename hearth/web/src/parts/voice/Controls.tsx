// The bar below a call: connection quality, microphone, camera, screen, headphones, leaving and full screen.
import { type JSX, Show } from "solid-js";
import { leave } from "../../actions/voice/voice.ts";
import { setCameraOn, setScreenOn } from "../../actions/voice/voiceVideo.ts";
import type { Channel } from "../../core/api/types.ts";
import { call } from "../../i18n/call.ts";
import { room } from "../../i18n/room.ts";
import { voice } from "../../i18n/voice.ts";
import { isPrivate, may } from "../../store/guilds/channels.ts";
import { isStage, own } from "../../store/voice/voice.ts";
import { IconButton } from "../../ui/Button.tsx";
import type { IconName } from "../../ui/Icon.tsx";
import { narrow, touch } from "../../ui/media.ts";
import { attempt } from "../../ui/toast.tsx";
import { headphonesControl, microphoneControl } from "./audioControls.ts";
import { FlipCameraButton } from "./FlipCameraButton.tsx";
import { offersScreen } from "./offersScreen.ts";
import { Quality } from "./Quality.tsx";
import { StageControls } from "./room/Stage.tsx";
import { LastPlayed } from "./soundboard/PanelPart.tsx";
import styles from "./Controls.module.css";
import { type CallMenuKind, createCallMenu } from "./menuTrigger.tsx";

interface SplitButtonProps {
  menu: CallMenuKind;
  icon: IconName;
  label: string;
  state?: "live" | "off";
  opensMenu?: boolean;
  /** Whether each click of a double click counts. */
  repeats?: boolean;
  onClick: (button: Element) => void;
}

function SplitButton(props: SplitButtonProps): JSX.Element {
  const menu = createCallMenu(props.menu);
  return (
    <div class={styles.split} data-state={props.state}>
      <IconButton
        {...menu.handlers}
        icon={props.icon}
        label={props.label}
        tip="above"
        data-repeats={props.repeats ? "toggle" : undefined}
        aria-haspopup={props.opensMenu ? "menu" : undefined}
        onClick={(event) => props.onClick(event.currentTarget)}
      />
      <Show when={!narrow()}>
        <IconButton
          icon="chevron"
          class={styles.arrow}
          label={call.menu[props.menu]}
          tip="above"
          aria-haspopup="menu"
          aria-expanded={menu.isOpen()}
          onClick={(event) => menu.open(event.currentTarget)}
        />
      </Show>
      <menu.Host />
    </div>
  );
}

function SpeakerControls(props: { channel: Channel }): JSX.Element {
  const mayStream = () => isPrivate(props.channel) || may(props.channel, "STREAM");
  const shareMenu = createCallMenu("share");
  return (
    <>
      <SplitButton menu="inputs" repeats {...microphoneControl()} />
      <Show when={mayStream()}>
        <SplitButton
          menu="cameras"
          icon={own.camera ? "camera" : "cameraOff"}
          label={own.camera ? room.camera.off : room.camera.on}
          state={own.camera ? "live" : undefined}
          onClick={() => void attempt(() => setCameraOn(!own.camera))}
        />
        <FlipCameraButton class={styles.flip} />
      </Show>
      <Show when={mayStream() && offersScreen()}>
        <SplitButton
          menu="stream"
          icon="screen"
          label={own.screen ? room.screen.off : room.screen.on}
          state={own.screen ? "live" : undefined}
          opensMenu={!own.screen}
          onClick={(button) => (own.screen ? void attempt(() => setScreenOn(false)) : shareMenu.open(button))}
        />
        <shareMenu.Host />
      </Show>
    </>
  );
}

export function Controls(props: { channel: Channel; fullScreen: boolean; onFullScreen: () => void }): JSX.Element {
  const menu = createCallMenu("all");
  return (
    <div class={styles.bar} data-soundboard>
      <div class={styles.buttons} role="group" aria-label={voice.region} data-controls data-call-controls>
        <Show when={isStage(props.channel)} fallback={<SpeakerControls channel={props.channel} />}>
          <StageControls channel={props.channel} speaks={<SpeakerControls channel={props.channel} />} />
        </Show>
        <SplitButton menu="outputs" repeats {...headphonesControl()} />
        <IconButton icon="hangUp" label={voice.disconnect} tip="above" class={styles.leave} onClick={leave} />
      </div>
      <Show when={own.phase === "connected"}>
        <Quality words class={styles.quality} />
      </Show>
      <Show when={narrow() || touch()}>
        <IconButton
          icon="gear"
          label={call.menu.all}
          tip="above"
          class={styles.options}
          aria-haspopup="menu"
          aria-expanded={menu.isOpen()}
          onClick={(event) => menu.open(event.currentTarget)}
        />
        <menu.Host />
      </Show>
      <Show when={narrow()}>
        <LastPlayed class={styles.played} />
      </Show>
      <IconButton
        icon={props.fullScreen ? "exitFullScreen" : "fullScreen"}
        label={props.fullScreen ? call.exitFullScreen : call.fullScreen}
        tip="above"
        class={styles.fullScreen}
        onClick={() => props.onFullScreen()}
      />
    </div>
  );
}
