"""Creates, encrypts, uploads and restores backups."""
