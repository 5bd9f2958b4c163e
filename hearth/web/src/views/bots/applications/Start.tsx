// The first page of an application: the steps from here to a running bot.
import type { JSX } from "solid-js";
import { installLink, installPermissions } from "../../../core/bots/applications.ts";
import { codeOf, type Library, libraries } from "../../../core/bots/libraries.ts";
import { composeFile, relayCommands } from "../../../core/bots/relay.ts";
import { applications } from "../../../i18n/applications.ts";
import { settings } from "../../../i18n/settings.ts";
import { CodeBlock } from "../../../parts/messages/markup/CodeBlock.tsx";
import { draftOf } from "../../../parts/shell/drafts.ts";
import { Button } from "../../../ui/Button.tsx";
import { copy } from "../../../ui/clipboard.ts";
import { SelectField } from "../../../ui/Field.tsx";
import { follow } from "../../../ui/router.ts";
import styles from "../../settings/Settings.module.css";
import own from "./Applications.module.css";
import { BotStatus } from "./BotStatus.tsx";
import { OpenLink } from "./Install.tsx";
import { BASE, type Page, Token } from "./pieces.tsx";

const text = applications.start;
const code = codeOf(location.origin);

function placeOf({ place }: Library): JSX.Element {
  if (place === "preload") return text.preload({ file: <code>{code.preload.file}</code>, command: <code>{code.preload.command}</code> });
  if (place === "beside") return text.beside({ file: <code>{code.beside.file}</code>, variable: <code>{code.beside.variable}</code> });
  if (place === "builder") return text.builder({ name: <code>{code.builder}</code> });
  if (place === "replace") return text.replace({ name: <code>{code.replace}</code> });
  return text.before;
}

/** Return the ways to connect a bot: the relay for ready-made ones, then each library. */
function connectionMethods() {
  const relay = relayCommands(location.origin);
  const command = () => text.commandHint({ file: <code>{relay.file}</code>, example: <code>{relay.example}</code>, command: <code>{relay.standIn}</code> });
  const compose = () => text.composeHint({ file: <code>{relay.composeFile}</code>, variables: <code>{relay.variables}</code>, env: <code>{relay.variablesFile}</code>, command: <code>{relay.composeStandIn}</code> });
  return [
    { name: text.command, language: "sh", lines: relay.run, hint: command },
    { name: text.compose, language: "yaml", lines: composeFile(location.origin), hint: compose },
    ...libraries(location.origin).map((library) => ({ ...library, name: text.ownCode({ library: library.name }), hint: () => placeOf(library) })),
  ] as const;
}

export function Start(props: Page): JSX.Element {
  const { id } = props.application;
  const all = connectionMethods();
  const chosen = draftOf("application.library", () => "");
  const method = () => all.find((one) => one.name === chosen()) ?? all[0];
  const link = (page: string, words: string) => (
    <a href={`${BASE}/${id}/${page}`} onClick={follow}>
      {words}
    </a>
  );
  return (
    <>
      <h1>{text.title({ name: props.application.name })}</h1>
      <ol class={own.steps}>
        <li class={styles.part}>
          <h2>{text.token}</h2>
          <p class="soft">{applications.token.intro}</p>
          <Token application={props.application} />
        </li>
        <li class={styles.part}>
          <h2>{text.add}</h2>
          <p class="soft">{text.addHint({ link: link("add", text.permissions) })}</p>
          <div class={styles.actions}>
            <OpenLink href={installLink(location.origin, id, installPermissions(props.application))} />
          </div>
        </li>
        <li class={styles.part}>
          <h2>{text.connect}</h2>
          <SelectField label={text.method} options={all.map((one) => [one.name, one.name])} value={method().name} onChange={(event) => chosen.set(event.currentTarget.value)} />
          <p class="soft">{method().hint()}</p>
          <CodeBlock language={method().language} text={method().lines} />
          <div>
            <Button icon="copy" onClick={() => void copy(method().lines)}>
              {text.copy}
            </Button>
          </div>
          <p class="soft small">{text.others({ api: <code>{code.api}</code>, link: <a href="/api/docs">{text.reference}</a> })}</p>
        </li>
        <li class={styles.part}>
          <h2>{text.run}</h2>
          <BotStatus id={id} />
          <p class="soft">{text.intents({ link: link("bot", applications.intents.title) })}</p>
          <p class="soft">{text.trouble({ link: link("log", settings.applicationTabs.log) })}</p>
        </li>
      </ol>
    </>
  );
}
