"""The SQLite and PostgreSQL engines, their thread pools and schema migration."""
