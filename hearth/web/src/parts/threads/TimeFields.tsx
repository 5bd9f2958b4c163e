// Presets for the two times of a thread: until it is archived, and between two messages.
import type { JSX } from "solid-js";
import { dialogs } from "../../i18n/dialogs.ts";
import { threads as text } from "../../i18n/threads.ts";
import { slowModes, span } from "../shell/durations.ts";
import { Presets } from "../../ui/fields/Presets.tsx";

const ARCHIVE_MINUTES = [60, 1440, 4320, 10_080];

interface Props {
  value: number;
  onChange: (value: number) => void;
}

export function ArchiveField(props: Props): JSX.Element {
  const options = ARCHIVE_MINUTES.map((minutes): [string, string] => [String(minutes), span(minutes * 60)]);
  return <Presets label={text.archiveAfter} hint={text.archiveHint} options={options} value={String(props.value)} onChange={(value) => props.onChange(Number(value))} />;
}

export function SlowField(props: Props & { label: string }): JSX.Element {
  return <Presets label={props.label} hint={dialogs.channel.slowHint} options={slowModes(props.value)} value={String(props.value)} onChange={(value) => props.onChange(Number(value))} />;
}
