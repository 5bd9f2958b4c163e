// The page where a person authorizes an application, or adds its bot to a community.
import { createEffect, createSignal, For, type JSX, Show } from "solid-js";
import { answerRequest, lookUpRequest } from "../../actions/oauth/oauth.ts";
import { askToLogOut } from "../../parts/users/askToLogOut.ts";
import { type Answer, type Asked, destinationOf, isSafeToOpen } from "../../core/oauth/oauth.ts";
import { names, P, type Permission } from "../../core/guilds/permissions.ts";
import { Refusal, reasonOf } from "../../core/api/refusal.ts";
import { addFieldWords } from "../../core/api/refusals.ts";
import { common } from "../../i18n/common.ts";
import { oauth } from "../../i18n/oauth.ts";
import { ApplicationIcon, Scopes } from "../../parts/bots/Application.tsx";
import own from "../../parts/bots/Bots.module.css";
import { Markdown } from "../../parts/messages/markup/Markdown.tsx";
import { GROUPS, hintOf, wordsOf } from "../../parts/guilds/roles/permissionWords.ts";
import { Button } from "../../ui/Button.tsx";
import { SelectField, Switch } from "../../ui/Field.tsx";
import { navigate } from "../../ui/router.ts";
import { say } from "../../ui/toast.tsx";
import { Brand } from "../users/auth/Brand.tsx";
import styles from "../users/auth/Entry.module.css";
import { DialogHost } from "../../parts/shell/DialogHost.tsx";
import { LegalLinks } from "../../parts/shell/LegalLinks.tsx";
import { serverName } from "../../store/shell/identity.ts";

const text = oauth.request;
addFieldWords({ APPLICATION_PRIVATE: text.private, INVALID_REDIRECT_URI: text.wrongRedirect });

/** A redirect to a native app leaves this page open. */
const REDIRECT_TIMEOUT_MS = 10_000;

const ORDER: Permission[] = ["ADMINISTRATOR", ...GROUPS.flatMap(([, some]) => some)];

/** Return permissions in the order of the editors, but Administrator first. Those without an effect come last. */
const inOrder = (bits: bigint) => [...new Set([...ORDER.filter((one) => bits & P[one]), ...names(bits)])];

const needsGuild = ({ scopes }: Asked) => ["bot", "applications.commands", "webhook.incoming"].some((one) => scopes.includes(one));

/** Return why a link does not work. The author of the link needs the name of the wrong parameter. */
function faultOf(failure: unknown): string {
  if (!(failure instanceof Refusal)) return reasonOf(failure);
  if (failure.code === 10002) return text.unknown;
  const [field] = Object.keys(failure.fields);
  return !field || failure.message === text.private ? failure.message : text.faulty({ field, reason: failure.message });
}

export default function Authorize(): JSX.Element {
  const search = location.search;
  const link = new URLSearchParams(search);
  const [asked, setAsked] = createSignal<Asked>();
  const [fault, setFault] = createSignal("");

  const answer = async (to: Asked, body: Answer) => {
    const next = await answerRequest(search, body);
    if (to.redirect_uri) {
      if (!isSafeToOpen(next)) return void setFault(text.wrongRedirect);
      location.replace(next);
      // The buttons stay busy. A second click would cancel the navigation after the application has used its state.
      return new Promise<void>((done) => setTimeout(done, REDIRECT_TIMEOUT_MS));
    }
    if (body.authorize) say(text.added({ name: to.application.name }));
    navigate(new URL(next).pathname, { replace: true });
  };
  lookUpRequest(search)
    .then(async (found) => {
      const silent = link.get("prompt") === "none" && found.authorized && !needsGuild(found);
      if (silent) await answer(found, { authorize: true });
      else setAsked(found);
    })
    .catch((failure) => setFault(faultOf(failure)));
  createEffect(() => {
    document.title = `${fault() ? text.broken : (asked()?.application.name ?? text.loading)} · ${serverName()}`;
  });

  return (
    <main class={styles.page}>
      <section class={`${styles.card} ${own.request}`} aria-busy={!asked() && !fault()}>
        <Brand />
        <Show
          when={!fault()}
          fallback={
            <>
              <h1>{text.broken}</h1>
              <p role="alert">{fault()}</p>
              <Button kind="primary" wide onClick={() => navigate("/", { replace: true })}>
                {text.leave}
              </Button>
            </>
          }
        >
          <Show when={asked()} keyed fallback={<h1 class="soft">{text.loading}</h1>}>
            {(found) => <Request asked={found} link={link} answer={(body) => answer(found, body)} />}
          </Show>
        </Show>
      </section>
      <LegalLinks />
    </main>
  );
}

