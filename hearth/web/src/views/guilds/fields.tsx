// Controls that save a community setting immediately. They show the saved value again if the server refuses.
import { createMemo, createSignal, type JSX } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { community } from "../../i18n/community.ts";
import { placeName } from "../../parts/moderation/members/dryRun.tsx";
import { channelTree } from "../../store/guilds/channels.ts";
import { SelectField, Switch } from "../../ui/Field.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import { Presets } from "../../ui/fields/Presets.tsx";

export type Options = [value: string, label: string][];

interface Props<T> {
  label: string;
  hint?: string;
  value: T;
  disabled: boolean;
  onSave: (value: T) => Promise<void>;
}

export function SettingSelect(props: Props<string> & { options: Options }): JSX.Element {
  const saved = createMemo(() => props.value);
  async function save(select: HTMLSelectElement): Promise<void> {
    if (await attempt(() => props.onSave(select.value))) say(community.saved);
    else select.value = saved();
  }
  return (
    <SelectField
      label={props.label}
      hint={props.hint}
      value={props.value}
      options={props.options}
      disabled={props.disabled}
      onChange={(event) => void save(event.currentTarget)}
    />
  );
}

export function SettingPresets(props: Props<string> & { options: Options }): JSX.Element {
  async function save(value: string): Promise<void> {
    if (await attempt(() => props.onSave(value))) say(community.saved);
  }
  return <Presets {...props} onChange={(value) => void save(value)} />;
}

export function SettingSwitch(props: Props<boolean>): JSX.Element {
  const [pending, setPending] = createSignal<boolean>();
  async function save(checked: boolean): Promise<void> {
    setPending(checked);
    if (await attempt(() => props.onSave(checked))) say(community.saved);
    setPending(undefined);
  }
  return <Switch {...props} checked={pending() ?? props.value} onChange={(checked) => void save(checked)} />;
}

/** Return the visible channels of some types. A selected channel that the user can't see stays selectable. */
export function channelOptions(guildId: Id, types: number[], selectedId: Id, noneLabel: string): Options {
  const options: Options = [["", noneLabel]];
  for (const channel of channelTree(guildId).flatMap((branch) => branch.channels)) {
    if (types.includes(channel.type) && !channel.temporary && !channel.creates_rooms)
      options.push([channel.id, placeName(channel)]);
  }
  if (!options.some(([id]) => id === selectedId)) options.push([selectedId, community.defaults.hidden]);
  return options;
}
