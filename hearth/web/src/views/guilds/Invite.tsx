// An invite link, opened by somebody who is logged in: which community it leads to. Only "Join" joins it.
import { type Accessor, createEffect, createSignal, type JSX, Show } from "solid-js";
import { acceptInvite, lookUpInvite } from "../../actions/guilds/guilds.ts";
import { iconUrl } from "../../core/api/cdn.ts";
import { Refusal, reasonOf } from "../../core/api/refusal.ts";
import { type Invite as InviteObject, isGuestLink } from "../../core/api/types.ts";
import { entry } from "../../i18n/entry.ts";
import { enter } from "../../parts/guilds/joined.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { movingBy, setMoving } from "../../store/imports/moving.ts";
import { keep, read } from "../../store/shell/kept.ts";
import { session } from "../../store/users/session.ts";
import { userName } from "../../store/users/users.ts";
import { Avatar } from "../../ui/Avatar.tsx";
import { Button } from "../../ui/Button.tsx";
import { navigate, path } from "../../ui/router.ts";
import { say } from "../../ui/toast.tsx";
import { createResource } from "../../ui/loading/resource.ts";
import styles from "../users/auth/Entry.module.css";
import { LegalLinks } from "../../parts/shell/LegalLinks.tsx";
import { Brand } from "../users/auth/Brand.tsx";
import { serverName } from "../../store/shell/identity.ts";
import { Invited } from "../../parts/community/events/Invited.tsx";
import { channels } from "../../store/guilds/channels.ts";

const text = entry.invite;

/** Stores the last invite's channel, which the server forgets when a new account takes the last use. */
const INVITED_TO = "invitedTo";

interface LookedUp {
  found: InviteObject | null;
  /** Why there is no invite. */
  title: string;
  reason: string;
}

/** Those who can see the call's channel go there. All others knock, on a page that leaves their own session alone. */
function openGuestLink({ code, guild, channel }: InviteObject): void {
  if (channel && channels[channel.id]) navigate(`/channels/${guild.id}/${channel.id}`, { replace: true });
  else location.replace(`/guest/${code}`);
}

/** Look up an invite. The accessor gives undefined until the server answers. */
export function lookUp(code: Accessor<string | null>): Accessor<LookedUp | undefined> {
  const [invite, setInvite] = createSignal<LookedUp>();
  createResource(() => code() || null, async (of) => {
    await lookUpInvite(of, { guild_scheduled_event_id: /[?&]event=(\d{1,19})\b/.exec(location.search)?.[1], with_accepted: true }).then(
      (found) => {
        if (isGuestLink(found)) return openGuestLink(found);
        if (found.channel) keep(INVITED_TO, { [found.guild.id]: found.channel });
        setInvite({ found, title: "", reason: "" });
      },
      (failure) => {
        const gone = failure instanceof Refusal && failure.status === 404;
        const advice = session.phase === "out" ? text.expiredLogIn : text.expiredIntro;
        setInvite({ found: null, title: gone ? text.expired : text.unknown, reason: gone ? advice : (failure as Error).message });
        throw failure;
      },
    );
  });
  return invite;
}

/** Return the path of the post that an invite link from the public archive names. */
function linkedPost(invite: InviteObject, link = location.search): string | undefined {
  const [channel, message] = [/[?&]channel=(\d{1,19})\b/.exec(link)?.[1], /[?&]message=(\d{1,19})\b/.exec(link)?.[1]];
  return channel && `/channels/${invite.guild.id}/${channel}${message ? `/${message}` : ""}`;
}

function enterByLink(joined: InviteObject, link?: string): void {
  const post = linkedPost(joined, link);
  if (post && !joined.applying) navigate(post, { replace: true });
  else enter(joined, { replace: true });
}

