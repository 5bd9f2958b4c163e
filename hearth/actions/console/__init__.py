"""Operations behind the operator console in the web client."""
