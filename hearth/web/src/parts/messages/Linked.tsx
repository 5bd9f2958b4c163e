// The place of embeds, and of cards for links to this server. Their code loads with the first of them.
import { createEffect, createMemo, type JSX, Show, Suspense } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import { localTarget } from "../../actions/messages/markup/localLinks.ts";
import { watchSharedUrls } from "../../actions/messages/media/fileUrls.ts";
import { meetThread } from "../../actions/threads/meeting.ts";
import { linkedHere } from "../../core/messages/links.ts";
import { type Message, MessageFlag } from "../../core/api/types.ts";
import { channels } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { ownOrigins } from "../../store/shell/origins.ts";
import { isGuestPage } from "../../core/shell/storage.ts";
import { isPlain } from "../../store/e2ee/keys.ts";

const Cards = lazy(() => import("./Cards.tsx"));
const Embeds = lazy(async () => ({ default: (await import("./embeds/Embeds.tsx")).Embeds }));

/** Height of a card with the gap above it, in pixels. The place is kept free, so that nothing moves when cards load. */
const CARD_PX = 72;

export function Linked(props: { message: Message; guildId?: string }): JSX.Element {
  createEffect(() => watchSharedUrls(props.message));
  const links = createMemo(() => {
    if (props.message.flags & MessageFlag.SUPPRESS_EMBEDS || isGuestPage || !isPlain(props.message)) return [];
    return linkedHere(props.message.content, ownOrigins(), (url) => localTarget(url)?.path).filter((to) => {
      if ("invite" in to) return true;
      const channel = channels[to.channel ?? ""];
      if (!channel && guilds[to.guild]) meetThread(() => to.channel);
      return channel !== undefined && (channel.guild_id ?? "@me") === to.guild;
    });
  });
  return (
    <>
      <Show when={props.message.embeds?.length}>
        <Suspense>
          <Embeds list={props.message.embeds} guildId={props.guildId} text={props.message.content} />
        </Suspense>
      </Show>
      <Show when={links().length}>
        <div style={{ "min-height": `${links().length * CARD_PX}px` }}>
          <Suspense>
            <Cards links={links()} />
          </Suspense>
        </div>
      </Show>
    </>
  );
}
