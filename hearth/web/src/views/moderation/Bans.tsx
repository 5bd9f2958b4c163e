// The people who are banned from a community, with the reasons.
import { createEffect, type JSX, on, Show } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { listBans, unban } from "../../actions/guilds/guilds.ts";
import type { Id } from "../../core/api/types.ts";
import { fold } from "../../core/text/words.ts";
import { normalUsername } from "../../core/users/account.ts";
import { community as text } from "../../i18n/community.ts";
import { withNames } from "../../parts/moderation/reports/quoted.ts";
import { PersonName } from "../../parts/moderation/members/PersonName.tsx";
import { dialog } from "../../parts/shell/dialogs.ts";
import { Face } from "../../parts/users/Face.tsx";
import { Button } from "../../ui/Button.tsx";
import { TextField } from "../../ui/Field.tsx";
import { Rows } from "../../ui/Rows.tsx";
import { attempt } from "../../ui/toast.tsx";
import styles from "../settings/Settings.module.css";
import { createEntrySignal } from "../../ui/history/entries.ts";

export default function Bans(props: { guildId: Id }): JSX.Element {
  const [list, { refetch }] = createResource(() => props.guildId, listBans);
  // The panel for a person can unban them.
  createEffect(on(dialog, (open) => open || void refetch(), { defer: true }));
  const [query, setQuery] = createEntrySignal("bans.query", "");
  const found = () => {
    const wanted = fold(normalUsername(query()));
    return (list.latest ?? []).filter((one) =>
      [one.user.username, one.user.global_name ?? "", one.user.id, one.reason ?? ""].some((text) => fold(text).includes(wanted)),
    );
  };
  return (
    <div class={styles.section}>
      <h1>{text.bans.title}</h1>
      <Show when={list.latest?.length}>
        <TextField label={text.bans.find} type="search" value={query()} onInput={(event) => setQuery(event.currentTarget.value)} />
      </Show>
      <Rows found={list} list={found()} nothing={query() ? text.bans.notFound : text.bans.none}>
        {(one) => (
          <>
            <Face id={one.user.id} size={32} />
            <span class="grow">
              <PersonName guildId={props.guildId} id={one.user.id} />
              <span class="soft small">{withNames(one.reason ?? "", props.guildId) || text.bans.noReason}</span>
            </span>
            <Button kind="quiet" onClick={() => void attempt(() => unban(props.guildId, one.user.id)).then(() => refetch())}>
              {text.bans.unban}
            </Button>
          </>
        )}
      </Rows>
    </div>
  );
}
