// A channel's full topic.
import type { JSX } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Markdown } from "./Markdown.tsx";

type Props = { title: string; topic: string; guildId?: Id; onClose: () => void };

export default function TopicDialog(props: Props): JSX.Element {
  return (
    <Dialog title={props.title} onClose={props.onClose}>
      <Markdown text={props.topic} guildId={props.guildId} />
    </Dialog>
  );
}
