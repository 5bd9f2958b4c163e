// Imports the export file of Tupperbox or PluralKit, and reports what was left out.
import { createSignal, For, type JSX, Show } from "solid-js";
import { downloadAvatar, importCharacters } from "../../../actions/messages/characters.ts";
import type { CharacterImportObject } from "../../../core/api/schema.ts";
import { characters } from "../../../i18n/characters.ts";
import { Button } from "../../../ui/Button.tsx";
import { sending } from "../../../ui/sending.ts";
import page from "../../settings/Settings.module.css";
import styles from "./Characters.module.css";

const text = characters.import;
const MAX_FILE_BYTES = 8 * 1024 * 1024;

interface Skipped {
  name: string;
  reason: keyof typeof text.reasons;
}

/** `children` stand before the button. */
export function ImportCharacters(props: { children: JSX.Element }): JSX.Element {
  const [result, setResult] = createSignal<CharacterImportObject>();
  const [skipped, setSkipped] = createSignal<Skipped[]>([]);
  const [done, setDone] = createSignal(0);
  let input!: HTMLInputElement;
  const { busy, error, send } = sending(async () => {
    const file = input.files?.[0];
    input.value = "";
    if (!file) return;
    setResult(undefined);
    if (file.size > MAX_FILE_BYTES) throw new Error(text.tooLarge);
    const imported = await importCharacters(file);
    setDone(0);
    setSkipped(imported.skipped);
    setResult(imported);
    let outcome;
    for (const { character_id: id, name, url } of imported.avatars) {
      if (outcome !== "disabled") outcome = await downloadAvatar(id, url);
      if (outcome !== "done") setSkipped([...skipped(), { name, reason: outcome }]);
      setDone(done() + 1);
    }
  });
  return (
    <div class={styles.import}>
      <div class={page.actions}>
        {props.children}
        <input ref={input} class="unseen" type="file" tabindex="-1" aria-label={text.file} onChange={() => void send()} />
        <Button icon="download" busy={busy()} onClick={() => input.click()}>
          {text.action}
        </Button>
      </div>
      <Show when={result()} fallback={<p class="soft small">{text.hint}</p>}>
        {(report) => (
          <>
            <p role="status">
              {text.created({ count: report().created })} {report().existing > 0 && text.existing({ count: report().existing })}{" "}
              {busy() && text.avatars({ done: done(), total: report().avatars.length })}
            </p>
            <For each={[...Map.groupBy(skipped(), (one) => one.reason)]}>
              {([reason, list]) => (
                <p class="small">
                  <b>{text.reasons[reason]}</b>
                  <span class={styles.skipped}>{list.map((one) => one.name || "?").join(", ")}</span>
                </p>
              )}
            </For>
          </>
        )}
      </Show>
      <Show when={error()}>
        <p class="bad small" role="alert">
          {error()}
        </p>
      </Show>
    </div>
  );
}
