// The nodes of a cluster, with their partitions and load. A single server shows nothing.
import { type JSX, Show } from "solid-js";
import { consoleServer } from "../../../i18n/consoleServer.ts";
import { language } from "../../../i18n/index.ts";
import { Part, Table } from "../pieces.tsx";
import type { ClusterNode } from "./state.ts";

const text = consoleServer.nodes;

export function Nodes(props: { nodes: ClusterNode[] }): JSX.Element {
  return (
    <Show when={props.nodes.length}>
      <Part title={text.title} intro={text.intro}>
        <Table
          label={text.title}
          rows={props.nodes}
          nothing=""
          columns={[
            { title: text.node, cell: (node) => (node.coordinator ? text.coordinator({ name: node.name }) : node.name) },
            { title: text.roles, cell: (node) => node.load?.roles.join(", ") ?? text.unreachable },
            { title: text.partitions, number: true, cell: (node) => node.partitions.toLocaleString(language) },
            { title: text.cpu, number: true, cell: (node) => node.load?.leader_cpu.toLocaleString(language, { style: "percent" }) },
            { title: text.writes, number: true, cell: (node) => node.load?.writes_per_s.toLocaleString(language) },
            { title: text.sessions, number: true, cell: (node) => node.load?.sessions.toLocaleString(language) },
          ]}
        />
      </Part>
    </Show>
  );
}
