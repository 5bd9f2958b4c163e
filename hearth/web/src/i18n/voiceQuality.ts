// Texts about the quality of a voice connection.
import { texts } from "./index.ts";

export const voiceQuality = texts("voiceQuality", {
  label: "Voice connection",
  open: "{state}: show details",
  unknown: "Connection",
  measuring: "Measuring the connection…",
  good: "Good connection",
  loss: { fair: "Some sound is lost", poor: "A lot of sound is lost" },
  jitter: "Uneven sound",
  delay: { fair: "Slight delay", poor: "Long delay" },
  way: {
    loss: "Move closer to your Wi-Fi router, use a cable, or pause downloads.",
    jitter: "Something else uses your connection. Pause downloads, or use a cable.",
    tcp: "Your network blocks UDP, so lost data delays everything after it. Try another network, or turn off your VPN.",
    far: "The server is far away, or you use a VPN.",
    farDirect: "The other person is far away, or one of you uses a VPN.",
  },
  grade: { good: "good", fair: "fair", poor: "poor" },
  roundTrip: "Round trip",
  lost: "Packet loss",
  unevenness: "Jitter",
  notYet: "Not known yet",
  ms: "{number} ms",
  percent: "{number}%",
  route: "Route",
  routes: {
    direct: "Direct connection between the two of you",
    udp: "UDP, the fastest way",
    tcp: "TCP, because your network blocks UDP",
    relay: "A relay, because nothing else gets through",
  },
  encrypted: "Encrypted on the way to the server. The person who runs the server could listen.",
  encryptedDirect: "Encrypted between the two of you.",
  video: "{width} × {height}, {frames} fps, {codec} {rate}",
  mbits: "{number} Mbit/s",
  kbits: "{number} kbit/s",
});
