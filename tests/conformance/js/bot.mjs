// One client in a process of its own, on standard input and output.
import { runClient } from "./client.mjs";

await runClient(process.stdin, process.stdout);
process.exit(0);
