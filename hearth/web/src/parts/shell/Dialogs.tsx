// Renders the open dialog. Those of a call are in the call's chunk.
import { type JSX, Match, Suspense, Switch } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import { lazyForm } from "./lazyForm.ts";
import { channels } from "../../store/guilds/channels.ts";
import { closeDialog, dialog } from "./dialogs.ts";
import { AddGuild } from "../guilds/AddGuild.tsx";
import { DeleteGuild } from "../guilds/DeleteGuild.tsx";
import { InvitePeople } from "../guilds/InvitePeople.tsx";
import { Notifications } from "../notifications/settings/Notifications.tsx";
import { Mute } from "../notifications/Mute.tsx";
import { Rename } from "../guilds/Rename.tsx";
import { OldMessages } from "../imports/OldMessages.tsx";
import { EditAttachments } from "../messages/media/EditAttachments.tsx";
import { Scheduled } from "../messages/scheduled/Scheduled.tsx";
import { NewThread } from "../threads/NewThread.tsx";
import { ChooseAnswer } from "../messages/answers/ChooseAnswer.tsx";
import { EditThread } from "../threads/EditThread.tsx";
import { ThreadPeople } from "../threads/ThreadPeople.tsx";
import { Events } from "../community/events/Events.tsx";
import { NewMessage } from "../messages/dms/NewMessage.tsx";
import { EditGroup } from "../messages/dms/EditGroup.tsx";
import { AddPeople } from "../messages/dms/AddPeople.tsx";
import { FriendName } from "../users/FriendName.tsx";
import { SetStatus } from "../users/SetStatus.tsx";
import { EditFolder } from "../guilds/EditFolder.tsx";
import { Remind } from "../messages/scheduled/Remind.tsx";
import { QuoteDialog } from "../messages/quotes/QuoteDialog.tsx";
import { Reactors } from "../messages/reactions/Reactors.tsx";
import { AboutWebhook } from "../webhooks/AboutWebhook.tsx";
import { Arrival } from "../community/welcome/Arrival.tsx";
import { MyRequests } from "../community/welcome/MyRequests.tsx";
import { RoleMenuOfMessage } from "../community/roles/RoleMenuDialog.tsx";
import { NewPoll } from "../messages/polls/NewPoll.tsx";
import { Voters } from "../messages/polls/Voters.tsx";
import { Forward } from "../messages/copies/Forward.tsx";
import { Follow } from "../messages/copies/Follow.tsx";
import { ContactDialog } from "../moderation/contact/ContactDialog.tsx";
import { ReportDialog } from "../moderation/reports/ReportDialog.tsx";
import { Share } from "../messages/share/Share.tsx";
import { NewChannel } from "../guilds/channels/NewChannel.tsx";
import { EditChannel } from "../guilds/channels/EditChannel.tsx";
import { Act } from "../moderation/members/Act.tsx";
import { Person } from "../moderation/members/Person.tsx";
import { Access } from "../moderation/members/Access.tsx";
import { ViewAs } from "../moderation/members/ViewAs.tsx";

const EditChannelStatus = lazyForm(() => import("../voice/EditChannelStatus.tsx"));
const EditVoiceRoom = lazyForm(() => import("../voice/EditVoiceRoom.tsx"));
const Move = lazy(() => import("../messages/moves/Move.tsx"));
const StageTopic = lazyForm(() => import("../voice/StageTopic.tsx"));
const SharePage = lazy(() => import("../messages/pages/SharePage.tsx"));
const PageHistory = lazy(() => import("../messages/pages/PageHistory.tsx"));
const EncryptionDialog = lazy(() => import("../e2ee/EncryptionDialog.tsx"));
const Soundboard = lazy(() => import("../voice/soundboard/Soundboard.tsx"));

/** Return the open dialog if it is of this kind. */
function of<K extends NonNullable<ReturnType<typeof dialog>>["kind"]>(kind: K) {
  const now = dialog();
  return now?.kind === kind ? (now as Extract<NonNullable<ReturnType<typeof dialog>>, { kind: K }>) : null;
}

