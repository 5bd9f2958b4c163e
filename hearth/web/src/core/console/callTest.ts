// Turns a test of the media routes into the cause that an operator can fix.

/** A tested route. Each media process has its own `ufrag`, and `ms` is null without an answer. */
export interface TestedRoute {
  protocol: "udp" | "tcp";
  host: string;
  port: number;
  ufrag: string;
  ms: number | null;
}

export interface CallDiagnosis {
  cause: "ok" | "partial" | "udpBlocked" | "unreachable" | "noAddress";
  /** The UDP endpoints that answered if all is well, and otherwise those that didn't. */
  addresses: string;
}

const isLoopback = (route: TestedRoute) => /^(127\.|::1$)/.test(route.host);

function list(routes: TestedRoute[]): string {
  const endpoints = routes.map(({ host, port }) => (host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`));
  return [...new Set(endpoints)].join(", ");
}

export function diagnoseCall(routes: TestedRoute[]): CallDiagnosis {
  const isReached = ({ host }: TestedRoute) => routes.some((other) => other.host === host && other.ms !== null);
  // A server offers loopback for browsers on its own machine, so total silence there says nothing.
  const udp = routes.filter((route) => route.protocol === "udp" && (isReached(route) || !isLoopback(route)));
  if (!udp.length) return { cause: "noAddress", addresses: "" };
  const answered = udp.filter((route) => route.ms !== null);
  const closed = udp.filter((route) => !answered.some((other) => other.ufrag === route.ufrag));
  if (closed.length) {
    const reached = closed.filter(isReached);
    return reached.length ? { cause: "udpBlocked", addresses: list(reached) } : { cause: "unreachable", addresses: list(closed) };
  }
  // Many browsers have no IPv6.
  const silent = udp.filter((route) => route.ms === null && !isLoopback(route) && !route.host.includes(":"));
  return silent.length ? { cause: "partial", addresses: list(silent) } : { cause: "ok", addresses: list(answered) };
}
