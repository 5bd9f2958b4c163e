// The automod rules of a community, by trigger. One of them at a time is in the editor.
import { createMemo, For, type JSX, Show } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { deleteRule, listRules, saveRule } from "../../actions/moderation/automod.ts";
import { draftFrom, mostRules, newRule, type Rule, type RuleDraft, Trigger } from "../../core/moderation/automod.ts";
import type { Id } from "../../core/api/types.ts";
import { automod as text } from "../../i18n/automod.ts";
import own from "../../parts/moderation/reports/cases.module.css";
import { confirm } from "../../parts/shell/dialogs.ts";
import { draftOf } from "../../parts/shell/drafts.ts";
import { span } from "../../parts/shell/durations.ts";
import { noteChange, versionOf } from "../../store/moderation/cases.ts";
import { channelName, channels } from "../../store/guilds/channels.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { Switch } from "../../ui/Field.tsx";
import { loaded } from "../../ui/loaded.ts";
import { steady } from "../../ui/Rows.tsx";
import { attempt } from "../../ui/toast.tsx";
import styles from "../settings/Settings.module.css";
import { RuleEditor } from "./AutomodEditor.tsx";
import { LoadError } from "../../ui/loading/LoadError.tsx";
import { narrow } from "../../ui/media.ts";
import { registerParentPage } from "../../ui/pages/subpage.ts";
import { backCloses } from "../../ui/back.ts";
import { askToDiscard } from "../../ui/Dialog.tsx";

const ORDER = [Trigger.KEYWORD, Trigger.PRESET, Trigger.SPAM, Trigger.MENTIONS, Trigger.PROFILE];

/** Return the actions of a rule in a few words. */
function summary(rule: Rule): string {
  const draft = draftFrom(rule);
  const channel = channels[draft.alertChannel];
  const said = [
    draft.blocks && text.does.block,
    draft.alertChannel && (channel ? text.does.alert({ channel: `#${channelName(channel)}` }) : text.does.alertNowhere),
    draft.timeout && text.does.timeout({ time: span(draft.timeout) }),
  ];
  return said.filter(Boolean).join(" · ") || text.does.nothing;
}

export default function Automod(props: { guildId: Id }): JSX.Element {
  const [found] = createResource(() => versionOf("rules", props.guildId), () => listRules(props.guildId));
  const rules = steady(found);
  // The draft stays while the person looks at another page.
  const kept = draftOf(`${props.guildId}.automod`, () => "");
  const draft = createMemo(() => (kept() ? (JSON.parse(kept()) as RuleDraft) : undefined));
  const edit = (next: RuleDraft) => kept.set(JSON.stringify(next));
  let title: HTMLHeadingElement | undefined;
  const close = () => {
    kept.clear();
    queueMicrotask(() => title?.focus());
  };
  const goBack = () => {
    const current = draft();
    if (current && kept() !== JSON.stringify(draftFrom(current.saved))) askToDiscard(close);
    else close();
  };
  const isSubpage = createMemo(() => narrow() && draft() !== undefined);
  registerParentPage(() => (isSubpage() ? { name: text.title, open: goBack } : undefined));
  backCloses(isSubpage, goBack);
  const turn = async (rule: Rule, enabled: boolean) => {
    const { guildId } = props;
    const done = await attempt(() => saveRule(guildId, rule.id, { enabled }));
    if (done) return;
    // The browser has moved the switch already.
    if (document.activeElement instanceof HTMLInputElement) document.activeElement.checked = rule.enabled;
    noteChange("rules", guildId);
  };
  const remove = (rule: Rule) => confirm({ title: text.remove.title({ name: rule.name }), text: text.remove.text, action: text.remove.action, run: () => deleteRule(props.guildId, rule.id) });
  const list = () => (
    <div class={styles.section}>
      <h1 ref={title} tabindex="-1">
        {text.title}
      </h1>
      <p class="soft">{text.intro}</p>
      <Show when={loaded(found)} fallback={<LoadError of={found}><p class="soft">…</p></LoadError>}>
        <div class={own.cards}>
          <For each={ORDER}>
            {(trigger) => {
              const words = text.triggers[trigger];
              const mine = () => rules.filter((one) => one.trigger_type === trigger);
              return (
                <section class={own.card} aria-label={words.name}>
                  <div class={own.offer}>
                    <div>
                      <h2>{words.name}</h2>
                      <p class="soft small">{words.about}</p>
                    </div>
                    <Show when={mine().length < mostRules(trigger)}>
                      <Button onClick={() => edit(draftFrom(newRule(trigger, words.name)))}>{mine().length ? text.add : text.setUp}</Button>
                    </Show>
                  </div>
                  <Show when={mine().length}>
                    <ul>
                      <For each={mine()}>
                        {(rule) => (
                          <li class={own.rule}>
                            <Switch label={rule.name} hint={summary(rule)} checked={rule.enabled} onChange={(on) => void turn(rule, on)} />
                            <IconButton icon="pencil" size={18} label={text.edit({ name: rule.name })} onClick={() => edit(draftFrom(rule))} />
                            <IconButton icon="trash" size={18} label={text.remove.label({ name: rule.name })} onClick={() => remove(rule)} />
                          </li>
                        )}
                      </For>
                    </ul>
                  </Show>
                </section>
              );
            }}
          </For>
        </div>
      </Show>
    </div>
  );
  return (
    <Show when={draft()} fallback={list()}>
      {(one) => <RuleEditor guildId={props.guildId} draft={one()} onChange={edit} onClose={close} />}
    </Show>
  );
}
