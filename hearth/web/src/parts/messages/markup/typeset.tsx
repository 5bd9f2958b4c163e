// Turns TeX into elements. This chunk and its styles load only when a formula is on screen.
import type { JSX } from "solid-js";
import rules from "temml/dist/Temml-Local.css?raw";
import { parseTex } from "../../../core/messages/markup/tex.ts";
import styles from "./Markdown.module.css";

// The content security policy allows no style elements. The system's math font stands in for the library's script letters.
const sheet = new CSSStyleSheet();
sheet.replaceSync(rules.replace(/@font-face\s*\{[^}]*\}/, ""));

/** Return a formula's element, or undefined if it's invalid or too costly. */
export function typeset(tex: string, isBlock: boolean): JSX.Element {
  const math = parseTex(tex, isBlock)?.toNode();
  if (!math) return undefined;
  // On the page, the library's positional selectors would make each inserted element restyle all its siblings.
  const attach = (host: HTMLElement) => {
    document.adoptNode(host); // It comes from a template, whose document can't use the sheet.
    const root = host.attachShadow({ mode: "open" });
    root.adoptedStyleSheets = [sheet];
    root.append(math);
  };
  return (
    <span
      ref={attach}
      class={styles.formula}
      dir="ltr"
      tabindex={isBlock ? 0 : undefined}
      data-scrolls={isBlock ? "" : undefined}
      data-tex={tex}
    />
  );
}
