// A note about a person, which only its author sees. It is saved when the field or the profile closes.
import { createUniqueId, type JSX, onCleanup } from "solid-js";
import { saveNote } from "../../actions/users/social.ts";
import type { Id } from "../../core/api/types.ts";
import { people } from "../../i18n/people.ts";
import { notes } from "../../store/users/notes.ts";
import { autoGrow } from "../../ui/text/autoGrow.ts";
import { attempt } from "../../ui/toast.tsx";
import { draftOf } from "../shell/drafts.ts";
import styles from "./ProfileNote.module.css";

export function ProfileNote(props: { id: Id }): JSX.Element {
  const label = createUniqueId();
  const userId = props.id;
  const note = draftOf(`note.${userId}`, () => notes[userId] ?? "");
  let sending: string | null = null;
  const save = async () => {
    const text = note().trim();
    if (!note.changed() || text === sending) return;
    sending = text;
    const done = await attempt(() => saveNote(userId, text));
    sending = null;
    // Somebody may have typed on meanwhile.
    if (done && note().trim() === text) note.clear();
  };
  onCleanup(() => void save());
  return (
    <section>
      <h3 id={label}>{people.note.label}</h3>
      <textarea ref={(textarea) => autoGrow(textarea, note)} class={styles.note} dir="auto" aria-labelledby={label} placeholder={people.note.hint} maxlength="256" rows="1" value={note()} onInput={(event) => note.set(event.currentTarget.value)} onBlur={() => void save()} />
    </section>
  );
}
