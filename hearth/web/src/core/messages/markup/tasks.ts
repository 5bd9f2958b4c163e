// Checks and clears the task boxes in a text.
import { type Node, parse } from "./markdown.ts";

export type TaskNode = Extract<Node, { type: "task" }>;

const BOX = /(?<=[-*.] +\[)[ xX](?=\] )/g;

/** Return the tasks of a tree in their order. */
export function tasksIn(nodes: Node[]): TaskNode[] {
  return nodes.flatMap((node) => {
    if (node.type === "task") return [node];
    if (node.type === "list") return tasksIn(node.items.flat());
    return "children" in node ? tasksIn(node.children) : [];
  });
}

/** Return a text in which only the box of one task has changed. */
export function setTask(text: string, index: number, done: boolean): string {
  const isSet = (source: string) => tasksIn(parse(source))[index]?.done === done;
  if (isSet(text)) return text;
  // Nodes have no positions, and code can look like a task, so the parser judges each candidate.
  for (const { index: at } of [...text.matchAll(BOX)].slice(index)) {
    const changed = `${text.slice(0, at)}${done ? "x" : " "}${text.slice(at + 1)}`;
    if (isSet(changed)) return changed;
  }
  return text;
}
