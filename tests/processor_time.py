#!/usr/bin/env python3
"""Runs a command and prints its processor time: tests/processor_time.py COMMAND...

Unlike the shell's `time`, it also counts the processes that outlive their parents, as detached peers do.
"""
import ctypes
import os
import sys
import time

PR_SET_CHILD_SUBREAPER = 36


def main() -> int:
    if len(sys.argv) < 2:
        print(__doc__, file=sys.stderr)
        return 2
    if ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0):
        sys.exit("this process can't adopt orphans")
    began = time.monotonic()
    command = os.posix_spawnp(sys.argv[1], sys.argv[1:], os.environ)
    ended = status = 0
    while ended != command:
        ended, status = os.wait()
    used = os.times()
    print(f"{used.children_user + used.children_system:.0f} s of processor time in {time.monotonic() - began:.0f} s", file=sys.stderr)
    return os.waitstatus_to_exitcode(status)


if __name__ == "__main__":
    sys.exit(main())
