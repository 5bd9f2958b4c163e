// Texts of dice.
import { texts } from "./index.ts";

export const dice = texts("dice", {
  spoken: {
    result: "Rolled {total}: {terms}.",
    dice: "{dice} showing {kept}",
    withDropped: "{dice} showing {kept}, dropped {dropped}",
    plus: "plus {term}",
    minus: "minus {term}",
  },
  form: {
    title: "Roll dice",
    dice: "Dice",
    hint: "For example, 2d6+3, or 4d6kh3 to keep the highest three.",
    common: "Common dice",
    mode: "Advantage or disadvantage",
    normal: "Normal",
    advantage: "Advantage",
    disadvantage: "Disadvantage",
    label: "Label (optional)",
    roll: "Roll",
  },
});
