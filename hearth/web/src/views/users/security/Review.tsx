// Lists what can get into the account or was recently added in its name, with a button to remove each.
import { createSignal, For, type JSX, onCleanup, onMount, Show } from "solid-js";
import { listAccess, removeAccess } from "../../../actions/users/security.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import type { ReviewItem } from "../../../core/api/schema.ts";
import { stamp } from "../../../core/time/time.ts";
import { secureAccount } from "../../../i18n/secureAccount.ts";
import { settings } from "../../../i18n/settings.ts";
import { signIn } from "../../../i18n/signIn.ts";
import { draftOf } from "../../../parts/shell/drafts.ts";
import { returnToMainWindow } from "../../../parts/shell/keyboard/navigation.ts";
import { BackupCodes } from "../../../parts/users/BackupCodes.tsx";
import { ProofDialog } from "../../../parts/users/Proof.tsx";
import { RecoveryKey } from "../../../parts/users/RecoveryKey.tsx";
import { beginSecuring } from "../../../parts/users/securing.ts";
import { itemKind, itemName, itemNote } from "../../../parts/users/securityWords.ts";
import { today } from "../../../store/time/clock.ts";
import { type Recovery, secured, setSecured } from "../../../store/users/secured.ts";
import { dropProof, proof } from "../../../store/users/waysIn.ts";
import { Button } from "../../../ui/Button.tsx";
import { LoadError } from "../../../ui/loading/LoadError.tsx";
import { createResource } from "../../../ui/loading/resource.ts";
import { registerParentPage } from "../../../ui/pages/subpage.ts";
import { navigateUp } from "../../../ui/router.ts";
import rows from "../../../ui/Rows.module.css";
import { attempt, say } from "../../../ui/toast.tsx";
import layout from "../../settings/Settings.module.css";

const text = secureAccount.review;

const keyOf = (item: ReviewItem) => `${item.type} ${item.id}`;

/** A username comes back instead, so it isn't in the list of what to set up again. */
const removed = () => secured()?.ended.filter((item) => item.type !== "username") ?? [];

export function Review(): JSX.Element {
  registerParentPage(() => ({ name: settings.tabs.security, open: () => navigateUp("/settings/security") }));
  onCleanup(() => setSecured());
  // The button that leads here is at the end of another page.
  onMount(() => document.querySelector("main")?.scrollTo(0, 0));
  return (
    <div class={layout.section}>
      <h1>{text.title}</h1>
      <Show when={secured()}>{(result) => <Secrets of={result()} />}</Show>
      <Items />
      <Show when={removed().length}>
        <section class={layout.part}>
          <h2>{text.ended}</h2>
          <p class="soft">{text.endedIntro}</p>
          <ul class={`${rows.rows} ${layout.ways}`} aria-label={text.ended}>
            <For each={removed()}>
              {(item) => (
                <li>
                  <Description item={item} />
                </li>
              )}
            </For>
          </ul>
        </section>
      </Show>
      <div class={layout.actions}>
        <Button kind="primary" onClick={() => returnToMainWindow()}>
          {text.done}
        </Button>
        <Show when={!secured()}>
          <Button icon="shield" onClick={beginSecuring}>
            {secureAccount.title}
          </Button>
        </Show>
      </div>
    </div>
  );
}

function Secrets(props: { of: Recovery }): JSX.Element {
  return (
    <section class={layout.part}>
      <p role="status">{text.secured}</p>
      <Show when={props.of.ended.find((item) => item.type === "username")}>
        {(item) => <p>{text.restoredName({ name: item().name })}</p>}
      </Show>
      <Show when={props.of.recovery_key}>
        {(key) => (
          <>
            <h2>{signIn.recovery.save}</h2>
            <RecoveryKey value={key()} />
          </>
        )}
      </Show>
      <Show when={props.of.backup_codes?.length}>
        <h2>{settings.second.title}</h2>
        <BackupCodes codes={props.of.backup_codes?.map(({ code }) => code) ?? []} />
      </Show>
    </section>
  );
}

function Items(): JSX.Element {
  const [items, { mutate }] = createResource(listAccess);
  // The key that the page has just shown needs no review.
  const shown = () => items.latest?.filter((item) => item.type !== "recovery_key" || !secured()?.recovery_key);
  // A draft survives a proof at a provider.
  const asking = draftOf("security.remove", () => "");
  onCleanup(() => asking.clear());
  let section: HTMLElement | undefined;
  const remove = async (item: ReviewItem, password: string) => {
    await removeAccess(item, password);
    // The focused button leaves with its row.
    section?.focus({ preventScroll: true });
    mutate((all) => all?.filter((other) => keyOf(other) !== keyOf(item)));
    say(text.removed({ name: itemName(item) }));
  };
  const removeOrAsk = async (item: ReviewItem) => {
    try {
      // Deleting an application can't be undone, so it always asks.
      if (proof() && item.type !== "application") return await remove(item, proof());
    } catch (error) {
      if (!(error instanceof Refusal && error.fields.password)) throw error;
      dropProof();
    }
    asking.set(keyOf(item));
  };
  return (
    <section class={layout.part} ref={(element) => (section = element)} tabindex="-1">
      <p class="soft">{text.intro}</p>
      <LoadError of={items}>
        <ul class={`${rows.rows} ${layout.ways}`} aria-label={text.title}>
          <For each={shown()} fallback={<li class="soft">{items.loading ? "…" : text.none}</li>}>
            {(item) => <Row item={item} remove={() => removeOrAsk(item)} />}
          </For>
        </ul>
      </LoadError>
      <Show when={items.latest?.find((item) => keyOf(item) === asking())} keyed>
        {(item) => (
          <ProofDialog
            bad
            title={text.question({ name: itemName(item) })}
            intro={itemNote(item) ?? ""}
            action={text.remove}
            run={(password) => remove(item, password)}
            onClose={() => asking.clear()}
          />
        )}
      </Show>
    </section>
  );
}

function Row(props: { item: ReviewItem; remove: () => Promise<void> }): JSX.Element {
  const [busy, setBusy] = createSignal(false);
  const press = async () => {
    setBusy(true);
    await attempt(props.remove);
    setBusy(false);
  };
  const notes = () => [itemNote(props.item), !props.item.removable && text.onlyOperators].filter(Boolean).join(" ");
  return (
    <li>
      <Description item={props.item} note={notes()} isRecent={props.item.recent} />
      <Show when={props.item.removable}>
        <Button busy={busy()} aria-label={text.removeNamed({ name: itemName(props.item) })} onClick={() => void press()}>
          {text.remove}
        </Button>
      </Show>
    </li>
  );
}

function Description(props: { item: ReviewItem; note?: string; isRecent?: boolean }): JSX.Element {
  const facts = () => {
    const { name, place, created_at } = props.item;
    const created = created_at && stamp(Date.parse(created_at), today());
    return [props.isRecent && text.recent, name && itemKind(props.item), place, created].filter(Boolean).join(" · ");
  };
  return (
    <span class="grow">
      <b>{itemName(props.item)}</b>
      <span class="soft small">{facts()}</span>
      <Show when={props.note}>
        <span class="soft small">{props.note}</span>
      </Show>
    </span>
  );
}
