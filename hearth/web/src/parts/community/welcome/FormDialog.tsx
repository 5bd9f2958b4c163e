// A community's rules and questions, for a newcomer to fill in or for an editor to try.
import { createUniqueId, For, type JSX, Match, Show, Switch } from "solid-js";
import { createStore } from "solid-js/store";
import { addFieldWords } from "../../../core/api/refusals.ts";
import type { Answer, Form, FormField } from "../../../core/community/welcome.ts";
import { newcomers as text } from "../../../i18n/newcomers.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog, DismissButton } from "../../../ui/Dialog.tsx";
import { TextArea, TextField } from "../../../ui/Field.tsx";
import { sending } from "../../../ui/sending.ts";
import { Markdown } from "../../messages/markup/Markdown.tsx";
import styles from "./Welcome.module.css";

addFieldWords(text.refusals);

export function FormDialog(props: { community: string; guildId?: string; form: Form; onSend: (answers: Answer[]) => Promise<unknown>; onClose: () => void }): JSX.Element {
  const [answers, setAnswers] = createStore<Answer[]>([]);
  const { busy, error, send } = sending(() => props.onSend([...answers]));
  const asks = () => props.form.form_fields.some((one) => one.field_type !== "TERMS");
  return (
    <Dialog
      wide
      title={(asks() ? text.form.apply : text.form.title)({ community: props.community })}
      intro={props.form.description ? <Markdown form="inline" text={props.form.description} guildId={props.guildId} /> : asks() ? text.form.applyIntro : text.form.intro}
      onClose={props.onClose}
      onSubmit={() => void send()}
      actions={
        <>
          <DismissButton onClick={props.onClose}>{text.later}</DismissButton>
          <Button type="submit" kind="primary" busy={busy()}>
            {asks() ? text.form.send : text.form.go}
          </Button>
        </>
      }
    >
      <div class={styles.stack}>
        <For each={props.form.form_fields}>{(field, index) => <Field field={field} guildId={props.guildId} onAnswer={(answer) => setAnswers(index(), answer)} />}</For>
        <Show when={error()}>
          <p class="bad" role="alert">
            {error()}
          </p>
        </Show>
      </div>
    </Dialog>
  );
}

function Field(props: { field: FormField; guildId?: string; onAnswer: (answer: Answer) => void }): JSX.Element {
  const name = createUniqueId();
  const kind = () => props.field.field_type;
  const label = () => (props.field.required ? props.field.label : text.form.optional({ label: props.field.label }));
  const shared = () => ({ label: label(), hint: props.field.description, placeholder: props.field.placeholder, required: props.field.required });
  return (
    <Switch>
      <Match when={kind() === "TERMS"}>
        <div class={styles.group}>
          {/* The dialog begins here, and not at the box below a long list. */}
          <ol class={styles.rules} tabindex="-1" autofocus>
            <For each={props.field.values}>{(rule) => <li><Markdown form="inline" text={rule} guildId={props.guildId} /></li>}</For>
          </ol>
          <label class={styles.card}>
            <input type="checkbox" required onChange={(event) => props.onAnswer(event.currentTarget.checked)} />
            <span>{text.form.accept}</span>
          </label>
        </div>
      </Match>
      <Match when={kind() === "MULTIPLE_CHOICE"}>
        <fieldset class={styles.group}>
          <legend>{label()}</legend>
          <For each={props.field.choices}>
            {(choice, index) => (
              <label class={styles.card}>
                <input type="radio" name={name} required={props.field.required} onChange={() => props.onAnswer(index())} />
                <span>{choice}</span>
              </label>
            )}
          </For>
        </fieldset>
      </Match>
      <Match when={kind() === "PARAGRAPH"}>
        <TextArea {...shared()} maxlength="1000" onInput={(event) => props.onAnswer(event.currentTarget.value)} />
      </Match>
      <Match when={kind() === "TEXT_INPUT"}>
        <TextField {...shared()} maxlength="150" onInput={(event) => props.onAnswer(event.currentTarget.value)} />
      </Match>
    </Switch>
  );
}
