// Sends a Node program's TLS connections for Discord's hosts to the relay. It knows no bot library.
const tls = require("tls");

const relay = JSON.parse(process.env.BOT_RELAY || '{"hosts": [], "proxy_variables": {}}');
const connect = tls.connect;

tls.connect = function (...args) {
  const options = args.find((arg) => arg && typeof arg === "object") || {};
  const host = typeof args[1] === "string" ? args[1] : options.host || options.servername;
  if (!relay.hosts.includes(String(host).toLowerCase().replace(/\.$/, ""))) {
    return connect.apply(this, args);
  }
  // A given socket is a tunnel to the real Discord, through the operator's proxy.
  if (options.socket) options.socket.destroy();
  const target = { host: "127.0.0.1", port: relay.port, servername: relay.server_name };
  const listeners = args.filter((arg) => typeof arg === "function");
  return connect({ ...options, ...target, ca: relay.ca, socket: undefined }, ...listeners);
};
require("module").syncBuiltinESMExports();

// Node doesn't need the relay's proxy, and axios would send it other hosts' requests unencrypted.
for (const [name, value] of Object.entries(relay.proxy_variables)) {
  if (value === null) delete process.env[name];
  else process.env[name] = value;
}
