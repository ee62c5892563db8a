"""Machines that run OpenSSH and cron, and have neither mycel nor its libraries: network, mount and host name namespaces on a
switch of their own. The user `lab` logs in from the machine `head`. Needs root, and `setup_sshd` of build/setup.sh."""
import contextlib
import glob
import json
import os
import shutil
import signal
import subprocess
import sysconfig
from collections.abc import Iterator

from harness import GUARD, ROOT, Result, Skipped, World, until

PACKAGES = os.path.join(ROOT, ".cache", "sshd", "root")
LIBRARIES = f"/usr/lib/{sysconfig.get_config_var('MULTIARCH')}"
MISSING = ("libzmq", "libsodium", "libmsgpack", "libhwloc", "libjansson", "libzip", "libstemmer", "libpng16", "libnorm",
           "libpgm", "libminiupnpc", "libmicrohttpd", "libfuse3")
USER = 4711
BOOT = """set -e
echo "$1" > /proc/sys/kernel/hostname
eval "$4"
mount -t overlay libraries -o "lowerdir=libraries:$2" "$2"
mount -t overlay etc -o lowerdir=etc:/etc /etc
[ ! -d /etc/cron.d ] || mount -t tmpfs none /etc/cron.d
mount --bind hosts /etc/hosts
mount --bind local /usr/local
mount --bind "$3" /home
mount --bind "$1/spool" /var/spool
mount -t tmpfs none /run
mount -t tmpfs none /tmp
mkdir -m 755 /run/sshd
cd /
/usr/local/bin/cron
exec /usr/local/bin/sshd -D -e -f /etc/sshd_config ${5:+-o "SetEnv $5"}
"""


def must(*words: str, stdin: str = "") -> str:
    return subprocess.run(words, input=stdin, check=True, capture_output=True, text=True, timeout=GUARD).stdout


