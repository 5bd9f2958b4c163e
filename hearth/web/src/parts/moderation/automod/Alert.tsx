// The message with which automod tells moderators of a catch.
import { type JSX, Show } from "solid-js";
import { alertFacts, Trigger } from "../../../core/moderation/automod.ts";
import { stamp } from "../../../core/time/time.ts";
import type { Id, Message } from "../../../core/api/types.ts";
import { automodAlerts as text } from "../../../i18n/automodAlerts.ts";
import { channelName, channels } from "../../../store/guilds/channels.ts";
import { today } from "../../../store/time/clock.ts";
import styles from "../reports/cases.module.css";
import { Measures } from "../reports/Measures.tsx";
import { PersonName } from "../members/PersonName.tsx";
import { span } from "../../shell/durations.ts";
import { Caught } from "./Caught.tsx";
import { sourceGate } from "../../../store/moderation/ageGate.ts";
import { GatedQuote } from "../GatedQuote.tsx";

export default function Alert(props: { message: Message; guildId: Id }): JSX.Element {
  const facts = alertFacts(props.message);
  const profile = Number(facts.trigger_type) === Trigger.PROFILE;
  const sentence = text[profile ? "name" : "message"][facts.decision_outcome === "blocked" ? "blocked" : "flagged"];
  const details = () => {
    const channel = channels[facts.channel_id ?? ""];
    return [
      text.rule({ name: facts.rule_name ?? "" }),
      channel && `#${channelName(channel)}`,
      facts.score && text.score({ score: facts.score }),
      facts.timeout_duration && text.timedOut({ time: span(Number(facts.timeout_duration)) }),
      stamp(Date.parse(props.message.timestamp), today()),
    ].filter(Boolean);
  };
  return (
    <div class={styles.alert}>
      <div>
        <p>{sentence({ name: <PersonName guildId={props.guildId} id={props.message.author.id} /> })}</p>
        <p class="soft small">{details().join(" · ")}</p>
      </div>
      <GatedQuote guildId={sourceGate(props.message)}>
        <Show when={facts.text} fallback={<p class="soft small">{text.hidden}</p>}>
          {(caught) => <Caught guildId={props.guildId} text={caught()} match={facts.keyword_matched_content} keyword={facts.keyword} folded={Boolean(facts.folded)} signs={facts.signs?.split(" ") ?? []} />}
        </Show>
      </GatedQuote>
      <Measures guildId={props.guildId} userId={props.message.author.id} channelId={facts.channel_id} messageId={facts.flagged_message_id} rename={profile} />
    </div>
  );
}
