// A formula. Its TeX shows as code until the typesetter has loaded, and stays if it's invalid.
import { createSignal, type JSX, Show } from "solid-js";
import styles from "./Markdown.module.css";

export function Formula(props: { tex: string; isBlock: boolean; children: JSX.Element }): JSX.Element {
  const { tex, isBlock } = props;
  const [math, setMath] = createSignal<Element>();
  import("./typeset.ts").then(({ typeset }) => setMath(typeset(tex, isBlock))).catch(() => {});
  return (
    <Show when={math()} fallback={props.children}>
      <span
        class={styles.formula}
        dir="ltr"
        tabindex={isBlock ? 0 : undefined}
        data-scrolls={isBlock ? "" : undefined}
        data-tex={tex}
      >
        {math()}
      </span>
    </Show>
  );
}
