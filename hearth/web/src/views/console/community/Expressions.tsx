// The emoji and stickers of a community, in the console.
import type { JSX } from "solid-js";
import { consoleCall } from "../../../actions/console/console.ts";
import { emojiUrl, stickerUrl } from "../../../core/api/cdn.ts";
import type { Emoji, Id, Sticker } from "../../../core/api/types.ts";
import { consoleCommunities as text } from "../../../i18n/consoleCommunities.ts";
import { Button } from "../../../ui/Button.tsx";
import { ask, createCall, Loaded, Part, Table } from "../pieces.tsx";
import styles from "../shared.module.css";
import { type CommunityDetails, Name, type Named } from "../shared.tsx";

const words = text.emoji;

export function Expressions(props: { of: CommunityDetails }): JSX.Element {
  return (
    <>
      <Pictures<Emoji> guild={props.of.id} kind="emoji" title={words.emoji} nothing={words.noEmoji} url={emojiUrl} />
      <Pictures<Sticker> guild={props.of.id} kind="sticker" title={words.stickers} nothing={words.noStickers} url={stickerUrl} />
    </>
  );
}

function Pictures<T extends Emoji | Sticker>(props: { guild: Id; kind: "emoji" | "sticker"; title: string; nothing: string; url: (one: T) => string }): JSX.Element {
  const { guild, kind } = props;
  const found = createCall<Record<string, (T & { user?: Named })[]>>(`list_${kind}s_as_operator`, () => ({ guild }));
  const remove = (one: T) => ask({ title: words.question({ name: one.name ?? "" }), text: words.text, action: words.delete, run: () => consoleCall(`delete_${kind}`, { guild, [kind]: one.id }).then(found.reload) });
  return (
    <Part title={props.title}>
      <Loaded call={found}>
        {(got) => (
          <Table
            label={props.title}
            rows={got()[`${kind}s`] ?? []}
            nothing={props.nothing}
            columns={[
              {
                title: text.name,
                cell: (one) => (
                  <span class={styles.who}>
                    <img src={props.url(one)} alt="" width="40" height="40" loading="lazy" />
                    <b>{one.name}</b>
                  </span>
                ),
              },
              { title: text.invites.by, cell: (one) => one.user && <Name of={one.user} /> },
              { cell: (one) => <Button onClick={() => remove(one)}>{words.delete}</Button> },
            ]}
          />
        )}
      </Loaded>
    </Part>
  );
}
