// The dialog in which a member claims an imported author, takes that back, or deletes all old messages.
import { createSignal, For, type JSX, Show } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { myClaims, type MyClaims, steerAuthor } from "../../actions/imports/claims.ts";
import type { Id, User } from "../../core/api/types.ts";
import { claims } from "../../i18n/claims.ts";
import { common } from "../../i18n/common.ts";
import { myId } from "../../store/users/session.ts";
import { userName, users } from "../../store/users/users.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { loaded } from "../../ui/loaded.ts";
import { attempt, say } from "../../ui/toast.tsx";
import { confirm } from "../shell/dialogs.ts";
import { awaitAnswer } from "./awaitAnswer.ts";
import styles from "./claims.module.css";
import { OldSelf } from "./OldSelf.tsx";
import { Proofs } from "./Proofs.tsx";
import { LoadError } from "../../ui/loading/LoadError.tsx";

const text = claims.mine;

export function OldMessages(props: { guildId: Id; authorId?: Id; onClose: () => void }): JSX.Element {
  const [found, { refetch, mutate }] = createResource(() => props.guildId, myClaims);
  // An unchanged answer would draw the buttons anew, and take their focus.
  awaitAnswer(props.guildId, () => loaded(found)?.authors.some((one) => !one.claimed) ?? false, (mine) => JSON.stringify(mine) !== JSON.stringify(loaded(found)) && mutate(mine));
  const [another, setAnother] = createSignal(false);
  const chosen = () => (another() ? undefined : users[props.authorId ?? ""]);
  const asking = ({ authors }: MyClaims) => another() || (props.authorId ? !authors.some((one) => one.author.id === props.authorId) : !authors.length);
  const settled = () => {
    const mine = loaded(found);
    return mine && !asking(mine);
  };
  const steer = async (author: User, step: "decline" | "release" | "erase") => {
    await steerAuthor(props.guildId, author.id, step, myId());
    if (step !== "erase") return refetch();
    say(text.erasing);
    props.onClose();
  };
  const release = (author: User) => confirm({ title: text.release.title({ name: userName(author) }), text: text.release.text, action: text.release.action, harmless: true, run: () => steer(author, "release") });
  const erase = (author: User) => confirm({ title: text.erase.title({ name: userName(author) }), text: text.erase.text, action: text.erase.action, typed: author.username, run: () => steer(author, "erase") });
  return (
    <Dialog title={text.title} intro={settled() ? undefined : text.intro} onClose={props.onClose}>
      <Show when={loaded(found)} fallback={<LoadError of={found}><p class="soft">{common.loading}</p></LoadError>}>
        {(mine) => (
          <div class={styles.stack}>
            <For each={mine().authors}>
              {({ author, claimed }) => (
                <div class={styles.card}>
                  <OldSelf user={author}>{claimed ? text.claimed : text.requested}</OldSelf>
                  <div class={styles.buttons}>
                    <Show when={claimed} fallback={<Button onClick={() => void attempt(() => steer(author, "decline"))}>{text.withdraw}</Button>}>
                      <Button onClick={() => release(author)}>{text.release.action}</Button>
                      <Button onClick={() => erase(author)}>{text.erase.open}</Button>
                    </Show>
                  </div>
                </div>
              )}
            </For>
            <Show
              when={asking(mine())}
              fallback={
                <Button kind="quiet" onClick={() => setAnother(true)}>
                  {mine().authors.some((one) => one.claimed) ? text.another : text.otherProof}
                </Button>
              }
            >
              <Show when={chosen()}>{(author) => <OldSelf user={author()} />}</Show>
              <Proofs
                guildId={props.guildId}
                offered={mine()}
                author={chosen()}
                onDone={(outcome) => {
                  say(outcome.result === "claimed" ? claims.claimed : claims.requested);
                  props.onClose();
                }}
              />
            </Show>
          </div>
        )}
      </Show>
    </Dialog>
  );
}
