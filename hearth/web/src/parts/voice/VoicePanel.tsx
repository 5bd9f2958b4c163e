// The panel of the voice connection, below the channel list: channel, quality, camera, screen and disconnecting.
import { type JSX, Show } from "solid-js";
import { leave } from "../../actions/voice/voice.ts";
import { setCameraOn, setScreenOn } from "../../actions/voice/voiceVideo.ts";
import { voice as text } from "../../i18n/voice.ts";
import { channelName, isPrivate, may } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { callStatus } from "../../store/voice/status.ts";
import { isStage, myChannel, own, silenced } from "../../store/voice/voice.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { follow } from "../../ui/router.ts";
import { attempt } from "../../ui/toast.tsx";
import { createCallMenu } from "./menuTrigger.tsx";
import { uncoverCall } from "./showCall.ts";
import { offersScreen } from "./offersScreen.ts";
import { Quality } from "./Quality.tsx";
import { SoundboardPart } from "./soundboard/PanelPart.tsx";
import { roomInSight, stayWords, VoiceNotes } from "./VoiceNotes.tsx";
import styles from "./VoicePanel.module.css";

export default function VoicePanel(): JSX.Element {
  const cameraMenu = createCallMenu("cameras");
  const streamMenu = createCallMenu("stream");
  const shareMenu = createCallMenu("share");
  const where = () => {
    const channel = myChannel();
    if (!channel) return text.deletedChannel;
    const guild = channel.guild_id ? guilds[channel.guild_id]?.name : undefined;
    return guild ? text.inCommunity({ channel: channelName(channel), community: guild }) : channelName(channel);
  };
  const href = () => `/channels/${own.guildId ?? "@me"}/${own.channelId}`;
  const direct = () => own.phase === "connected" && (own.quality?.direct ?? false);
  const state = () =>
    callStatus() === "connected" ? (own.quality?.grade ?? "good") : own.phase === "failed" ? "failed" : "wait";
  const shows = () => {
    const channel = myChannel();
    return channel !== undefined && (isPrivate(channel) || may(channel, "STREAM")) && !(isStage(channel) && silenced());
  };
  return (
    <section class={styles.panel} aria-label={text.region} data-call-controls>
      <div class={styles.top} data-state={state()}>
        <Show
          when={own.phase === "connected"}
          fallback={<Icon name={own.phase === "failed" ? "warning" : "signal"} size={18} class={styles.sign} />}
        >
          <Quality class={styles.quality} />
        </Show>
        <div class={styles.words}>
          <p class={`cut ${styles.state}`} role="status" data-voice={callStatus()} data-direct={direct() || undefined}>
            {stayWords()}
          </p>
          <a
            class={`cut ${styles.where}`}
            href={href()}
            onClick={(event) => {
              follow(event);
              uncoverCall();
            }}
          >
            {where()}
          </a>
        </div>
        <IconButton
          icon="hangUp"
          label={own.phase === "failed" ? text.close : text.disconnect}
          tip="above"
          class={styles.leave}
          onClick={leave}
        />
      </div>
      <Show when={!roomInSight()}>
        <VoiceNotes />
      </Show>
      <Show when={own.camera || own.screen || (own.phase === "connected" && shows())}>
        <div class={styles.tools}>
          <Button
            {...cameraMenu.handlers}
            icon={own.camera ? "camera" : "cameraOff"}
            aria-pressed={own.camera !== null}
            class={own.camera ? styles.on : undefined}
            onClick={() => void attempt(() => setCameraOn(!own.camera))}
          >
            {text.camera}
          </Button>
          <Show when={offersScreen()}>
            <Button
              {...streamMenu.handlers}
              icon="screen"
              aria-pressed={own.screen !== null}
              class={own.screen ? styles.on : undefined}
              aria-haspopup={own.screen ? undefined : "menu"}
              onClick={(event) => (own.screen ? void attempt(() => setScreenOn(false)) : shareMenu.open(event.currentTarget))}
            >
              {text.screen}
            </Button>
          </Show>
        </div>
      </Show>
      <Show when={own.phase === "connected"}>
        <SoundboardPart />
      </Show>
      <cameraMenu.Host />
      <streamMenu.Host />
      <shareMenu.Host />
    </section>
  );
}
