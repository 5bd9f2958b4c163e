// The queue of reports, each with the messages or the profile as they were at that time.
import { For, type JSX, Show } from "solid-js";
import { openReportedFiles } from "../../core/e2ee/files.ts";
import { type Category, keyOf, type Report } from "../../core/moderation/cases.ts";
import { createdMs } from "../../core/api/snowflake.ts";
import { clockTime } from "../../core/time/time.ts";
import type { Id } from "../../core/api/types.ts";
import { cases } from "../../i18n/cases.ts";
import styles from "../../parts/moderation/reports/cases.module.css";
import { Measures } from "../../parts/moderation/reports/Measures.tsx";
import { withNames } from "../../parts/moderation/reports/quoted.ts";
import { PersonName } from "../../parts/moderation/members/PersonName.tsx";
import { OpenRequests } from "./OpenRequests.tsx";
import { Decision, Outcome, Queue, State, timeOf } from "./Queue.tsx";
import { Attachments } from "../../parts/messages/media/Attachments.tsx";
import { channels, isAgeRestricted } from "../../store/guilds/channels.ts";
import { GatedQuote } from "../../parts/moderation/GatedQuote.tsx";

const text = cases.reports;

export default function Reports(props: { guildId: Id }): JSX.Element {
  return (
    <Queue guildId={props.guildId} kind="reports" after={<OpenRequests guildId={props.guildId} />}>
      {(one) => (one.category === "automod_fault" ? <Fault one={one} /> : <Reported one={one} />)}
    </Queue>
  );
}

function Reported(props: { one: Report }): JSX.Element {
  const { one } = props;
  const name = one.user ? <PersonName guildId={one.guild_id} id={one.user.id} /> : <b>{one.names[0]}</b>;
  const reporter = <PersonName guildId={one.guild_id} id={one.reporter?.id ?? ""} />;
  return (
    <>
      <div class={styles.head}>
        <div>
          <h2>{cases.categories[keyOf(one.category as Category)]}</h2>
          <p>{one.message_id ? text.ofMessage({ name, channel: `#${one.channel_name}` }) : text.ofPerson({ name })}</p>
          <p class="soft small">{text.by({ name: reporter, time: timeOf(one.created_at) })}</p>
        </div>
        <State state={one.state} />
      </div>
      <Show when={one.comment}>
        <p class={styles.quoted}>{one.comment}</p>
      </Show>
      <Context one={one} />
      <Measures guildId={one.guild_id} userId={one.user?.id} channelId={one.channel_id} messageId={one.message_id} rename={!one.message_id} />
      <Show when={one.state === "open"} fallback={<Outcome one={one} />}>
        <Decision kind="reports" one={one} label={text.answer} choices={[["actioned", text.actioned], ["dismissed", text.dismiss]]} />
      </Show>
    </>
  );
}

/** The messages or the profile of a report. */
export function Context(props: { one: Report }): JSX.Element {
  const { one } = props;
  const isRestricted = () => one.context.some((quote) => quote.age_restricted) || isAgeRestricted(channels[one.channel_id ?? ""]);
  const profile = (
    <li aria-current="true">
      <b>{one.names.join(" · ")}</b>
      <p dir="auto">{withNames(one.bio ?? "", one.guild_id)}</p>
    </li>
  );
  return (
    <GatedQuote guildId={isRestricted() ? one.guild_id : undefined}>
      <ol class={styles.context} aria-label={text.context}>
        <For each={one.context} fallback={profile}>
          {(quote) => (
            <li aria-current={quote.id === one.message_id ? "true" : undefined}>
              <b>
                <bdi>{quote.author_name}</bdi>
              </b>{" "}
              <span class="soft small">{clockTime(createdMs(quote.id))}</span>
              <p dir="auto">{withNames(quote.content, one.guild_id, [{ id: one.channel_id, name: one.channel_name }])}</p>
              <Attachments list={quote.is_verified === undefined ? quote.attachments : openReportedFiles(quote.signed, quote.attachments)} />
              <Show when={quote.is_verified !== undefined}>
                <p class="soft small">{quote.is_verified ? text.verified : text.unverified}</p>
              </Show>
              <Show when={quote.files.length}>
                <p class="soft small">{text.files({ names: quote.files.join(", ") })}</p>
              </Show>
            </li>
          )}
        </For>
      </ol>
    </GatedQuote>
  );
}

function Fault(props: { one: Report }): JSX.Element {
  const { one } = props;
  return (
    <>
      <div class={styles.head}>
        <div>
          <h2>{text.fault.title({ name: one.names[0] ?? "" })}</h2>
          <p class="soft small">{timeOf(one.created_at)}</p>
        </div>
        <State state={one.state} />
      </div>
      <p>{text.fault.text}</p>
      <p class={styles.quoted} lang="en">
        {one.comment}
      </p>
      <Show when={one.state === "open"} fallback={<Outcome one={one} />}>
        <Decision kind="reports" one={one} choices={[["actioned", text.actioned]]} />
      </Show>
    </>
  );
}
