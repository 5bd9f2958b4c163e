// Notices under the header: moderators' actions, outcomes of own reports and appeals, a blocked name, and the moderators' queues.
import { type JSX, Show } from "solid-js";
import { listQueue, PAGE, type Queues } from "../../../actions/moderation/cases.ts";
import { isNews } from "../../../core/moderation/cases.ts";
import type { Permission } from "../../../core/guilds/permissions.ts";
import type { Id } from "../../../core/api/types.ts";
import { caseNotices as text } from "../../../i18n/caseNotices.ts";
import { versionOf } from "../../../store/moderation/cases.ts";
import { mayIn } from "../../../store/guilds/channels.ts";
import { guilds, memberOf } from "../../../store/guilds/guilds.ts";
import { remembered } from "../../../store/shell/kept.ts";
import { place } from "../../../store/shell/place.ts";
import { myId } from "../../../store/users/session.ts";
import { calm } from "../../../ui/loaded.ts";
import { navigate } from "../../../ui/router.ts";
import { openDialog } from "../../shell/dialogs.ts";
import { ContactNotice } from "../contact/ContactNotice.tsx";
import { NoticeBanner } from "../notices/NoticeBanner.tsx";
import { Notice } from "./Notice.tsx";
import { CALM_MS, watched, watchMyCases } from "./watched.ts";

/** The member flag of a name that automod blocks. */
const QUARANTINED = 1 << 7;

/** The newest case of each queue at the time when its notice was hidden. */
const [hidden, setHidden] = remembered<Record<string, Id>>("hiddenQueues", {});

/** Return the open requests for old messages, the newest first. Their time serves as the ID. */
async function claimRequests(guildId: Id): Promise<{ id: Id }[]> {
  const { listAuthors } = await import("../../../actions/imports/claims.ts");
  const { requests } = await listAuthors(guildId, { query: "", limit: 1 });
  return requests.map((one) => ({ id: String(Date.parse(one.created_at)) })).reverse();
}

function Waiting(props: { guildId: Id; kind: keyof Queues | "imported"; needs: Permission }): JSX.Element {
  const { guildId, kind } = props;
  const version = calm(() => (mayIn(guildId, props.needs) ? versionOf(kind, guildId) : ""), CALM_MS);
  const open = watched<{ id: Id }[]>(kind + guildId, version, () => (kind === "imported" ? claimRequests(guildId) : listQueue(guildId, kind)));
  const count = () => open()?.length ?? 0;
  return (
    <Show when={BigInt(open()?.[0]?.id ?? 0) > BigInt(hidden()[kind + guildId] ?? 0)}>
      <Notice
        text={count() < PAGE ? text[kind]({ count: count() }) : text.many[kind]}
        action={text.review}
        onClick={() => navigate(`/settings/guild/${guildId}/${kind}`)}
        onHide={() => setHidden({ ...hidden(), [kind + guildId]: open()?.[0]?.id as Id })}
      />
    </Show>
  );
}

export function CaseNotices(): JSX.Element {
  const mine = watchMyCases();
  const news = () => (mine()?.bans.some((one) => isNews(one.appeal)) ? text.appealDecided : mine()?.reports.some(isNews) && text.reportDecided);
  const rename = (guildId: Id) => (mayIn(guildId, "CHANGE_NICKNAME") ? openDialog({ kind: "moderate", guildId, userId: myId(), what: "rename" }) : navigate("/settings/profile"));
  return (
    <>
      <NoticeBanner cases={mine()} />
      <Show when={news()}>{(said) => <Notice text={said()} action={text.read} onClick={() => navigate("/settings/cases")} />}</Show>
      <ContactNotice />
      <Show when={guilds[place().guild ?? ""]?.id} keyed>
        {(guildId) => (
          <>
            <Show when={(memberOf(guildId, myId())?.flags ?? 0) & QUARANTINED}>
              <Notice kind="restriction" text={text.blockedName} action={text.rename} onClick={() => rename(guildId)} />
            </Show>
            <Waiting guildId={guildId} kind="reports" needs="MODERATE_MEMBERS" />
            <Waiting guildId={guildId} kind="appeals" needs="BAN_MEMBERS" />
            <Show when={guilds[guildId]?.features?.includes("IMPORTED")}>
              <Waiting guildId={guildId} kind="imported" needs="ADMINISTRATOR" />
            </Show>
          </>
        )}
      </Show>
    </>
  );
}
