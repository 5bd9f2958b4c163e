// Runs a new client for each connection to a Unix socket, because loading discord.js costs more
// than most tests do. It ends with its standard input. Usage: host.mjs SOCKET
import { once } from "node:events";
import { createServer } from "node:net";
import { runClient } from "./client.mjs";

// A client can still answer after its commands have ended, as one on standard output can.
const server = createServer({ allowHalfOpen: true }, async (socket) => {
  socket.on("error", () => {}); // The test has gone.
  await runClient(socket, socket);
  socket.end();
});
await once(server.listen(process.argv[2]), "listening");
console.log("ready");
await once(process.stdin.resume(), "end");
process.exit(0);
