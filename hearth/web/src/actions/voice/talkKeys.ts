// Tells talking from typing, because a push-to-talk key may also be a character.

/** In an empty field, a shorter press types its character. */
const TAP_MS = 250;
/** The types of `<input>` that take no text. */
const NOT_TYPED = new Set(["button", "checkbox", "color", "file", "radio", "range", "reset", "submit"]);
/** The types in which a script can insert a character. A password never opens the microphone. */
const INSERTABLE = new Set(["search", "text", "textarea"]);

type Field = HTMLInputElement | HTMLTextAreaElement;

export interface TalkKeyListener {
  /** Return the keys that talk now, as `KeyboardEvent.code`. */
  codes(): string[];
  isHeld(code: string): boolean;
  hold(code: string, isHeld: boolean): void;
  /** The user holds a key in a field where it only types. */
  blocked(): void;
}

/** Return the field in which a key would type. */
function fieldOf({ key, target }: KeyboardEvent): Field | undefined {
  const isField = target instanceof HTMLTextAreaElement || (target instanceof HTMLInputElement && !NOT_TYPED.has(target.type));
  return key.length === 1 && isField && !target.readOnly ? target : undefined;
}

export function listenToTalkKeys(listener: TalkKeyListener): void {
  /** A press in an empty field. It talks, and its character waits until it turns out to be a tap. */
  let undecided: { field: Field; key: string; code: string; at: number } | undefined;
  /** The key whose hint was given during this press. */
  let blockedCode = "";

  function decide(event: KeyboardEvent): void {
    const tap = undecided;
    undecided = undefined;
    if (!tap || event.timeStamp - tap.at >= TAP_MS) return;
    listener.hold(tap.code, false);
    tap.field.setRangeText(tap.key, 0, 0, "end");
    tap.field.dispatchEvent(new InputEvent("input", { bubbles: true, inputType: "insertText", data: tap.key }));
  }

  function press(event: KeyboardEvent): void {
    if (!listener.codes().includes(event.code)) return;
    const field = fieldOf(event);
    if (!field) return listener.hold(event.code, true);
    if (event.ctrlKey || event.metaKey) return;
    if (field.value === "" && INSERTABLE.has(field.type)) {
      event.preventDefault();
      if (!event.repeat) undecided = { field, key: event.key, code: event.code, at: event.timeStamp };
      listener.hold(event.code, true);
    } else if (event.repeat) {
      event.preventDefault();
      // The press may have begun outside the field, and then it still talks.
      if (blockedCode !== event.code && !listener.isHeld(event.code)) listener.blocked();
      blockedCode = event.code;
    }
  }

  // A fast typist presses the next key before releasing this one, and the characters must keep their order.
  addEventListener("keydown", (event) => event.repeat || decide(event), { capture: true });
  addEventListener("keydown", press);
  addEventListener("keyup", (event) => {
    if (event.code === undecided?.code) decide(event);
    if (event.code === blockedCode) blockedCode = "";
    listener.hold(event.code, false);
  });
}
