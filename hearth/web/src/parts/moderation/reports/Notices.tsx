// Notices under the header: outcomes of own reports and appeals, a blocked name, and the moderators' queues.
import { createMemo, createSignal, type JSX, Show } from "solid-js";
import { createBackgroundResource } from "../../../ui/loading/resource.ts";
import { listQueue, myCases, PAGE, type Queues } from "../../../actions/moderation/cases.ts";
import { afterCrowd } from "../../../actions/users/session.ts";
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
import { Button, IconButton } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { calm } from "../../../ui/loaded.ts";
import { navigate } from "../../../ui/router.ts";
import { openDialog } from "../../shell/dialogs.ts";
import { isTransient } from "../../../ui/loading/failures.ts";
import styles from "./cases.module.css";
import { type BannerKind, BannerSlot } from "../../shell/Banners.tsx";

/** The member flag of a name that automod blocks. */
const QUARANTINED = 1 << 7;
/** Time between two loads of a queue while many people report. */
const CALM_MS = 500;

/** The newest case of each queue at the time when its notice was hidden. */
const [hidden, setHidden] = remembered<Record<string, Id>>("hiddenQueues", {});

/** The last reply for each list, so that a change of the channel asks for nothing. */
const [known, setKnown] = createSignal<Record<string, { version: string; value: unknown }>>({});

/** Return a list of this person, loaded again when its version changes. `version` is empty if there is none. */
function watched<T>(name: string, version: () => string, load: () => Promise<T>): () => T | undefined {
  const key = () => `${myId()} ${name}`;
  const due = createMemo(() => (version() !== known()[key()]?.version && version()) || false);
  createBackgroundResource(due, async (now) => {
    const at = key();
    // A notice is not worth an error.
    const value = await afterCrowd(load).catch((error) => (isTransient(error) ? Promise.reject(error) : undefined));
    if (now === version()) setKnown({ ...known(), [at]: { version: now, value } });
  });
  return () => (version() ? (known()[key()]?.value as T | undefined) : undefined);
}

function Notice(props: { kind?: BannerKind; text: string; action: string; onClick: () => void; onHide?: () => void }): JSX.Element {
  return (
    <BannerSlot kind={props.kind ?? "task"}>
      <div class={styles.notice}>
        <Icon name="shield" size={18} />
        <p role="status">{props.text}</p>
        <Button onClick={() => props.onClick()}>{props.action}</Button>
        <Show when={props.onHide}>
          <IconButton icon="close" size={18} label={text.hide} onClick={() => props.onHide?.()} />
        </Show>
      </div>
    </BannerSlot>
  );
}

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
  const mine = watched("mine", () => versionOf("mine"), myCases);
  const news = () => (mine()?.bans.some((one) => isNews(one.appeal)) ? text.appealDecided : mine()?.reports.some(isNews) && text.reportDecided);
  const rename = (guildId: Id) => (mayIn(guildId, "CHANGE_NICKNAME") ? openDialog({ kind: "moderate", guildId, userId: myId(), what: "rename" }) : navigate("/settings/profile"));
  return (
    <>
      <Show when={news()}>{(said) => <Notice text={said()} action={text.read} onClick={() => navigate("/settings/cases")} />}</Show>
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
