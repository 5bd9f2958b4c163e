// Asks an operator for the second factor before a change, or for the password if the account has none.
import { createSignal, type JSX, Show } from "solid-js";
import { prove } from "../../actions/console/console.ts";
import { consoleFrame } from "../../i18n/console.ts";
import { createProof, ProofField } from "../../parts/users/Proof.tsx";
import { proofAnswered } from "../../store/console/console.ts";
import { session } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { TextField } from "../../ui/Field.tsx";
import { sending } from "../../ui/sending.ts";

const text = consoleFrame.proof;

export function ProofQuestion(): JSX.Element {
  const password = createProof();
  const [code, setCode] = createSignal("");
  const byCode = () => session.me?.mfa_enabled;
  const { busy, error, send } = sending(() => prove(byCode() ? { code: code() } : { password: password() }).then(() => proofAnswered(true)));
  return (
    <Dialog
      title={text.title}
      intro={text.intro}
      cancel
      onClose={() => proofAnswered(false)}
      onSubmit={() => void send()}
      actions={
        <Button type="submit" kind="primary" busy={busy()} disabled={!(byCode() ? code() : password())}>
          {text.action}
        </Button>
      }
    >
      <Show when={byCode()} fallback={<ProofField proof={password} />}>
        <TextField label={text.code} hint={text.codeHint} autocomplete="one-time-code" maxLength={32} value={code()} onInput={(event) => setCode(event.currentTarget.value)} />
      </Show>
      <Show when={error()}>
        <p class="bad" role="alert">
          {error()}
        </p>
      </Show>
    </Dialog>
  );
}
