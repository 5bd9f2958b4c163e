// Logging in one device from another: the page of the new device, and the dialog of the logged-in one.
import { texts } from "./index.ts";

export const loginCode = texts("loginCode", {
  page: {
    intro: "On a device where you're logged in, open the You tab or click your name, and choose “Add a device”.",
    code: "Login code",
    typo: "This code has a typo. Compare it with the one on your other device.",
    ask: "Log in as {name}?",
    askIntro: "Continue only if this is your account. Its owner can read everything that you do in it.",
    waiting: "Enter this number on your other device",
    waitingIntro: "You'll then be logged in here as {name}.",
  },
  dialog: {
    intro: "Log in on your phone or another computer without typing a password there.",
    show: "Show code",
    qr: "QR code for logging in",
    steps: "Scan the QR code with the new device, or open {url} there and enter this code:",
    warning: "The code works once, for five minutes. Never give it to anyone.",
    claimed: "{device} wants to log in to your account.",
    sameNetwork: "It's on the same network as this device.",
    otherNetwork: "It seems to be on another network, such as mobile data.",
    number: "Number on the new device",
    numberHint: "Continue only if that device is in front of you. If it shows no number, cancel.",
    approve: "Log in device",
    done: "The new device is logged in.",
    expired: "The code has expired.",
  },
  refused: {
    WRONG_NUMBER: "Wrong number. If you typed it correctly, someone else has used your code, so cancel.",
  },
  errors: {
    990053: "This code is wrong, has expired, was canceled or was used on another device. Get a new one.",
  },
});
