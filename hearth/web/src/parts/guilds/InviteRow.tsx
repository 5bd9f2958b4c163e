// An invite in a list, to copy or revoke.
import type { JSX } from "solid-js";
import { revokeInvite } from "../../actions/guilds/guilds.ts";
import { type Invite, isGuestLink } from "../../core/api/types.ts";
import { community as text } from "../../i18n/community.ts";
import { formatter } from "../../core/time/time.ts";
import { userName } from "../../store/users/users.ts";
import { Button } from "../../ui/Button.tsx";
import { copy } from "../../ui/clipboard.ts";
import { attempt } from "../../ui/toast.tsx";
import styles from "./InviteRow.module.css";

/** The flag of an invite that only certain people can accept. */
const TARGETED = 16;

/** Return where an invite leads, who created it, how often it was used and when it expires. */
function describe(invite: Invite): string {
  const words = text.invites;
  const uses = invite.uses ?? 0;
  const used = invite.max_uses
    ? words.usedOf({ used: uses, count: invite.max_uses })
    : uses
      ? words.used({ count: uses })
      : words.unused;
  const date = invite.expires_at && formatter({ dateStyle: "medium", timeStyle: "short" }).format(new Date(invite.expires_at));
  const special = [
    ...(invite.roles ?? []).map(({ name }) => words.gives({ name })),
    ...((invite.flags ?? 0) & TARGETED ? [words.targeted] : []),
  ];
  if (isGuestLink(invite)) special.push(words.forGuests);
  if (invite.temporary) special.push(words.temporary);
  return [
    words.to({ channel: invite.channel?.name ?? "" }),
    words.by({ name: userName(invite.inviter) }),
    used,
    ...(date ? [words.until({ date })] : []),
    ...special,
    ...(invite.paused ? [words.paused] : []),
  ].join(" · ");
}

export function InviteRow(props: { invite: Invite; link: string; onRevoked: () => void }): JSX.Element {
  return (
    <div class={styles.row}>
      <span class={styles.details}>
        <b>{props.invite.code}</b>
        <span class="soft small">{describe(props.invite)}</span>
      </span>
      <Button kind="quiet" icon="copy" onClick={() => void copy(props.link)}>
        {text.invites.copy}
      </Button>
      <Button kind="quiet" onClick={() => void attempt(() => revokeInvite(props.invite.code)).then(props.onRevoked)}>
        {text.invites.revoke}
      </Button>
    </div>
  );
}
