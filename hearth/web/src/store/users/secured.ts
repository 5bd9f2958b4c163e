// The result of "Secure my account", which has secrets that the server shows only once.
import { createSignal } from "solid-js";
import type { SecuredAccountObject } from "../../core/api/schema.ts";
import { token } from "./session.ts";

const [last, setSecured] = createSignal<SecuredAccountObject>();
export { setSecured };

/** Return the result, unless the session that it began is over. */
export const secured = (): SecuredAccountObject | undefined => (last()?.token === token() ? last() : undefined);
