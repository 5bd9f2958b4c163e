// "Secure my account": its section in the settings, and its dialog.
import { createSignal, type JSX, onCleanup, Show } from "solid-js";
import { replaceAnyKey } from "../../../actions/e2ee/ownKey.ts";
import { secureAccount } from "../../../actions/users/security.ts";
import { isFinalRefusal, reasonOf, Refusal } from "../../../core/api/refusal.ts";
import { dmKeys } from "../../../i18n/dmKeys.ts";
import { secureAccount as text } from "../../../i18n/secureAccount.ts";
import { settings } from "../../../i18n/settings.ts";
import { type KeyDialogKind, openKeyDialog, replacingDialog } from "../../../parts/e2ee/keyDialog.ts";
import { createProof, ProofField } from "../../../parts/users/Proof.tsx";
import { REVIEW_PATH, securing } from "../../../parts/users/securing.ts";
import { hasCurrentKey } from "../../../store/e2ee/conversations.ts";
import { hasKeys, keyState, noteExposedCard } from "../../../store/e2ee/keys.ts";
import { setSecured } from "../../../store/users/secured.ts";
import { me } from "../../../store/users/session.ts";
import { dropProof, proof as givenProof, proofMethodId, waysIn } from "../../../store/users/waysIn.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { navigate } from "../../../ui/router.ts";
import { attempt } from "../../../ui/toast.tsx";
import layout from "../../settings/Settings.module.css";
import styles from "./security.module.css";

const MIN_PASSWORD_LENGTH = 8;

export function SecureAccount(): JSX.Element {
  onCleanup(() => securing.clear());
  return (
    <section class={layout.part}>
      <h2>{text.section}</h2>
      <p class="soft">{text.sectionIntro}</p>
      <div class={layout.actions}>
        <Button icon="shield" onClick={() => securing.set("open")}>
          {text.title}
        </Button>
        <Button onClick={() => navigate(REVIEW_PATH)}>{text.review.title}</Button>
      </div>
      <Show when={securing()}>
        <SecureDialog />
      </Show>
    </section>
  );
}

/** Return the dialog that follows. After a failure, the old key still works, so that dialog offers another attempt. */
async function replaceDmKey(): Promise<KeyDialogKind> {
  const isReplaced = await attempt(() => replaceAnyKey(givenProof()));
  return isReplaced ? "save" : replacingDialog();
}

function SecureDialog(): JSX.Element {
  const words = text.dialog;
  // A proof without a passkey or provider would hide the buttons that choose the one to keep.
  if (!proofMethodId()) dropProof();
  const proof = createProof();
  const [newPassword, setNewPassword] = createSignal("");
  const [busy, setBusy] = createSignal(false);
  const [errors, setErrors] = createSignal<Record<string, string>>({});
  const isComplete = () => proof() && (newPassword() ? newPassword().length >= MIN_PASSWORD_LENGTH : proofMethodId());
  const hint = () => {
    if (!proofMethodId()) return settings.security.freshHint;
    return waysIn()?.passkeys.some(({ id }) => id === proofMethodId()) ? words.keepPasskey : words.keepProvider;
  };
  const submit = async () => {
    setErrors({});
    setBusy(true);
    const { exposedCard } = keyState();
    // A lost response ends this session before it can replace the key.
    if (me().dm_card) noteExposedCard(me().dm_card);
    try {
      setSecured(await secureAccount(proof(), newPassword()));
      const keyStep = hasKeys() && (await replaceDmKey());
      securing.clear();
      navigate(REVIEW_PATH);
      if (keyStep) openKeyDialog(keyStep);
    } catch (error) {
      if (isFinalRefusal(error) && me().dm_card) noteExposedCard(exposedCard);
      const fields = error instanceof Refusal ? error.fields : {};
      const isBesideField = fields.new_password || (fields.password && !proofMethodId());
      setErrors(isBesideField ? fields : { form: reasonOf(error) });
    } finally {
      setBusy(false);
    }
  };
  return (
    <Dialog
      title={text.title}
      intro={words.intro}
      cancel
      onClose={() => securing.clear()}
      onSubmit={() => void submit()}
      actions={
        <Button type="submit" kind="primary" busy={busy()} disabled={!isComplete()}>
          {words.action}
        </Button>
      }
    >
      <ul class={styles.bullets}>
        <li>{words.sessions}</li>
        <li>{words.methods}</li>
        <li>{words.passkeys}</li>
        <Show when={hasKeys()}>
          <li>{dmKeys.replace.securing}</li>
        </Show>
        <li>{words.recent}</li>
        <li>{words.recentLinks}</li>
      </ul>
      <Show when={hasKeys() && !hasCurrentKey()}>
        <p>{dmKeys.startOver.intro}</p>
      </Show>
      <p class="soft">{words.next}</p>
      {/* Password managers need the username beside the password. */}
      <input class="unseen" type="text" autocomplete="username" value={me().username} readonly tabindex="-1" aria-hidden="true" />
      <ProofField proof={proof} error={errors().password} />
      <Show when={!waysIn()?.ssoOnly} fallback={!proofMethodId() && <p class="soft">{words.ssoOnly}</p>}>
        <TextField
          label={settings.security.fresh}
          type="password"
          autocomplete="new-password"
          hint={hint()}
          error={errors().new_password}
          value={newPassword()}
          onInput={(event) => setNewPassword(event.currentTarget.value)}
        />
      </Show>
      <Show when={errors().form}>
        <p class="bad" role="alert">
          {errors().form}
        </p>
      </Show>
    </Dialog>
  );
}
