// The general settings of the server. /console/settings/files opens at the limits for files.
import { For, type JSX, onMount, Show } from "solid-js";
import { GIF_KEY_PAGES } from "../../../core/messages/gifs/keyPages.ts";
import { consoleFrame } from "../../../i18n/console.ts";
import { consoleSettings as text } from "../../../i18n/consoleSettings.ts";
import { Buttons, Loaded, Page } from "../pieces.tsx";
import type { Name } from "./fields.ts";
import { createSettings, SettingsForm } from "./SettingsForm.tsx";
import { narrow } from "../../../ui/media.ts";
import { PageList } from "../../../ui/pages/PageList.tsx";

const PARTS: [keyof typeof text.parts, Name[]][] = [
  ["identity", ["server.icon_data", "server.name", "server.privacy_url", "server.terms_url", "server.legal_notice_url"]],
  [
    "general",
    [
      "registration.mode",
      "registration.guests",
      "communities.creators",
      "moderation.keep_deleted_hours",
      "media.sticker_packs",
      "discovery.enabled",
      "archive.enabled",
      "dms.allow_encryption",
    ],
  ],
  ["content", ["limits.message_length", "limits.emojis", "limits.stickers", "limits.sounds"]],
  ["files", ["media.file_bytes", "media.user_bytes_per_hour", "media.user_bytes", "media.guild_bytes", "media.allowed_types", "media.denied_types"]],
  ["bots", ["applications.creators", "applications.per_person", "interactions.answer_seconds", "limits.scale"]],
  ["previews", ["previews.enabled", "previews.refused_domains"]],
  ["gifs", ["gifs.provider", "gifs.rating", "gifs.client_key", "gifs.api_key"]],
];

function GifKeyLinks(): JSX.Element {
  return (
    <Buttons>
      <For each={Object.entries(GIF_KEY_PAGES)}>
        {([provider, url]) => (
          <a href={url} target="_blank" rel="noreferrer">
            {text.getGifKey({ provider })}
          </a>
        )}
      </For>
    </Buttons>
  );
}

export default function Settings(props: { rest: string[] }): JSX.Element {
  const settings = createSettings();
  const proxiesGifs = () => settings.value()?.["gifs.api_key"].value && !settings.value()?.["gifs.client_key"].value;
  const reach = (part: string, element: HTMLElement) => onMount(() => !narrow() && part === props.rest[0] && element.scrollIntoView());
  const title = consoleFrame.names.settings;
  /** On a phone, each part is a page. The others are only hidden, so they keep their unsaved changes. */
  const isSubpage = () => narrow() && PARTS.some(([part]) => part === props.rest[0]);
  return (
    <Page title={title} intro={!isSubpage() && text.intro} back={isSubpage() ? ["/console/settings", consoleFrame.title] : undefined}>
      <Show when={narrow() && !isSubpage()}>
        <PageList label={title} rows={PARTS.map(([part]) => ({ name: text.parts[part], href: `/console/settings/${part}` }))} />
      </Show>
      <Loaded call={settings}>
        {() => (
          <For each={PARTS}>
            {([part, names]) => (
              <div ref={(element) => reach(part, element)} hidden={narrow() && part !== props.rest[0]} data-path={`/console/settings/${part}`}>
                <SettingsForm settings={settings} title={text.parts[part]} intro={part === "gifs" && proxiesGifs() ? text.gifProxy : undefined} names={names}>
                  {part === "gifs" && <GifKeyLinks />}
                </SettingsForm>
              </div>
            )}
          </For>
        )}
      </Loaded>
    </Page>
  );
}
