// Raid protection: the queue of newcomers, the pauses of invites and direct messages, and the settings of the alarm.
import { createMemo, createSignal, type JSX, onCleanup, Show } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { changeGuild } from "../../actions/guilds/guilds.ts";
import { changeProtection, type Decision, decide, getProtection, listQueue, type Pause, pause } from "../../actions/moderation/raids.ts";
import { createdMs } from "../../core/api/snowflake.ts";
import { ago, stampWithin } from "../../core/time/time.ts";
import { ChannelType, type Id } from "../../core/api/types.ts";
import type { RaidProtection } from "../../core/community/welcome.ts";
import { raids as text } from "../../i18n/raids.ts";
import { PersonName } from "../../parts/moderation/members/PersonName.tsx";
import { span } from "../../parts/shell/durations.ts";
import { Face } from "../../parts/users/Face.tsx";
import { offerUndo } from "../../parts/moderation/undoOffer.tsx";
import { channelName, channelTree, mayIn } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { isFuture, now, today } from "../../store/time/clock.ts";
import { userName } from "../../store/users/users.ts";
import { Button } from "../../ui/Button.tsx";
import { SelectField, Switch } from "../../ui/Field.tsx";
import { loaded } from "../../ui/loaded.ts";
import { Rows, steady } from "../../ui/Rows.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import { LoadError } from "../../ui/loading/LoadError.tsx";
import settings from "../settings/Settings.module.css";
import styles from "../community/welcome/Editors.module.css";
import { Presets } from "../../ui/fields/Presets.tsx";

const EVERY_MS = 3000;
const LIMITS = [5, 10, 25, 50, 100, 250];
const timeOf = (iso: string) => stampWithin(Date.parse(iso), today());

/** Run a change, then load the state again. */
type Act = (work: () => Promise<unknown>) => void;

export default function Raids(props: { guildId: Id }): JSX.Element {
  const [state, { refetch }] = createResource(() => props.guildId, getProtection);
  const timer = setInterval(() => document.hidden || refetch(), EVERY_MS);
  onCleanup(() => clearInterval(timer));
  const act: Act = (work) => void attempt(work).then(() => refetch());
  const manages = () => mayIn(props.guildId, "MANAGE_GUILD");
  return (
    <div class={settings.section}>
      <h1>{text.title}</h1>
      <Show when={loaded(state)} fallback={<LoadError of={state}><p class="soft">…</p></LoadError>}>
        {(now) => (
          <>
            <div class={settings.part}>
              <div role="status">
                <h2>{now().active_until ? text.active({ time: timeOf(now().active_until as string) }) : text.calm}</h2>
                <p class="soft">{now().active_until ? text.activeHint : text.calmHint}</p>
              </div>
              <Show when={manages()}>
                <div>
                  <Button icon="shield" onClick={() => act(() => changeProtection(props.guildId, { active: !now().active_until }))}>
                    {now().active_until ? text.end : text.raise}
                  </Button>
                </div>
              </Show>
            </div>
            <Show when={now().waiting && mayIn(props.guildId, "KICK_MEMBERS")}>
              <Queue guildId={props.guildId} waiting={now().waiting} act={act} />
            </Show>
            <Show when={manages()}>
              <div class={settings.part}>
                <h2>{text.pauses}</h2>
                <PauseField guildId={props.guildId} what="invites_disabled_until" label={text.invites} hint={now().active_until && !now().invites_closed_until ? text.invitesQueue : text.invitesHint} until={now().invites_closed_until} act={act} />
                <PauseField guildId={props.guildId} what="dms_disabled_until" label={text.dms} hint={text.dmsHint} until={guilds[props.guildId]?.incidents_data?.dms_disabled_until} act={act} />
              </div>
              <Alarm guildId={props.guildId} state={now()} act={act} />
            </Show>
          </>
        )}
      </Show>
    </div>
  );
}

