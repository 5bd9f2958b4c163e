// A channel's full topic.
import type { JSX } from "solid-js";
import type { Id } from "../../core/types.ts";
import { Dialog } from "../../ui/Dialog.tsx";
import { Markdown } from "../Markdown.tsx";

type Props = { title: string; topic: string; guildId?: Id; onClose: () => void };

export default function TopicDialog(props: Props): JSX.Element {
  // Mentions and internal links lead to the page behind the dialog.
  const closeOnNavigation = ({ target }: MouseEvent) => {
    if (target instanceof Element && target.closest("[data-mention], a:not([target])")) props.onClose();
  };
  return (
    <Dialog title={props.title} onClose={props.onClose}>
      <div onClick={closeOnNavigation}>
        <Markdown text={props.topic} guildId={props.guildId} />
      </div>
    </Dialog>
  );
}