function Request(props: { asked: Asked; link: URLSearchParams; answer: (body: Answer) => Promise<void> }): JSX.Element {
  const { asked, link } = props;
  const { application, scopes } = asked;
  const name = application.name;
  const [withBot, withWebhook] = [scopes.includes("bot"), scopes.includes("webhook.incoming")];
  const named = asked.guilds.find((one) => one.id === link.get("guild_id"));
  const choices = named && link.get("disable_guild_select") === "true" ? [named] : asked.guilds;
  const [guildId, setGuildId] = createSignal((named ?? (choices.length === 1 ? choices[0] : undefined))?.id ?? "");
  const [channelId, setChannelId] = createSignal("");
  const [kept, setKept] = createSignal(BigInt(asked.permissions));
  const [busy, setBusy] = createSignal(false);
  const [error, setError] = createSignal("");
  const guild = () => choices.find((one) => one.id === guildId());
  const channel = () => guild()?.channels.find((one) => one.id === channelId());
  const lacks = (one: Permission) => guild() !== undefined && !(BigInt(guild()?.permissions ?? 0) & P[one]);
  const everyone = () => BigInt(guild()?.everyone_permissions ?? 0);
  const isOn = (one: Permission) => !lacks(one) && (kept() & P[one]) !== 0n;
  // Permissions beyond those of all members come first, because the end of the list can be out of sight.
  const listed = () => [~everyone(), everyone()].flatMap((some) => inOrder(BigInt(asked.permissions) & some));
  const hint = (one: Permission) => {
    if (!(everyone() & P[one])) return lacks(one) ? text.lacking : hintOf(one);
    return isOn(one) ? text.common : <span class={own.warn}>{text.stillAllowed}</span>;
  };
  const complete = () => !needsGuild(asked) || (guild() !== undefined && (!withWebhook || channel() !== undefined));

  const send = async (authorize: boolean) => {
    setBusy(true);
    setError("");
    const permissions = String(kept() & BigInt(guild()?.permissions ?? 0));
    try {
      await props.answer({ authorize, guild_id: guild()?.id, permissions, webhook_channel_id: channel()?.id });
    } catch (failure) {
      setError(failure instanceof Refusal && failure.code === 40007 ? text.banned : reasonOf(failure));
    }
    setBusy(false);
  };

  return (
    <>
      <div class={own.head}>
        <ApplicationIcon application={application} size={64} />
        <div>
          <h1>{withBot ? text.addTitle({ name }) : text.title({ name })}</h1>
          <p class="soft small">{text.by({ name: asked.owner.username })}</p>
        </div>
      </div>
      <Show when={application.description}>
        <Markdown isPlain class={own.notes} text={application.description} />
      </Show>
      <div class={own.group}>
        <h2>{text.wants}</h2>
        <Scopes scopes={scopes} />
      </div>
      <Show when={needsGuild(asked)}>
        <div class={own.group}>
          <Show when={choices.length} fallback={<p class={own.warn}>{withWebhook && !withBot ? text.noChannel : text.noCommunity}</p>}>
            <SelectField
              label={text.community}
              hint={withBot && guild()?.has_bot ? text.again : withBot && guild() ? text.capped : undefined}
              value={guildId()}
              options={[["", text.choose], ...choices.map((one): [string, string] => [one.id, one.name])]}
              onChange={(event) => setGuildId(event.currentTarget.value)}
            />
          </Show>
          <Show when={withWebhook && guild()} keyed>
            {(one) => (
              <SelectField
                label={text.channel}
                value={channelId()}
                options={[["", text.choose], ...one.channels.map((each): [string, string] => [each.id, `#${each.name}`])]}
                onChange={(event) => setChannelId(event.currentTarget.value)}
              />
            )}
          </Show>
        </div>
      </Show>
      <Show when={choices.length && asked.permissions !== "0"}>
        <div class={own.group}>
          <h2>{text.permissions}</h2>
          <p class="soft small">{text.permissionsHint}</p>
          <For each={listed()}>
            {(one) => (
              <Switch
                label={wordsOf(one)}
                hint={hint(one)}
                disabled={lacks(one)}
                checked={isOn(one)}
                onChange={(on) => setKept(on ? kept() | P[one] : kept() & ~P[one])}
              />
            )}
          </For>
        </div>
      </Show>
      <div class={`${own.group} ${own.decision}`}>
        <div class={own.notes}>
          <p>{text.stranger}</p>
          <Show when={asked.redirect_uri}>{(uri) => <p>{text.next({ place: <b>{destinationOf(uri())}</b> })}</p>}</Show>
        </div>
        <Show when={error()}>
          <p class="bad" role="alert">
            {error()}
          </p>
        </Show>
        <div class={styles.choice}>
          <Button disabled={busy()} onClick={() => void send(false)}>
            {common.cancel}
          </Button>
          <Button kind="primary" busy={busy()} disabled={!complete()} onClick={() => void send(true)}>
            {withBot ? text.add : text.authorize}
          </Button>
        </div>
      </div>
      <Button kind="quiet" onClick={askToLogOut}>
        {text.notYou({ name: asked.user.username })}
      </Button>
      <DialogHost />
    </>
  );
}
