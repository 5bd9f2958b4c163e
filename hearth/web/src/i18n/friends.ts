// Texts of the page of friends.
import { texts } from "./index.ts";

export const friends = texts("friends", {
  firstTitle: "You haven't joined a community yet",
  first: "Create one and invite people, or join with an invite link.",
  firstAction: "Create or join",
  add: "Add a friend by username",
  example: "username",
  send: "Send request",
  sent: "Friend request sent.",
  show: "Show",
  all: "All",
  online: "Online",
  waiting: "Requests",
  waitingCount: "Requests ({count})",
  blocked: "Blocked",
  nobodyOnline: "No friends are online right now.",
  nobody: "Friends you add show up here, whatever communities you share.",
  nobodyWaiting: "No open friend requests.",
  nobodyBlocked: "You haven't blocked anyone.",
  incoming: "Wants to be friends",
  outgoing: "Request sent",
  message: "Message {name}",
  accept: "Accept",
  unblock: "Unblock",
  withdraw: "Withdraw request",
  decline: "Decline",
});
