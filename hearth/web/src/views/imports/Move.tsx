// The page that greets people from an imported community, and leads them through account, joining and claim.
import { createEffect, createSignal, type JSX, Match, Show, Switch } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { claim, greet, type Greeting, myClaims, type Outcome } from "../../actions/imports/claims.ts";
import { acceptInvite } from "../../actions/guilds/guilds.ts";
import { Refusal, reasonOf } from "../../core/api/refusal.ts";
import type { Id, Invite } from "../../core/api/types.ts";
import { claims } from "../../i18n/claims.ts";
import { common } from "../../i18n/common.ts";
import { entry } from "../../i18n/entry.ts";
import { awaitAnswer } from "../../parts/imports/awaitAnswer.ts";
import parts from "../../parts/imports/claims.module.css";
import { OldSelf } from "../../parts/imports/OldSelf.tsx";
import { Proofs } from "../../parts/imports/Proofs.tsx";
import { enter } from "../../parts/guilds/joined.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { setMoving } from "../../store/imports/moving.ts";
import { myId, session } from "../../store/users/session.ts";
import { userName, users } from "../../store/users/users.ts";
import { Button } from "../../ui/Button.tsx";
import { TextField } from "../../ui/Field.tsx";
import { hash, navigate, path } from "../../ui/router.ts";
import { sending } from "../../ui/sending.ts";
import { Brand } from "../users/auth/Brand.tsx";
import styles from "../users/auth/Entry.module.css";
import { InvitedTo, lookUp } from "../guilds/Invite.tsx";
import { LegalLinks } from "../../parts/shell/LegalLinks.tsx";
import { serverName } from "../../store/shell/identity.ts";

const text = claims.move;

export default function Move(): JSX.Element {
  const code = () => path().split("/")[2] ?? "";
  return (
    <main class={styles.page}>
      <section class={styles.card}>
        <Brand />
        <Show when={code() !== "back"} fallback={<Back />}>
          <Arriving code={code()} link={/^as=([\w-]+)$/.exec(hash())?.[1] ?? ""} />
        </Show>
      </section>
      <LegalLinks />
    </main>
  );
}

function Head(props: { title: string; intro?: string }): JSX.Element {
  createEffect(() => {
    document.title = `${props.title} · ${serverName()}`;
  });
  // Each step replaces the button that had the focus.
  return (
    <div>
      <h1 tabindex="-1" class={parts.title} ref={(head) => queueMicrotask(() => head.focus())}>
        {props.title}
      </h1>
      <p class="soft">{props.intro}</p>
    </div>
  );
}

function Problem(props: { text: string }): JSX.Element {
  return (
    <Show when={props.text}>
      <p class="bad" role="alert">
        {props.text}
      </p>
    </Show>
  );
}

function Leave(props: { guildId?: Id; kind?: "primary" | "quiet"; children: string }): JSX.Element {
  return (
    <Button kind={props.kind ?? "primary"} wide onClick={() => navigate(props.guildId ? `/channels/${props.guildId}` : "/", { replace: true })}>
      {props.children}
    </Button>
  );
}

function Arriving(props: { code: string; link: string }): JSX.Element {
  const [tries, setTries] = createSignal(0);
  const invite = lookUp(() => (tries(), props.code));
  const [trouble, setTrouble] = createSignal("");
  const [greeting, setGreeting] = createSignal<Greeting>();
  createEffect(() => {
    tries();
    setGreeting();
    setTrouble("");
    const { link } = props;
    greet(props.code, { link }).then(setGreeting, (failure) => {
      // Only the server's answer tells that a personal link has expired. Without a greeting, the page is an ordinary invite.
      const answered = failure instanceof Refusal && !failure.passing && failure.status !== 429;
      if (link && !answered) setTrouble(reasonOf(failure));
      else setGreeting({ service: "", bot: false, author: null });
    });
  });
  const ready = () => (greeting() && (session.phase === "in" || session.phase === "out") ? invite() : undefined);
  return (
    <Switch fallback={<p role="status">{common.loading}</p>}>
      <Match when={trouble() || (ready()?.title === entry.invite.unknown && ready()?.reason)}>
        {(reason) => (
          <>
            <Head title={text.unchecked} intro={reason()} />
            <Button kind="primary" wide onClick={() => setTries(tries() + 1)}>
              {common.tryAgain}
            </Button>
          </>
        )}
      </Match>
      <Match when={ready()?.found}>
        {(found) => (
          <Show when={session.phase === "in" && guilds[found().guild.id]} fallback={<Greeted {...props} invite={found()} greeting={greeting() as Greeting} />}>
            <Claiming guildId={found().guild.id} link={props.link} greeting={greeting() as Greeting} />
          </Show>
        )}
      </Match>
      <Match when={ready()}>
        {(lost) => (
          <>
            <Head title={lost().title} intro={lost().reason} />
            <Leave>{text.leave}</Leave>
          </>
        )}
      </Match>
    </Switch>
  );
}

