// A person's own bans with their appeals, moderators' other actions against them, and reports with their outcomes.
import { createEffect, createMemo, For, Index, type JSX, Show } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { appeal, myCases, readNotices, readOutcomes } from "../../actions/moderation/cases.ts";
import { isNews, keyOf, type MyBan, type MyCases, type MyNotice, type MyReport } from "../../core/moderation/cases.ts";
import { parseInvite } from "../../core/moderation/invites.ts";
import { cases } from "../../i18n/cases.ts";
import { safety } from "../../i18n/safety.ts";
import { Markdown } from "../../parts/messages/markup/Markdown.tsx";
import { describeNotice, explainNotice } from "../../parts/moderation/notices/words.ts";
import own from "../../parts/moderation/reports/cases.module.css";
import { draftOf } from "../../parts/shell/drafts.ts";
import { versionOf } from "../../store/moderation/cases.ts";
import { ownOrigins } from "../../store/shell/origins.ts";
import { Button } from "../../ui/Button.tsx";
import { TextArea } from "../../ui/Field.tsx";
import { loaded } from "../../ui/loaded.ts";
import { navigate } from "../../ui/router.ts";
import { sending } from "../../ui/sending.ts";
import { say } from "../../ui/toast.tsx";
import { State, timeOf } from "./Queue.tsx";
import { LoadError } from "../../ui/loading/LoadError.tsx";
import styles from "../settings/Settings.module.css";

const text = cases.mine;

export default function Cases(): JSX.Element {
  const [found] = createResource(() => versionOf("mine"), myCases);
  const mine = () => loaded(found);
  createEffect(() => {
    if (mine()?.reports.some(isNews) || mine()?.bans.some((one) => isNews(one.appeal))) readOutcomes().catch(() => {});
    const unread = mine()?.notices.find((one) => !one.seen);
    if (unread) readNotices(unread.id).catch(() => {});
  });
  // Reading a notice loads the page again, which must not take the focus from an appeal.
  const bans = createMemo(() => mine()?.bans, undefined, { equals: (a, b) => JSON.stringify(a) === JSON.stringify(b) });
  // A ban has a card of its own, with the appeal.
  const notices = () => mine()?.notices.filter((one) => one.kind !== "ban" && one.kind !== "messages_moved") ?? [];
  return (
    <div class={styles.section}>
      <h1>{text.title}</h1>
      <LoadError of={found} />
      <Show when={mine()?.bans.length}>
        <ul class={own.cards}>
          <For each={bans()}>{(one) => <Ban one={one} />}</For>
        </ul>
      </Show>
      <Show when={notices().length}>
        <ul class={own.cards}>
          <Index each={notices()}>{(one) => <Noticed one={one()} cases={mine() as MyCases} />}</Index>
        </ul>
      </Show>
      <Show when={mine()?.reports.length}>
        <ul class={own.cards}>
          <For each={mine()?.reports}>{(one) => <Reported one={one} />}</For>
        </ul>
      </Show>
      <Show when={mine() && !mine()?.bans.length && !notices().length && !mine()?.reports.length}>
        <p class="soft">{text.empty}</p>
      </Show>
    </div>
  );
}

function Answer(props: { text: string | undefined }): JSX.Element {
  return (
    <Show when={props.text}>
      <div>
        <p class="soft small">{text.answer}</p>
        <Markdown isPlain class={own.quoted} text={props.text ?? ""} />
      </div>
    </Show>
  );
}

function Noticed(props: { one: MyNotice; cases: MyCases }): JSX.Element {
  return (
    <li class={own.card}>
      <div class={own.head}>
        <div>
          <h2>{describeNotice(props.one)}</h2>
          <p class="soft small">{timeOf(props.one.created_at)}</p>
        </div>
      </div>
      <Show when={explainNotice(props.one, props.cases)}>{(reason) => <p class={own.quoted}>{reason()}</p>}</Show>
    </li>
  );
}

function Ban(props: { one: MyBan }): JSX.Element {
  const { one } = props;
  const plea = draftOf(`appeal.${one.guild_id}`, () => "");
  const form = sending(async () => {
    await appeal(one.guild_id, plea());
    plea.clear();
    say(text.sent);
  });
  const invite = () => {
    const found = one.lifted ? parseInvite(one.appeal?.answer ?? "", ownOrigins()) : undefined;
    // One word, such as "Welcome", would pass for a bare code.
    return found?.kind === "local" && found.code !== one.appeal?.answer ? found.code : undefined;
  };
  const next = () => (one.lifted ? text.lifted : one.can_appeal ? "" : one.appeal?.state === "open" ? text.waiting : text.denied);
  return (
    <li class={own.card}>
      <div class={own.head}>
        <div>
          <h2>{(one.lifted ? text.wasBanned : text.banned)({ name: one.guild_name })}</h2>
          <Show when={!one.lifted}>
            <p class="soft">{one.reason ? text.reason({ reason: one.reason }) : text.noReason}</p>
          </Show>
        </div>
        <Show when={one.appeal}>{(made) => <State state={made().state} />}</Show>
      </div>
      <Show when={one.appeal}>
        {(made) => (
          <div>
            <p class="soft small">{text.appealed({ time: timeOf(made().created_at) })}</p>
            <p class={own.quoted}>{made().text}</p>
          </div>
        )}
      </Show>
      <Answer text={one.appeal?.answer} />
      <Show when={one.can_appeal} fallback={<Show when={invite()} fallback={<p>{next()}</p>}>{(code) => <Invited code={code()} />}</Show>}>
        <form
          class={own.decision}
          onSubmit={(event) => {
            event.preventDefault();
            void form.send();
          }}
        >
          <TextArea label={text.plea} hint={text.pleaHint} error={form.error()} required maxlength="2000" value={plea()} onInput={(event) => plea.set(event.currentTarget.value)} />
          <div>
            <Button type="submit" kind="primary" busy={form.busy()} disabled={!plea().trim()}>
              {text.send}
            </Button>
          </div>
        </form>
      </Show>
    </li>
  );
}

function Invited(props: { code: string }): JSX.Element {
  return (
    <div>
      <Button kind="primary" onClick={() => navigate(`/invite/${props.code}`)}>
        {text.rejoin}
      </Button>
    </div>
  );
}

function Reported(props: { one: MyReport }): JSX.Element {
  const { one } = props;
  return (
    <li class={own.card}>
      <div class={own.head}>
        <div>
          <h2>{(one.message_id ? text.ofMessage : text.ofPerson)({ name: one.names[0] ?? "" })}</h2>
          <p class="soft small">{[one.guild_id ? one.guild_name : safety.report.place, cases.categories[keyOf(one.category)], timeOf(one.created_at)].join(" · ")}</p>
        </div>
        <State state={one.state} />
      </div>
      <p>{text.outcomes[one.state as keyof typeof text.outcomes]}</p>
      <Answer text={one.answer} />
    </li>
  );
}
