// Builds the link that adds a bot to a community, with the permissions that the bot asks for.
import { For, type JSX, Show } from "solid-js";
import { changeApplication } from "../../../actions/bots/applications.ts";
import { INSTALL_SCOPES, installLink, installPermissions } from "../../../core/bots/applications.ts";
import { HEARTH_ONLY, P } from "../../../core/guilds/permissions.ts";
import { applications } from "../../../i18n/applications.ts";
import { settings } from "../../../i18n/settings.ts";
import { draftOf } from "../../../parts/shell/drafts.ts";
import { GROUPS, hintOf, wordsOf } from "../../../parts/guilds/roles/permissionWords.ts";
import { Button } from "../../../ui/Button.tsx";
import styles from "../../settings/Settings.module.css";
import { publicOrigin, withPageOrigin } from "../../../store/shell/origins.ts";
import own from "./Applications.module.css";
import { Copyable, type Page, saveNow } from "./pieces.tsx";

const text = applications.install;

/** Opens the link in another tab, so that a token on this page stays visible. */
export function OpenLink(props: { href: string }): JSX.Element {
  return (
    <Button icon="popOut" onClick={() => open(withPageOrigin(props.href), "_blank", "noopener")}>
      {text.open}
    </Button>
  );
}

export function Install({ application }: Page): JSX.Element {
  const chosen = draftOf(`application.${application.id}.permissions`, () => String(installPermissions(application)));
  const bits = () => BigInt(chosen());
  const link = () => installLink(publicOrigin(), application.id, bits());
  const keep = () =>
    changeApplication(application.id, { install_params: { scopes: INSTALL_SCOPES, permissions: chosen() } }).then(chosen.clear);
  return (
    <>
      <h1>{settings.applicationTabs.add}</h1>
      <p class="soft">{text.intro}</p>
      <section class={styles.part}>
        <Copyable label={text.link} value={link()} />
        <p class="soft small">{application.bot_public ? text.everyone : text.onlyYou}</p>
        <div class={styles.actions}>
          <OpenLink href={link()} />
          <Button kind="quiet" disabled={!chosen.changed()} onClick={() => saveNow(keep)}>
            {text.keep}
          </Button>
        </div>
      </section>
      <For each={GROUPS}>
        {([group, list]) => (
          <fieldset class={own.permissions}>
            <legend>{group}</legend>
            <For each={list.filter((one) => !(P[one] & HEARTH_ONLY))}>
              {(permission) => (
                <label title={hintOf(permission)}>
                  <input type="checkbox" checked={(bits() & P[permission]) !== 0n} onChange={() => chosen.set(String(bits() ^ P[permission]))} />
                  {wordsOf(permission)}
                </label>
              )}
            </For>
            <Show when={list.includes("ADMINISTRATOR") && bits() & P.ADMINISTRATOR}>
              <p class={own.once}>{text.administrator}</p>
            </Show>
          </fieldset>
        )}
      </For>
    </>
  );
}
