// The editor of the rules that newcomers accept, and of the questions that they answer.
import { For, type JSX, Show } from "solid-js";
import { getForm, saveForm } from "../../../actions/community/welcome.ts";
import type { Id } from "../../../core/api/types.ts";
import { type Form, type FormField, linesOf } from "../../../core/community/welcome.ts";
import { welcoming } from "../../../i18n/welcoming.ts";
import { EditorField } from "../../../parts/messages/editor/EditorField.tsx";
import { FormDialog } from "../../../parts/community/welcome/FormDialog.tsx";
import { guilds } from "../../../store/guilds/guilds.ts";
import { SelectField, Switch, TextArea, TextField } from "../../../ui/Field.tsx";
import settings from "../../settings/Settings.module.css";
import { Add, Editor, Tools } from "./Editor.tsx";
import styles from "./Editors.module.css";

const text = welcoming.rules;
const KINDS: [FormField["field_type"], string][] = [["TEXT_INPUT", text.short], ["PARAGRAPH", text.long], ["MULTIPLE_CHOICE", text.choice]];

/** The form while it is edited. Choices are a text with one of them in each line. */
interface Draft {
  enabled: boolean;
  description: string;
  /** The lines of the text, so that a save keeps those that somebody else has added. */
  rules: string[];
  questions: (FormField & { lines: string })[];
}

function toDraft(form: Form): Draft {
  const questions = form.form_fields.filter((one) => one.field_type !== "TERMS").map((one) => ({ ...one, lines: (one.choices ?? []).join("\n") }));
  return { enabled: form.enabled, description: form.description ?? "", rules: form.form_fields.flatMap((one) => one.values ?? []), questions };
}

function toForm(draft: Draft): Form {
  const values = linesOf(draft.rules.join("\n"));
  const rules: FormField[] = values.length ? [{ field_type: "TERMS", label: text.title, required: true, values }] : [];
  return { enabled: draft.enabled, description: draft.description, form_fields: [...rules, ...draft.questions.map((one) => ({ ...one, choices: linesOf(one.lines) }))] };
}

/** The first rule of an empty form turns the form on. Afterwards only the switch does. */
function RulesField(props: { guildId: Id; draft: Draft }): JSX.Element {
  let isEmpty = !props.draft.rules.length && !props.draft.questions.length;
  const write = (rules: string) => {
    props.draft.rules = rules ? rules.split("\n") : [];
    props.draft.enabled ||= isEmpty;
    isEmpty = false;
  };
  const hint = () => (props.draft.rules.length && !props.draft.enabled ? `${text.rulesHint} ${text.off}` : text.rulesHint);
  return <EditorField label={text.title} hint={hint()} guildId={props.guildId} value={props.draft.rules.join("\n")} onChange={write} />;
}

export default function Rules(props: { guildId: Id }): JSX.Element {
  const save = async (draft: Draft) => {
    const rules = linesOf(draft.rules.join("\n"));
    if (rules.length > 16 || rules.some((one) => one.length > 300)) throw new Error(text.tooMany);
    if (draft.enabled && !rules.length && !draft.questions.length) throw new Error(text.empty);
    const choices = draft.questions.filter((one) => one.field_type === "MULTIPLE_CHOICE").map((one) => linesOf(one.lines).length);
    if (choices.some((count) => count < 2 || count > 8)) throw new Error(text.badChoices);
    return toDraft(await saveForm(props.guildId, toForm(draft)));
  };
  return (
    <Editor<Draft>
      name={`${props.guildId}.rules`}
      title={text.title}
      intro={text.intro}
      load={() => getForm(props.guildId).then(toDraft)}
      save={save}
      preview={(draft, close) => <FormDialog guildId={props.guildId} community={guilds[props.guildId]?.name ?? ""} form={toForm(draft)} onSend={async () => close()} onClose={close} />}
    >
      {(draft) => (
        <>
          <Switch label={text.enabled} hint={draft.questions.length ? text.withQuestions : text.withoutQuestions} checked={draft.enabled} onChange={(on) => (draft.enabled = on)} />
          <TextField label={text.description} maxlength="300" value={draft.description} onInput={(event) => (draft.description = event.currentTarget.value)} />
          <RulesField guildId={props.guildId} draft={draft} />
          <div>
            <h2>{text.questions}</h2>
            <p class="soft small">{text.questionsHint}</p>
          </div>
          <For each={draft.questions}>
            {(one, index) => {
              const name = () => welcoming.question({ number: index() + 1 });
              return (
                <div class={settings.part}>
                  <div class={styles.line}>
                    <TextField label={name()} required maxlength="300" value={one.label} onInput={(event) => (one.label = event.currentTarget.value)} />
                    <Tools list={draft.questions} index={index()} name={name()} />
                  </div>
                  <SelectField label={text.kind} value={one.field_type} options={KINDS} onChange={(event) => (one.field_type = event.currentTarget.value as FormField["field_type"])} />
                  <Show
                    when={one.field_type === "MULTIPLE_CHOICE"}
                    fallback={<TextField label={text.placeholder} maxlength="150" value={one.placeholder ?? ""} onInput={(event) => (one.placeholder = event.currentTarget.value || undefined)} />}
                  >
                    <TextArea label={text.choices} hint={text.badChoices} required value={one.lines} onInput={(event) => (one.lines = event.currentTarget.value)} />
                  </Show>
                  <Switch label={welcoming.required} checked={one.required ?? true} onChange={(on) => (one.required = on)} />
                </div>
              );
            }}
          </For>
          <Add list={draft.questions} most={5} make={() => ({ field_type: "TEXT_INPUT" as const, label: "", required: true, lines: "" })}>
            {welcoming.addQuestion}
          </Add>
        </>
      )}
    </Editor>
  );
}
