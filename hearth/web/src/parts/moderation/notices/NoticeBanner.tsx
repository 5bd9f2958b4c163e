// Tells the user what moderators did to them: in a banner until it is read, or in a toast on screens without banners.
import { createEffect, type JSX, Show } from "solid-js";
import { readNotices } from "../../../actions/moderation/cases.ts";
import type { Id } from "../../../core/api/types.ts";
import type { MyCases } from "../../../core/moderation/cases.ts";
import { moderationNotices as text } from "../../../i18n/moderationNotices.ts";
import { navigate } from "../../../ui/router.ts";
import { attempt, say } from "../../../ui/toast.tsx";
import { Notice } from "../reports/Notice.tsx";
import { watchMyCases } from "../reports/watched.ts";
import { describeNotice, explainNotice } from "./words.ts";

interface News {
  /** The newest unread notice, which `sentence` describes. */
  id: Id;
  sentence: string;
  count: number;
  /** Where the user's messages went, if that is all the news. A move is no sanction. */
  movedTo?: string;
}

/** The notice that the latest toast was about. */
let announcedId: Id | undefined;

function newsIn(cases: MyCases | undefined): News | undefined {
  const unread = cases?.notices.filter((notice) => !notice.seen) ?? [];
  const [newest] = unread;
  if (!cases || !newest) return undefined;
  const sentence = `${describeNotice(newest)} ${explainNotice(newest, cases)}`.trim();
  const isMove = newest.channel_id && unread.every((notice) => notice.kind === "messages_moved");
  const movedTo = isMove ? `/channels/${newest.guild_id}/${newest.channel_id}` : undefined;
  return { id: newest.id, sentence, count: unread.length, movedTo };
}

export function NoticeBanner(props: { cases: MyCases | undefined }): JSX.Element {
  function open({ id, movedTo }: News): void {
    navigate(movedTo ?? "/settings/cases");
    if (movedTo) void attempt(() => readNotices(id));
  }
  return (
    <Show when={newsIn(props.cases)}>
      {(news) => (
        <Notice
          kind={news().movedTo ? "task" : "warning"}
          text={news().sentence}
          action={news().movedTo ? text.view : news().count > 1 ? text.seeAll({ count: news().count }) : text.details}
          onClick={() => open(news())}
          hideLabel={text.dismiss}
          onHide={() => void attempt(() => readNotices(news().id))}
        />
      )}
    </Show>
  );
}

export function NoticeToast(): JSX.Element {
  const mine = watchMyCases();
  createEffect(() => {
    const latest = newsIn(mine());
    if (!latest || latest.id === announcedId) return;
    announcedId = latest.id;
    say(latest.sentence);
  });
  return null;
}
