"""Encrypted backups at a place: a folder, a bucket or an SFTP server."""
