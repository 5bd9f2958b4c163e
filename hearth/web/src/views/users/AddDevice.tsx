// The logged-in device's side of a login code: it shows the code, describes the new device, and approves it.
import { batch, createEffect, createSignal, type JSX, Match, on, onCleanup, Show, Switch } from "solid-js";
import { renderSVG } from "uqr";
import { approveLoginCode, cancelLoginCode, createLoginCode, getLoginCode, POLL_MS } from "../../actions/users/loginCode.ts";
import { findTrustUrl } from "../../actions/voice/remotes/manage.ts";
import type { LoginCodeStatusObject } from "../../core/api/schema.ts";
import { loginCode } from "../../i18n/loginCode.ts";
import { remotes } from "../../i18n/remotes.ts";
import { shell } from "../../i18n/shell.ts";
import { createProof, ProofField } from "../../parts/users/Proof.tsx";
import { session } from "../../store/users/session.ts";
import { proof as givenProof } from "../../store/users/waysIn.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { TextField } from "../../ui/Field.tsx";
import { createBackgroundResource } from "../../ui/loading/resource.ts";
import { sending } from "../../ui/sending.ts";
import { say } from "../../ui/toast.tsx";
import styles from "./AddDevice.module.css";
import { deviceName } from "../../parts/users/deviceName.ts";

const text = loginCode.dialog;

const NUMBER_LENGTH = 3;

/** The server can't draw the link, because it must not see all of it. */
const drawQrCode = (url: string) => `data:image/svg+xml,${encodeURIComponent(renderSVG(url, { ecc: "M", border: 4 }))}`;

export function AddDevice(props: { onClose: () => void }): JSX.Element {
  const proof = createProof();
  const [shown, setShown] = createSignal<{ code: string; url: string }>();
  const [claim, setClaim] = createSignal<LoginCodeStatusObject>();
  const [hasExpired, setExpired] = createSignal(false);
  const [number, setNumber] = createSignal("");
  const [trustUrl, setTrustUrl] = createSignal<string>();
  createBackgroundResource(() => findTrustUrl().then(setTrustUrl));

  /** The code in progress. After a reload, only its claim is known. */
  const current = () => shown() ?? Boolean(claim());
  const reset = () => batch(() => (setShown(), setClaim(), setNumber("")));
  const finish = () => {
    if (!current()) return;
    reset();
    say(text.done);
    props.onClose();
  };
  const { busy, error, send } = sending(async () => {
    if (claim()) return approveLoginCode(number()).then(finish);
    setShown(await createLoginCode(proof()));
    setExpired(false);
    // Otherwise, whoever finds this screen later could get another code.
    proof.set("");
  });
  // A passkey or a provider has just confirmed, so a further tap would add nothing.
  createEffect(on(givenProof, (given) => given && !current() && void send()));
  /** Typing the number is the approval, because only the new device shows it. */
  const typeNumber = (typed: string) => {
    setNumber(typed);
    if (typed.length === NUMBER_LENGTH && !busy()) void send();
  };
  const update = (status: LoginCodeStatusObject) => {
    if (status.state === "claimed") setClaim(status);
    // The response to the approval was lost.
    if (status.state === "approved") finish();
    if (status.state !== "none") return;
    reset();
    setExpired(true);
  };
  // A phone can discard this page while its user types the code into the installed app.
  createBackgroundResource(async () => {
    const status = await getLoginCode();
    if (status.state === "claimed" && !shown() && !busy()) setClaim(status);
  });
  createEffect(() => {
    const code = current();
    if (!code) return;
    let isLoading = false;
    const poll = async () => {
      if (isLoading) return;
      isLoading = true;
      const status = await getLoginCode().catch(() => undefined);
      isLoading = false;
      if (status && current() === code) update(status);
    };
    const timer = setInterval(() => void poll(), POLL_MS);
    onCleanup(() => clearInterval(timer));
  });
  onCleanup(() => {
    if (current() && session.phase !== "out") cancelLoginCode().catch(() => {});
    reset();
  });

  const isReady = () => Boolean(claim() ? number() : !shown() && proof());
  return (
    <Dialog
      title={shell.addDevice}
      cancel
      keepsDraft
      onClose={props.onClose}
      onSubmit={() => isReady() && void send()}
      actions={
        <Show when={claim() || !shown()}>
          <Button type="submit" kind="primary" busy={busy()} disabled={!isReady()}>
            {claim() ? text.approve : text.show}
          </Button>
        </Show>
      }
    >
      <Switch>
        <Match when={claim()}>
          {(device) => (
            <>
              <div role="alert">
                <p>
                  <b>{text.claimed({ device: deviceName(device()) })}</b>
                </p>
                <Show when={device().same_network !== null}>
                  <p class="soft">{device().same_network ? text.sameNetwork : text.otherNetwork}</p>
                </Show>
              </div>
              <TextField
                label={text.number}
                hint={text.numberHint}
                inputmode="numeric"
                autocomplete="off"
                maxlength={NUMBER_LENGTH}
                ref={(element: HTMLInputElement) => queueMicrotask(() => element.focus())}
                value={number()}
                onInput={(event) => typeNumber(event.currentTarget.value)}
              />
            </>
          )}
        </Match>
        <Match when={shown()}>
          {(code) => (
            <div class={styles.shown} tabindex="-1" ref={(element) => queueMicrotask(() => element.focus())}>
              <img src={drawQrCode(code().url)} alt={text.qr} />
              <Show when={trustUrl()}>{(url) => <p class="soft small">{remotes.phone.trust({ url: url() })}</p>}</Show>
              <p>{text.steps({ url: code().url.replace(/#.*/, "") })}</p>
              <p class={styles.code} dir="ltr">
                {code().code}
              </p>
              <p class="soft small">{text.warning}</p>
            </div>
          )}
        </Match>
        <Match when={true}>
          <p class="soft" role="status">
            {hasExpired() ? text.expired : text.intro}
          </p>
          <ProofField proof={proof} focus />
        </Match>
      </Switch>
      <Show when={error()}>
        <p class="bad" role="alert">
          {error()}
        </p>
      </Show>
    </Dialog>
  );
}