class Hosts:
    """n1 to nCOUNT, all off at first. `shared`: they have one /home. `variables` are set in every login."""

    def __init__(self, world: World, count: int, shared: bool, variables: dict[str, str]) -> None:
        self.world, self.shared = world, shared
        self.names = [f"n{k}" for k in range(1, count + 1)]
        self.networks = {name: self.hold_network() for name in ("head", *self.names)}
        self.addresses = {"head": "10.88.0.254"}
        self.ip("head", "link add switch up type bridge", "addr add 10.88.0.254/24 dev switch", "link set lo up",
                *(f"link add {n} up master switch type veth peer name eth0 netns {self.networks[n].pid}" for n in self.names))
        self.write_system(variables)
        self.renumber(0)

    def hold_network(self) -> subprocess.Popen[bytes]:
        holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.world.processes.append(holder)
        assert holder.stdout
        if not holder.stdout.readline():
            raise Skipped("no network namespaces here")
        return holder

    def inside(self, name: str) -> list[str]:
        return ["nsenter", f"--net=/proc/{self.networks[name].pid}/ns/net"]

    def ip(self, name: str, *lines: str) -> None:
        must(*self.inside(name), "ip", "-batch", "-", stdin="\n".join(lines) + "\n")

    def write_system(self, variables: dict[str, str]) -> None:
        path, file = self.world.path, self.world.file
        for folder in ("libraries", "etc/pam.d", "etc/keys", "local/bin", "bin", *(f"{n}/spool/cron/crontabs" for n in self.names),
                       *(f"{self.home_of(n)}/lab" for n in self.names)):
            os.makedirs(path(folder), exist_ok=True)
        for name in self.names:
            os.chown(path(self.home_of(name), "lab"), USER, USER)
            os.chown(path(name, "spool/cron/crontabs"), USER, USER)
        for name in MISSING:
            for library in glob.glob(f"{name}*", root_dir=LIBRARIES):
                os.mknod(path("libraries", library), 0o20000, 0)  # a whiteout
        os.mknod(path("etc/crontab"), 0o20000, 0)
        for program in ("sbin/sshd", "sbin/cron", "bin/crontab"):
            shutil.copy(f"{PACKAGES}/usr/{program}", path("local/bin"))
        # From OpenSSH 9.8 on, sshd starts further programs for each connection.
        helpers = ""
        for program, setting in (("sshd-session", "SshdSessionPath"), ("sshd-auth", "SshdAuthPath")):
            if os.path.exists(f"{PACKAGES}/usr/lib/openssh/{program}"):
                shutil.copy(f"{PACKAGES}/usr/lib/openssh/{program}", path("local/bin"))
                helpers += f"{setting} /usr/local/bin/{program}\n"
        for key in ("etc/host_key", "user_key"):
            must("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", path(key))
        for name in self.names:
            shutil.copy(path("user_key.pub"), path("etc/keys", name))
        file("etc/passwd", f"root:*:0:0::/root:/bin/sh\nsshd:*:100:100::/run/sshd:/bin/false\nlab:*:{USER}:{USER}::/home/lab:/bin/sh\n")
        file("etc/group", f"root:*:0:\ncrontab:*:101:\nlab:*:{USER}:\n")
        file("etc/hosts", "")
        file("etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n")
        file("etc/pam.d/cron", "".join(f"{kind} required pam_permit.so\n" for kind in ("auth", "account", "session")))
        file("etc/key_of_host", '#!/bin/sh\ncat "/etc/keys/$(uname -n)"\n')
        os.chmod(path("etc/key_of_host"), 0o755)
        settings = " ".join(f"{name}={value}" for name, value in {"MYCEL_CONF": "", **variables}.items())
        file("etc/sshd_config", "HostKey /etc/host_key\nAuthorizedKeysFile none\nAuthorizedKeysCommand /etc/key_of_host\n"
             f"AuthorizedKeysCommandUser root\nPasswordAuthentication no\nKbdInteractiveAuthentication no\nPidFile none\nSetEnv {settings}\n{helpers}")
        with open(path("etc/host_key.pub")) as public:
            file("known_hosts", f"n* {public.read()}")
        file("ssh_config", f"User lab\nIdentityFile {path('user_key')}\nIdentityAgent none\nUserKnownHostsFile {path('known_hosts')}\n"
             "KexAlgorithms curve25519-sha256\nCiphers aes128-gcm@openssh.com\nUpdateHostKeys no\n")
        os.chmod(file("bin/ssh", f'#!/bin/sh\nexec {shutil.which("ssh")} -F {path("ssh_config")} "$@"\n'), 0o755)
        must("unshare", "--mount", "sh", "-c", 'mount -t overlay libraries -o "lowerdir=$0:$1" "$1" && PATH=$PATH:/sbin ldconfig -X -C "$2"',
             path("libraries"), LIBRARIES, path("etc/ld.so.cache"))

    def home_of(self, name: str) -> str:
        return "shared" if self.shared else f"{name}/home"

    def renumber(self, first: int) -> None:
        """Gives every name the address after `first` plus its number. A machine takes it when it boots."""
        self.addresses.update({name: f"10.88.0.{first + k}" for k, name in enumerate(self.names, 1)})
        self.world.file("hosts", "127.0.0.1 localhost\n" + "".join(f"{at} {name}\n" for name, at in self.addresses.items()))

    def boot(self, name: str, setup: str = "", variables: str = "") -> None:
        """Root runs `setup` among the host's mounts. `variables`, as in "A=1 B=2", replace those of all hosts."""
        self.ip(name, "link set lo up", "link set eth0 up", f"addr add {self.addresses[name]}/24 dev eth0")
        with open(self.world.path(f"{name}.log"), "wb") as log:
            script = ["sh", "-c", BOOT, "boot", name, LIBRARIES, self.home_of(name), setup, variables]
            sshd = subprocess.Popen([*self.inside(name), "unshare", "--mount", "--uts", *script],
                                    cwd=self.world.folder, env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.world.processes.append(sshd)
        until(lambda: "listening" in self.log(name) or sshd.poll() is not None, f"{name} boots", every=0.01)
        if sshd.poll() is not None:
            raise Skipped(f"a host can't boot here: {self.log(name)}")

    def log(self, name: str) -> str:
        with open(self.world.path(f"{name}.log")) as log:
            return log.read()

    def processes(self, name: str) -> list[int]:
        holder, found = self.networks[name].pid, []
        network = os.readlink(f"/proc/{holder}/ns/net")
        for link in glob.glob("/proc/[0-9]*/ns/net"):
            with contextlib.suppress(OSError):
                if os.readlink(link) == network:
                    found.append(int(link.split("/")[2]))
        return [pid for pid in found if pid != holder]

    def power_off(self, name: str) -> None:
        def kill_all() -> bool:
            running = self.processes(name)
            for pid in running:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            return not running

        if name != "head":
            self.ip(name, "addr flush dev eth0", "link set eth0 down")
            self.ip("head", "neigh flush dev switch")
        until(kill_all, f"{name} is off", every=0.01)

    def on_head(self, *words: str, stdin: str = "", guard: float = 4 * GUARD) -> Result:
        env = {**self.world.env, "PATH": f"{self.world.path('bin')}:{os.environ['PATH']}"}
        done = subprocess.run([*self.inside("head"), "unshare", "--mount", "--uts", "sh", "-c",
                               'echo head > /proc/sys/kernel/hostname && mount --bind hosts /etc/hosts && exec "$@"', "head", *words],
                              cwd=self.world.folder, env=env, input=stdin, capture_output=True, text=True, timeout=guard, check=False)
        return Result(done.returncode, done.stdout, done.stderr)

    def ask(self, name: str, words: str) -> dict:
        """What `mycel WORDS --json` prints on a host; {} if it prints nothing."""
        lines = self.on_head("ssh", name, f".local/bin/mycel {words} --json").out.splitlines()
        return json.loads(lines[-1]) if lines else {}


@contextlib.contextmanager
def ssh_hosts(world: World, count: int, shared: bool = False, variables: dict[str, str] | None = None) -> Iterator[Hosts]:
    if os.geteuid() != 0 or not os.path.exists(f"{PACKAGES}/usr/sbin/cron") or not shutil.which("ssh"):
        raise Skipped("NO HOSTS WITH SSH HERE: they need root, and sshd and cron in .cache/sshd (./run-tests fetches them)")
    umask = os.umask(0o022)
    try:
        hosts = Hosts(world, count, shared, variables or {})
        try:
            yield hosts
        finally:
            for name in hosts.networks:
                hosts.power_off(name)
    finally:
        os.umask(umask)
