"""Operations by subject: every function that a client, an operator or the server can call."""
