// The editor of one automod rule. A rule that would catch something else runs dry before it is saved.
import { createSignal, For, type JSX, onMount, Show } from "solid-js";
import { editRule, saveRule, tryRule } from "../../actions/moderation/automod.ts";
import { type DryRun, draftFrom, formOf, type RuleDraft, type RuleForm, reachOf, Trigger } from "../../core/moderation/automod.ts";
import { Refusal, reasonOf } from "../../core/api/refusal.ts";
import { createdMs } from "../../core/api/snowflake.ts";
import { stamp } from "../../core/time/time.ts";
import { ChannelType, type Id } from "../../core/api/types.ts";
import { automod } from "../../i18n/automod.ts";
import { common } from "../../i18n/common.ts";
import { Caught } from "../../parts/moderation/automod/Caught.tsx";
import own from "../../parts/moderation/reports/cases.module.css";
import { span } from "../../parts/shell/durations.ts";
import { channelName, channels, channelTree, mayIn } from "../../store/guilds/channels.ts";
import { nameIn, rolesOf } from "../../store/guilds/guilds.ts";
import { today } from "../../store/time/clock.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { SelectField, Switch, TextArea, TextField } from "../../ui/Field.tsx";
import { below, Menu, type Spot } from "../../ui/Menu.tsx";
import { say } from "../../ui/toast.tsx";
import styles from "../settings/Settings.module.css";
import { isAgeGated } from "../../store/moderation/ageGate.ts";
import { GatedQuote } from "../../parts/moderation/GatedQuote.tsx";
import { Presets } from "../../ui/fields/Presets.tsx";

const text = automod.editor;
const TIMEOUTS = [60, 300, 600, 3600, 86_400, 604_800];
const PRESETS = [1, 2, 3] as const;

type Option = [value: string, text: string];

