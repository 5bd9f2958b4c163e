import { expect, test } from "vitest";
import { diagnoseCall, type TestedRoute } from "./callTest.ts";

const LAN = "192.168.1.5";
const udp = (host: string, ms: number | null, port = 80): TestedRoute => ({
  protocol: "udp",
  host,
  port,
  ufrag: String(port),
  ms,
});
const tcp = (host: string, ms: number | null): TestedRoute => ({ ...udp(host, ms), protocol: "tcp" });

test.each([
  ["ok", `${LAN}:80`, [udp(LAN, 1), udp("127.0.0.1", null), tcp(LAN, null)]],
  ["partial", "203.0.113.7:80", [udp("203.0.113.7", null), udp("2001:db8::7", null), udp(LAN, 1)]],
  ["udpBlocked", `${LAN}:80`, [udp("203.0.113.7", null), udp(LAN, null), tcp(LAN, 1)]],
  ["udpBlocked", `${LAN}:81`, [udp(LAN, 1), udp(LAN, null, 81)]],
  ["udpBlocked", "127.0.0.1:80", [udp("127.0.0.1", null), tcp("127.0.0.1", 1)]],
  ["unreachable", `${LAN}:80`, [udp(LAN, null), tcp(LAN, null)]],
  ["noAddress", "", [udp("127.0.0.1", null)]],
  ["noAddress", "", []],
])("%s: %s", (cause, addresses, routes) => {
  expect(diagnoseCall(routes)).toEqual({ cause, addresses });
});
