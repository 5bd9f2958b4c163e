// The menus of the call controls: input, output and video devices, and stream quality.
import { createSignal, type JSX, onCleanup, Show } from "solid-js";
import { devices, onDevices } from "../../actions/voice/devices.ts";
import { changeBlur, changeStreamQuality, setScreenOn } from "../../actions/voice/voiceVideo.ts";
import { offersBlur } from "../../core/voice/blur.ts";
import { FRAME_RATES, RESOLUTIONS, type StreamQuality } from "../../core/voice/quality.ts";
import { findStreamInput, isCompanionDevice, SCREEN_AUDIO } from "../../core/voice/streamAudio.ts";
import { call as text } from "../../i18n/call.ts";
import { soundboard } from "../../i18n/soundboard.ts";
import { own } from "../../store/voice/voice.ts";
import * as prefs from "../../store/voice/voiceDevice.ts";
import { touch } from "../../ui/media.ts";
import { Menu, type MenuItem, type Spot } from "../../ui/Menu.tsx";
import { navigate } from "../../ui/router.ts";
import { attempt } from "../../ui/toast.tsx";
import { openDialog } from "../shell/dialogs.ts";
import type { CallMenuKind } from "./menuTrigger.tsx";
import { setInPocket } from "./pocket.ts";
import { hasSoundboard } from "./soundboard/PanelPart.tsx";

type Devices = Awaited<ReturnType<typeof devices>>;

const SELECTION = {
  inputs: [prefs.microphone, prefs.setMicrophone],
  outputs: [prefs.speaker, prefs.setSpeaker],
  cameras: [prefs.camera, prefs.setCamera],
} as const;

const PRESETS = [
  { name: "game", contentHint: "motion", frameRate: 60 },
  { name: "text", contentHint: "detail", frameRate: 30 },
] as const;

function deviceItems(kind: keyof Devices, available: Devices): MenuItem[] {
  const [selected, select] = SELECTION[kind];
  const usesDefault = !available[kind].some(({ id }) => id === selected());
  // An empty list can also mean that the browser has no permission yet.
  const unplugged = usesDefault && selected() !== "" && available[kind].length > 0;
  const note = unplugged ? text.unplugged : undefined;
  return [
    { text: text.defaultDevice, note, checked: usesDefault, run: () => select("") },
    ...available[kind].map(({ id, name }) => ({ text: name, checked: id === selected(), run: () => select(id) })),
  ];
}

function qualityItem<Key extends keyof StreamQuality>(key: Key, value: StreamQuality[Key], label: string): MenuItem {
  return {
    text: label,
    checked: prefs.streamQuality()[key] === value,
    run: () => void attempt(() => changeStreamQuality({ [key]: value, ...(key === "frameRate" && { isCustomRate: true }) })),
  };
}

function presetItems(startsSharing: boolean): MenuItem[] {
  return PRESETS.map(({ name, ...quality }) => {
    const { contentHint, frameRate, isCustomRate } = prefs.streamQuality();
    const isCurrent = contentHint === quality.contentHint;
    // Older versions stored no flag, and 30 FPS by default.
    const keepsRate = isCurrent && (isCustomRate ?? frameRate !== 30);
    const choose = () => Promise.all([keepsRate || changeStreamQuality({ ...quality, isCustomRate: false }), startsSharing && setScreenOn(true)]);
    return { text: text.stream[name], note: text.stream.notes[name], checked: startsSharing ? undefined : isCurrent, run: () => void attempt(choose) };
  });
}

const resolutionLabel = (height: number | null) =>
  height ? text.stream.height({ height: String(height) }) : text.stream.source;

function audioSourceItem({ inputs }: Devices): MenuItem {
  const current = findStreamInput(inputs, prefs.streamInput());
  // Only someone who turns down the companion's device loses its preselection.
  const screenChoice = inputs.some(({ name }) => isCompanionDevice(name)) ? SCREEN_AUDIO : "";
  return {
    text: text.stream.audio,
    description: current?.name ?? text.stream.screenAudio,
    hidden: inputs.length === 0,
    items: [
      { text: text.stream.screenAudio, checked: !current, run: () => prefs.setStreamInput(screenChoice) },
      ...inputs.map(({ id, name }) => ({ text: name, checked: id === current?.id, run: () => prefs.setStreamInput(id) })),
    ],
  };
}

function streamItems(available: Devices): MenuItem[] {
  const items: MenuItem[] = [
    ...presetItems(false),
    {
      text: text.stream.resolution,
      note: resolutionLabel(prefs.streamQuality().height),
      apart: true,
      items: RESOLUTIONS.map((height) => qualityItem("height", height, resolutionLabel(height))),
    },
    {
      text: text.stream.frameRate,
      note: text.stream.fps({ number: prefs.streamQuality().frameRate }),
      items: FRAME_RATES.map((number) => qualityItem("frameRate", number, text.stream.fps({ number }))),
    },
    audioSourceItem(available),
  ];
  if (own.screen) {
    const run = () => void attempt(() => setScreenOn(true));
    items.push({ text: text.stream.change, icon: "screen", apart: true, run });
  }
  return items;
}

function menuItems(kind: CallMenuKind, available: Devices): MenuItem[] {
  if (kind === "share") return [...presetItems(true), { ...audioSourceItem(available), apart: true }];
  if (kind === "stream") return streamItems(available);
  const settings: MenuItem = { text: text.settings, icon: "gear", apart: true, run: () => navigate("/settings/voice") };
  const blur: MenuItem = {
    text: text.blur,
    toggle: true,
    checked: prefs.blur(),
    hidden: own.camera ? !offersBlur(own.camera) : !prefs.blur(),
    run: () => void attempt(() => changeBlur(!prefs.blur())),
  };
  const pocket: MenuItem = { text: text.pocket.title, icon: "lock", hidden: !touch(), run: () => setInPocket(true) };
  if (kind === "cameras") return [...deviceItems(kind, available), { ...blur, apart: true }, settings];
  if (kind !== "all") return [...deviceItems(kind, available), settings];
  const kinds = (["inputs", "outputs", "cameras"] as const).filter((name) => available[name].length);
  const sounds: MenuItem = { text: soundboard.title, icon: "note", run: () => openDialog({ kind: "soundboard" }) };
  return [
    ...(hasSoundboard() ? [sounds] : []),
    pocket,
    blur,
    ...kinds.map((name) => ({ text: text.menu[name], items: deviceItems(name, available) })),
    ...(own.screen ? streamItems(available) : []),
    settings,
  ];
}

export default function CallMenu(props: { kind: CallMenuKind; at: Spot; onClose: () => void }): JSX.Element {
  const [available, setAvailable] = createSignal<Devices>();
  const refresh = () => void attempt(() => devices().then(setAvailable));
  const subscription = onDevices(refresh);
  onCleanup(() => void subscription.then((unsubscribe) => unsubscribe()));
  refresh();
  return (
    <Show when={available()}>
      {(list) => (
        <Menu
          label={text.menu[props.kind]}
          titled
          at={props.at}
          items={menuItems(props.kind, list())}
          onClose={props.onClose}
        />
      )}
    </Show>
  );
}
