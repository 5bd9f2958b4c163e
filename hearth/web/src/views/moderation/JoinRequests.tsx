// The people who ask to join, with their answers.
import { createSignal, For, type JSX, Show } from "solid-js";
import { Loaded } from "../../ui/loading/Loaded.tsx";
import { createResource } from "../../ui/loading/resource.ts";
import { decideRequest, listRequests } from "../../actions/community/welcome.ts";
import { avatarUrl } from "../../core/api/cdn.ts";
import { createdMs } from "../../core/api/snowflake.ts";
import { ago } from "../../core/time/time.ts";
import type { Id } from "../../core/api/types.ts";
import type { FormField, JoinRequest } from "../../core/community/welcome.ts";
import { raids } from "../../i18n/raids.ts";
import { requestChanges } from "../../store/community/joinRequests.ts";
import { now } from "../../store/time/clock.ts";
import { userName } from "../../store/users/users.ts";
import { Avatar } from "../../ui/Avatar.tsx";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { Choice, TextField } from "../../ui/Field.tsx";
import { loaded } from "../../ui/loaded.ts";
import { sending } from "../../ui/sending.ts";
import { attempt } from "../../ui/toast.tsx";
import settings from "../settings/Settings.module.css";
import styles from "../community/welcome/Editors.module.css";
import { mayIn } from "../../store/guilds/channels.ts";
import { follow } from "../../ui/router.ts";
import { createEntrySignal } from "../../ui/history/entries.ts";

const text = raids.requests;
const answerTo = (field: FormField) => (typeof field.response === "number" ? field.choices?.[field.response] : field.response) || text.noAnswer;

export default function JoinRequests(props: { guildId: Id }): JSX.Element {
  const [status, setStatus] = createEntrySignal("joinRequests.status", "SUBMITTED");
  const [page, { refetch }] = createResource(() => ({ status: status(), changes: requestChanges() }), (of) => listRequests(props.guildId, of.status));
  const [rejecting, setRejecting] = createSignal<JoinRequest>();
  const list = () => loaded(page)?.guild_join_requests ?? [];
  const rulesLink = () => mayIn(props.guildId, "MANAGE_GUILD") && <a href={`/settings/guild/${props.guildId}/rules`} onClick={follow}>{text.editQuestions}</a>;
  const more = () => (loaded(page)?.total ?? 0) - list().length;
  return (
    <div class={settings.section}>
      <h1>{text.title}</h1>
      <Choice plain label={text.show} value={status()} options={[["SUBMITTED", text.waiting], ["APPROVED", text.approved], ["REJECTED", text.rejected]]} onChange={setStatus} />
      <For each={list()} fallback={<Loaded of={page}>{() => <p class="soft">{page.loading ? "…" : [text.none, " ", rulesLink()]}</p>}</Loaded>}>
        {(one) => (
          <article class={settings.part} aria-label={userName(one.user)}>
            <div class={styles.person}>
              <Avatar id={one.user.id} name={userName(one.user)} src={avatarUrl(one.user)} size={40} />
              <span>
                <b>{userName(one.user)}</b>
                <span class="soft small">{text.facts({ username: one.user.username, asked: ago(Date.parse(one.created_at), now()), created: ago(createdMs(one.user.id), now()) })}</span>
              </span>
            </div>
            <dl class={styles.answers}>
              <For each={one.form_responses.filter((field) => field.field_type !== "TERMS")}>
                {(field) => (
                  <>
                    <dt class="soft small">{field.label}</dt>
                    <dd>{answerTo(field)}</dd>
                  </>
                )}
              </For>
            </dl>
            <Show when={one.actioned_by_user}>{(by) => <p class="soft small">{[text.by({ name: userName(by()) }), one.rejection_reason].filter(Boolean).join(" · ")}</p>}</Show>
            <Show when={one.application_status !== "APPROVED"}>
              <div class={settings.actions}>
                <Button icon="check" onClick={() => void attempt(() => decideRequest(one, "APPROVED")).then(refetch)}>
                  {text.approve}
                </Button>
                <Show when={one.application_status === "SUBMITTED"}>
                  <Button kind="quiet" onClick={() => setRejecting(one)}>
                    {text.reject}
                  </Button>
                </Show>
              </div>
            </Show>
          </article>
        )}
      </For>
      <Show when={more() > 0}>
        <p class="soft">{text.more({ count: more() })}</p>
      </Show>
      <Show when={rejecting()} keyed>
        {(one) => <Rejection request={one} onClose={() => setRejecting()} />}
      </Show>
    </div>
  );
}

function Rejection(props: { request: JoinRequest; onClose: () => void }): JSX.Element {
  const [reason, setReason] = createSignal("");
  const { busy, error, send } = sending(() => decideRequest(props.request, "REJECTED", reason().trim()).then(props.onClose));
  return (
    <Dialog
      cancel
      title={text.rejectTitle({ name: userName(props.request.user) })}
      onClose={props.onClose}
      onSubmit={() => void send()}
      actions={
        <Button type="submit" kind="bad" busy={busy()}>
          {text.reject}
        </Button>
      }
    >
      <TextField label={text.reason} hint={text.reasonHint} error={error()} maxlength="160" onInput={(event) => setReason(event.currentTarget.value)} />
    </Dialog>
  );
}
