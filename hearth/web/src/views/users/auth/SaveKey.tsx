// The last step of a sign-up with a passkey: the recovery key.
import { createEffect, createSignal, type JSX, on, onCleanup, Show } from "solid-js";
import { createRecoveryKey, proveWithPasskey } from "../../../actions/users/signIn.ts";
import { signIn } from "../../../i18n/signIn.ts";
import { RecoveryKey } from "../../../parts/users/RecoveryKey.tsx";
import { setUnsavedKey } from "../../../store/users/unsavedKey.ts";
import { proof } from "../../../store/users/waysIn.ts";
import { Button } from "../../../ui/Button.tsx";
import { sending } from "../../../ui/sending.ts";
import { Card } from "./Card.tsx";

const text = signIn.recovery;

/** `value` is empty if the response with the key was lost. */
export function SaveKey(props: { value: string; onDone: () => Promise<void> }): JSX.Element {
  const [created, setCreated] = createSignal("");
  const key = () => created() || props.value;
  createEffect(on(key, (shown) => setUnsavedKey(shown)));
  onCleanup(() => setUnsavedKey());
  const creating = sending(async () => {
    if (!proof()) await proveWithPasskey();
    setCreated(await createRecoveryKey(proof()));
  });
  const leaving = sending(() => props.onDone());
  return (
    <Card title={text.save} intro={text.intro}>
      <Show
        when={key()}
        fallback={
          <>
            <p class="soft">{text.replaceIntro}</p>
            <Button kind="primary" wide busy={creating.busy()} onClick={() => void creating.send()}>
              {text.create}
            </Button>
          </>
        }
      >
        <RecoveryKey value={key()} />
      </Show>
      <Show when={creating.error()}>
        <p class="bad" role="alert">
          {creating.error()}
        </p>
      </Show>
      <Button kind={key() ? "primary" : "quiet"} wide busy={leaving.busy()} onClick={() => void leaving.send()}>
        {key() ? text.saved : text.skip}
      </Button>
    </Card>
  );
}