export default function Dialogs(): JSX.Element {
  return (
    <Suspense>
      <Switch>
        <Match when={of("add")}>
          <AddGuild onClose={closeDialog} />
        </Match>
        <Match when={of("deleteGuild")}>{(asked) => <DeleteGuild guildId={asked().guildId} />}</Match>
        <Match when={of("channel")}>
          {(asked) => <NewChannel {...asked()} onClose={closeDialog} />}
        </Match>
        <Match when={of("edit")}>{(asked) => <EditChannel channelId={asked().channelId} tab={asked().tab} onClose={closeDialog} />}</Match>
        <Match when={of("invite")}>{(asked) => <InvitePeople channelId={asked().channelId} onClose={closeDialog} />}</Match>
        <Match when={of("notify")}>
          {(asked) => <Notifications guildId={asked().guildId} channelId={asked().channelId} onClose={closeDialog} />}
        </Match>
        <Match when={of("mute")}>
          {(asked) => <Mute at={asked().at} guildId={asked().guildId} channelId={asked().channelId} onClose={closeDialog} />}
        </Match>
        <Match when={of("moderate")} keyed>
          {({ guildId, userId, what, reason, seconds }) =>
            what === "rename" ? <Rename guildId={guildId} userId={userId} onClose={closeDialog} /> : <Act guildId={guildId} userIds={[userId]} what={what} reason={reason} seconds={seconds} onClose={closeDialog} />
          }
        </Match>
        <Match when={of("person")} keyed>{(asked) => <Person {...asked} onClose={closeDialog} />}</Match>
        <Match when={of("access")} keyed>{(asked) => <Access {...asked} onClose={closeDialog} />}</Match>
        <Match when={of("viewAs")} keyed>{(asked) => <ViewAs {...asked} onClose={closeDialog} />}</Match>
        <Match when={of("claim")} keyed>{(asked) => <OldMessages {...asked} onClose={closeDialog} />}</Match>
        <Match when={of("voiceRoom")} keyed>{(asked) => <EditVoiceRoom {...asked} onClose={closeDialog} />}</Match>
        <Match when={of("channelStatus")} keyed>{(asked) => <EditChannelStatus {...asked} onClose={closeDialog} />}</Match>
        <Match when={of("attachments")} keyed>{(asked) => <EditAttachments {...asked} onClose={closeDialog} />}</Match>
        <Match when={of("stage")}>{(asked) => <StageTopic channelId={asked().channelId} onClose={closeDialog} />}</Match>
        <Match when={channels[of("thread")?.channelId ?? ""]}>{(channel) => <NewThread channel={channel()} message={of("thread")?.message} onClose={closeDialog} />}</Match>
        <Match when={channels[of("chooseAnswer")?.channelId ?? ""]}>{(post) => <ChooseAnswer post={post()} onClose={closeDialog} />}</Match>
        <Match when={channels[of("editThread")?.channelId ?? ""]}>{(thread) => <EditThread thread={thread()} onClose={closeDialog} />}</Match>
        <Match when={channels[of("threadPeople")?.channelId ?? ""]}>{(thread) => <ThreadPeople thread={thread()} onClose={closeDialog} />}</Match>
        <Match when={of("events")} keyed>
          {(asked) => <Events {...asked} onClose={closeDialog} />}
        </Match>
        <Match when={of("dm")}>
          <NewMessage onClose={closeDialog} />
        </Match>
        <Match when={of("group")}>{(asked) => <EditGroup channelId={asked().channelId} onClose={closeDialog} />}</Match>
        <Match when={of("people")}>{(asked) => <AddPeople channelId={asked().channelId} onClose={closeDialog} />}</Match>
        <Match when={of("encryption")} keyed>{(asked) => <EncryptionDialog {...asked} onClose={() => dialog() === asked && closeDialog()} />}</Match>
        <Match when={of("friend")}>{(asked) => <FriendName userId={asked().userId} onClose={closeDialog} />}</Match>
        <Match when={of("scheduled")}>
          <Scheduled onClose={closeDialog} />
        </Match>
        <Match when={of("status")}>
          <SetStatus onClose={closeDialog} />
        </Match>
        <Match when={of("folder")}>{(asked) => <EditFolder folderId={asked().folderId} onClose={closeDialog} />}</Match>
        <Match when={of("remind")}>{(asked) => <Remind message={asked().message} onClose={closeDialog} />}</Match>
        <Match when={of("quote")}>{(asked) => <QuoteDialog message={asked().message} onClose={closeDialog} />}</Match>
        <Match when={of("reactors")}>{(asked) => <Reactors message={asked().message} emoji={asked().emoji} onClose={closeDialog} />}</Match>
        <Match when={of("webhook")} keyed>
          {(asked) => <AboutWebhook message={asked.message} onClose={closeDialog} />}
        </Match>
        <Match when={of("roleMenu")} keyed>{(asked) => <RoleMenuOfMessage {...asked} onClose={closeDialog} />}</Match>
        <Match when={of("sharePage")} keyed>{(asked) => <SharePage {...asked} onClose={closeDialog} />}</Match>
        <Match when={of("pageHistory")} keyed>{(asked) => <PageHistory {...asked} onClose={closeDialog} />}</Match>
        <Match when={of("poll")}>{(asked) => <NewPoll channelId={asked().channelId} onClose={closeDialog} />}</Match>
        <Match when={of("voters")}>{(asked) => <Voters message={asked().message} onClose={closeDialog} />}</Match>
        <Match when={of("forward")}>{(asked) => <Forward messages={asked().messages} onDone={asked().onDone} onClose={closeDialog} />}</Match>
        <Match when={of("move")} keyed>{(asked) => <Move {...asked} onClose={closeDialog} />}</Match>
        <Match when={of("follow")}>{(asked) => <Follow channelId={asked().channelId} onClose={closeDialog} />}</Match>
        <Match when={of("soundboard")}>
          <Soundboard onClose={closeDialog} />
        </Match>
        <Match when={of("share")}>{(asked) => <Share shared={asked().shared} onClose={closeDialog} />}</Match>
        <Match when={of("welcome")} keyed>
          {(asked) => <Arrival {...asked} onClose={() => dialog() === asked && closeDialog()} />}
        </Match>
        <Match when={of("requests")}>{(asked) => <MyRequests guildId={asked().guildId} onClose={closeDialog} />}</Match>
        <Match when={of("contact")} keyed>{(asked) => <ContactDialog {...asked} onClose={closeDialog} />}</Match>
        <Match when={of("report")} keyed>
          {(asked) => <ReportDialog {...asked} onClose={closeDialog} />}
        </Match>
      </Switch>
    </Suspense>
  );
}
