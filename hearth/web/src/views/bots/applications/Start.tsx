// The first page of an application: the steps from here to a running bot.
import { For, type JSX, Show } from "solid-js";
import { installLink, installPermissions } from "../../../core/bots/applications.ts";
import { codeOf, type Library, libraries } from "../../../core/bots/libraries.ts";
import { composeFile, relayCommands } from "../../../core/bots/relay.ts";
import { applications } from "../../../i18n/applications.ts";
import { settings } from "../../../i18n/settings.ts";
import { CodeBlock } from "../../../parts/messages/markup/CodeBlock.tsx";
import { draftOf } from "../../../parts/shell/drafts.ts";
import { SelectField } from "../../../ui/Field.tsx";
import { follow } from "../../../ui/router.ts";
import styles from "../../settings/Settings.module.css";
import { publicOrigin } from "../../../store/shell/origins.ts";
import own from "./Applications.module.css";
import { BotStatus } from "./BotStatus.tsx";
import { OpenLink } from "./Install.tsx";
import { BASE, type Page, Token } from "./pieces.tsx";

const text = applications.start;
const code = () => codeOf(publicOrigin());
const relay = () => relayCommands(publicOrigin());

function placeOf({ place }: Library): JSX.Element {
  if (place === "preload")
    return text.preload({ file: <code>{code().preload.file}</code>, command: <code>{code().preload.command}</code> });
  if (place === "beside")
    return text.beside({ file: <code>{code().beside.file}</code>, variable: <code>{code().beside.variable}</code> });
  if (place === "builder") return text.builder({ name: <code>{code().builder}</code> });
  if (place === "replace") return text.replace({ name: <code>{code().replace}</code> });
  return text.before;
}

type Snippet = { language: string; lines: string; hint: () => JSX.Element };
type Method = { name: string; setup: Snippet[]; start: Snippet[] };

function renderSnippet(snippet: Snippet): JSX.Element {
  return (
    <>
      <p class="soft">{snippet.hint()}</p>
      <CodeBlock language={snippet.language} text={snippet.lines} />
    </>
  );
}

/** Return the ways to connect a bot: the relay for ready-made ones, then each library. */
function connectionMethods(): [Method, ...Method[]] {
  const command = [
    { language: "sh", lines: relay().standIn, hint: () => text.standInHint({ file: <code>{relay().file}</code> }) },
    { language: "sh", lines: relay().run, hint: () => text.commandHint({ example: <code>{relay().example}</code> }) },
  ];
  const compose = [
    {
      language: "yaml",
      lines: composeFile(publicOrigin()),
      hint: () => text.composeHint({ file: <code>{relay().composeFile}</code> }),
    },
    { language: "sh", lines: relay().variables, hint: () => text.variablesHint({ file: <code>{relay().variablesFile}</code> }) },
    { language: "sh", lines: relay().composeUp, hint: () => text.composeUpHint },
  ];
  return [
    { name: text.command, setup: command.slice(0, -1), start: command.slice(-1) },
    { name: text.compose, setup: compose.slice(0, -1), start: compose.slice(-1) },
    ...libraries(publicOrigin()).map((library) => ({
      name: text.ownCode({ library: library.name }),
      setup: [{ ...library, hint: () => placeOf(library) }],
      start: [],
    })),
  ];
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
      <BotStatus id={id} />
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
            <OpenLink href={installLink(publicOrigin(), id, installPermissions(props.application))} />
          </div>
        </li>
        <li class={styles.part}>
          <h2>{text.connect}</h2>
          <SelectField
            label={text.method}
            options={all.map((one) => [one.name, one.name])}
            value={method().name}
            onChange={(event) => chosen.set(event.currentTarget.value)}
          />
          <Show when={relay().isLoopback && method() === all[1]}>
            <p class={own.once}>{text.loopback({ address: <code>{publicOrigin()}</code> })}</p>
          </Show>
          <For each={method().setup}>{renderSnippet}</For>
          <p class="soft small">
            {text.others({ api: <code>{code().api}</code>, link: <a href="/api/docs">{text.reference}</a> })}
          </p>
        </li>
        <li class={styles.part}>
          <h2>{text.run}</h2>
          <p class="soft">{text.intents({ link: link("bot", applications.intents.title) })}</p>
          <For each={method().start}>{renderSnippet}</For>
          <p class="soft">{text.trouble({ link: link("log", settings.applicationTabs.log) })}</p>
        </li>
      </ol>
    </>
  );
}
