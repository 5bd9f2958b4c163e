// A form for some settings of the server. It sends only those that were changed.
import { createSignal, For, type JSX, Match, Show, Switch as Cases } from "solid-js";
import { consoleCall } from "../../../actions/console/console.ts";
import { reasonOf, Refusal } from "../../../core/api/refusal.ts";
import { consoleSettings as text } from "../../../i18n/consoleSettings.ts";
import { Button } from "../../../ui/Button.tsx";
import { SelectField, Switch, TextField } from "../../../ui/Field.tsx";
import { say } from "../../../ui/toast.tsx";
import { ask, Buttons, type Call, createLoad, Part } from "../pieces.tsx";
import { entriesOf, isNumber, type Name, type Setting, type Settings, textOf, type Value, valueOf } from "./fields.ts";
import styles from "./server.module.css";
import { IconField } from "./IconField.tsx";
import { protectText } from "../../../ui/unsaved/forms.ts";

type Values = Partial<Record<Name, Value>>;

/** For these limits, 0 allows nothing. For their neighbours it means no limit. */
const UPLOAD_LIMITS: Name[] = ["media.file_bytes", "media.user_bytes_per_hour"];

export interface StoredSettings extends Call<Settings> {
  change: (values: Values) => Promise<void>;
}

/** Load the settings. `changed` runs after each change. */
export function createSettings(changed: () => unknown = () => undefined): StoredSettings {
  const call = createLoad(() => 0, async () => (await consoleCall<{ settings: Settings }>("show_server_settings")).settings);
  const change = async (values: Values) => {
    await consoleCall("change_server_settings", { values });
    await Promise.all([call.reload(), changed()]);
  };
  return { ...call, change };
}

/** Show this only once the settings are loaded. `dropped` returns the settings that a change resets. */
export function SettingsForm(props: {
  settings: StoredSettings;
  title: string;
  intro?: string;
  names: Name[];
  dropped?: (changed: Name[]) => Name[];
  hints?: Partial<Record<Name, string>>;
  /** Whether the form has no button that resets it. */
  kept?: boolean;
  /** Says what a reset does. */
  resetText?: string;
  actions?: JSX.Element;
  children?: JSX.Element;
}): JSX.Element {
  const [draft, setDraft] = createSignal<Partial<Record<Name, string>>>({});
  const [faults, setFaults] = createSignal<Record<string, string>>({});
  let [form, isSending] = [undefined as HTMLFormElement | undefined, false];
  const of = (name: Name) => (props.settings.value() as Settings)[name];
  const typed = (name: Name) => draft()[name] ?? textOf(name, of(name));
  const changed = () => props.names.filter((name) => typed(name) !== textOf(name, of(name)));
  protectText(() => changed().length > 0);
  const stored = (names: Name[]): Values => Object.fromEntries(names.filter((name) => of(name).stored).map((name) => [name, null]));
  const discard = () => (setDraft({}), setFaults({}));
  const refuse = (found: Record<string, string>) => {
    setFaults(found);
    form?.querySelector<HTMLElement>('[aria-invalid="true"]')?.focus();
  };
  const save = async (isConfirmed = false): Promise<void> => {
    const [all, names] = [props.names, changed()];
    const values = Object.fromEntries(names.map((name) => [name, valueOf(name, of(name), typed(name))]));
    const wrong = names.filter((name) => values[name] === undefined);
    if (wrong.length) return refuse(Object.fromEntries(wrong.map((name) => [name, /^\s*-\d/.test(typed(name)) ? text.negative : text.notNumber])));
    if (isSending || !names.length) return;
    setFaults({});
    if (!isConfirmed && UPLOAD_LIMITS.some((name) => values[name] === 0)) return void ask({ ...text.noUploads, run: () => save(true) });
    isSending = true;
    try {
      await props.settings.change({ ...stored(props.dropped?.(names) ?? []), ...values });
      discard();
      say(names.some((name) => of(name).at_start) ? text.savedForStart : text.saved);
    } catch (failure) {
      const fields = failure instanceof Refusal ? failure.fields : {};
      const here = all.flatMap((name) => (fields[`values.${name}`] ? [[name, fields[`values.${name}`]]] : []));
      refuse(here.length ? Object.fromEntries(here) : { form: reasonOf(failure) });
    } finally {
      isSending = false;
    }
  };
  const reset = () => {
    const run = () => props.settings.change(stored([...props.names, ...(props.dropped?.(props.names) ?? [])])).then(discard);
    ask({ title: text.reset.title({ part: props.title }), text: props.resetText ?? text.reset.text, action: text.reset.action, run });
  };
  return (
    <Part title={props.title} intro={props.intro} actions={props.actions}>
      <form ref={form} class={styles.stack} noValidate onSubmit={(event) => (event.preventDefault(), void save())}>
        {props.children}
        <div class={styles.fields}>
          <For each={props.names}>
            {(name) => <Field name={name} setting={of(name)} typed={typed(name)} hint={props.hints?.[name]} error={faults()[name]} onType={(now) => setDraft({ ...draft(), [name]: now })} />}
          </For>
        </div>
        <Show when={faults().form}>
          <p class="bad" role="alert">
            {faults().form}
          </p>
        </Show>
        <Show when={props.names.some((name) => !of(name).fixed)}>
          <Buttons>
            {/* It stays enabled, so that it keeps the focus. */}
            <Button type="submit" class={styles.starter} kind={changed().length ? "primary" : "plain"} aria-disabled={!changed().length}>
              {text.save}
            </Button>
            <Show when={changed().length || (!props.kept && props.names.some((name) => of(name).stored))}>
              <Button kind="quiet" onClick={() => (changed().length ? discard() : reset())}>
                {changed().length ? text.discard : text.reset.action}
              </Button>
            </Show>
          </Buttons>
        </Show>
      </form>
    </Part>
  );
}

