#!/usr/bin/env python3
"""The judge of skipped tests: tests/skips.py SUITE LOG...

Prints each skip in the logs that tests/skips.txt doesn't allow on this machine; exit status 1 if there is one. The probes use
the system's own tools, so a fault of mycel can't make a machine look as if it lacked something.
"""
import fnmatch
import functools
import os
import pathlib
import re
import shutil
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
# A message of a unit test or a script, a line of tests/e2e/run.py, and a test of cmocka.
MESSAGE = re.compile(r"(?:SKIPPED: |^SKIP (?=\w+: ))(.*)")
TEST = re.compile(r"\[  SKIPPED \] ([a-z_]\w*)(:(?! \d+ test)|$)")  # cmocka 1.1.7 begins its summary with the group's name
# Root's sandboxes begin in a mount namespace, which an ordinary container denies.
AS_NOBODY = "unshare --mount setpriv --reuid 65534 --regid 65534 --clear-groups " if os.geteuid() == 0 else ""
VETH = "ip link add name one type veth peer name two"
BWRAP = f"{AS_NOBODY}bwrap --unshare-user --unshare-all --ro-bind / / --proc /proc --dev /dev true"
PROBES = {
    "root": '[ "$(id -u)" = 0 ]',
    "sandbox": BWRAP,
    "sandbox-on-linux-4": f"'{sys.executable}' '{HERE}/e2e/support/older_linux.py' {BWRAP}",
    "mounts": "unshare --mount --uts mount -t tmpfs none /mnt",
    "fuse": ("unshare --mount sh -c 'mount -t tmpfs none /mnt && mknod /mnt/fuse c 10 229 && test -e /dev/fuse && "
             "unshare -Urm sh -c \"mount -it fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 x /mnt 3<>/mnt/fuse\"'"),
    "loop-devices": "losetup --find",
    "network-namespaces": f"unshare --net sh -c '{VETH} && ip link add name three type bridge'",
    "traffic-control": f"unshare --net sh -c '{VETH} && tc qdisc add dev one root tbf rate 1mbit burst 10k limit 10k'",
    "packet-filter": "unshare --net nft add table inet probe",
    "time-namespaces": "unshare --time --fork true",
    "avx2": "grep -qw avx2 /proc/cpuinfo",
    "avx512": "grep -qw avx512vl /proc/cpuinfo",
    "debian": "grep -qx ID=debian /etc/os-release",
    "new-go": "GOTOOLCHAIN=local go env GOVERSION | grep -qE '^go1[.](2[6-9]|[3-9][0-9])'",
    "history": f"git -C '{HERE}' cat-file -e 7c1afd8",
}


@functools.cache
def has(thing):
    """A name without a probe is a program's."""
    if thing not in PROBES:
        return shutil.which(thing) is not None
    return subprocess.run(PROBES[thing], shell=True, capture_output=True, check=False).returncode == 0


def rows():
    lines = (HERE / "skips.txt").read_text(encoding="utf-8").splitlines()
    return [line.split(" | ", 2) for line in lines if line and not line.startswith("#")]


def is_allowed(suite, skip):
    return any(re.search(text, skip) and any(fnmatch.fnmatch(suite, one) for one in suites.split())
               and (when == "always" or not has(when.removeprefix("no "))) for suites, when, text in rows())


def skips_in(log):
    for line in log.read_text(encoding="utf-8", errors="replace").splitlines():
        if found := MESSAGE.search(line):
            yield found[1]
        elif found := TEST.match(line):
            yield f"{log.stem}.{found[1]}"


def main():
    suite, *logs = sys.argv[1:]
    skips = {skip for log in map(pathlib.Path, logs) if log.is_file() for skip in skips_in(log)}
    unlisted = sorted(skip for skip in skips if not is_allowed(suite, skip))
    for skip in unlisted:
        print(f"FAILED: {suite} skipped a test, and tests/skips.txt doesn't allow that here: {skip}")
    return 1 if unlisted else 0


if __name__ == "__main__":
    sys.exit(main())
