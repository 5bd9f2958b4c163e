// Shows whether the call is end-to-end encrypted: the lock, the privacy code, and an alert when that changes.
import { createEffect, createMemo, createRoot, createSignal, For, type JSX, onCleanup, Show, untrack } from "solid-js";
import { playSound } from "../../actions/voice/voiceTalk.ts";
import { callEncryption as text } from "../../i18n/callEncryption.ts";
import { language } from "../../i18n/index.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { own } from "../../store/voice/voice.ts";
import { encryption } from "../../store/voice/voiceRoom.ts";
import { IconButton } from "../../ui/Button.tsx";
import { copy } from "../../ui/clipboard.ts";
import { Icon } from "../../ui/Icon.tsx";
import { say } from "../../ui/toast.tsx";
import styles from "./Encryption.module.css";

/** A key exchange that ends within this time isn't worth a note. */
const SETTLE_MS = 5_000;

/** Return a signal that is true once a condition has held for a while. */
function lasting(condition: () => boolean | undefined): () => boolean {
  return createRoot(() => {
    const holds = createMemo(condition);
    const [settled, setSettled] = createSignal(false);
    createEffect(() => {
      setSettled(false);
      if (!holds()) return;
      const timer = setTimeout(() => setSettled(true), SETTLE_MS);
      onCleanup(() => clearTimeout(timer));
    });
    return settled;
  });
}

const isKeying = lasting(() => encryption()?.awaitsKeys);
const state = () => (isKeying() ? "keying" : (encryption()?.state ?? "blocked"));
const codeGroups = () => encryption()?.code.match(/\d{5}/g) ?? [];

function explanation(): string {
  const status = encryption();
  if (!status) return "";
  if (status.state === "exposed") return text.exposedHint;
  if (isKeying()) return text.keyingHint;
  const { reason, userIds } = status;
  if (status.state === "encrypted") return status.code ? text.codeHint : text.noCode;
  if (status.state === "blocked") return text.blockedHint;
  if (reason !== "bot" && reason !== "client") return text.reason[reason ?? "unknown"];
  if (userIds.includes(myId())) return text.reason.self;
  const names = new Intl.ListFormat(language).format(userIds.map((id) => nameIn(own.guildId ?? undefined, id)));
  return text.reason[reason]({ names, count: userIds.length });
}

/** Return whether the note is on the screen, with nothing on top of it. */
function isNoteVisible(): boolean {
  return [...document.querySelectorAll("[data-note=encryption]")].some((note) => {
    const { x, y, width, height } = note.getBoundingClientRect();
    return note.contains(document.elementFromPoint(x + width / 2, y + height / 2));
  });
}

// The alert outlives every view of the call, and spans reconnects and moves.
createRoot(() =>
  createEffect((previous?: ReturnType<typeof state>) => {
    const current = state();
    if (own.phase === "none") return undefined;
    if (current === "blocked" || current === "keying") return previous;
    if (previous && current !== previous) {
      untrack(() => {
        playSound(current === "encrypted" ? current : "unencrypted");
        if (current === "encrypted") return say(text.turnedOn);
        const headline = current === "exposed" ? `${text.exposed}.` : text.turnedOff;
        say(`${headline} ${explanation()}`, true, { unseen: isNoteVisible() });
      });
    }
    return current;
  }),
);

export function EncryptionLock(): JSX.Element {
  return (
    <Show when={state() === "encrypted"}>
      <span class={styles.lock} role="img" aria-label={text.encrypted}>
        <Icon name="lock" size={14} />
      </span>
    </Show>
  );
}

/** A lasting reminder, unless the channel is never encrypted. */
export function EncryptionNote(props: { class?: string }): JSX.Element {
  const isExpected = () => state() === "unencrypted" && ["off", "stage"].includes(encryption()?.reason ?? "");
  return (
    <Show when={encryption() && state() !== "encrypted" && !isExpected()}>
      <div class={props.class} data-note="encryption">
        <p>
          <b>{text[state()]}.</b> {explanation()}
        </p>
      </div>
    </Show>
  );
}

export function EncryptionDetails(): JSX.Element {
  return (
    <div class={styles.details} data-encryption={state()}>
      <p class={styles.title}>
        <Icon name={state() === "encrypted" ? "lock" : "warning"} size={16} /> {text[state()]}
      </p>
      <Show when={codeGroups().length}>
        <p aria-hidden="true">{text.code}</p>
        <div class={styles.code} role="group" aria-label={text.code}>
          <code>
            <For each={codeGroups()}>{(group) => <span>{group} </span>}</For>
          </code>
          <IconButton icon="copy" label={text.copy} tip="above" onClick={() => void copy(codeGroups().join(" "))} />
        </div>
      </Show>
      <p>
        {explanation()} {state() === "unencrypted" && (own.quality?.direct ? text.inTransitDirect : text.inTransit)}
      </p>
    </div>
  );
}