/** The first step, for people who are not members yet. */
function Greeted(props: { code: string; link: string; invite: Invite; greeting: Greeting }): JSX.Element {
  const [username, setUsername] = createSignal("");
  const [sent, setSent] = createSignal(false);
  const author = () => props.greeting.author;
  const community = () => props.invite.guild.name;
  const offersLink = () => props.greeting.bot && !author() && session.phase === "out";
  const asking = sending(async () => {
    if (!username().trim()) throw new Error(claims.proofs.nameFirst);
    await greet(props.code, { username: username().trim() });
    setSent(true);
  });
  const joining = sending(async () => {
    if (session.phase === "out") {
      setMoving({ code: props.code, link: props.link, username: author()?.username ?? username().trim() });
      return navigate(`/invite/${props.code}`);
    }
    const joined = await acceptInvite(props.code);
    if (joined.applying) enter(joined, { replace: true });
  });
  return (
    <>
      <InvitedTo invite={props.invite} />
      <Show when={author()} fallback={<Head title={text.moved({ community: community() })} intro={text.intro} />}>
        {(one) => (
          <>
            <Head title={text.welcome({ name: userName(one()) })} intro={text.personal({ community: community() })} />
            <OldSelf user={one()}>{text.waiting}</OldSelf>
          </>
        )}
      </Show>
      <Problem text={props.link && !author() ? claims.refusals.LINK_EXPIRED : ""} />
      <Show when={offersLink()}>
        <form
          class={styles.form}
          novalidate
          onSubmit={(event) => {
            event.preventDefault();
            void asking.send();
          }}
        >
          <TextField label={claims.proofs.username} hint={text.linkHint} error={asking.error()} autocomplete="off" autocapitalize="none" spellcheck={false} maxLength={100} value={username()} onInput={(event) => setUsername(event.currentTarget.value)} />
          <Button type="submit" kind="primary" wide busy={asking.busy()}>
            {text.sendLink}
          </Button>
          <Show when={sent()}>
            <p role="status">{text.linkSent}</p>
          </Show>
        </form>
      </Show>
      <Problem text={joining.error()} />
      <Button kind={offersLink() ? "plain" : "primary"} wide busy={joining.busy()} onClick={() => void joining.send()}>
        {session.phase !== "out" ? text.join : offersLink() ? text.without : text.go}
      </Button>
    </>
  );
}

/** The last step, for members. A personal link claims nothing without a click. */
function Claiming(props: { guildId: Id; link: string; greeting: Greeting }): JSX.Element {
  const [outcome, setOutcome] = createSignal<Outcome>();
  const [mine] = createResource(() => myClaims(props.guildId));
  const byLink = sending(async () => setOutcome(await claim(props.guildId, { step: "link", secret: props.link })));
  const earlier = (): Outcome | undefined => {
    const one = props.greeting.author ? undefined : mine()?.authors.find((each) => each.claimed);
    return one && { result: "claimed", author: one.author, url: null };
  };
  const later = () => (
    <Leave guildId={props.guildId} kind="quiet">
      {text.later}
    </Leave>
  );
  return (
    <Switch>
      <Match when={outcome() ?? earlier()}>{(done) => <Done guildId={props.guildId} outcome={done()} />}</Match>
      <Match when={props.greeting.author}>
        {(author) => (
          <>
            <Head title={text.isYou} intro={text.isYouIntro({ account: users[myId()]?.username ?? "" })} />
            <OldSelf user={author()}>{text.waiting}</OldSelf>
            <Problem text={byLink.error()} />
            <div class={parts.ways}>
              <Button kind="primary" busy={byLink.busy()} onClick={() => void byLink.send()}>
                {claims.proofs.claim}
              </Button>
              {later()}
            </div>
          </>
        )}
      </Match>
      <Match when={true}>
        <Head title={text.claimTitle} intro={claims.mine.intro} />
        <Problem text={props.link ? claims.refusals.LINK_EXPIRED : ""} />
        <div class={parts.ways}>
          <Show when={mine()}>{(offered) => <Proofs guildId={props.guildId} offered={offered()} onDone={setOutcome} />}</Show>
          {later()}
        </div>
      </Match>
    </Switch>
  );
}

function Done(props: { guildId: Id; outcome: Outcome }): JSX.Element {
  const [result, setResult] = createSignal<Outcome["result"] | "declined">(props.outcome.result);
  const claimed = () => result() === "claimed";
  awaitAnswer(props.guildId, () => result() === "requested" && props.outcome.author !== null, (mine) => {
    const one = mine.authors.find((each) => each.author.id === props.outcome.author?.id);
    setResult(!one ? "declined" : one.claimed ? "claimed" : "requested");
  });
  return (
    <>
      <Show when={result() !== "declined"} fallback={<Head title={text.declined} intro={text.failedIntro} />}>
        <Head title={claimed() ? text.welcome({ name: userName(props.outcome.author ?? undefined) }) : text.asked} intro={claimed() ? text.done : text.askedIntro} />
        <Show when={props.outcome.author}>{(author) => <OldSelf user={author()}>{claimed() ? claims.mine.claimed : claims.mine.requested}</OldSelf>}</Show>
      </Show>
      <Leave guildId={props.guildId}>{text.open}</Leave>
    </>
  );
}

/** The way back from a log-in with Discord. Its state begins with the ID of the community. */
function Back(): JSX.Element {
  const answer = new URLSearchParams(location.search);
  const [secret, state] = [answer.get("code"), answer.get("state") ?? ""];
  const guildId = /^(\d{1,19})\./.exec(state)?.[1];
  const [outcome, setOutcome] = createSignal<Outcome>();
  const [error, setError] = createSignal(secret && guildId && session.phase !== "out" ? "" : claims.refusals.LOGIN_FAILED);
  history.replaceState(history.state, "", path());
  if (secret && guildId && !error()) claim(guildId, { step: "login", secret, state }).then(setOutcome, (failure) => setError(reasonOf(failure)));
  return (
    <Switch fallback={<p role="status">{common.loading}</p>}>
      <Match when={outcome()}>{(done) => <Done guildId={guildId as Id} outcome={done()} />}</Match>
      <Match when={error()}>
        <Head title={text.failed} intro={text.failedIntro} />
        <Problem text={error()} />
        <Leave guildId={guildId}>{guildId ? text.open : text.leave}</Leave>
      </Match>
    </Switch>
  );
}
