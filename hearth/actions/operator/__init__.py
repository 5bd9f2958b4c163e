"""Operations for the server's operators, and account deletion and export."""
