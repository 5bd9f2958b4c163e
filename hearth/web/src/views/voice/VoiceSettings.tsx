// The settings of voice on this device: microphone, speaker, camera, and when sound is sent.
import { createEffect, createMemo, createSignal, type JSX, onCleanup, onMount, Show } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { devices, onDevices, tryMicrophone } from "../../actions/voice/devices.ts";
import { call } from "../../i18n/call.ts";
import { channels, isVoice, may } from "../../store/guilds/channels.ts";
import {
  camera, direct, echo, gain, microphone, mode, noise, plainNoise, pushKey, setCamera, setDirect, setEcho, setGain, setMicrophone,
  setMode, setNoise, setPushKey, setSounds, setSpeaker, setThreshold, sounds, speaker, threshold,
  autoThreshold, inputVolume, outputVolume, priorityKey, setAutoThreshold, setInputVolume, setOutputVolume, setPriorityKey,
  gateThreshold, LOWEST_DB, music, setMusic, treatment,
} from "../../store/voice/voiceDevice.ts";
import { voiceSettings as text } from "../../i18n/voiceSettings.ts";
import { Button } from "../../ui/Button.tsx";
import { Choice, SelectField, Slider, Switch } from "../../ui/Field.tsx";
import { touch } from "../../ui/media.ts";
import { follow } from "../../ui/router.ts";
import { attempt } from "../../ui/toast.tsx";
import { createDeviceTest } from "../../parts/voice/deviceTest.ts";
import { Preview } from "../../parts/voice/Preview.tsx";
import { KeyField } from "./KeyField.tsx";
import { RemoteSettings } from "./remotes/RemoteSettings.tsx";
import page from "../settings/Settings.module.css";
import styles from "./VoiceSettings.module.css";
import { isGuestPage } from "../../core/shell/storage.ts";

/** Return whether to offer the priority key: to those who can use it, or have one to remove. */
function offersPriority(): boolean {
  if (priorityKey()) return true;
  return !touch() && Object.values(channels).some((channel) => channel && isVoice(channel) && may(channel, "PRIORITY_SPEAKER"));
}

function Volume(props: { label: string; value: number; onInput: (percent: number) => void }): JSX.Element {
  const label = () => <>{props.label} <b>{call.percent({ number: props.value })}</b></>;
  return <Slider label={label()} aria-label={props.label} min="0" max="200" step="5" value={props.value} onInput={(event) => props.onInput(Number(event.currentTarget.value))} />;
}

