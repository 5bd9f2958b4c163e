// Asks for a login at the provider before the lack of one would lock the user out.
import { createSignal, type JSX, onCleanup, Show } from "solid-js";
import { loadWaysIn, visit } from "../../actions/users/signIn.ts";
import { signIn } from "../../i18n/signIn.ts";
import { waysIn } from "../../store/users/waysIn.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { navigate } from "../../ui/router.ts";
import { attempt } from "../../ui/toast.tsx";
import { draftOf } from "../shell/drafts.ts";

const text = signIn.reminder;
const INTERVAL_MS = 30 * 60_000;

const [dismissed, setDismissed] = createSignal(false);

export default function SsoReminder(): JSX.Element {
  const load = () => void loadWaysIn().catch(() => {});
  load();
  const timer = setInterval(load, INTERVAL_MS);
  onCleanup(() => clearInterval(timer));
  const mustLink = () => waysIn()?.ssoOnly && !waysIn()?.identities.some((identity) => identity.provider);
  const provider = () => {
    const due = waysIn()?.identities.find((identity) => identity.confirm_by);
    return waysIn()?.providers.find(({ id }) => id === due?.provider || mustLink());
  };
  return (
    <Show when={!dismissed() && provider()}>
      {(found) => (
        <Dialog
          title={(mustLink() ? signIn.links.linkTitle : signIn.proof.provider)({ provider: found().name })}
          cancel
          onClose={() => setDismissed(true)}
          onSubmit={() => {
            if (mustLink()) {
              if (waysIn()?.providers.length === 1) draftOf("security.dialog", () => "").set(`link ${found().id}`);
              navigate("/settings/security");
            } else void attempt(() => visit(found(), "proof"));
            setDismissed(true);
          }}
          actions={
            <Button type="submit" kind="primary">
              {signIn.links.linkAction}
            </Button>
          }
        >
          <p>{(mustLink() ? text.link : text.confirm)({ provider: found().name })}</p>
        </Dialog>
      )}
    </Show>
  );
}
