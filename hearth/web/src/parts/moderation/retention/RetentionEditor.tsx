// Edits the retention rule of the server, a community or a channel. Saving always shows a preview first.
import { createSignal, For, type JSX, Show } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { createStore } from "solid-js/store";
import type { RetentionTarget } from "../../../actions/moderation/retention/rules.ts";
import { bytes } from "../../../core/time/duration.ts";
import { reasonOf } from "../../../core/api/refusal.ts";
import { MAX_DAYS, MIN_DAYS, parseDays } from "../../../core/moderation/retention/days.ts";
import type { AgeField, Limits, Preview, Rule } from "../../../core/moderation/retention/rules.ts";
import { common } from "../../../i18n/common.ts";
import { retention as text } from "../../../i18n/retention.ts";
import { setRuleEdits } from "../../../store/moderation/retention/rules.ts";
import { Button } from "../../../ui/Button.tsx";
import { Switch, TextField } from "../../../ui/Field.tsx";
import { loaded } from "../../../ui/loaded.ts";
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
    <Show when={loaded(found)} fallback={<p role="status" aria-busy={found.loading || undefined}>{found.error ? reasonOf(found.error) : common.loading}</p>}>
      {(current) => <Fields target={props.target} rules={current().rules} onSaved={() => void refetch()} />}
    </Show>
  );
}

function Fields(props: { target: RetentionTarget; rules: Rule[]; onSaved: () => void }): JSX.Element {
  const own = () => props.rules.find((rule) => rule.level === props.target.level);
  const [draft, setDraft] = createStore<Partial<Record<AgeField, string> & Omit<Limits, AgeField>>>({});
  const [busy, setBusy] = createSignal(false);
  const fields = (): AgeField[] => (props.target.level === "channel" ? ["message_days", "file_days"] : ["message_days", "file_days", "audit_log_days"]);
  const input = (field: AgeField) => draft[field] ?? String(own()?.[field] ?? "");
  const days = (field: AgeField) => parseDays(field, input(field));
  const isInvalid = (field: AgeField) => days(field) === undefined;
  const limits = (): Limits => ({
    message_days: days("message_days") ?? null,
    file_days: days("file_days") ?? null,
    audit_log_days: days("audit_log_days") ?? null,
    keep_pins: draft.keep_pins ?? own()?.keep_pins ?? true,
    include_dms: draft.include_dms ?? own()?.include_dms ?? false,
    exempt: props.target.level === "channel" ? (draft.exempt ?? own()?.exempt ?? false) : undefined,
  });
  const endsExemption = () => own()?.exempt && !limits().exempt;
  const keepsAll = () => fields().every((field) => days(field) === null) && !endsExemption();
  const review = async () => {
    const [target, next] = [props.target, limits()];
    const run = async () => {
      await target.save(next);
      setRuleEdits((count) => count + 1);
      props.onSaved();
      say(text.saved);
    };
    if (keepsAll()) return run();
    const preview = await target.preview(next);
    confirm({ title: text.confirm, text: preview.partial ? text.deletesAtLeast : text.deletes, action: text.save, details: () => <Counts preview={preview} />, run });
  };
  const canSubmit = () => !fields().some(isInvalid) && Boolean(own() || limits().exempt || fields().some(days));
  const submit = async () => {
    setBusy(true);
    await attempt(review);
    setBusy(false);
  };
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
                if (canSubmit() && !busy()) void submit();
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
        <Button kind="primary" busy={busy()} disabled={!canSubmit()} onClick={() => void submit()}>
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
