"""The SFTP destination of a restore."""

from typing import Any

from tests.support.services.sftp import SftpServer

PASSWORD = "the password of the place"


def typed(sftp: SftpServer) -> dict[str, Any]:
    """Return the destination as an operator types it. The console takes no SSH key."""
    settings = sftp.settings()
    return {
        "backups.place": settings["place"],
        "backups.sftp_host_keys": list(settings["sftp_host_keys"]),
        "backups.sftp_password": PASSWORD,
    }
