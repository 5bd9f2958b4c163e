// The operator log: what operators have read and changed.
import { type JSX, Show } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { consoleFrame } from "../../i18n/console.ts";
import { consolePeople } from "../../i18n/consolePeople.ts";
import { createList, Page, Paged, Search, Tag } from "./pieces.tsx";
import { Name, When } from "./shared.tsx";
import { createEntrySignal } from "../../ui/history/entries.ts";

const text = consolePeople.log;

interface Entry {
  id: Id;
  timestamp: string;
  action: string;
  target: Id;
  target_name: string | null;
  person: string | null;
  summary: string;
  refused: boolean;
}

export default function Log(): JSX.Element {
  const [query, setQuery] = createEntrySignal("console.log.query", "");
  const list = createList<Entry>("read_operator_log", "entries", () => ({ query: query() }), (last) => ({ before: last.id }));
  return (
    <Page title={consoleFrame.names.log} intro={text.intro}>
      <Search label={text.search} onSearch={setQuery} />
      <Paged
        label={consoleFrame.names.log}
        list={list}
        nothing={query() ? consoleFrame.noResults : text.none}
        columns={[
          { title: text.what, cell: (one) => <Action of={one} /> },
          { title: text.who, cell: (one) => one.person ?? (one.action.startsWith("sso_") ? text.sso : text.command) },
          { title: text.when, cell: (one) => <When at={one.timestamp} clock /> },
        ]}
      />
    </Page>
  );
}

/** Entries of commands have no summary, only the name of the action and its target. */
function Action(props: { of: Entry }): JSX.Element {
  const { action, summary, target, target_name: name, refused } = props.of;
  const words = summary || action.replaceAll("_", " ").replace(/^./, (first) => first.toUpperCase());
  return (
    <>
      <span lang="en">{words}</span>
      <Show when={name ? !summary.includes(name) : !summary && target !== "0"}>: {name ? <Name of={{ id: target, username: name }} /> : target}</Show> {refused && <Tag tone="bad">{text.refused}</Tag>}
    </>
  );
}
