"""The `hearth` subcommands. They parse arguments, call the server and print the result."""
