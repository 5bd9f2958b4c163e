// Pieces of the pages about people and communities: names with links, dates, and fields for a person or channel.
import { createSignal, createUniqueId, For, type JSX, Show } from "solid-js";
import { consoleCall } from "../../actions/console/console.ts";
import { avatarUrl } from "../../core/api/cdn.ts";
import { formatter, full } from "../../core/time/time.ts";
import { ChannelType, type Id } from "../../core/api/types.ts";
import { consoleCommunities } from "../../i18n/consoleCommunities.ts";
import { language } from "../../i18n/index.ts";
import { Avatar } from "../../ui/Avatar.tsx";
import { SelectField, TextField } from "../../ui/Field.tsx";
import { calm } from "../../ui/loaded.ts";
import { createLoad, Link } from "./pieces.tsx";
import styles from "./shared.module.css";

export interface Named {
  id: Id;
  username: string;
  global_name?: string | null;
  avatar?: string | null;
  bot?: boolean;
  /** Authors of imported messages have no account, and no page. */
  imported?: boolean;
}

export interface Community {
  id: Id;
  name: string;
  owner_id: Id;
  owner: string;
  members: number;
  channels: number;
  files: number;
  file_bytes: number;
  created_at: string;
}

export interface CommunityDetails extends Community {
  roles: number;
  features: string[];
  channel_list: { id: Id; name: string; type: number }[];
}

/** A username that leads to the page of its account. */
export function Name(props: { of: Named }): JSX.Element {
  return (
    <Show when={!props.of.imported} fallback={<b>{props.of.username}</b>}>
      <Link to={`${props.of.bot ? "bots" : "people"}/${props.of.id}`}>{props.of.username}</Link>
    </Show>
  );
}

/** An account with its picture and display name, for the first column of a table. */
export function Who(props: { of: Named; nick?: string | null }): JSX.Element {
  const shown = () => props.nick ?? props.of.global_name;
  return (
    <span class={styles.who}>
      <Avatar id={props.of.id} name={shown() ?? props.of.username} src={avatarUrl({ id: props.of.id, avatar: props.of.avatar ?? null })} size={32} />
      <span>
        <Name of={props.of} />
        <Show when={shown()}>
          <bdi class="soft small">{shown()}</bdi>
        </Show>
      </span>
    </span>
  );
}

const numbers = new Intl.NumberFormat(language);

export const count = (number: number): string => numbers.format(number);

/** A date, or with `clock` also its time. */
export function When(props: { at: string; clock?: boolean }): JSX.Element {
  const isDay = () => !props.at.includes("T");
  // A day without a time must stay that day in every time zone.
  const ms = () => Date.parse(isDay() ? `${props.at}T12:00` : props.at);
  return (
    <time datetime={props.at} title={isDay() ? undefined : full(ms())}>
      {formatter({ dateStyle: "medium", timeStyle: props.clock ? "short" : undefined }).format(ms())}
    </time>
  );
}

/** Time between two requests for suggestions while somebody types. */
export const SUGGEST_MS = 300;

/** A field for the username or ID of an account. The browser suggests the people whose names match. */
export function PersonField(props: { label: string; value: string; optional?: boolean; onInput: (text: string) => void }): JSX.Element {
  const id = createUniqueId();
  const [typed, setTyped] = createSignal("");
  const found = createLoad(calm(typed, SUGGEST_MS), async (query) => (query ? (await consoleCall<{ accounts: Named[] }>("find_accounts", { query, limit: 8 })).accounts : []));
  return (
    <div>
      <TextField label={props.label} list={id} required={!props.optional} autocomplete="off" autocapitalize="none" spellcheck={false} maxLength={100} value={props.value} onInput={(event) => props.onInput(setTyped(event.currentTarget.value.trim()))} />
      <datalist id={id}>
        <For each={found.value()}>{(one) => <option value={one.username}>{one.global_name}</option>}</For>
      </datalist>
    </div>
  );
}

/** Return the channels of a community without its categories. */
export const channelsOf = (community: CommunityDetails): CommunityDetails["channel_list"] => community.channel_list.filter((one) => one.type !== ChannelType.CATEGORY);

export function ChannelField(props: { of: CommunityDetails; value: Id; onChange: (id: Id) => void }): JSX.Element {
  return <SelectField label={consoleCommunities.channel} value={props.value} options={channelsOf(props.of).map((one) => [one.id, `#${one.name}`])} onChange={(event) => props.onChange(event.currentTarget.value)} />;
}
