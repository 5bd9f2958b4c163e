// The export that an ended import has read, while it is still in the import folder.
import { type JSX, Show } from "solid-js";
import { deleteImportFile, listImportFiles } from "../../actions/imports/importUploads.ts";
import { imports } from "../../i18n/imports.ts";
import { Button } from "../../ui/Button.tsx";
import { say } from "../../ui/toast.tsx";
import { ask, createLoad, Part } from "../console/pieces.tsx";

const text = imports.files;

export function Upload(props: { path: string }): JSX.Element {
  const stored = createLoad(() => null, listImportFiles);
  // A command names the export by its whole path.
  const file = () => stored.value()?.files.find((one) => one.complete && [one.name, `${stored.value()?.folder}/${one.name}`].includes(props.path));
  const remove = (name: string, page: HTMLElement | null) => {
    const run = async () => {
      await deleteImportFile(name);
      say(text.deleted({ name }));
      void stored.reload().then(() => page?.focus({ preventScroll: true }));
    };
    ask({ title: text.question({ name }), text: text.warning, action: text.delete, run });
  };
  return (
    <Show when={file()?.name}>
      {(name) => (
        <Part title={text.kept} intro={text.keptIntro({ name: name() })} actions={<Button onClick={(event) => remove(name(), event.currentTarget.closest("main"))}>{text.deleteKept}</Button>} />
      )}
    </Show>
  );
}
