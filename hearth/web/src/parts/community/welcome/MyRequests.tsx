// The person's requests to join communities: the form to fill in, and what became of each request.
import { createEffect, createSignal, For, type JSX, on, Show } from "solid-js";
import { Loaded } from "../../../ui/loading/Loaded.tsx";
import { createResource } from "../../../ui/loading/resource.ts";
import { getForm, myRequests, submitForm, withdrawRequest } from "../../../actions/community/welcome.ts";
import { iconUrl } from "../../../core/api/cdn.ts";
import { reasonOf } from "../../../core/api/refusal.ts";
import type { Id } from "../../../core/api/types.ts";
import type { Answer, Form, JoinRequest } from "../../../core/community/welcome.ts";
import { newcomers } from "../../../i18n/newcomers.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { requestChanges } from "../../../store/community/joinRequests.ts";
import { Avatar } from "../../../ui/Avatar.tsx";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { navigate } from "../../../ui/router.ts";
import { FormDialog } from "./FormDialog.tsx";
import styles from "./Welcome.module.css";

const text = newcomers.requests;

/** With `guildId`, the form of that community opens at once, and an approval leads there. */
export function MyRequests(props: { guildId?: Id; onClose: () => void }): JSX.Element {
  const [list, { refetch }] = createResource(() => requestChanges() + 1, myRequests);
  const [filling, setFilling] = createSignal<{ request: JoinRequest; form: Form }>();
  const [error, setError] = createSignal("");
  const act = (work: Promise<unknown>) => void work.then(() => setError(""), (failure) => setError(reasonOf(failure)));
  const fill = (request: JoinRequest) => act(getForm(request.guild_id).then((form) => setFilling({ request, form })));
  const started = () => loaded(list)?.find((one) => one.guild_id === props.guildId && one.application_status === "STARTED");
  createEffect(on(started, (one, before) => one && !before && fill(one)));
  createEffect(() => {
    const id = props.guildId;
    if (!id || !guilds[id]) return;
    props.onClose();
    navigate(`/channels/${id}`);
  });
  const state = (one: JoinRequest) => {
    if (one.application_status !== "REJECTED") return one.application_status === "STARTED" ? text.started : text.waiting;
    return one.rejection_reason ? text.rejectedFor({ reason: one.rejection_reason }) : text.rejected;
  };
  return (
    <>
      <Dialog title={text.title} onClose={props.onClose}>
        <ul class={styles.stack} aria-live="polite">
          <For each={loaded(list)} fallback={<li class="soft"><Loaded of={list}>{() => text.none}</Loaded></li>}>
            {(one) => (
              <li class={styles.request}>
                <Avatar id={one.guild_id} name={one.guild?.name ?? ""} src={one.guild && iconUrl(one.guild)} size={40} square />
                <span>
                  <b>{one.guild?.name}</b>
                  <span class="soft small">{state(one)}</span>
                </span>
                <Show when={one.application_status !== "SUBMITTED"}>
                  <Button onClick={() => fill(one)}>{one.application_status === "STARTED" ? text.fill : text.again}</Button>
                </Show>
                <Button kind="quiet" onClick={() => act(withdrawRequest(one.guild_id).then(refetch))}>
                  {text.withdraw}
                </Button>
              </li>
            )}
          </For>
        </ul>
        <Show when={error()}>
          <p class="bad" role="alert">
            {error()}
          </p>
        </Show>
      </Dialog>
      <Show when={filling()} keyed>
        {({ request, form }) => {
          const send = async (answers: Answer[]) => {
            await submitForm(request.guild_id, form, answers);
            await refetch();
            setFilling();
          };
          return <FormDialog community={request.guild?.name ?? ""} form={form} onSend={send} onClose={() => setFilling()} />;
        }}
      </Show>
    </>
  );
}
