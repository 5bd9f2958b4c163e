// A field for a DM key. It needs no button, because a key has a fixed length.
import type { JSX } from "solid-js";
import { TextField } from "../../ui/Field.tsx";

const KEY_LENGTH = 28;

export function KeyField(props: { label: string; error: string; onKey: (typed: string) => void }): JSX.Element {
  return (
    <TextField
      label={props.label}
      error={props.error}
      autocomplete="off"
      autocapitalize="characters"
      spellcheck={false}
      enterkeyhint="go"
      onInput={({ currentTarget: { value } }) => value.replaceAll(/[^a-z\d]/gi, "").length >= KEY_LENGTH && props.onKey(value)}
      onKeyDown={(event) => event.key === "Enter" && props.onKey(event.currentTarget.value)}
    />
  );
}