function Field(props: { name: Name; setting: Setting; typed: string; hint?: string; error?: string; onType: (typed: string) => void }): JSX.Element {
  const words: { label: string; hint?: string; options?: Record<string, string> } = text.fields[props.name];
  const hasSecret = () => props.setting.secret && props.setting.value === true;
  const hint = () => (props.setting.fixed ? text.fixed : hasSecret() ? text.secretSet : (props.hint ?? words.hint));
  const error = () => props.error ?? props.setting.fault ?? undefined;
  return (
    <Cases
      fallback={
        <TextField
          label={words.label}
          hint={hint()}
          error={error()}
          type={props.setting.secret ? "password" : "text"}
          inputMode={isNumber(props.name, props.setting) ? "decimal" : undefined}
          autocomplete={props.setting.secret ? "new-password" : "off"}
          autocapitalize="off"
          spellcheck={false}
          placeholder={hasSecret() ? "••••••••" : undefined}
          disabled={props.setting.fixed}
          value={props.typed}
          entries={Array.isArray(props.setting.default) && props.typed !== textOf(props.name, props.setting) ? entriesOf(props.name, props.typed) : undefined}
          onInput={(event) => props.onType(event.currentTarget.value)}
        />
      }
    >
      <Match when={typeof props.setting.default === "boolean"}>
        <div class={styles.wide}>
          <Switch label={words.label} hint={error() ?? hint()} checked={props.typed === "true"} disabled={props.setting.fixed} onChange={(on) => props.onType(String(on))} />
        </div>
      </Match>
      <Match when={props.name === "server.icon_data"}>
        <IconField label={words.label} hint={hint()} error={error()} fixed={props.setting.fixed} value={props.typed} onChange={props.onType} />
      </Match>
      <Match when={words.options}>
        <SelectField
          label={words.label}
          hint={hint()}
          error={error()}
          options={Object.entries(words.options ?? {})}
          disabled={props.setting.fixed}
          value={props.typed}
          onChange={(event) => props.onType(event.currentTarget.value)}
        />
      </Match>
    </Cases>
  );
}
