// The pieces that the pages of the console share: headings, parts, facts, tables, search, and questions.
import { createUniqueId, For, type JSX, onCleanup, Show } from "solid-js";
import { common } from "../../i18n/common.ts";
import { consoleFrame as text } from "../../i18n/console.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { TextField } from "../../ui/Field.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { follow, navigateUp } from "../../ui/router.ts";
import { sending } from "../../ui/sending.ts";
import settings from "../settings/Settings.module.css";
import { type Call, type List, steadily } from "./calls.ts";
import styles from "./pieces.module.css";
import { registerParentPage } from "../../ui/pages/subpage.ts";
import { narrow } from "../../ui/media.ts";

export { confirm as ask } from "../../parts/shell/dialogs.ts";
export { type Call, createCall, createList, createLoad, type List, steadily } from "./calls.ts";

/** A page with its heading. `back` leads to the list that the page belongs to. */
export function Page(props: { title: string; intro?: JSX.Element; actions?: JSX.Element; back?: [path: string, words: string]; children?: JSX.Element }): JSX.Element {
  registerParentPage(() => {
    const { back } = props;
    return back && { name: back[1], open: () => navigateUp(back[0]) };
  });
  return (
    <div class={settings.section}>
      <header class={styles.head}>
        <Show when={!narrow() && props.back}>
          {(back) => (
            <a class={styles.back} href={back()[0]} onClick={follow}>
              <Icon name="back" size={16} /> {back()[1]}
            </a>
          )}
        </Show>
        <h1>{props.title}</h1>
        <Buttons>{props.actions}</Buttons>
        <Show when={props.intro}>{(intro) => <p class="soft">{intro()}</p>}</Show>
      </header>
      {props.children}
    </div>
  );
}

/** A part of a page, with a heading. */
export function Part(props: { title: string; intro?: JSX.Element; actions?: JSX.Element; children?: JSX.Element }): JSX.Element {
  const id = createUniqueId();
  return (
    <section class={styles.part} aria-labelledby={id}>
      <div class={styles.head}>
        <h2 id={id}>{props.title}</h2>
        <Buttons>{props.actions}</Buttons>
        <Show when={props.intro}>{(intro) => <p class="soft">{intro()}</p>}</Show>
      </div>
      {props.children}
    </section>
  );
}

/** A row of buttons that wraps. */
export const Buttons = (props: { children?: JSX.Element }): JSX.Element => <div class={styles.buttons}>{props.children}</div>;

/** A row of fields above a table. The first field gets the spare room. */
export const Filters = (props: { children: JSX.Element }): JSX.Element => <div class={styles.filters}>{props.children}</div>;

/** Names with their values. */
export function Facts(props: { facts: [name: string, value: JSX.Element][] }): JSX.Element {
  return (
    <dl class={styles.facts}>
      <For each={props.facts}>
        {([name, value]) => (
          <div>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        )}
      </For>
    </dl>
  );
}

/** A short word for a state. */
export function Tag(props: { tone?: "ok" | "warn" | "bad"; children: JSX.Element }): JSX.Element {
  return (
    <span class={styles.tag} data-tone={props.tone}>
      {props.children}
    </span>
  );
}

/** A link to another page of the console. */
export function Link(props: { to: string; children: JSX.Element }): JSX.Element {
  return (
    <a class={styles.link} href={`/console/${props.to}`} onClick={follow}>
      {props.children}
    </a>
  );
}

/** Says that there is nothing to show. */
export const Empty = (props: { children: JSX.Element }): JSX.Element => <p class={styles.empty}>{props.children}</p>;

/** Shows a loaded value, or that it loads, or its error with a button to try again. */
export function Loaded<T>(props: { call: Call<T>; children: (value: () => T) => JSX.Element }): JSX.Element {
  return (
    <>
      <Show when={props.call.error()}>
        <div class={styles.failed} role="alert">
          <Icon name="warning" size={18} />
          <p class="grow">{props.call.error()}</p>
          <Button busy={props.call.loading()} onClick={() => void props.call.reload()}>
            {common.tryAgain}
          </Button>
        </div>
      </Show>
      <Show when={props.call.value() !== undefined} fallback={props.call.error() ? undefined : <p class={styles.empty} role="status" aria-busy="true">{common.loading} …</p>}>
        {props.children(() => props.call.value() as T)}
      </Show>
    </>
  );
}

