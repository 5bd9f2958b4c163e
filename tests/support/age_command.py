"""The `age` command, used as the manual describes."""

import os
import pty
from pathlib import Path
from subprocess import PIPE, Popen

from tests.support.requirements import require_program


def decrypt_with_keyring(message: Path, keyring: Path, dm_key: str) -> str:
    """Return a message's signed text. age reads the passphrase only from a terminal."""
    command = [require_program("age"), "--decrypt", "--identity", keyring, message]
    controller, terminal = pty.openpty()
    # Without a controlling terminal, age uses the one on its input.
    with Popen(command, stdin=terminal, stdout=PIPE, stderr=PIPE, start_new_session=True) as age:
        os.write(controller, f"{dm_key}\n".encode())
        output, errors = age.communicate()
    os.close(controller)
    os.close(terminal)
    assert age.returncode == 0, errors
    return output.decode()
