// The parts that restores and rollbacks share: the confirmation, and what the last one has left.
import { createSignal, For, type JSX, Show } from "solid-js";
import { consoleRestore as text } from "../../../i18n/consoleRestore.ts";
import { Button } from "../../../ui/Button.tsx";
import { Switch } from "../../../ui/Field.tsx";
import { ask, Buttons, FormDialog } from "../pieces.tsx";
import styles from "./server.module.css";
import type { Server, ServerState } from "./state.ts";
import { Findings, moment, Notice, Said } from "./tasks.tsx";

/** Asks before everything since a moment is undone. */
export function ConfirmLoss(props: { title: string; action: string; since: string; otherServer?: boolean; more?: string[]; afterwards?: string[]; run: () => Promise<unknown>; onClose: () => void }): JSX.Element {
  const [sure, setSure] = createSignal(false);
  return (
    <FormDialog bad title={props.title} action={props.action} waiting={!sure()} run={props.run} onClose={props.onClose}>
      <b>{text.confirm.lost({ time: props.since })}</b>
      <ul class={styles.losses}>
        <For each={[props.otherServer ? text.confirm.allBack : text.confirm.staysStrict, ...(props.more ?? []), text.confirm.kept, ...(props.afterwards ?? [])]}>{(one) => <li>{one}</li>}</For>
      </ul>
      <Switch label={text.confirm.sure} checked={sure()} onChange={setSure} />
    </FormDialog>
  );
}

/** The result of the last restore of a `backup` or rollback to a `version`, and the data that were set aside. `outdated` hides the success. */
export function WentBack(props: { server: Server; state: ServerState; of: "backup" | "version"; outdated?: boolean }): JSX.Element {
  const recovery = () => props.state.machine.recovery;
  const run = () => props.server.recover("delete_kept");
  const warnings = () => {
    const { returned = [], returned_count = 0, authors_returned, log_lost, settings_lost } = recovery().last ?? {};
    const more = returned_count - returned.length;
    return [
      props.of === "backup" && props.state.alerts.some((one) => one.key === "restore-restrictions") && text.last.restrictions,
      settings_lost && text.last.settingsLost,
      returned.length && text.last.returned({ names: returned.join(", ") }),
      more > 0 && text.last.more({ count: more }),
      authors_returned && text.last.authors,
      log_lost && text.last.logLost,
    ].filter((one) => typeof one === "string");
  };
  return (
    <>
      <Show when={recovery().last?.[props.of] ? recovery().last : null}>
        {(last) => (
          <>
            <Show
              when={!last().failure}
              fallback={
                <Notice>
                  <b>{text.last.failed({ time: moment(last().at) })}</b>
                  <Said text={last().failure} />
                </Notice>
              }
            >
              <Show when={!props.outdated}>
                <b>{last().backup ? text.last.restored({ name: last().backup, time: moment(last().at) }) : text.last.rolledBack({ version: last().version, time: moment(last().at) })}</b>
              </Show>
            </Show>
            <Show when={warnings().length}>
              <Notice>
                <For each={warnings()}>{(one) => <p>{one}</p>}</For>
              </Notice>
            </Show>
          </>
        )}
      </Show>
      <Show when={recovery().kept.length}>
        <div>
          <p class="soft">{text.kept.text}</p>
          <For each={recovery().kept}>{(folder) => <Said text={`\`${folder}\``} />}</For>
        </div>
        <Buttons>
          <Button onClick={() => ask({ title: text.kept.title, text: text.kept.question, action: text.kept.action, run })}>{text.kept.action}</Button>
        </Buttons>
        <Show when={props.of === "version"}>
          <Findings server={props.server} findings={props.state.tasks.delete_kept?.findings ?? []} />
        </Show>
      </Show>
    </>
  );
}