/** Open the client after a log-in: in the community of an invite, if there is one. `link` is where the log-in began. */
export async function arrive(invite?: string, link = location.search): Promise<void> {
  if (invite) {
    try {
      const joined = await acceptInvite(invite);
      joined.channel ??= read<Record<string, InviteObject["channel"]>>(INVITED_TO, {})[joined.guild.id] ?? null;
      const moving = movingBy(invite);
      if (!moving || joined.applying) return enterByLink(joined, link);
      // People from an imported community go on to claim their messages.
      setMoving(null);
      return navigate(`/move/${invite}${moving.link && `#as=${moving.link}`}`, { replace: true });
    } catch (failure) {
      say(reasonOf(failure), true);
    }
  }
  // The setup of a new server continues after its first account. An invited operator lands in the console.
  navigate(["/welcome", "/console"].includes(path()) ? path() : "/", { replace: true });
}

/** The community's picture and description, who sent the invite, and the number of members. */
export function InvitedTo(props: { invite: InviteObject }): JSX.Element {
  return (
    <>
      <div class={styles.guild}>
        <Avatar id={props.invite.guild.id} name={props.invite.guild.name} src={iconUrl(props.invite.guild)} size={64} square />
        <div>
          <Show when={props.invite.inviter}>{(user) => <p>{text.from({ name: userName(user()) })}</p>}</Show>
          <Show when={props.invite.approximate_member_count}>{(count) => <p class="soft">{text.members({ count: count() })}</p>}</Show>
          <Show when={props.invite.guild.description}>{(about) => <p class="soft small">{about()}</p>}</Show>
        </div>
      </div>
      <Show when={props.invite.guild_scheduled_event}>{(event) => <Invited event={event()} />}</Show>
    </>
  );
}

export default function Invite(props: { code: string }): JSX.Element {
  const invite = lookUp(() => props.code);
  const [busy, setBusy] = createSignal(false);
  const [error, setError] = createSignal("");
  const [banned, setBanned] = createSignal(false);
  const found = () => invite()?.found;
  const member = () => guilds[found()?.guild.id ?? ""] !== undefined;
  const title = () => {
    const one = found();
    if (!one) return invite()?.title ?? text.unknown;
    return member() ? text.already({ community: one.guild.name }) : text.title({ community: one.guild.name });
  };
  createEffect(() => {
    document.title = `${title()} · ${serverName()}`;
  });
  const join = async () => {
    setBusy(true);
    setError("");
    try {
      const joined = await acceptInvite(props.code);
      enterByLink(joined);
    } catch (failure) {
      setError(reasonOf(failure));
      setBanned(failure instanceof Refusal && failure.code === 40007);
      setBusy(false);
    }
  };
  const leave = () => navigate("/", { replace: true });
  return (
    <main class={styles.page}>
      <section class={styles.card} aria-busy={!invite()}>
        <Brand />
        <Show when={found()}>{(one) => <InvitedTo invite={one()} />}</Show>
        <div>
          <h1>{title()}</h1>
          <Show when={invite() && !member()}>
            <p class="soft">{found() ? text.question : invite()?.reason}</p>
          </Show>
        </div>
        <Show when={error()}>
          <p class="bad" role="alert">
            {error()}
          </p>
        </Show>
        <Show when={banned()}>
          <Button wide onClick={() => navigate("/settings/cases")}>
            {text.appeal}
          </Button>
        </Show>
        <Show
          when={found()}
          fallback={
            <Show when={invite()}>
              <Button kind="primary" wide onClick={leave}>
                {text.leave}
              </Button>
            </Show>
          }
        >
          {(one) => (
            <div class={styles.choice}>
              <Button onClick={leave}>{text.cancel}</Button>
              <Show
                when={member()}
                fallback={
                  <Button kind="primary" busy={busy()} onClick={() => void join()}>
                    {text.join}
                  </Button>
                }
              >
                <Button kind="primary" onClick={() => navigate(linkedPost(one()) ?? `/channels/${one().guild.id}`, { replace: true })}>
                  {text.open}
                </Button>
              </Show>
            </div>
          )}
        </Show>
      </section>
      <LegalLinks />
    </main>
  );
}
