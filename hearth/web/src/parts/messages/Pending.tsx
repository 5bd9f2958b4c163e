// A message that the server does not have yet: on its way, or refused and waiting for the person.
import { createSignal, type JSX, onCleanup, Show } from "solid-js";
import { isHeld } from "../../actions/messages/order.ts";
import { discard, retry, takeBack } from "../../actions/messages/send.ts";
import { countdown } from "../../core/time/duration.ts";
import { clockTime, stamp } from "../../core/time/time.ts";
import { common } from "../../i18n/common.ts";
import { messages as words } from "../../i18n/messages.ts";
import { channels } from "../../store/guilds/channels.ts";
import { colourIn, nameIn } from "../../store/guilds/guilds.ts";
import { isUnsaved, outbox, outgoingIn, waiting } from "../../store/messages/outbox.ts";
import { density } from "../../store/shell/prefs.ts";
import { myId, seemsConnected, session } from "../../store/users/session.ts";
import { today } from "../../store/time/clock.ts";
import { uploadsOf } from "../../store/messages/uploads.ts";
import { secondsLeft } from "../../ui/countdown.ts";
import { focusComposer } from "./composer/active.ts";
import { AccountMark, CharacterFace, Face } from "../users/Face.tsx";
import { Markdown } from "./markup/Markdown.tsx";
import styles from "./Message.module.css";
import { plainText } from "./markup/plainText.ts";
import { memberRoleIcon } from "../guilds/roles/RoleIcon.tsx";
import { pendingFileName, PendingFiles, pendingFiles } from "./PendingFiles.tsx";
import { Stickers } from "./media/Stickers.tsx";
import { isEncrypted } from "../../store/e2ee/keys.ts";

/** Most messages arrive sooner, and a label would only flicker. */
const LABEL_DELAY_MS = 2000;

function createIsLate(): () => boolean {
  const [isLate, setLate] = createSignal(false);
  const timer = setTimeout(setLate, LABEL_DELAY_MS, true);
  onCleanup(() => clearTimeout(timer));
  return isLate;
}

export function Pending(props: {
  nonce: string;
  channelId: string;
  head: boolean;
  reachable: boolean;
  onFocus: () => void;
}): JSX.Element {
  const found = outgoingIn(props.channelId).find((one) => one.nonce === props.nonce);
  const guildId = () => channels[props.channelId]?.guild_id;
  const now = () => outgoingIn(props.channelId).find((one) => one.nonce === props.nonce);
  const isLate = createIsLate();
  const compact = () => density() === "compact";
  const label = () => {
    const files = found && pendingFiles(found).map(pendingFileName).join(", ");
    const text = plainText(found?.content ?? "", guildId()) || found?.stickers?.[0]?.name || files || words.brief.files;
    return now()?.failed ? words.pending.failed({ text }) : words.pending.sending({ text });
  };
  const toComposer = () => {
    takeBack(props.nonce);
    focusComposer();
  };
  return (
    <Show when={found}>
      {(one) => (
        <article
          class={`${styles.message} ${styles.pending}`}
          classList={{ [styles.head as string]: props.head }}
          tabindex={props.reachable ? 0 : -1}
          aria-label={label()}
          onFocus={() => props.onFocus()}
          data-pending={now()?.failed ? "failed" : "sending"}
        >
          <Show when={props.head && !compact()} fallback={compact() && <time class={styles.side}>{clockTime(one().at)}</time>}>
            <span class={styles.face}>
              <Show when={one().character} fallback={<Face id={myId()} guildId={guildId()} />}>
                {(character) => <CharacterFace character={character()} />}
              </Show>
            </span>
          </Show>
          <div class={styles.who} classList={{ unseen: !props.head && !compact() }}>
            <span class={styles.name} data-colour={colourIn(guildId(), myId()) ? "" : undefined} style={{ "--role": colourIn(guildId(), myId()) }}>
              <bdi>{one().character?.name ?? nameIn(guildId(), myId())}</bdi>
            </span>
            {one().character && <AccountMark name={nameIn(guildId(), myId())} />}
            {memberRoleIcon(guildId(), myId())}
            <time class={styles.time}>{stamp(one().at, today())}</time>
          </div>
          <div class={styles.body}>
            <Show when={one().content}>
              <Markdown class={styles.text} text={one().content} guildId={guildId()} isPlain={!isEncrypted(one().channel_id)} linksIssues />
            </Show>
            <PendingFiles message={now() ?? one()} />
            <Stickers list={one().stickers} />
            <Show when={now()?.failed} fallback={<Waiting nonce={props.nonce} />}>
              {(reason) => (
                <p class={styles.failed} role="alert" data-free>
                  {words.pending.notSent({ reason: reason() })}{" "}
                  <button type="button" onClick={() => retry(props.nonce)}>
                    {common.tryAgain}
                  </button>{" "}
                  <button type="button" onClick={toComposer}>
                    {words.pending.toComposer}
                  </button>{" "}
                  <button type="button" onClick={() => discard(props.nonce)}>
                    {words.pending.discard}
                  </button>
                </p>
              )}
            </Show>
            <Show when={isLate() && isUnsaved(props.nonce)}>
              <p class={styles.failed} role="alert">
                {words.pending.unsaved}
              </p>
            </Show>
          </div>
        </article>
      )}
    </Show>
  );
}

/** Why a message is not sent yet: its files, slow mode, a limit, or trouble at the server. */
function Waiting(props: { nonce: string }): JSX.Element {
  const left = secondsLeft(() => waiting[props.nonce]?.until ?? 0);
  const isLate = createIsLate();
  const text = () => {
    if (session.needsProxyLogin) return "";
    const file = uploadsOf(props.nonce).find((one) => one.state === "sending");
    if (file && !seemsConnected()) return words.pending.offline;
    if (file) return words.pending.uploading({ name: file.spoken ? words.brief.voice : file.filename, percent: Math.round(file.progress * 100) });
    const message = outbox.find((one) => one.nonce === props.nonce);
    if (message && !message.triedAt && seemsConnected() && isHeld(message)) return words.pending.held;
    const why = waiting[props.nonce]?.why;
    if (!why || why === "silence") return "";
    if (why === "proxy" || why === "full" || why === "trouble") return words.pending[why];
    return left() ? words.pending[why]({ time: countdown(left()) }) : words.pending.soon;
  };
  const outlook = () => {
    if (session.needsProxyLogin) return words.pending.afterLogin;
    return seemsConnected() ? words.pending.soon : words.pending.offline;
  };
  // There's no Cancel, because the server may have the message.
  const unanswered = (
    <Show when={isLate()}>
      <p class={styles.waiting}>{outlook()}</p>
    </Show>
  );
  return (
    <Show when={text()} fallback={unanswered}>
      <p class={styles.waiting} role="status">
        {text()}{" "}
        <button type="button" data-free onClick={() => discard(props.nonce)}>
          {common.cancel}
        </button>
      </p>
    </Show>
  );
}
