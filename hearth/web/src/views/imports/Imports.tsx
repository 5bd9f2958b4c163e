// The console's page of imports: their list at /console/imports, a new one at …/new/SOURCE, and each one at …/ID.
import { createEffect, For, type JSX, Match, Show, Switch } from "solid-js";
import { createStore, reconcile } from "solid-js/store";
import { type Import, lookEveryMs } from "../../core/imports/imports.ts";
import { stamp } from "../../core/time/time.ts";
import { imports as text } from "../../i18n/imports.ts";
import { today } from "../../store/time/clock.ts";
import type { IconName } from "../../ui/Icon.tsx";
import { navigate } from "../../ui/router.ts";
import { Way } from "../../ui/Way.tsx";
import { type Column, createCall, Link, Loaded, Page, Part, Table } from "../console/pieces.tsx";
import styles from "./Imports.module.css";
import { Objection } from "./Objection.tsx";
import { One } from "./One.tsx";
import { keepLooking, nameOf, sourceOf, StateTag } from "./pieces.tsx";
import { isSource, Source, type SourceName } from "./Source.tsx";

const WAYS: [SourceName, IconName][] = [["discord", "bot"], ["dce", "folder"], ["slack", "hash"], ["hearth", "home"]];
/** Time between two looks at the list while an import works. */
const LIST_MS = 3000;

const COLUMNS: Column<Import>[] = [
  { title: text.list.community, cell: (one) => <Link to={`imports/${one.id}`}>{nameOf(one)}</Link> },
  { title: text.list.source, cell: (one) => <>{sourceOf(one)}</> },
  { title: text.list.state, cell: (one) => <StateTag of={one} /> },
  { title: text.list.when, cell: (one) => <time>{stamp(Date.parse(one.started_at ?? one.created_at), today())}</time> },
];

export default function Imports(props: { rest: string[] }): JSX.Element {
  return (
    <Switch fallback={<Start />}>
      <Match when={props.rest[0] === "new" && isSource(props.rest[1]) && props.rest[1]} keyed>
        {(name) => <Source name={name} />}
      </Match>
      <Match when={/^\d+$/.test(props.rest[0] ?? "") && props.rest[0]} keyed>
        {(id) => <One id={id} />}
      </Match>
    </Switch>
  );
}

function Start(): JSX.Element {
  const list = createCall<{ imports: Import[] }>("list_imports");
  // Rows that stay the same objects keep the focus while the list loads again.
  const [rows, setRows] = createStore<Import[]>([]);
  createEffect(() => setRows(reconcile(list.value()?.imports ?? [])));
  keepLooking(list, () => (rows.some((one) => lookEveryMs(one.state)) ? LIST_MS : 0));
  return (
    <Page title={text.title} intro={text.intro}>
      <section class={styles.ways} aria-label={text.from}>
        <For each={WAYS}>{([name, icon]) => <Way icon={icon} {...text.sources[name]} onClick={() => navigate(`/console/imports/new/${name}`)} />}</For>
      </section>
      <Loaded call={list}>
        {() => (
          <Show when={rows.length}>
            <Part title={text.list.title}>
              <Table label={text.list.title} rows={rows} columns={COLUMNS} nothing="" />
            </Part>
          </Show>
        )}
      </Loaded>
      <Objection />
    </Page>
  );
}
