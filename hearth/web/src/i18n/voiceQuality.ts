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
    websocket:
      "Over a WebSocket, packet loss on your network or the speaker's causes lag. Try a wired connection, or ask the server operator to check the media port.",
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
  stream: {
    label: "Stream details",
    codec: "Codec",
    encoder: "Encoder",
    decoder: "Decoder",
    hardware: "Hardware",
    software: "Software",
    bitrate: "Bitrate",
    limitedViewers: "Limited viewers",
    unwatched: "Statistics appear while someone is watching.",
    paused: "Video paused",
    limit: {
      sender_cpu: { cause: "Limited by the streamer's CPU" },
      sender_upload: { cause: "Limited by the streamer's upload speed" },
      server_upload: {
        cause: "Limited by the server's upload speed",
        advice: "Turn off cameras and other streams, or ask the server operator for more bandwidth.",
      },
      viewer_link: {
        cause: "Limited by your connection",
        advice: "Pause downloads, or use a wired connection. If the video stays paused, ask the streamer for a lower resolution.",
      },
      codec: { cause: "Waiting for a format that your browser can play" },
    },
    ownLimit: {
      sender_cpu: { cause: "Limited by your CPU", advice: "Lower the stream's resolution, or cap your game's frame rate." },
      sender_upload: { cause: "Limited by your upload speed", advice: "Pause uploads, or use a wired connection." },
      viewer_link: { cause: "Limited by your viewers' connections" },
    },
    softwareReason: {
      unavailable: "Your browser reports no hardware encoder for H.264.",
      viewer: "Hardware encoding is off because a viewer can't play H.264.",
      failed: "The hardware encoder failed. The stream will try it again later.",
    },
  },
  video: "{width} × {height}, {frames} fps, {codec} {rate}",
  mbits: "{number} Mbit/s",
  kbits: "{number} kbit/s",
});
