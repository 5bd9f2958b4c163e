// Pieces that several developer pages share: values to copy, secrets that are shown once, and forms.
import { createSignal, type JSX, Show } from "solid-js";
import { resetToken } from "../../../actions/bots/applications.ts";
import type { Application } from "../../../core/bots/applications.ts";
import { Refusal, reasonOf } from "../../../core/api/refusal.ts";
import { applications as text } from "../../../i18n/applications.ts";
import { settings } from "../../../i18n/settings.ts";
import { type Draft, draftOf } from "../../../parts/shell/drafts.ts";
import { ProofDialog } from "../../../parts/users/Proof.tsx";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { copy } from "../../../ui/clipboard.ts";
import { attempt, say } from "../../../ui/toast.tsx";
import styles from "../../settings/Settings.module.css";
import own from "./Applications.module.css";

export const BASE = "/settings/applications";

export interface Page {
  application: Application;
}

/** A value for a bot's configuration, with a button that copies it. */
export function Copyable(props: { label: string; value: string; focus?: boolean }): JSX.Element {
  return (
    <div class={own.copyable} role="group" aria-label={props.label}>
      <span>{props.label}</span>
      <div>
        <code dir="ltr">{props.value}</code>
        <IconButton ref={(button: HTMLButtonElement) => props.focus && setTimeout(() => button.focus())} icon="copy" size={18} label={text.copy({ name: props.label })} tip="above" onClick={() => void copy(props.value)} />
      </div>
    </div>
  );
}

/** A token or client secret: the button that creates it, and its value until the person leaves the page. */
export function Secret(props: {
  /** Tells this secret from others, for a dialog that opens again after a proof at a provider. */
  name: string;
  words: Record<"title" | "create" | "reset" | "warning" | "exists", string>;
  exists: boolean;
  reset: (password: string) => Promise<string>;
}): JSX.Element {
  const open = draftOf(props.name, () => "");
  const [value, setValue] = createSignal("");
  const action = () => (props.exists ? props.words.reset : props.words.create);
  return (
    <>
      <Show when={value()} keyed fallback={props.exists && <p>{props.words.exists}</p>}>
        {(shown) => (
          <>
            <Copyable label={props.words.title} value={shown} focus />
            <p class={own.once}>{text.once}</p>
          </>
        )}
      </Show>
      <div>
        <Button kind={props.exists ? "plain" : "primary"} icon="key" onClick={() => open.set("open")}>
          {action()}
        </Button>
      </div>
      <Show when={open()}>
        <ProofDialog bad={props.exists} title={action()} intro={props.exists ? props.words.warning : text.prove} action={action()} run={(password) => props.reset(password).then(setValue)} onClose={open.clear} />
      </Show>
    </>
  );
}

export function Token(props: Page): JSX.Element {
  const { id } = props.application;
  return <Secret name={`application.${id}.token`} words={text.token} exists={props.application.has_token} reset={(password) => resetToken(id, password)} />;
}

/** Run a change that needs no form, and say that it was saved. */
export function saveNow(work: () => Promise<unknown>): void {
  void attempt(work).then((done) => done && say(settings.saved));
}

/** A form with a Save button. `children` gets the errors of the last try, by the path of their field. */
export function SavedForm(props: {
  drafts: Draft[];
  save: () => Promise<unknown>;
  children: (errors: () => Record<string, string>) => JSX.Element;
}): JSX.Element {
  const [errors, setErrors] = createSignal<Record<string, string>>({});
  const [busy, setBusy] = createSignal(false);
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    setErrors({});
    setBusy(true);
    try {
      const { drafts } = props;
      await props.save();
      for (const draft of drafts) draft.clear();
      say(settings.saved);
    } catch (error) {
      if (error instanceof Refusal && Object.keys(error.fields).length) setErrors(error.fields);
      else say(reasonOf(error), true);
    }
    setBusy(false);
  };
  return (
    <form class={`${styles.fields} ${own.form}`} onSubmit={(event) => void submit(event)}>
      {props.children(errors)}
      <div>
        <Button type="submit" kind="primary" busy={busy()} disabled={!props.drafts.some((draft) => draft.changed())}>
          {settings.save}
        </Button>
      </div>
    </form>
  );
}
