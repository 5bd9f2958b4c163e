// The custom status: an emoji, a text, and the time at which both disappear.
import { createSignal, type JSX, Show, Suspense } from "solid-js";
import { setCustomStatus } from "../../actions/users/presence.ts";
import { duration } from "../../core/time/duration.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { stamp } from "../../core/time/time.ts";
import type { Emoji } from "../../core/api/types.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { people } from "../../i18n/people.ts";
import { settings } from "../../store/users/settings.ts";
import { today } from "../../store/time/clock.ts";
import { boxOf, type Box } from "../../ui/beside.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import button from "../../ui/Button.module.css";
import { Dialog } from "../../ui/Dialog.tsx";
import { TextField } from "../../ui/Field.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { attempt } from "../../ui/toast.tsx";
import { EmojiImage } from "../messages/reactions/Reactions.tsx";
import styles from "./SetStatus.module.css";
import { Presets } from "../../ui/fields/Presets.tsx";
import EmojiPicker from "../messages/pickers/EmojiPicker.tsx";

const text = people.status;

const ENDS: [string, string][] = [["today", text.today], ...[1800, 3600, 14_400].map((one): [string, string] => [String(one), duration(one)]), ["", text.never]];

/** Return the end of a status as a time, or null for none. The present end is an option too. */
function endOf(chosen: string): string | null {
  if (!chosen) return null;
  if (chosen.includes("T")) return chosen;
  return new Date(chosen === "today" ? new Date(serverNow()).setHours(24, 0, 0, 0) : serverNow() + Number(chosen) * 1000).toISOString();
}

export function SetStatus(props: { onClose: () => void }): JSX.Element {
  const was = settings.custom_status;
  const [says, setSays] = createSignal(was?.text ?? "");
  const [emoji, setEmoji] = createSignal<Emoji | null>(was?.emoji_name ? { id: was.emoji_id, name: was.emoji_name } : null);
  const [end, setEnd] = createSignal(was ? (was.expires_at ?? "") : "today");
  const [picking, setPicking] = createSignal<Box | null>(null);
  const save = () => {
    const empty = !says().trim() && !emoji();
    const next = { text: says().trim() || null, emoji_id: emoji()?.id ?? null, emoji_name: emoji()?.name ?? null, expires_at: endOf(end()) };
    return attempt(() => setCustomStatus(empty ? null : next)).then((done) => done && props.onClose());
  };
  return (
    <Dialog title={text.title} intro={text.intro} onClose={props.onClose} onSubmit={() => void save()} cancel actions={<Button type="submit" kind="primary">{dialogs.save}</Button>}>
      <div class={styles.line}>
        <button type="button" class={button.icon} aria-label={text.emoji} data-tip={text.emoji} onClick={(event) => setPicking(boxOf(event.currentTarget))}>
          <Show when={emoji()} fallback={<Icon name="smile" />}>
            {(one) => <EmojiImage emoji={one()} />}
          </Show>
        </button>
        <TextField label={text.text} placeholder={text.example} maxlength="128" autofocus value={says()} onInput={(event) => setSays(event.currentTarget.value)} />
        <Show when={emoji()}>
          <IconButton icon="close" label={text.noEmoji} onClick={() => setEmoji(null)} />
        </Show>
      </div>
      <Presets label={text.end} value={end()} options={was?.expires_at ? [[was.expires_at, stamp(Date.parse(was.expires_at), today())], ...ENDS] : ENDS} onChange={setEnd} />
      <Show when={picking()} keyed>
        {(at) => (
          <Suspense>
            <EmojiPicker asked={{ at, choose: (one) => setEmoji(one) }} onClose={() => setPicking(null)} />
          </Suspense>
        )}
      </Show>
    </Dialog>
  );
}