export function RuleEditor(props: { guildId: Id; draft: RuleDraft; onChange: (next: RuleDraft) => void; onClose: () => void }): JSX.Element {
  const { trigger_type: trigger, id } = props.draft.saved;
  const profile = trigger === Trigger.PROFILE;
  const worded = profile || trigger === Trigger.KEYWORD;
  const set = (change: Partial<RuleDraft>) => props.onChange({ ...props.draft, ...change });
  const field = (name: "name" | "keywords" | "patterns" | "allowed" | "limit" | "explanation") => (event: { currentTarget: { value: string } }) => set({ [name]: event.currentTarget.value });
  const form = () => formOf(props.draft);
  const [tried, setTried] = createSignal<{ reach: string; run: DryRun }>();
  const [failure, setFailure] = createSignal<{ error: unknown; sent: RuleForm }>();
  const [busy, setBusy] = createSignal(false);
  const run = () => (tried()?.reach === reachOf(form()) ? tried()?.run : undefined);
  const ready = () => Boolean(run() || (id && reachOf(form()) === reachOf(formOf(draftFrom(props.draft.saved)))));
  let title!: HTMLHeadingElement;
  let foot!: HTMLDivElement;
  onMount(() => title.focus());

  const work = async (save: boolean) => {
    const sent = form();
    if (busy()) return;
    setFailure();
    setBusy(true);
    try {
      if (save && !sent.actions.length) throw new Error(text.noAction);
      if (save) {
        await (id ? editRule(props.guildId, id, formOf(draftFrom(props.draft.saved)), sent) : saveRule(props.guildId, undefined, sent));
        say(text.saved);
        return props.onClose();
      }
      setTried({ reach: reachOf(sent), run: await tryRule(props.guildId, sent) });
    } catch (error) {
      setFailure({ error, sent });
    }
    setBusy(false);
    foot.scrollIntoView({ block: "nearest" });
  };

  const tree = () => channelTree(props.guildId);
  const places = (): Option[] => tree().flatMap(({ category, channels: list }) => [...(category ? [[category.id, category.name] as Option] : []), ...list.map((one): Option => [one.id, `#${one.name}`])]);
  const forAlerts = (): Option[] => {
    const all = tree().flatMap((branch) => branch.channels).filter((one) => one.type === ChannelType.TEXT || one.type === ChannelType.ANNOUNCEMENT);
    const chosen = props.draft.saved.actions.find((one) => one.metadata?.channel_id)?.metadata?.channel_id;
    return [["", text.noAlert], ...all.map((one): Option => [one.id, `#${one.name}`]), ...(chosen && !channels[chosen] ? [[chosen, text.unknown] as Option] : [])];
  };
  const timeouts = [...new Set([...TIMEOUTS, props.draft.timeout])].filter(Boolean).sort((a, b) => a - b);
  const roles = (): Option[] => rolesOf(props.guildId).filter((one) => one.id !== props.guildId).map((one) => [one.id, one.name]);
  const alertOptions = forAlerts();

  return (
    <form
      class={styles.section}
      onSubmit={(event) => {
        event.preventDefault();
        void work(ready());
      }}
    >
      <h1 ref={title} tabindex="-1">
        {automod.triggers[trigger].name}
      </h1>
      <TextField label={text.name} required maxlength="100" value={props.draft.name} onInput={field("name")} />
      <section class={styles.part}>
        <h2>{text.catches}</h2>
        <Show when={worded}>
          <TextArea label={text.keywords} hint={text.keywordsHint} rows="4" spellcheck={false} autocapitalize="off" value={props.draft.keywords} entries={form().trigger_metadata.keyword_filter} onInput={field("keywords")} />
          <div class={own.code}>
            <TextArea label={text.patterns} hint={text.patternsHint} rows="2" spellcheck={false} autocapitalize="off" value={props.draft.patterns} onInput={field("patterns")} />
          </div>
        </Show>
        <Show when={trigger === Trigger.PRESET}>
          <For each={PRESETS}>
            {(one) => <Switch label={text.presets[one]} checked={props.draft.presets.includes(one)} onChange={(on) => set({ presets: PRESETS.filter((each) => (each === one ? on : props.draft.presets.includes(each))) })} />}
          </For>
        </Show>
        <Show when={worded || trigger === Trigger.PRESET}>
          <TextArea label={text.allowed} hint={text.allowedHint} rows="2" spellcheck={false} autocapitalize="off" value={props.draft.allowed} entries={form().trigger_metadata.allow_list} onInput={field("allowed")} />
        </Show>
        <Show when={trigger === Trigger.SPAM}>
          <p>{text.spam}</p>
        </Show>
        <Show when={trigger === Trigger.MENTIONS}>
          <TextField label={text.limit} hint={text.limitHint} type="number" min="0" max="50" required value={props.draft.limit} onInput={field("limit")} />
          <Switch label={text.raids} hint={text.raidsHint} checked={props.draft.raids} onChange={(raids) => set({ raids })} />
        </Show>
      </section>
      <section class={styles.part}>
        <h2>{text.actions}</h2>
        <Switch label={profile ? text.hold : text.block} hint={profile ? text.holdHint : text.blockHint} checked={props.draft.blocks} onChange={(blocks) => set({ blocks })} />
        <Show when={props.draft.blocks && !profile}>
          <TextField label={text.explanation} maxlength="300" value={props.draft.explanation} onInput={field("explanation")} />
        </Show>
        <SelectField label={text.alert} hint={text.alertHint} value={props.draft.alertChannel} options={alertOptions} onChange={(event) => set({ alertChannel: event.currentTarget.value })} />
        <Show when={!profile && (mayIn(props.guildId, "MODERATE_MEMBERS") || props.draft.timeout)}>
          <Presets
            label={text.timeout}
            value={String(props.draft.timeout)}
            options={[["0", text.noTimeout], ...timeouts.map((one): Option => [String(one), span(one)])]}
            onChange={(value) => set({ timeout: Number(value) })}
          />
        </Show>
      </section>
      <section class={styles.part}>
        <div>
          <h2>{text.exempt}</h2>
          <p class="soft small">{text.exemptHint}</p>
        </div>
        <Several label={text.roles} options={roles()} most={20} chosen={props.draft.roles} onChange={(next) => set({ roles: next })} />
        <Show when={!profile}>
          <Several label={text.channels} options={places()} most={50} chosen={props.draft.channels} onChange={(next) => set({ channels: next })} />
        </Show>
      </section>
      <div ref={foot} class={styles.fields}>
        <div role="status">
          <Show when={run()} fallback={<p class="soft">{ready() ? "" : profile ? text.tryNames : text.tryMessages}</p>}>
            {(one) => <b>{(profile ? text.caughtNames : text.caughtMessages)({ caught: one().caught, count: one().checked })}</b>}
          </Show>
        </div>
        <Show when={failure()} keyed>
          {(one) => <Problems error={one.error} sent={one.sent} />}
        </Show>
        <div class={styles.actions}>
          <Button type="submit" kind="primary" aria-disabled={busy()}>
            {ready() ? text.save : text.try}
          </Button>
          <Show when={ready() && !run()}>
            <Button onClick={() => void work(false)}>{text.try}</Button>
          </Show>
          <Button kind="quiet" onClick={() => props.onClose()}>
            {common.cancel}
          </Button>
        </div>
      </div>
      <Show when={run()?.catches.length}>
        <Catches guildId={props.guildId} run={run() as DryRun} />
      </Show>
    </form>
  );
}

