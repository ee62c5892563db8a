"""The keys of one attempt's logins by ssh. The starter makes both pairs, so it knows the host's key beforehand.

They lie in the job's record, which no mount shows (client/secret_files.c). tools/job/ssh.c has the entry that names
them.
"""
import contextlib
import os
import pathlib
import subprocess
import tempfile

USER_KEY, KNOWN_HOSTS = "ssh-key", "ssh-known-hosts"
HOST_ALIAS = "mycel-job"
# The entry allows only this type, which is rare. So ssh offers a lender none of the keys that other entries name.
USER_KEY_TYPE = ("-t", "ecdsa", "-b", "384")
HOST_KEY_TYPE = ("-t", "ed25519")


def _generate(folder: str, name: str, kind: tuple[str, ...]) -> tuple[str, str]:
    """Returns a private key and its public one. Raises OSError."""
    path = pathlib.Path(folder, name)
    done = subprocess.run(["ssh-keygen", "-q", *kind, "-N", "", "-C", HOST_ALIAS, "-f", path], capture_output=True,
                          stdin=subprocess.DEVNULL, text=True, errors="replace", check=False)
    if done.returncode:
        raise OSError(f"ssh-keygen has failed: {done.stderr.strip()}")
    return path.read_text(encoding="ascii"), path.with_suffix(".pub").read_text(encoding="ascii")


def remove(record: int) -> None:
    for name in (USER_KEY, KNOWN_HOSTS):
        with contextlib.suppress(OSError):
            os.unlink(name, dir_fd=record)


def make(record: int, path: str) -> dict[str, str]:
    """Writes the client's files into the record's folder, which is open, and returns the keys that sshd needs."""
    with tempfile.TemporaryDirectory(dir=path) as folder:
        user_private, user_public = _generate(folder, "user", USER_KEY_TYPE)
        host_private, host_public = _generate(folder, "host", HOST_KEY_TYPE)
    remove(record)
    for name, text in ((USER_KEY, user_private), (KNOWN_HOSTS, f"{HOST_ALIAS} {host_public}")):
        with open(os.open(name, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600, dir_fd=record), "wb") as file:
            file.write(text.encode())
    return {"host_key": host_private, "user_key": user_public}
