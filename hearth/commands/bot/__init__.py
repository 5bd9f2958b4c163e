"""`hearth bot`: runs ready-made Discord bots against a Hearth server."""
