// The source in files: the upload of an export, and the exports that the server has already.
import { createSignal, type JSX, onCleanup, Show } from "solid-js";
import { checkImport } from "../../actions/imports/imports.ts";
import { deleteImportFile, droppedFiles, type ImportFile, listImportFiles, uploadExport } from "../../actions/imports/importUploads.ts";
import { bytes } from "../../core/time/duration.ts";
import type { SourceKind } from "../../core/imports/imports.ts";
import { addCodeWords } from "../../core/api/refusals.ts";
import { common } from "../../i18n/common.ts";
import { imports } from "../../i18n/imports.ts";
import { Button } from "../../ui/Button.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { navigate } from "../../ui/router.ts";
import { sending } from "../../ui/sending.ts";
import { attempt } from "../../ui/toast.tsx";
import { ask, Buttons, type Column, createLoad, Loaded, Part, Table, Tag } from "../console/pieces.tsx";
import styles from "./Imports.module.css";
import { Bar, Failure } from "./pieces.tsx";

const text = imports.files;
addCodeWords(text.refusals);

export function FromFiles(props: { kind: SourceKind }): JSX.Element {
  const stored = createLoad(() => null, listImportFiles);
  const check = async (path: string) => navigate(`/console/imports/${(await checkImport({ kind: props.kind, path })).id}`);
  const [progress, setProgress] = createSignal({ sent: 0, total: 0, retrying: false });
  const [over, setOver] = createSignal(false);
  let chosen: Promise<File[]>;
  let upload: AbortController | undefined;
  const { busy, error, send } = sending(async () => {
    const { signal } = (upload = new AbortController());
    const files = await chosen;
    if (!files.length) throw new Error(text.empty);
    setProgress({ sent: 0, total: files.reduce((sum, one) => sum + one.size, 0), retrying: false });
    try {
      await check(await uploadExport(files, { signal, onProgress: setProgress }));
    } catch (failure) {
      void stored.reload();
      if (!signal.aborted) throw failure;
    }
  });
  const begin = (files: Promise<File[]>) => {
    chosen = files;
    void send();
  };
  const warn = (event: BeforeUnloadEvent) => busy() && event.preventDefault();
  addEventListener("beforeunload", warn);
  onCleanup(() => {
    removeEventListener("beforeunload", warn);
    upload?.abort();
  });
  const chooser = (label: string, folder: boolean) => {
    let input!: HTMLInputElement;
    const picked = () => {
      begin(Promise.resolve([...(input.files ?? [])]));
      input.value = "";
    };
    return (
      <>
        <input ref={(element) => ((input = element).webkitdirectory = folder)} class="unseen" type="file" multiple tabindex="-1" aria-label={label} onChange={picked} />
        <Button kind={folder ? "plain" : "primary"} onClick={() => input.click()}>
          {label}
        </Button>
      </>
    );
  };
  const dropped = (event: DragEvent) => {
    event.preventDefault();
    setOver(false);
    if (event.dataTransfer) begin(droppedFiles(event.dataTransfer));
  };
  const remove = (name: string) => ask({ title: text.question({ name }), text: text.warning, action: text.delete, run: () => deleteImportFile(name).then(stored.reload) });
  const columns: Column<ImportFile>[] = [
    { title: text.name, cell: (one) => <>{one.name} {!one.complete && <Tag tone="warn">{text.partial}</Tag>}</> },
    { title: text.size, number: true, cell: (one) => (one.size ? bytes(one.size) : undefined) },
    {
      cell: (one) => (
        <Buttons>
          {one.complete && <Button onClick={() => void attempt(() => check(one.name))}>{text.check}</Button>}
          <Button kind="quiet" onClick={() => remove(one.name)}>
            {text.delete}
          </Button>
        </Buttons>
      ),
    },
  ];
  return (
    <>
      <Part title={text.title}>
        <Show
          when={busy()}
          fallback={
            <div class={styles.drop} data-dropping={over() || undefined} onDragOver={(event) => (event.preventDefault(), setOver(true))} onDragLeave={() => setOver(false)} onDrop={dropped}>
              <Icon name="folder" size={32} />
              <p>{text.drop}</p>
              <Buttons>
                {chooser(text.choose, false)}
                {chooser(text.folder, true)}
              </Buttons>
              <Show when={stored.value()?.free_bytes}>{(free) => <p class="soft small">{text.free({ size: bytes(free()) })}</p>}</Show>
            </div>
          }
        >
          <Bar label={text.uploading} percent={Math.floor((100 * progress().sent) / (progress().total || 1))} halted={progress().retrying} />
          <div class={styles.ends}>
            <p>{progress().retrying ? text.retrying : text.sent({ sent: bytes(progress().sent), total: bytes(progress().total) })}</p>
            <Button onClick={() => upload?.abort()}>{common.cancel}</Button>
          </div>
          <p class="soft small">{text.stay}</p>
        </Show>
        <Failure of={error()} />
      </Part>
      <Show when={!busy()}>
        <Loaded call={stored}>
          {(found) => (
            <Show when={found().files.length} fallback={<p class="soft small">{text.thereIntro({ folder: <code>{found().folder}</code> })}</p>}>
              <Part title={text.there} intro={text.thereIntro({ folder: <code>{found().folder}</code> })}>
                <Table label={text.there} rows={found().files} columns={columns} nothing="" />
              </Part>
            </Show>
          )}
        </Loaded>
      </Show>
    </>
  );
}
