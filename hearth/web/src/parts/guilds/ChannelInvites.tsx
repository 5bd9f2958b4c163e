// A channel's invites, for its managers, who may lack access to the community's list.
import { createSignal, type JSX, Suspense } from "solid-js";
import { ownAuthority } from "../../actions/console/setup.ts";
import { listChannelInvites } from "../../actions/guilds/guilds.ts";
import type { Id } from "../../core/api/types.ts";
import { inviteLink } from "../../core/console/setup.ts";
import { invites as text } from "../../i18n/invites.ts";
import { createResource } from "../../ui/loading/resource.ts";
import { Rows } from "../../ui/Rows.tsx";
import { publicOrigin } from "../../store/shell/origins.ts";
import styles from "../community/welcome/Welcome.module.css";
import { InviteRow } from "./InviteRow.tsx";

export function ChannelInvites(props: { channelId: Id; exceptCode?: string }): JSX.Element {
  const [open, setOpen] = createSignal(false);
  const [list, { refetch }] = createResource(
    () => open() && { code: props.exceptCode },
    async ({ code }) => {
      const [all, authority] = await Promise.all([listChannelInvites(props.channelId), ownAuthority()]);
      return all
        .filter((invite) => invite.code !== code)
        .map((invite) => ({ invite, link: inviteLink(invite.code, publicOrigin(), authority) }));
    },
  );
  return (
    <details class={styles.more} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{text.active}</summary>
      <Suspense>
        <Rows found={list} nothing={text.none}>
          {(row) => <InviteRow {...row} onRevoked={() => void refetch()} />}
        </Rows>
      </Suspense>
    </details>
  );
}
