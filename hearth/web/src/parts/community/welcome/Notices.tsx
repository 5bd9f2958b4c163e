// Notices above a channel about the way in: for newcomers what comes next, for moderators who waits.
import { createEffect, createSignal, type JSX, onCleanup, Show } from "solid-js";
import { createBackgroundResource } from "../../../ui/loading/resource.ts";
import { getProtection } from "../../../actions/moderation/raids.ts";
import { listRequests } from "../../../actions/community/welcome.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { stampWithin } from "../../../core/time/time.ts";
import type { Guild } from "../../../core/api/types.ts";
import { Feature, Hold, stepsFor } from "../../../core/community/welcome.ts";
import { newcomers } from "../../../i18n/newcomers.ts";
import { mayIn } from "../../../store/guilds/channels.ts";
import { memberOf } from "../../../store/guilds/guilds.ts";
import { requestChanges } from "../../../store/community/joinRequests.ts";
import { remembered } from "../../../store/shell/kept.ts";
import { myId } from "../../../store/users/session.ts";
import { loaded } from "../../../ui/loaded.ts";
import { navigate } from "../../../ui/router.ts";
import { dialog, openDialog } from "../../shell/dialogs.ts";
import { Banner } from "./Banner.tsx";

const text = newcomers.notice;
const EVERY_MS = 5000;

/** The parts that opened by themselves on this device, each with its community and the time of joining. */
const [offered, setOffered] = remembered<string[]>("welcomed", []);

export default function Notices(props: { guild: Guild }): JSX.Element {
  const guildId = props.guild.id;
  const me = () => memberOf(guildId, myId());
  const [now, setNow] = createSignal(serverNow());
  const timer = setInterval(() => props.guild.incidents_data && !document.hidden && setNow(serverNow()), EVERY_MS);
  onCleanup(() => clearInterval(timer));

  createEffect(() => {
    const member = me();
    if (!member || dialog()) return;
    const key = (step: string) => `${guildId} ${member.joined_at} ${step}`;
    const step = stepsFor(props.guild, member, serverNow()).find((one) => !offered().includes(key(one)));
    if (!step) return;
    openDialog({ kind: "welcome", guildId, step, first: true });
    setOffered([...offered().slice(-50), key(step)]);
  });

  const decides = () => mayIn(guildId, "KICK_MEMBERS");
  const manages = () => decides() || mayIn(guildId, "MANAGE_GUILD");
  const incidents = () => props.guild.incidents_data;
  // Large communities send no event for each newcomer, so the number is asked for.
  const [protection] = createBackgroundResource(() => manages() && incidents()?.raid_detected_at && `${now()} ${incidents()?.invites_disabled_until}`, () => getProtection(guildId));
  const raid = () => {
    const state = manages() && incidents()?.raid_detected_at ? loaded(protection) : undefined;
    return state?.active_until || state?.waiting ? state : undefined;
  };
  const asks = () => decides() && props.guild.features?.includes(Feature.APPROVAL);
  const [requests] = createBackgroundResource(() => asks() && requestChanges() + 1, () => listRequests(guildId, "SUBMITTED", 1));
  const paused = (until?: string | null) => manages() && until && Date.parse(until) > now() && stampWithin(Date.parse(until), now());
  const open = (tab: string) => () => navigate(`/settings/guild/${guildId}/${tab}`);
  return (
    <>
      <Show when={(me()?.holds ?? 0) & Hold.RULES}>
        <Banner kind="restriction" icon="rules" text={text.rules} action={text.read} onClick={() => openDialog({ kind: "welcome", guildId, step: "rules" })} />
      </Show>
      <Show when={(me()?.holds ?? 0) & Hold.QUEUE}>
        <Banner kind="restriction" icon="clock" text={text.queue} />
      </Show>
      <Show when={raid()}>
        {(state) => <Banner kind="alarm" icon="warning" text={state().waiting ? text.raid({ count: state().waiting }) : text.alarm} action={text.review} onClick={open("raids")} />}
      </Show>
      <Show when={!incidents()?.raid_detected_at && paused(incidents()?.invites_disabled_until)}>
        {(time) => <Banner kind="warning" icon="pause" text={text.invites({ time: time() })} action={text.change} onClick={open("raids")} />}
      </Show>
      <Show when={paused(incidents()?.dms_disabled_until)}>{(time) => <Banner kind="warning" icon="pause" text={text.dms({ time: time() })} action={text.change} onClick={open("raids")} />}</Show>
      <Show when={asks() && loaded(requests)?.total}>{(count) => <Banner kind="task" icon="userCheck" text={text.requests({ count: count() })} action={text.review} onClick={open("requests")} />}</Show>
    </>
  );
}
