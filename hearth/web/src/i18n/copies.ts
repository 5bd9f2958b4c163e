// Texts of forwarded and published messages, and of following announcement channels.
import { texts } from "./index.ts";

export const copies = texts("copies", {
  forward: {
    title: "Forward message",
    intro: { one: "Choose up to {count} channel or conversation.", other: "Choose up to {count} channels or conversations." },
    comment: "Comment (optional)",
    action: "Forward",
    done: "Forwarded to {places}.",
    failed: "Couldn't forward to {place}. {reason}",
    mark: "Forwarded",
    from: "{place} · {time}",
  },
  publish: {
    title: "Publish this message?",
    text: "It will be sent to all channels that follow this one. Any edits you make will show up there too.",
    action: "Publish",
    limit: "You can publish 10 messages an hour here. Try again in {time}.",
  },
  follow: {
    title: "Follow {channel}",
    intro: "Messages published here will appear in your channel.",
    community: "Community",
    channel: "Channel",
    action: "Follow",
    done: "{channel} now gets these announcements.",
    nowhere: "You need the “Manage webhooks” permission in a text channel of one of your communities.",
  },
  followers: {
    title: "Followers",
    intro: "These communities receive every message published here.",
    none: "No communities follow this channel.",
    by: "Set up by {name}",
    paused: "Paused: this person no longer has access, or only this channel is age-restricted",
    remove: "Remove",
    ask: "Remove {name} as a follower?",
    text: "The community will stop receiving announcements but keep past ones. Anyone who can see this channel can follow it again.",
  },
  following: {
    intro: "This message was published in an announcement channel that this channel follows.",
    source: "Follows {channel} in {community}",
    paused: "Paused: the followed channel is gone, private or age-restricted",
    stopped: "This channel no longer follows it.",
    stop: "Unfollow",
    ask: "Unfollow {name}?",
    text: "This channel will stop receiving announcements. Past ones won't be deleted.",
  },
});
