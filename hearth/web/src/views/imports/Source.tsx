// The first step of an import: how to prepare the source, and the form for its token or its files.
import { For, type JSX, Show } from "solid-js";
import { imports as text } from "../../i18n/imports.ts";
import { Link, Page, Part } from "../console/pieces.tsx";
import { FromBot } from "./FromBot.tsx";
import { FromFiles } from "./FromFiles.tsx";
import styles from "./Imports.module.css";
import { BACK, Stages } from "./pieces.tsx";

export type SourceName = keyof typeof text.sources;

export const isSource = (name: string | undefined): name is SourceName => Object.keys(text.sources).includes(name ?? "");

const PORTAL = "https://discord.com/developers/applications";
const DCE_OPTIONS = "--format Json --media --include-threads all --markdown false --utc";

function stepsOf(name: SourceName): JSX.Element[] {
  const { discord, dce } = text.steps;
  if (name === "discord") return [discord.tell, discord.create({ portal: <a href={PORTAL} target="_blank" rel="noreferrer">{text.portal}</a> }), discord.intents, discord.token];
  if (name === "dce") return [dce.format({ options: <code>{DCE_OPTIONS}</code> }), dce.folder];
  return Object.values(text.steps[name]);
}

export function Source(props: { name: SourceName }): JSX.Element {
  const { name } = props;
  return (
    <div class={styles.narrow}>
      <Page title={text.sources[name].title} back={BACK}>
        <Stages at="source" />
        <Part title={text.prepare}>
          <ol class={styles.steps}>
            <For each={stepsOf(name)}>{(step) => <li>{step}</li>}</For>
          </ol>
          <Show when={name === "hearth"}>
            <p class="soft small">{text.live({ link: <Link to="imports/new/live">{text.liveLink}</Link> })}</p>
          </Show>
        </Part>
        {name === "discord" || name === "live" ? <FromBot withAddress={name === "live"} /> : <FromFiles kind={name} />}
      </Page>
    </div>
  );
}
