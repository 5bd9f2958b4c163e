// Texts about the quality of a voice connection.
import { texts } from "./index.ts";

export const voiceQuality = texts("voiceQuality", {
  label: "Voice connection",
  open: "{state}: show details",
  unknown: "Connection",
  measuring: "Measuring the connection…",
  good: "Good connection",
  loss: { fair: "Some packet loss", poor: "High packet loss" },
  jitter: "Unstable connection",
  delay: { fair: "Moderate latency", poor: "High latency" },
  way: {
    loss: "Move closer to your Wi-Fi router, use a wired connection, or pause downloads.",
    jitter: "Your connection or device is busy. Pause downloads, close demanding apps, or use a wired connection.",
    tcp: "Your network blocks UDP, so packet loss causes lag. Try another network, or turn off your VPN.",
    websocket: "Over a WebSocket, packet loss on your network or the speaker's causes lag. Try a wired connection, or ask the server operator to check the media port.",
    far: "The server is far away, you're on a VPN, or your device is busy.",
    farDirect: "The other person is far away, or one of you has a VPN or a busy device.",
  },
  grade: { good: "good", fair: "fair", poor: "poor" },
  roundTrip: "Ping",
  lost: "Packet loss",
  unevenness: "Jitter",
  notYet: "Not measured yet",
  ms: "{number} ms",
  percent: "{number}%",
  route: "Route",
  routes: {
    direct: "Peer-to-peer",
    udp: "UDP (fastest)",
    tcp: "TCP, because your network blocks UDP",
    relay: "Relay, because direct connections are blocked",
    websocket: "WebSocket (fallback)",
  },
  fallback: {
    unreachable: "WebRTC couldn't reach the server's media port, so this call uses a WebSocket. Video quality is lower.",
    interrupted: "The WebRTC connection dropped, so this call switched to a WebSocket. Video quality is lower.",
  },
  video: "{width} × {height}, {frames} fps, {codec} {rate}",
  mbits: "{number} Mbit/s",
  kbits: "{number} kbit/s",
});