/** A choice of several roles or channels: a menu adds one, and each has a button that removes it. */
function Several(props: { label: string; options: Option[]; most: number; chosen: Id[]; onChange: (next: Id[]) => void }): JSX.Element {
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const nameOf = (id: Id) => props.options.find(([value]) => value === id)?.[1] ?? (channels[id] ? channelName(channels[id]) : text.unknown);
  const left = () => (props.chosen.length < props.most ? props.options.filter(([value]) => !props.chosen.includes(value)) : []);
  let frame!: HTMLDivElement;
  const change = (next: Id[]) => {
    props.onChange(next);
    frame.querySelector("button")?.focus();
  };
  return (
    <div ref={frame}>
      <Button icon="plus" disabled={!left().length} aria-haspopup="menu" aria-expanded={menu() !== null} onClick={(event) => setMenu(below(event.currentTarget))}>
        {props.label}
      </Button>
      <Show when={menu()}>
        {(at) => <Menu label={props.label} at={at()} items={left().map(([id, name]) => ({ text: name, run: () => change([...props.chosen, id]) }))} onClose={() => setMenu(null)} />}
      </Show>
      <Show when={props.chosen.length}>
        <ul class={own.chips}>
          <For each={props.chosen}>
            {(id) => (
              <li>
                <span class="cut">{nameOf(id)}</span>
                <IconButton icon="close" size={14} label={text.removeExempt({ name: nameOf(id) })} onClick={() => change(props.chosen.filter((one) => one !== id))} />
              </li>
            )}
          </For>
        </ul>
      </Show>
    </div>
  );
}

/** Each refused entry with its reason. In a pattern, the wrong character is marked. */
function Problems(props: { error: unknown; sent: RuleForm }): JSX.Element {
  const fields = Object.entries(props.error instanceof Refusal ? props.error.fields : {});
  const lists = props.sent.trigger_metadata as Record<string, string[] | undefined>;
  const names: Record<string, string> = { keyword_filter: text.keywords, regex_patterns: text.patterns, allow_list: text.allowed };
  return (
    <div role="alert" class={own.cards}>
      <For each={fields} fallback={<p class="bad">{reasonOf(props.error)}</p>}>
        {([path, reason]) => {
          const [, list = "", index] = path.split(".");
          const letters = [...(lists[list]?.[Number(index)] ?? names[list] ?? "")];
          const place = Number(reason.match(/^\D*(\d+)\D{0,12}[:：]/)?.[1] ?? 0);
          return (
            <div>
              <p class={own.pattern}>
                <Show when={place} fallback={letters.join("")}>
                  {letters.slice(0, place - 1).join("")}
                  <mark>{letters[place - 1]}</mark>
                  {letters.slice(place).join("")}
                </Show>
              </p>
              <p class="bad" lang={place ? "en" : undefined}>
                {reason}
              </p>
            </div>
          );
        }}
      </For>
    </div>
  );
}

function Catches(props: { guildId: Id; run: DryRun }): JSX.Element {
  return (
    <section>
      <ul class={own.catches} aria-label={text.wouldCatch}>
        <For each={props.run.catches}>
          {(one) => {
            const channel = channels[one.channel_id ?? ""];
            const facts = [channel && `#${channelName(channel)}`, one.message_id && stamp(createdMs(one.message_id), today())];
            return (
              <li>
                <p>
                  <b>{nameIn(props.guildId, one.user.id)}</b> <span class="soft small">{facts.filter(Boolean).join(" · ")}</span>
                </p>
                <GatedQuote guildId={one.channel_id && isAgeGated(one.channel_id, props.guildId) ? props.guildId : undefined}>
                  <Caught guildId={props.guildId} text={one.content} match={one.matched_content} keyword={one.matched_keyword} folded={one.folded} signs={one.signs} />
                </GatedQuote>
              </li>
            );
          }}
        </For>
      </ul>
      <Show when={props.run.caught > props.run.catches.length}>
        <p class="soft">{text.newest({ count: props.run.catches.length })}</p>
      </Show>
    </section>
  );
}
