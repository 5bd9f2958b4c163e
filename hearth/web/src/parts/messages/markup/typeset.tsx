// Turns TeX into elements. This chunk and its styles load only when a formula is on screen.
import type { JSX } from "solid-js";
import rules from "temml/dist/Temml-Local.css?raw";
import { parseTex } from "../../../core/messages/markup/tex.ts";
import styles from "./Markdown.module.css";

// The content security policy allows no style elements. The system's math font stands in for the library's script letters.
const sheet = new CSSStyleSheet();
sheet.replaceSync(rules.replace(/@font-face\s*\{[^}]*\}/, ""));
document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];

/** Return a formula's element, or undefined if it's invalid or too costly. */
export function typeset(tex: string, isBlock: boolean): JSX.Element {
  const math = parseTex(tex, isBlock)?.toNode();
  if (!math) return undefined;
  return (
    <span
      class={styles.formula}
      dir="ltr"
      tabindex={isBlock ? 0 : undefined}
      data-scrolls={isBlock ? "" : undefined}
      data-tex={tex}
    >
      {math}
    </span>
  );
}
