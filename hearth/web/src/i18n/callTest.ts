// The operator's test of a call's path, at the end of the setup and in the console.
import { texts } from "./index.ts";

export const callTest = texts("callTest", {
  title: "Call test",
  ok: { text: "Calls work from this device.", fix: "Hearth answers over UDP at {addresses}." },
  partial: {
    text: "Calls work from this device, but maybe not from everywhere.",
    fix: "There is no answer at {addresses}. If people in other networks need that address, forward its UDP port in your router, and test on mobile data.",
  },
  udpBlocked: {
    text: "The UDP port is closed, so calls may stutter.",
    fix: "The server is reachable, but not over UDP at {addresses}. Open that UDP port in your firewall, router and container. If it's published under another number, change the voice port.",
  },
  unreachable: {
    text: "Can't reach the voice address, so calls use a slower fallback.",
    fix: "There is no answer at {addresses}. Check that this is the address of the server or its host, and that the UDP port is published and open.",
  },
  noAddress: {
    text: "There is no voice address for this network, so calls use a slower fallback.",
    fix: "Enter the IP address or hostname at which this device reaches the server as a voice address.",
  },
  settings: "Change the voice address or port",
  microphone: "Test your microphone",
});
