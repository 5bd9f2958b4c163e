// The operator log: what operators have read and changed.
import type { JSX } from "solid-js";
import { consoleFrame } from "../../i18n/console.ts";
import { createCall, Loaded, Page, Table } from "./pieces.tsx";

export default function Log(): JSX.Element {
  const log = createCall<{ entries: { action: string }[] }>("read_operator_log");
  return (
    <Page title={consoleFrame.names.log}>
      <Loaded call={log}>{(got) => <Table label={consoleFrame.names.log} rows={got().entries} nothing={consoleFrame.noResults} columns={[{ title: consoleFrame.actions, cell: (one) => one.action }]} />}</Loaded>
    </Page>
  );
}
