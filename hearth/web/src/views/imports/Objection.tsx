// The operator's form for a person who does not want to be imported.
import { createSignal, type JSX, Show } from "solid-js";
import { consoleCall } from "../../actions/console/console.ts";
import { claims } from "../../i18n/claims.ts";
import styles from "../../parts/imports/claims.module.css";
import { Button } from "../../ui/Button.tsx";
import { TextField } from "../../ui/Field.tsx";
import { say } from "../../ui/toast.tsx";
import { FormDialog, Part } from "../console/pieces.tsx";

const text = claims.objection;
const NUMBER = /^\d{1,19}$/;
const OF_SLACK = /^[UWB][A-Z\d]{8,20}$/;

export function Objection(): JSX.Element {
  const [open, setOpen] = createSignal<"add" | "lift">();
  const [id, setId] = createSignal("");
  const field = () => (NUMBER.test(id().trim()) ? "id" : OF_SLACK.test(id().trim()) ? "slack_id" : "");
  const run = async () => {
    const lift = open() === "lift";
    await consoleCall("record_objection", { [field()]: id().trim(), lift });
    say(lift ? text.lift.done : text.add.done);
    setId("");
  };
  return (
    <Part title={text.title}>
      <div class={styles.stack}>
        <p class="soft">{text.intro}</p>
        <div class={styles.buttons}>
          <Button onClick={() => setOpen("add")}>{text.add.title}</Button>
          <Button kind="quiet" onClick={() => setOpen("lift")}>
            {text.lift.title}
          </Button>
        </div>
      </div>
      <Show when={open()} keyed>
        {(kind) => (
          <FormDialog title={text[kind].title} intro={text[kind].intro} action={text[kind].action} bad={kind === "add"} waiting={!field()} run={run} onClose={() => setOpen()}>
            <TextField label={text.id} hint={text.idHint} autocomplete="off" autocapitalize="characters" spellcheck={false} value={id()} onInput={(event) => setId(event.currentTarget.value)} />
          </FormDialog>
        )}
      </Show>
    </Part>
  );
}
