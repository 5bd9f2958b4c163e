// The person's notification preferences, which apply to all devices: keywords, texts, delay and e-mail.
import { createSignal, type JSX, Show } from "solid-js";
import { changePreferences } from "../../actions/notifications/push.ts";
import { registration } from "../../actions/users/session.ts";
import { mergeLists } from "../../core/shell/merge.ts";
import { joinList, splitList } from "../../core/text/lists.ts";
import { notifications } from "../../i18n/notifications.ts";
import { type Digest, preferences } from "../../store/notifications/alerts.ts";
import { Button } from "../../ui/Button.tsx";
import { Choice, Switch, TextField } from "../../ui/Field.tsx";
import { pasteAsList } from "../../ui/fields/ListPreview.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import { span } from "../shell/durations.ts";
import { createResource } from "../../ui/loading/resource.ts";
import styles from "./notifications.module.css";
import { protectText } from "../../ui/unsaved/forms.ts";
import { Presets } from "../../ui/fields/Presets.tsx";

const text = notifications.what;
const DELAYS_S = [30, 60, 300, 900, 1800, 3600];

export function What(): JSX.Element {
  const [keywords, setKeywords] = createSignal<string | null>(null);
  const [mailed, setMailed] = createSignal(false);
  createResource(() => registration().then((found) => setMailed(found.mail)));
  const saved = () => joinList(preferences.keywords, ", ");
  protectText(() => keywords() !== null && keywords() !== saved());
  const entries = () => splitList(keywords() ?? saved());
  /** The keywords that the field had before the user typed. Another device may change them meanwhile. */
  let editedFrom: string[] = [];
  const type = (typed: string) => {
    if (keywords() === null) editedFrom = [...preferences.keywords];
    setKeywords(typed);
  };
  const change = (next: Parameters<typeof changePreferences>[0]) => attempt(() => changePreferences(next));
  const save = async (event: Event) => {
    event.preventDefault();
    if (keywords() === null || keywords() === saved()) return;
    const [base, typed] = [editedFrom, entries()];
    if (!(await change((old) => ({ keywords: mergeLists(base, typed, old.keywords) })))) return;
    setKeywords(null);
    say(text.saved);
  };
  const chooseMail = (mail: Digest) => void change({ mail });
  const delays = () => [...new Set([...DELAYS_S, preferences.delay_s])].filter(Boolean).sort((a, b) => a - b);
  return (
    <section class={styles.part}>
      <h2>{text.title}</h2>
      <form class={styles.keywords} onSubmit={(event) => void save(event)}>
        <TextField label={text.keywords} hint={text.keywordsHint} value={keywords() ?? saved()} entries={entries()} onPaste={pasteAsList} onInput={(event) => type(event.currentTarget.value)} />
        <Show when={keywords() !== null && keywords() !== saved()}>
          <Button type="submit">{text.save}</Button>
        </Show>
      </form>
      <Switch label={text.text} hint={text.textHint} checked={preferences.show_text} onChange={(show_text) => void change({ show_text })} />
      <Presets
        label={text.delay}
        hint={text.delayHint}
        value={String(preferences.delay_s)}
        options={[["0", text.noDelay], ...delays().map((one): [string, string] => [String(one), span(one)])]}
        onChange={(value) => void change({ delay_s: Number(value) })}
      />
      <Show when={mailed()}>
        <div class={styles.mail}>
          <Choice<Digest>
            label={text.mail}
            value={preferences.mail}
            options={[["hourly", text.hourly], ["daily", text.daily], ["never", text.never]]}
            onChange={chooseMail}
          />
          <p class="soft small">{text.mailHint}</p>
        </div>
      </Show>
    </section>
  );
}
