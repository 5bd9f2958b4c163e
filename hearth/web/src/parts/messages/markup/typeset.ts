// Turns TeX into elements. This chunk and its styles load only when a formula is on screen.
import rules from "temml/dist/Temml-Local.css?raw";
import { parseTex } from "../../../core/messages/markup/tex.ts";

// The content security policy allows no style elements. The system's math font stands in for the library's script letters.
const sheet = new CSSStyleSheet();
sheet.replaceSync(rules.replace(/@font-face\s*\{[^}]*\}/, ""));
document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];

/** Return a formula's element, or undefined if it's invalid or too costly. */
export const typeset = (tex: string, isBlock: boolean): Element | undefined => parseTex(tex, isBlock)?.toNode();