export interface Column<T> {
  /** Without a title, the column holds the buttons of a row. */
  title?: string;
  cell: (row: T) => JSX.Element;
  /** Whether the column holds numbers, which align at their end. */
  number?: boolean;
}

/** A table. On narrow screens each row is a block, with the first column as its heading. */
export function Table<T>(props: { label: string; rows: T[]; columns: Column<T>[]; nothing: string }): JSX.Element {
  const columns = props.columns;
  const rows = steadily(() => props.rows);
  return (
    <Show when={props.rows.length} fallback={<Empty>{props.nothing}</Empty>}>
      <div class={styles.around}>
        <table class={styles.table} aria-label={props.label}>
          <thead>
            <tr>
              <For each={columns}>{(column) => <th scope="col" data-number={column.number}>{column.title ?? <span class="unseen">{text.actions}</span>}</th>}</For>
            </tr>
          </thead>
          <tbody>
            <For each={rows()}>
              {(row) => (
                <tr>
                  <For each={columns}>{(column) => <td data-title={column.title} data-number={column.number}>{column.cell(row)}</td>}</For>
                </tr>
              )}
            </For>
          </tbody>
        </table>
      </div>
    </Show>
  );
}

/** A table of a list that loads a page at a time. */
export function Paged<T>(props: { label: string; list: List<T>; columns: Column<T>[]; nothing: string }): JSX.Element {
  return (
    <Loaded call={props.list}>
      {(rows) => (
        <>
          <Table label={props.label} rows={rows()} columns={props.columns} nothing={props.nothing} />
          <More list={props.list} />
        </>
      )}
    </Loaded>
  );
}

/** The button that loads the next page of a list. It keeps the focus while the page loads. */
export function More<T>(props: { list: List<T> }): JSX.Element {
  return (
    <Show when={props.list.hasMore()}>
      <Button data-more class={styles.more} onClick={() => props.list.loading() || void props.list.more()}>
        {text.more}
      </Button>
    </Show>
  );
}

/** Pause after the last key before a search starts. */
const TYPING_MS = 200;

/** A search field. `onSearch` runs once the person stops typing. */
export function Search(props: { label: string; onSearch: (words: string) => void }): JSX.Element {
  let timer: ReturnType<typeof setTimeout> | undefined;
  onCleanup(() => clearTimeout(timer));
  const typed = (words: string) => {
    clearTimeout(timer);
    timer = setTimeout(() => props.onSearch(words.trim()), TYPING_MS);
  };
  return <TextField type="search" label={props.label} maxLength={100} autocomplete="off" onInput={(event) => typed(event.currentTarget.value)} />;
}

/** A dialog with fields for one change. It closes when `run` succeeds, and shows the error otherwise. */
export function FormDialog(props: {
  title: string;
  intro?: string;
  action: string;
  /** Whether the change deletes something. */
  bad?: boolean;
  /** Whether the fields are still incomplete. */
  waiting?: boolean;
  run: () => Promise<unknown>;
  onClose: () => void;
  children?: JSX.Element;
}): JSX.Element {
  const { busy, error, send } = sending(() => props.run().then(props.onClose));
  return (
    <Dialog
      title={props.title}
      intro={props.intro}
      cancel
      onClose={props.onClose}
      onSubmit={() => void send()}
      actions={
        <Button type="submit" kind={props.bad ? "bad" : "primary"} busy={busy()} disabled={props.waiting}>
          {props.action}
        </Button>
      }
    >
      {props.children}
      <Show when={error()}>
        <p class="bad" role="alert">
          {error()}
        </p>
      </Show>
    </Dialog>
  );
}
