// The result of "Secure my account" or a password reset, which has secrets that the server shows only once.
import { createSignal } from "solid-js";
import type { SecuredAccountObject } from "../../core/api/schema.ts";
import { token } from "./session.ts";

export type Recovery = Omit<SecuredAccountObject, "proof">;

const [last, setSecured] = createSignal<Recovery>();
export { setSecured };

/** Return the result, unless the session that it began is over. */
export const secured = (): Recovery | undefined => (last()?.token === token() ? last() : undefined);
