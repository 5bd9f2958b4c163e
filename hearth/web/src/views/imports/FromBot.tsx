// The source that a bot reads: the bot's token, then the choice among its communities.
import { createSignal, For, type JSX, Show } from "solid-js";
import { checkImport, describeBot } from "../../actions/imports/imports.ts";
import type { Bot } from "../../core/imports/imports.ts";
import type { Permission } from "../../core/guilds/permissions.ts";
import { addFieldWords } from "../../core/api/refusals.ts";
import type { Id } from "../../core/api/types.ts";
import { importReasons } from "../../i18n/importReasons.ts";
import { imports } from "../../i18n/imports.ts";
import { wordsOf } from "../../parts/guilds/roles/permissionWords.ts";
import { Button } from "../../ui/Button.tsx";
import { TextField } from "../../ui/Field.tsx";
import { navigate } from "../../ui/router.ts";
import { sending } from "../../ui/sending.ts";
import { Way } from "../../ui/Way.tsx";
import { Buttons, Part } from "../console/pieces.tsx";
import styles from "./Imports.module.css";
import { Failure, Note } from "./pieces.tsx";

const text = imports.bot;

// A refused token is an error of the form, whose code is the reason in capitals.
addFieldWords(Object.fromEntries(Object.entries(importReasons).flatMap(([reason, words]) => (words ? [[reason.toUpperCase(), words]] : []))));

/** The field for a bot's token. It hides the text, and asks password managers to stay away. */
export function TokenField(props: { label: string; value: string; onInput: (token: string) => void }): JSX.Element {
  return <TextField type="password" autocomplete="off" maxlength="200" label={props.label} hint={text.tokenHint} value={props.value} onInput={(event) => props.onInput(event.currentTarget.value)} />;
}

function about(one: Bot["communities"][number]): string {
  const sight = one.administrator ? text.sees : one.lacks.length ? text.lacks({ names: one.lacks.map((name) => wordsOf(name as Permission)).join(", ") }) : text.misses;
  return one.members === null ? sight : `${text.members({ count: one.members })} · ${sight}`;
}

/** `withAddress` says that the bot belongs to another Hearth, and not to Discord. */
export function FromBot(props: { withAddress: boolean }): JSX.Element {
  const [token, setToken] = createSignal("");
  const [address, setAddress] = createSignal("");
  const [bot, setBot] = createSignal<Bot>();
  const source = () => ({ token: token().trim(), address: props.withAddress ? address().trim() : undefined });
  const connecting = sending(async () => {
    const asked = source();
    const found = await describeBot(asked.token, asked.address);
    // The list must belong to the token that a check would send.
    if (asked.token === source().token && asked.address === source().address) setBot(found);
  });
  let chosen: Id;
  const checking = sending(async () => navigate(`/console/imports/${(await checkImport({ kind: "discord", guild_id: chosen, ...source() })).id}`));
  const choose = (id: Id) => {
    chosen = id;
    if (!checking.busy()) void checking.send();
  };
  const outside = (url: string, words: string) => <a href={url} target="_blank" rel="noreferrer">{words}</a>;
  const intents = (found: Bot) => found.missing_intents.map((one) => (text.intentNames as Record<string, string>)[one] ?? one).join(", ");
  return (
    <>
      <Part title={text.title}>
        <form class={styles.form} onSubmit={(event) => (event.preventDefault(), void connecting.send())}>
          <Show when={props.withAddress}>
            <TextField type="url" required label={text.address} placeholder={text.example} value={address()} onInput={(event) => (setAddress(event.currentTarget.value), setBot())} />
          </Show>
          <TokenField label={text.token} value={token()} onInput={(next) => (setToken(next), setBot())} />
          <Failure of={connecting.error()} />
          <Buttons>
            <Button type="submit" kind={bot() ? "plain" : "primary"} busy={connecting.busy()} disabled={!source().token}>
              {bot() ? text.again : text.connect}
            </Button>
          </Buttons>
        </form>
      </Part>
      <div aria-live="polite">
        <Show when={bot()}>
          {(found) => (
            <Part title={text.choose} intro={(found().communities.length ? text.connected : text.none)({ name: found().name })}>
              <Show when={found().missing_intents.length}>
                <Note>{text.intents({ names: intents(found()) })}</Note>
              </Show>
              <For each={found().communities}>{(one) => <Way icon="people" title={one.name} about={about(one)} onClick={() => choose(one.id)} />}</For>
              <Failure of={checking.error()} />
              <p class="soft small">{text.add({ administrator: outside(found().administrator_invite_url, text.asAdministrator), reader: outside(found().invite_url, text.asReader) })}</p>
            </Part>
          )}
        </Show>
      </div>
    </>
  );
}
