// The feeds of a community, each with the result of its last check.
import { createEffect, createSignal, type JSX, onCleanup, Show } from "solid-js";
import { changeFeed, checkFeed, listFeeds } from "../../../actions/webhooks/feeds.ts";
import { avatarUrl } from "../../../core/api/cdn.ts";
import type { FeedObject } from "../../../core/api/schema.ts";
import type { Id } from "../../../core/api/types.ts";
import { ago, stampWithin } from "../../../core/time/time.ts";
import { feeds as text } from "../../../i18n/feeds.ts";
import { placeOf } from "../../../parts/webhooks/pieces.tsx";
import { mayIn } from "../../../store/guilds/channels.ts";
import { roles } from "../../../store/guilds/guilds.ts";
import { now, today } from "../../../store/time/clock.ts";
import { webhookChanges } from "../../../store/webhooks/webhooks.ts";
import { Avatar } from "../../../ui/Avatar.tsx";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { createResource } from "../../../ui/loading/resource.ts";
import { Rows, steady } from "../../../ui/Rows.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { FeedDialog } from "./FeedDialog.tsx";
import { describeWithRemedy } from "./feedProblems.ts";
import styles from "./Feeds.module.css";
import { Section } from "./Section.tsx";

/** Checks send no events, so the list loads again: soon while it waits for a first check, and otherwise rarely. */
const FIRST_CHECK_POLL_MS = 2000;
const POLL_MS = 60_000;

export function Feeds(props: { guildId: Id }): JSX.Element {
  return (
    <Show when={mayIn(props.guildId, "MANAGE_WEBHOOKS")}>
      <FeedSection guildId={props.guildId} />
    </Show>
  );
}

function FeedSection(props: { guildId: Id }): JSX.Element {
  const [found, { refetch }] = createResource(
    () => [webhookChanges()],
    () => listFeeds(props.guildId),
  );
  const all = steady(found);
  const [dialog, setDialog] = createSignal<{ feed?: FeedObject }>();
  createEffect(() => {
    if (found.loading || !all.length) return;
    const isWaiting = all.some((feed) => !feed.checked_at && !feed.problem && !feed.waiting_until);
    const timer = setTimeout(() => void refetch(), isWaiting ? FIRST_CHECK_POLL_MS : POLL_MS);
    onCleanup(() => clearTimeout(timer));
  });
  return (
    <Section icon="feed" title={text.title} about={text.about} action={<Button onClick={() => setDialog({})}>{text.add}</Button>}>
      <Show when={all.length || found.error}>
        <Rows found={found} list={all} nothing="">
          {(feed) => <FeedRow guildId={props.guildId} feed={feed} onEdit={() => setDialog({ feed: { ...feed } })} />}
        </Rows>
      </Show>
      <Show when={dialog()} keyed>
        {({ feed }) => <FeedDialog guildId={props.guildId} feed={feed} onClose={() => setDialog()} />}
      </Show>
    </Section>
  );
}

function FeedRow(props: { guildId: Id; feed: FeedObject; onEdit: () => void }): JSX.Element {
  const [isChecking, setChecking] = createSignal(false);
  const check = async () => {
    const { id, paused } = props.feed;
    if (isChecking()) return;
    setChecking(true);
    await attempt(async () => {
      if (paused) await changeFeed(id, {});
      await checkFeed(id);
    });
    setChecking(false);
  };
  const route = () => {
    const role = roles[props.guildId]?.[props.feed.role_id ?? ""];
    const secret = props.feed.host && !props.feed.url && text.secret;
    return [props.feed.host, secret, placeOf(props.feed.channel_id), role && `@${role.name}`].filter(Boolean).join(" · ");
  };
  const lastCheck = () => {
    if (!props.feed.checked_at) return text.unchecked;
    const checkedMs = Date.parse(props.feed.checked_at);
    return text.checked({ time: ago(checkedMs, Math.max(checkedMs, now())) });
  };
  const problem = () => {
    if (props.feed.paused) return text.paused;
    if (props.feed.problem) return describeWithRemedy(props.feed.problem);
    return props.feed.mention_denied ? text.mentionDenied : "";
  };
  return (
    <>
      <div class={styles.summary}>
        <Avatar id={props.feed.id} name={props.feed.name} src={avatarUrl(props.feed)} size={40} />
        <div>
          <b dir="auto">{props.feed.name}</b>
          <span class="soft small">{route()}</span>
          <span class="soft small">{isChecking() ? text.checking : lastCheck()}</span>
          <Show when={props.feed.waiting_until}>
            {(time) => <span class="soft small">{text.waiting({ time: stampWithin(Date.parse(time()), today()) })}</span>}
          </Show>
          <span class="bad small" role="status">
            {problem()}
          </span>
        </div>
      </div>
      <div class={styles.buttons}>
        <Show
          when={props.feed.paused}
          fallback={
            <IconButton icon="restore" size={18} label={text.check({ name: props.feed.name })} onClick={() => void check()} />
          }
        >
          <Button kind="quiet" busy={isChecking()} onClick={() => void check()}>
            {text.resume}
          </Button>
        </Show>
        <IconButton icon="pencil" size={18} label={text.edit({ name: props.feed.name })} onClick={() => props.onEdit()} />
      </div>
    </>
  );
}
