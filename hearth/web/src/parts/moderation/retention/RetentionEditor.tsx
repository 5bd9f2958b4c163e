// Edits the retention rule of the server, a community or a channel. Saving always shows a preview first.
import { For, type JSX, Show } from "solid-js";
import { Loaded } from "../../../ui/loading/Loaded.tsx";
import { createResource } from "../../../ui/loading/resource.ts";
import { createStore, reconcile } from "solid-js/store";
import type { RetentionTarget } from "../../../actions/moderation/retention/rules.ts";
import { bytes } from "../../../core/time/duration.ts";
import { MAX_DAYS, MIN_DAYS, parseDays } from "../../../core/moderation/retention/days.ts";
import type { AgeField, Limits, Preview, Rule } from "../../../core/moderation/retention/rules.ts";
import { retention as text } from "../../../i18n/retention.ts";
import { setRuleEdits } from "../../../store/moderation/retention/rules.ts";
import { Button } from "../../../ui/Button.tsx";
import { Switch, TextField } from "../../../ui/Field.tsx";
import { attempt, say } from "../../../ui/toast.tsx";
import { confirm } from "../../shell/dialogs.ts";
import { describeRules } from "./describe.ts";
import styles from "./Retention.module.css";
import { type Preset, Presets, WithPresets } from "../../../ui/fields/Presets.tsx";
import { span } from "../../shell/durations.ts";

const PRESET_DAYS = [7, 30, 90, 365];

function presetsOf(field: AgeField): Preset[] {
  const allowed = PRESET_DAYS.filter((days) => days >= MIN_DAYS[field]);
  return [["", text.forever], ...allowed.map((days): Preset => [String(days), span(days * 86_400)])];
}

export function RetentionEditor(props: { target: RetentionTarget }): JSX.Element {
  const [found, { refetch }] = createResource(() => props.target, (target) => target.load());
  return (
    <Loaded of={found}>{(current) => <Fields target={props.target} rules={current().rules} onSaved={refetch} />}</Loaded>
  );
}

function Fields(props: { target: RetentionTarget; rules: Rule[]; onSaved: () => unknown }): JSX.Element {
  const own = (rules = props.rules) => rules.find((rule) => rule.level === props.target.level);
  const [draft, setDraft] = createStore<Partial<Record<AgeField, string> & Omit<Limits, AgeField>>>({});
  const fields = (): AgeField[] => (props.target.level === "channel" ? ["message_days", "file_days"] : ["message_days", "file_days", "audit_log_days"]);
  const input = (field: AgeField, rules?: Rule[]) => draft[field] ?? String(own(rules)?.[field] ?? "");
  const days = (field: AgeField, rules?: Rule[]) => parseDays(field, input(field, rules));
  const isInvalid = (field: AgeField) => days(field) === undefined;
  const limits = (rules?: Rule[]): Limits => ({
    message_days: days("message_days", rules) ?? null,
    file_days: days("file_days", rules) ?? null,
    audit_log_days: days("audit_log_days", rules) ?? null,
    keep_pins: draft.keep_pins ?? own(rules)?.keep_pins ?? true,
    include_dms: draft.include_dms ?? own(rules)?.include_dms ?? false,
    exempt: props.target.level === "channel" ? (draft.exempt ?? own(rules)?.exempt ?? false) : undefined,
  });
  const endsExemption = (rules?: Rule[]) => own(rules)?.exempt && !limits(rules).exempt;
  const keepsAll = (rules?: Rule[]) => fields().every((field) => days(field, rules) === null) && !endsExemption(rules);
  const review = async () => {
    const { target, onSaved } = props;
    // The server replaces the whole rule, so the fields that weren't edited need their current values.
    const { rules } = await target.load();
    const next = limits(rules);
    const run = async () => {
      await target.save(next);
      setRuleEdits((count) => count + 1);
      say(text.saved);
      await onSaved();
      setDraft(reconcile({}));
    };
    if (keepsAll(rules)) return run();
    const preview = await target.preview(next);
    confirm({ title: text.confirm, text: preview.partial ? text.deletesAtLeast : text.deletes, action: text.save, details: () => <Counts preview={preview} />, run });
  };
  const canSubmit = () => !fields().some(isInvalid) && Boolean(own() || limits().exempt || fields().some((field) => days(field)));
  let saveButton!: HTMLButtonElement;
  return (
    <div class={styles.editor}>
      <p class="soft">{text.intro}</p>
      <For each={props.rules}>
        {(rule) => (
          <p>
            <b>{text.levels[rule.level]}</b> {rule.exempt && text.isExempt} {describeRules([rule])} {rule.audit_log_days && text.auditLogExpires({ count: rule.audit_log_days })}
          </p>
        )}
      </For>
      <For each={fields()}>
        {(field) => (
          <WithPresets>
            <TextField
              label={text.fields[field]}
              inputmode="numeric"
              autocomplete="off"
              placeholder={text.forever}
              error={isInvalid(field) ? text.invalid({ min: String(MIN_DAYS[field]), max: String(MAX_DAYS) }) : undefined}
              value={input(field)}
              onInput={(event) => setDraft(field, event.currentTarget.value)}
              onKeyDown={(event) => {
                if (event.key !== "Enter") return;
                event.preventDefault(); // In a channel's settings, Enter would submit the dialog instead.
                saveButton.click();
              }}
            />
            <Presets plain label={text.fields[field]} value={input(field)} options={presetsOf(field)} onChange={(value) => setDraft(field, value)} />
          </WithPresets>
        )}
      </For>
      <Switch label={text.keepPins} hint={text.keepPinsHint} checked={limits().keep_pins} onChange={(on) => setDraft("keep_pins", on)} />
      <Show when={props.target.level === "channel"}>
        <Switch label={text.exempt} hint={text.exemptHint} checked={limits().exempt ?? false} onChange={(on) => setDraft("exempt", on)} />
      </Show>
      <Show when={props.target.level === "server"}>
        <Switch label={text.includeDms} checked={limits().include_dms} onChange={(on) => setDraft("include_dms", on)} />
      </Show>
      <div>
        <Button kind="primary" disabled={!canSubmit()} ref={saveButton} onClick={() => void attempt(review)}>
          {keepsAll() && limits().exempt ? text.save : keepsAll() && own() ? text.remove : text.review}
        </Button>
      </div>
    </div>
  );
}

function Counts(props: { preview: Preview }): JSX.Element {
  return (
    <>
      <ul>
        <li>{text.messageCount({ count: props.preview.messages })}</li>
        <li>{text.fileCount({ count: props.preview.files, size: bytes(props.preview.file_bytes) })}</li>
        <Show when={props.preview.audit_log_entries}>{(count) => <li>{text.entryCount({ count: count() })}</li>}</Show>
      </ul>
      <p class="soft">{text.grace}</p>
    </>
  );
}
