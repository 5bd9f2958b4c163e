// The field for a code from an authenticator app, or for a recovery code.
import type { ComponentProps, JSX } from "solid-js";
import { entry } from "../../i18n/entry.ts";
import { TextField } from "../../ui/Field.tsx";

/** Recovery codes have letters, so a phone must not show its number pad. */
export function SecondFactorField(props: Omit<ComponentProps<typeof TextField>, "label">): JSX.Element {
  return (
    <TextField label={entry.code} name="code" autocomplete="one-time-code" autocapitalize="none" spellcheck={false} {...props} />
  );
}
