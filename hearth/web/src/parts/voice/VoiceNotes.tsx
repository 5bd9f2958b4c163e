// Problems of the person's voice connection, with their solutions.
import { type JSX, Match, Show, Switch } from "solid-js";
import { retry, retryMicrophone } from "../../actions/voice/voice.ts";
import { canBeHeard, usesPushToTalk } from "../../actions/voice/voiceTalk.ts";
import { call } from "../../i18n/call.ts";
import { voice as text } from "../../i18n/voice.ts";
import { voiceDevices } from "../../i18n/voiceDevices.ts";
import { chatting, place } from "../../store/shell/place.ts";
import { session } from "../../store/users/session.ts";
import { restriction, speakingRestriction } from "../../store/voice/restriction.ts";
import { callStatus } from "../../store/voice/status.ts";
import { own } from "../../store/voice/voice.ts";
import { chosenNoise, music, plainNoise } from "../../store/voice/voiceDevice.ts";
import { audioBlocked, setAudioBlocked, streamedDevice } from "../../store/voice/voiceRoom.ts";
import { Button } from "../../ui/Button.tsx";
import { narrow, touch } from "../../ui/media.ts";
import { follow } from "../../ui/router.ts";
import { EncryptionNote } from "./Encryption.tsx";
import { HoldToTalk } from "./HoldToTalk.tsx";
import styles from "./VoiceNotes.module.css";
import { isGuestPage } from "../../core/shell/storage.ts";

/** Return the state of the connection in a few words. */
export function phaseWords(): string {
  const status = callStatus();
  if (status === "none") return "";
  if (own.failure?.unanswered) return text.phase.ended;
  if (own.phase === "failed" || own.phase === "connected") return text.phase[status];
  if (session.connection === "ready") return text.phase[own.again ? "waiting" : status];
  return navigator.onLine ? text.phase.server : text.phase.offline;
}

/** The same, but with the quality of the connection while it lasts. */
export function stayWords(): string {
  if (callStatus() !== "connected" || !own.quality) return phaseWords();
  if (own.quality.grade !== "good") return own.quality.words;
  return own.quality.direct ? text.phase.direct : phaseWords();
}

/** Return whether the page shows the person's own room, which has all details. */
export const roomInSight = (): boolean => place().channel === own.channelId && !(chatting() && narrow());

/** Return whether viewers hear the stream's input device. The choice may be weeks old, and the device a microphone. */
export function streamAudioWords(): string {
  const device = streamedDevice();
  if (!device) return "";
  const { isDefault, blocked, live } = voiceDevices.streamInput;
  if (device.isRefused) return isDefault({ device: device.name });
  return (speakingRestriction() ? blocked : live)({ device: device.name });
}

/** `more` is shown beside the buttons that solve a failure. */
export function VoiceNotes(props: { more?: JSX.Element }): JSX.Element {
  return (
    <>
      <Switch>
        <Match when={own.failure}>
          {(failure) => (
            <div class={styles.note} data-note="failure">
              <p role="status">
                <b>{failure().text}</b> {failure().way}
              </p>
              <div class={styles.ways}>
                <Show when={failure().again}>
                  <Button kind="primary" onClick={retry}>
                    {failure().unanswered ? text.notes.callAgain : text.notes.again}
                  </Button>
                </Show>
                <Show when={failure().check && !isGuestPage}>
                  <a href="/voice-check" onClick={follow}>
                    {text.notes.check}
                  </a>
                </Show>
                {props.more}
              </div>
            </div>
          )}
        </Match>
        <Match when={own.phase === "connected" && own.quality?.way}>
          <div class={styles.note} data-note="quality">
            <p>
              <b>{own.quality?.words}.</b> {own.quality?.way}
            </p>
          </div>
        </Match>
      </Switch>
      <Show when={restriction()}>
        <div class={styles.note} data-note="restriction">
          <p role="status">{restriction()}</p>
        </div>
      </Show>
      <EncryptionNote class={styles.note} />
      <Show when={audioBlocked()}>
        <div class={styles.note} data-note="audio">
          <p role="alert">
            <b>{call.audioBlocked}</b>
          </p>
          <div class={styles.ways}>
            {/* Any click resumes the audio. */}
            <Button kind="primary" onClick={() => setAudioBlocked(false)}>
              {call.enableAudio}
            </Button>
          </div>
        </div>
      </Show>
      <Show when={own.phase !== "failed" && own.deafMic}>
        {(failure) => (
          <div class={styles.note} data-note="microphone">
            <p>
              <b>{failure().text}</b> {text.notes.listening} {failure().way}
            </p>
            <Show when={failure().again}>
              <div class={styles.ways}>
                <Button onClick={retryMicrophone}>{text.notes.microphoneAgain}</Button>
              </div>
            </Show>
          </div>
        )}
      </Show>
      <Show when={own.phase === "connected" && plainNoise() && chosenNoise() === "strong" && !own.deafMic}>
        <div class={styles.note} data-note="noise">
          <p>{text.notes.noise}</p>
        </div>
      </Show>
      <Show when={streamAudioWords()}>
        <div class={styles.note} data-note="stream">
          <p role="status">{streamAudioWords()}</p>
        </div>
      </Show>
      <Show when={music() && canBeHeard() && !usesPushToTalk()}>
        <div class={styles.note} data-note="music">
          <p>{text.notes.music}</p>
        </div>
      </Show>
      <Show when={touch() && canBeHeard() && usesPushToTalk()}>
        <div class={styles.note} data-note="talk">
          <HoldToTalk />
        </div>
      </Show>
    </>
  );
}
