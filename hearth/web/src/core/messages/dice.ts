// The label of a dice roll, and its result in words.
import { dice } from "../../i18n/dice.ts";
import type { DiceTermObject, RollObject } from "../api/schema.ts";
import type { Message } from "../api/types.ts";

/** Return what the author wrote with a roll. The first line of its content is the result. */
export const rollLabel = (message: Pick<Message, "content">): string => message.content.replace(/^.*\n?/, "");

function describeTerm(term: DiceTermObject): string {
  if (!term.dice.length) return term.notation;
  const list = (isDropped: boolean) => term.dice.flatMap((die) => (die.dropped === isDropped ? die.value : [])).join(", ");
  // The list of dropped dice says what "kh3" would only spell out.
  const values = { dice: term.notation.replace(/k.*/, ""), kept: list(false), dropped: list(true) };
  return values.dropped ? dice.spoken.withDropped(values) : dice.spoken.dice(values);
}

/** Return a roll as a sentence for screen readers, with the total first. */
export function describeRoll(roll: RollObject): string {
  const terms = roll.terms.map((each, index) => {
    const term = describeTerm(each);
    if (each.negative) return dice.spoken.minus({ term });
    return index ? dice.spoken.plus({ term }) : term;
  });
  return dice.spoken.result({ total: String(roll.total), terms: terms.join("; ") });
}