function Queue(props: { guildId: Id; waiting: number; act: Act }): JSX.Element {
  const [found] = createResource(() => props.waiting, async () => (await listQueue(props.guildId)).map((one) => ({ ...one, id: one.user.id })), { initialValue: [] });
  const list = steady(found);
  const [ticks, setTicks] = createSignal<Id[]>([]);
  const ticked = () => ticks().filter((id) => list.some((one) => one.id === id));
  const run = (action: Decision) =>
    props.act(async () => {
      const { guildId } = props;
      const done = await decide(guildId, action, ticked().length ? ticked() : undefined);
      const count = done.length;
      if (action === "admit") say(text.admitted({ count }));
      else offerUndo(guildId, action, done, action === "ban" ? text.banned({ count }) : text.removed({ count }));
    });
  const words = (all: string, some: (values: { count: number }) => string) => (ticked().length ? some({ count: ticked().length }) : all);
  return (
    <div class={settings.part}>
      <div>
        <h2>{text.queue({ count: props.waiting })}</h2>
        <p class="soft small">{text.queueHint}</p>
      </div>
      <div class={settings.actions}>
        <Button kind="primary" onClick={() => run("admit")}>
          {words(text.admitAll, text.admit)}
        </Button>
        <Button kind="bad" onClick={() => run("kick")}>
          {words(text.removeAll, text.remove)}
        </Button>
        <Show when={mayIn(props.guildId, "BAN_MEMBERS")}>
          <Button onClick={() => run("ban")}>{words(text.banAll, text.ban)}</Button>
        </Show>
      </div>
      <div class={styles.queue}>
        <Rows found={found} list={list} nothing="…">
          {(one) => (
            <label class={styles.person}>
              <input type="checkbox" aria-label={userName(one.user)} checked={ticks().includes(one.id)} onChange={(event) => setTicks(event.currentTarget.checked ? [...ticks(), one.id] : ticks().filter((id) => id !== one.id))} />
              <Face id={one.id} size={32} />
              <span>
                <span>
                  <PersonName guildId={props.guildId} id={one.id} />
                </span>
                <span class="soft small">{text.facts({ username: one.user.username, joined: ago(Date.parse(one.joined_at), now()), created: ago(createdMs(one.id), now()) })}</span>
              </span>
            </label>
          )}
        </Rows>
      </div>
    </div>
  );
}

function PauseField(props: { guildId: Id; what: Pause; label: string; hint: string; until?: string | null; act: Act }): JSX.Element {
  const paused = createMemo(() => (props.until && isFuture(props.until) ? props.until : null));
  const lengths = [1, 6, 24].map((hours): [string, string] => [String(hours), text.pauseFor({ time: span(hours * 3600) })]);
  const options = (until: string | null): [string, string][] => (until ? [["now", text.pausedUntil({ time: timeOf(until) })], ["0", text.resume], ...lengths] : [["now", text.open], ...lengths]);
  return <Presets label={props.label} hint={props.hint} value="now" options={options(paused())} onChange={(value) => value !== "now" && props.act(() => pause(props.guildId, props.what, Number(value)))} />;
}

function Alarm(props: { guildId: Id; state: RaidProtection; act: Act }): JSX.Element {
  const own = createMemo(() => props.state.joins_per_minute);
  const limits = createMemo(() => [...new Set([...LIMITS, own() ?? 5])].map((count): [string, string] => [String(count), text.joins({ count })]));
  const places = () =>
    channelTree(props.guildId).flatMap((branch) => branch.channels).filter((one) => one.type === ChannelType.TEXT || one.type === ChannelType.ANNOUNCEMENT).map((one): [string, string] => [one.id, `#${channelName(one)}`]);
  const hint = () => {
    const { normal, limit, longer_limits: [tenMinutes, hour] } = props.state;
    if (own() || !limit) return text.peak({ normal });
    return tenMinutes && hour ? text.learned({ limit, tenMinutes, hour }) : text.launch({ limit });
  };
  return (
    <div class={settings.part}>
      <Switch label={text.automatic} checked={props.state.enabled} onChange={(enabled) => props.act(() => changeProtection(props.guildId, { enabled }))} />
      <Show when={props.state.enabled}>
        <SelectField label={text.limit} hint={hint()} value={String(own() ?? "")} options={[["", text.follow], ...limits()]} onChange={({ currentTarget: { value } }) => props.act(() => changeProtection(props.guildId, { joins_per_minute: Number(value) || null }))} />
        <SelectField label={text.channel} hint={text.channelHint} value={guilds[props.guildId]?.safety_alerts_channel_id ?? ""} options={[["", text.noChannel], ...places()]} onChange={({ currentTarget: { value } }) => props.act(() => changeGuild(props.guildId, { safety_alerts_channel_id: value || null }))} />
      </Show>
    </div>
  );
}
