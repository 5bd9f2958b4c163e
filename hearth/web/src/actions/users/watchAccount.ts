// Updates the device's passkeys after every kind of login, and after a change of name from any device.
import { createEffect } from "solid-js";
import { session } from "../../store/users/session.ts";

/** Start watching, in a reactive root. A page that resumes its session sends no request. */
export function watchAccount(): void {
  let known: string | undefined;
  createEffect(() => {
    if (session.phase === "out") known = "";
    if (session.phase !== "in" || !session.me) return;
    const current = JSON.stringify([session.me.id, session.me.username, session.me.global_name]);
    const hasChanged = known !== undefined && known !== current;
    known = current;
    if (hasChanged && "PublicKeyCredential" in window)
      import("./passkeySignals.ts").then((signals) => signals.syncPasskeys()).catch(() => {});
  });
}
