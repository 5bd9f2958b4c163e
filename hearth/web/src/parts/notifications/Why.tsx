// The last decisions about notifications, each with the rule that decided.
import { type JSX, Show } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { meetThread } from "../../actions/threads/meeting.ts";
import { type Decision, listDecisions } from "../../actions/notifications/push.ts";
import { stamp, stampWithin } from "../../core/time/time.ts";
import { notifications } from "../../i18n/notifications.ts";
import { faultText } from "../../i18n/pushFaults.ts";
import { preferences } from "../../store/notifications/alerts.ts";
import { channelName, channels, isPrivate } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { me } from "../../store/users/session.ts";
import { today } from "../../store/time/clock.ts";
import { Icon, type IconName } from "../../ui/Icon.tsx";
import { follow } from "../../ui/router.ts";
import { Rows } from "../../ui/Rows.tsx";
import styles from "./notifications.module.css";

const text = notifications.why;
type Result = Decision["result"] | "held" | "mailed" | "inApp";
const ICONS: Record<Result, IconName> = { sent: "check", inApp: "check", mailed: "mail", waiting: "clock", digest: "mail", held: "bellOff", never: "bellOff", failed: "warning" };

/** Return what happened. For people who get no e-mail, a message that waits for it is only held back. */
function resultOf({ result, way, rule }: Decision): Result {
  // The server sent no push, because an open page announces the message.
  if (result === "never" && (rule === "active" || rule === "page_open")) return "inApp";
  if (result === "sent" && way === "mail") return "mailed";
  const { email, verified } = me();
  const mailed = email && verified && preferences.mail !== "never";
  return result === "digest" && !mailed ? "held" : result;
}

const end = (iso: string) => stampWithin(Date.parse(iso), today());

/** Return the sentence for a decision's rule. */
function reasonOf({ rule, until, detail, detail_name }: Decision): string {
  if (detail) return faultText(detail_name, detail);
  const rules = text.rules as Record<string, string | ((values: Record<string, string>) => string)>;
  const found = Object.hasOwn(rules, rule) ? rules[rule] : undefined;
  if (typeof found === "string") return found;
  return found ? found({ until: until ? end(until) : "" }) : text.rules.unknown({ rule });
}

function placeOf({ channel_id, guild_id }: Decision): string {
  meetThread(() => guild_id && channel_id);
  const channel = channels[channel_id];
  if (!channel) return text.gone;
  if (isPrivate(channel)) return channelName(channel);
  return text.place({ channel: channelName(channel), community: guilds[guild_id ?? ""]?.name ?? "" });
}

export function Why(): JSX.Element {
  const [found] = createResource(listDecisions);
  return (
    <section class={styles.part}>
      <div>
        <h2>{text.title}</h2>
        <p class="soft small">{text.intro}</p>
      </div>
      <div class={styles.why}>
        <Rows found={found} nothing={text.nothing}>
          {(one) => (
            <>
              <Icon name={ICONS[resultOf(one)]} size={20} />
              <span class="grow">
                <b>{text.result[resultOf(one)]}</b>
                <span>{reasonOf(one)}</span>
                <Show when={one.rule !== "quiet_hours" && one.until}>
                  {(until) => <span>{(one.result === "waiting" ? text.due : text.muteEnds)({ until: end(until()) })}</span>}
                </Show>
                <span class="soft small">
                  <a href={`/channels/${one.guild_id ?? "@me"}/${one.channel_id}/${one.message_id}`} onClick={follow}>
                    {placeOf(one)}
                  </a>
                  {" · "}
                  {stamp(Date.parse(one.at), today())}
                </span>
              </span>
            </>
          )}
        </Rows>
      </div>
    </section>
  );
}
