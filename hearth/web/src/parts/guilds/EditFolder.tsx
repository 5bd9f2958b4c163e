// Name and colour of a folder of communities.
import { createSignal, For, type JSX, Show } from "solid-js";
import { dialogs } from "../../i18n/dialogs.ts";
import { railOrder } from "../../store/users/settings.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { TextField } from "../../ui/Field.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { arrange, folderName } from "./railMoves.ts";
import styles from "./EditFolder.module.css";

const text = dialogs.folder;

/** White stands out from each of them. Null is the accent colour. */
const COLOURS: [name: keyof typeof text.colours, value: number | null][] = [
  ["ember", null],
  ["red", 0xc0392b],
  ["yellow", 0x8f6a00],
  ["green", 0x2e7d46],
  ["teal", 0x177a7d],
  ["blue", 0x2f6bbf],
  ["purple", 0x7d4fc4],
  ["pink", 0xb8387c],
  ["grey", 0x6b6f76],
];

export function EditFolder(props: { folderId: number; onClose: () => void }): JSX.Element {
  const folder = () => railOrder().find((one) => one.id === props.folderId);
  const first = { name: folder()?.name ?? null, color: folder()?.color ?? null };
  const [name, setName] = createSignal(first.name ?? "");
  const [colour, setColour] = createSignal(first.color);
  const save = () => {
    const typed = name().trim() || null;
    const change = { ...(typed !== first.name && { name: typed }), ...(colour() !== first.color && { color: colour() }) };
    void arrange((list) => list.map((one) => (one.id === props.folderId ? { ...one, ...change } : one)));
    props.onClose();
  };
  return (
    <Show when={folder()}>
      {(one) => (
        <Dialog title={text.title} onClose={props.onClose} onSubmit={save} cancel actions={<Button type="submit" kind="primary">{dialogs.save}</Button>}>
          <TextField label={dialogs.name} hint={text.nameHint} placeholder={folderName({ ...one(), name: null })} maxlength="100" autofocus value={name()} onInput={(event) => setName(event.currentTarget.value)} />
          <fieldset class={styles.colours}>
            <legend>{text.colour}</legend>
            <div>
              <For each={COLOURS}>
                {([each, value]) => (
                  <label style={{ "--colour": value === null ? "#a8400c" : `#${value.toString(16).padStart(6, "0")}` }} data-tip={text.colours[each]}>
                    <input type="radio" name="colour" aria-label={text.colours[each]} checked={colour() === value} onChange={() => setColour(value)} />
                    <Show when={colour() === value}>
                      <Icon name="check" size={20} />
                    </Show>
                  </label>
                )}
              </For>
            </div>
          </fieldset>
        </Dialog>
      )}
    </Show>
  );
}
