// Texts of the editor and the composer's built-in commands.
import { texts } from "./index.ts";

export const editor = texts("editor", {
  insertEmoji: "Insert emoji",
  add: "Upload or create",
  upload: "Upload a file",
  addPhoto: "Add a photo",
  photoLibrary: "Photo library",
  takePhoto: "Take a photo",
  recordVideo: "Record a video",
  textAsFile: "Upload your message as a file",
  silent: "Send without notifying anyone",
  emoticons: "Convert emoticons to emoji",
  emoticonsHint: "For example, :) in your messages becomes 🙂.",
  nicknameChanged: "Your nickname in this community is now {name}.",
  nicknameReset: "Your nickname was reset.",
  builtIn: "Built-in",
  commands: {
    shrug: "Appends ¯\\_(ツ)_/¯ to your message.",
    tableflip: "Appends (╯°□°)╯︵ ┻━┻ to your message.",
    unflip: "Appends ┬─┬ノ( º _ ºノ) to your message.",
    me: "Sends your message in italics.",
    spoiler: "Hides your message as a spoiler.",
    nick: "Changes your nickname in this community.",
    thread: "Starts a thread.",
  },
  errors: {
    unavailable: "You can't use /{command} here.",
    unknownEmoji: "There's no emoji named {name}.",
    nothingToReactTo: "There's no message to react to.",
    nothingToEdit: "You have no recent message to edit here.",
    notFound: "Your last message doesn't contain “{text}”.",
    stillSending: "Your last message is still sending. Try again in a moment.",
    notSchedulable: "This command can't be scheduled.",
  },
});
