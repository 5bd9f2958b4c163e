// Draws the editor's text behind the textarea, with mention pills, emoji and Markdown styles. It also sets the height.
import { createEffect, Index, type JSX, on, onMount, Show } from "solid-js";
import { emojiUrl } from "../../../core/api/cdn.ts";
import { EMOJI_PLACEHOLDER } from "../../../core/messages/editor/document.ts";
import type { Segment } from "../../../core/messages/editor/highlight.ts";
import { parse } from "../../../core/messages/markup/markdown.ts";
import styles from "./Editor.module.css";

function imageUrl({ text, wire }: Segment): string | undefined {
  const [node] = wire && text === EMOJI_PLACEHOLDER ? parse(wire) : [];
  return node?.type === "emoji" ? emojiUrl(node) : undefined;
}

export function Mirror(props: { segments: Segment[]; textarea: () => HTMLTextAreaElement }): JSX.Element {
  let mirror!: HTMLDivElement;
  const align = () => {
    // The direction decides which side has the scrollbar.
    mirror.dir = props.textarea().matches(":dir(rtl)") ? "rtl" : "ltr";
    mirror.scrollTop = props.textarea().scrollTop;
  };
  onMount(() => props.textarea().addEventListener("scroll", align));
  createEffect(on(() => props.segments, (segments) => segments.some((segment) => segment.styles) && align()));
  // The text is generated content, so that "Find in page" does not find it twice.
  return (
    <div ref={mirror} class={styles.mirror} data-mirror aria-hidden="true" inert>
      <Index each={props.segments}>
        {(segment) => (
          <span data-segment={segment().text} data-style={segment().styles}>
            <Show when={imageUrl(segment())}>{(url) => <img src={url()} alt="" />}</Show>
          </span>
        )}
      </Index>
    </div>
  );
}
