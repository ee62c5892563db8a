"""The first program of each login by ssh. It takes the job's folder and variables from the agent, so that no file has
them, and then becomes the user's shell. It imports nothing of mycel.

    python _ssh_login.py AGENTS_SOCKET
"""
import json
import os
import signal
import socket
import sys


def main() -> None:
    command = os.environ.get("SSH_ORIGINAL_COMMAND")
    terminal = os.environ.get("TERM", "") if os.isatty(0) else None
    folder, name = os.path.split(sys.argv[1])
    os.chdir(folder)  # The whole path may be too long for a socket.
    with socket.socket(socket.AF_UNIX) as agent, agent.makefile("rb") as answers:
        agent.connect(name)
        agent.sendall(json.dumps(["login", {"command": command, "terminal": terminal}]).encode() + b"\n")
        login = json.loads(answers.readline())
    own = {key: value for key, value in os.environ.items() if key.startswith(("SSH_", "VSCODE_"))}
    own.pop("SSH_ORIGINAL_COMMAND", None)
    os.chdir(login["folder"])
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores them.
        signal.signal(number, signal.SIG_DFL)
    os.execve(login["words"][0], login["words"], login["variables"] | own)


if __name__ == "__main__":
    main()