export default function VoiceSettings(): JSX.Element {
  const [found, { refetch }] = createResource(devices);
  const [level, setLevel] = createSignal(LOWEST_DB);
  const [loud, setLoud] = createSignal(false);
  const [testing, setTesting] = createSignal<"level" | "hear" | null>(null);
  // It stays after the key is removed, so that the focus isn't lost.
  const showsPriority = createMemo<boolean>((wasShown) => wasShown || offersPriority(), false);
  const microphoneTest = createDeviceTest();
  const stop = () => {
    microphoneTest.stop();
    setTesting(null);
    setLevel(LOWEST_DB);
  };
  const test = async (how: "level" | "hear") => {
    stop();
    await attempt(async () => {
      const isRunning = await microphoneTest.start(() => tryMicrophone((db, open) => {
        setLevel(db);
        setLoud(open);
      }, how === "hear"));
      if (!isRunning) return;
      setTesting(how);
      void refetch();
    });
  };
  // Test the new choice at once.
  createEffect((before: string | undefined) => {
    const now = JSON.stringify([microphone(), speaker(), treatment()]);
    const how = testing();
    if (before !== undefined && before !== now && how) void test(how);
    return now;
  });
  onMount(() => {
    let unhear = () => {};
    void onDevices(() => void refetch()).then((off) => (unhear = off));
    onCleanup(() => unhear());
  });
  const options = (list: { id: string; name: string }[] | undefined, chosen: string): [string, string][] => {
    const known = list ?? [];
    const gone: [string, string][] = chosen && !known.some((one) => one.id === chosen) ? [[chosen, text.unplugged]] : [];
    return [["", text.system], ...known.map((one): [string, string] => [one.id, one.name]), ...gone];
  };
  const percent = (db: number) => Math.max(0, Math.min(100, ((db - LOWEST_DB) / -LOWEST_DB) * 100));
  const always = () => threshold() <= LOWEST_DB;
  return (
    <div class={page.section}>
      <Show when={!isGuestPage}>
        <h1>{text.title}</h1>
        <p class="soft">{text.about}</p>
        <p>
          <a href="/voice-check" onClick={follow}>{text.check}</a>
        </p>
      </Show>
      <div class={page.part}>
        <Show when={found.latest} keyed>
          {(list) => (
            <>
              <SelectField label={text.microphone} value={microphone()} options={options(list.inputs, microphone())} onChange={(event) => setMicrophone(event.currentTarget.value)} />
              <Show when={list.outputs.length || speaker()}>
                <SelectField label={text.speaker} value={speaker()} options={options(list.outputs, speaker())} onChange={(event) => setSpeaker(event.currentTarget.value)} />
              </Show>
            </>
          )}
        </Show>
        <Volume label={call.volume.inputs} value={inputVolume()} onInput={setInputVolume} />
        <Volume label={call.volume.outputs} value={outputVolume()} onInput={setOutputVolume} />
        <div>
          <p class={styles.label} id="level">
            {text.level}
          </p>
          <div class={styles.meter} role="meter" aria-labelledby="level" aria-valuemin={LOWEST_DB} aria-valuemax={0} aria-valuenow={Math.round(level())} aria-valuetext={testing() ? text.decibels({ number: Math.round(level()) }) : text.notMeasured} data-loud={testing() && loud() ? "" : undefined}>
            <span style={{ width: `${testing() ? percent(level()) : 0}%` }} />
            <Show when={mode() === "activity" && gateThreshold() === threshold() && !always()}>
              <i style={{ left: `${percent(threshold())}%` }} />
            </Show>
          </div>
          <div class={page.actions}>
            <Show
              when={testing()}
              fallback={
                <>
                  <Button icon="mic" onClick={() => void test("level")}>
                    {text.measure}
                  </Button>
                  <Button icon="ears" onClick={() => void test("hear")}>
                    {text.hear}
                  </Button>
                </>
              }
            >
              <Button icon="close" onClick={stop}>
                {text.stop}
              </Button>
            </Show>
          </div>
        </div>
      </div>
      <div class={page.part}>
        <Choice label={text.send.label} value={mode()} options={[["activity", text.send.activity], ["push", text.send.push]]} onChange={setMode} />
        <Show
          when={mode() === "push"}
          fallback={
            <Show when={!music()}>
              <Switch label={text.sensitivity.auto} hint={text.sensitivity.autoHint} checked={autoThreshold()} onChange={setAutoThreshold} />
              <Show when={!autoThreshold()}>
                <Slider
                  label={text.sensitivity.label({ level: <b>{always() ? text.sensitivity.always : text.decibels({ number: threshold() })}</b> })}
                  hint={text.sensitivity.hint}
                  min={LOWEST_DB}
                  max="-10"
                  step="1"
                  value={threshold()}
                  aria-label={text.sensitivity.slider}
                  onInput={(event) => setThreshold(Number(event.currentTarget.value))}
                />
              </Show>
            </Show>
          }
        >
          <KeyField label={text.key.label} hint={text.key.hint} code={pushKey()} onChange={setPushKey} />
        </Show>
        <Show when={showsPriority()}>
          <KeyField label={text.priority.label} hint={text.priority.hint} code={priorityKey()} isOptional onChange={setPriorityKey} />
        </Show>
      </div>
      <div class={page.part}>
        <Switch label={text.music.label} hint={text.music.hint} checked={music()} onChange={setMusic} />
        <Switch label={text.echo.label} hint={text.echo.hint} checked={echo()} onChange={setEcho} />
        <Show when={!music()}>
          <div class={styles.noise}>
            <Choice label={text.noise.label} value={noise()} options={[["none", text.noise.none], ["browser", text.noise.browser], ["strong", text.noise.strong]]} onChange={setNoise} />
            <p class="soft small" role="status">
              {noise() === "strong" && plainNoise() ? text.noise.unavailable : text.noise.hints[noise()]}
            </p>
          </div>
          <Switch label={text.gain} checked={gain()} onChange={setGain} />
        </Show>
        <Switch label={text.sounds.label} hint={text.sounds.hint} checked={sounds()} onChange={setSounds} />
        <Switch label={text.direct.label} hint={text.direct.hint} checked={direct()} onChange={setDirect} />
      </div>
      {!isGuestPage && <RemoteSettings />}
      <div class={page.part}>
        <Show when={found.latest} keyed>
          {(list) => <SelectField label={text.camera} value={camera()} options={options(list.cameras, camera())} onChange={(event) => setCamera(event.currentTarget.value)} />}
        </Show>
        <Preview onSeen={() => void refetch()} />
      </div>
    </div>
  );
}
