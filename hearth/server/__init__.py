"""The server process, which wires all other layers together. Start reading at `run`."""
