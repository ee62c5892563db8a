"""`cluster up`, `upgrade` and `down` on machines that run OpenSSH and have nothing of mycel."""
import glob
import os
import random
import shutil
import time
from concurrent.futures import ThreadPoolExecutor

from harness import GUARD, ROOT, TINY_MODEL, Result, Skipped, World, case, equal, expect, sentences, until
from support.network.ssh_hosts import Hosts, ssh_hosts

COVERS = ("tools/cluster", "tools/login.c")
MAIN_CASES = ("one_command_starts_two_hosts", "bad_hosts_found_no_cluster")
GATE_CASES = ("one_command_makes_a_cluster",)
LONG_CASES = ("a_failed_upgrade_spares_the_other_hosts", "new_settings_and_down_say_what_they_end",
              "an_upgrade_waits_for_a_job_only_with_drain")
COUNT = 12 if os.environ.get("MYCEL_FULL") else 3
PATIENT = ("--timeout", f"{GUARD}s")


def rows(result: Result, *fields: str) -> dict[str, tuple]:
    return {host["host"]: tuple(host[field] for field in fields) for host in result.json["hosts"]}


def sees(hosts: Hosts, name: str) -> set[str]:
    return {peer["name"] for peer in hosts.ask(name, "peers").get("peers", []) if peer["state"] == "alive"}


def another_build(world: World) -> str:
    newer = shutil.copy(world.binary, world.path("newer"))
    with open(newer, "ab") as program:
        program.write(b"another build")
    return newer


def upgrade_during_a_run(world: World, hosts: Hosts) -> None:
    newer = another_build(world)
    world.file("n1/home/lab/text.txt", sentences(200_000))
    world.file("n1/home/lab/tiny.model", TINY_MODEL)
    run = hosts.ask("n1", "train --data text.txt --model tiny.model --rounds 100000 --inner-steps 4 --seed 1 --detach")["run"]
    before = until(lambda: hosts.ask("n1", f"runs show {run}").get("history"), "the run closes a round")
    upgraded = hosts.on_head(newer, "cluster", "upgrade", "lab", *PATIENT, "--json")
    equal(rows(upgraded, "cause", "upgraded"), {name: (None, True) for name in hosts.names}, "the upgrade")
    for host in upgraded.json["hosts"]:
        equal(os.path.getsize(f"/proc/{host['peers'][0]['pid']}/exe"), os.path.getsize(newer), f"the program of {host['host']}")
        equal(len(glob.glob(world.path(host["host"], "home/lab/.local/state/*/*/.programs/*"))), 1, "programs that stay")
    until(lambda: hosts.ask("n1", f"runs show {run}").get("peers") == COUNT, "all train again")
    hosts.ask("n1", f"runs cancel {run}")
    after = hosts.ask("n1", f"runs show {run}")["history"]
    equal([r["round"] for r in after], list(range(after[0]["round"], after[-1]["round"] + 1)), "the closed rounds")
    expect(all(r["tokens"] for r in after), "every round has trained")
    print(f"     rounds {after[0]['round']} to {after[-1]['round']} had at least {min(r['peers'] for r in after)} of {COUNT} peers", flush=True)
    first = hosts.ask(hosts.names[-1], f"runs show {run} --round {before[-1]['round']}")
    equal(first["params_hash"], before[-1]["params_hash"], "a round before the upgrade")
    equal(hosts.on_head(newer, "cluster", "upgrade", "lab", "--json").good().json["changed"], False, "a second upgrade")


@case
def one_command_makes_a_cluster(world: World) -> None:
    """Failing hosts are named, a second call changes nothing, an upgrade keeps a run going, and all survive a reboot."""
    with ssh_hosts(world, COUNT) as hosts:
        names, off, locked = hosts.names, hosts.names[0], hosts.names[-1]
        up = (world.binary, "cluster", "up", "lab", f"n[1-{COUNT}]", "--set", "no-lan=yes", "--set", "cpus=1", *PATIENT, "--json")
        for name in names:
            hosts.boot(name)
        began = time.monotonic()
        made = hosts.on_head(*up)
        print(f"     {COUNT} hosts see each other after {time.monotonic() - began:.1f} s", flush=True)
        equal(rows(made, "cause", "copied", "boot"), {name: (None, True, "cron") for name in names}, "the first call")
        again = hosts.on_head(*up).good()
        equal((again.json["changed"], rows(again, "peers")), (False, rows(made, "peers")), "the second call")
        upgrade_during_a_run(world, hosts)

        for name in names:
            hosts.power_off(name)
        hosts.renumber(100)
        order = random.sample(names, COUNT)
        for name in order:
            hosts.boot(name)
        for name in names:
            status = hosts.ask(name, f"status --wait {COUNT} --timeout {GUARD}s")
            equal((status.get("peers_up"), status.get("addresses", [])[:1]), (COUNT - 1, [f"{hosts.addresses[name]}:6173"]), f"{name} after the boots {order}")

        equal(rows(hosts.on_head(world.binary, "cluster", "down", "lab", "--json").good(), "state"), dict.fromkeys(names, ("down",)), "down")
        for name in names:
            with open(world.path(name, "spool/cron/crontabs/lab")) as table:
                expect("mycel" not in table.read(), f"{name} starts nothing at boot")
        hosts.power_off(off)
        world.file(f"etc/keys/{locked}", "")
        partly = hosts.on_head(*up[:-1]).good(1)
        lines = {line.split()[0]: line for line in partly.out.splitlines()}
        expect("is it on?" in lines[off] and "refuses your key" in lines[locked], f"both are named:\n{partly.out}")
        print(f"     {lines[off]}\n     {lines[locked]}", flush=True)
        equal([name for name in names if lines[name].split()[1] == "up"], names[1:-1], "the others")
        until(lambda: sees(hosts, names[1]) >= set(names[1:-1]), "the others see each other", every=0.3)


@case
def one_command_starts_two_hosts(world: World) -> None:
    """Each gets the program, and they see each other."""
    with ssh_hosts(world, 2) as hosts:
        for name in hosts.names:
            hosts.boot(name)
        made = hosts.on_head(world.binary, "cluster", "up", "lab", "n[1-2]", "--set", "no-lan=yes", *PATIENT,
                             "--json").good()
        equal(rows(made, "cause", "copied"), dict.fromkeys(hosts.names, (None, True)), "the hosts")
        until(lambda: "n2" in sees(hosts, "n1"), "n1 sees n2", every=0.3)


@case
def hosts_share_a_home_and_have_gpus(world: World) -> None:
    """With one /home for all: a peer for each emulated GPU, an administrator, a file of hosts, and the user's own cron jobs."""
    driver = os.path.join(ROOT, "zig-out", "tests", "libfakegpu.so")
    if not os.path.exists(driver):
        raise Skipped("NO EMULATED GPU HERE (zig build fake makes it)")
    with ssh_hosts(world, 2, shared=True, variables={"MYCEL_CUDA_LIBRARY": "/usr/local/libfakegpu.so", "MYCEL_FAKE_DEVICES": "2"}) as hosts:
        shutil.copy(driver, world.path("local"))
        for name in hosts.names:
            hosts.boot(name)
        hosts.on_head("ssh", "n1", "crontab -", stdin="0 0 31 2 * true\n").good()
        listed = world.file("hostfile", "# the lab\nn1 slots=2\n\nlab@n2\n")
        made = hosts.on_head(world.binary, "cluster", "up", "lab", "--hosts", listed, "--per-gpu", "--admin", "lab@n2", "--set", "cpus=1",
                             *PATIENT, "--json")
        equal(rows(made, "cause"), {"n1": (None,), "lab@n2": (None,)}, "failures")
        equal([(p["name"], p["gpu"]) for host in made.json["hosts"] for p in host["peers"]],
              [(f"{name}-{k}", f"nvidia:{k}") for name in hosts.names for k in (0, 1)], "the peers")
        equal([hosts.ask(name, "status")["role"] for name in hosts.names], ["member", "sponsor"], "the roles")
        equal(hosts.ask("n1", "hw")["peer"]["limits"]["gpus"], "nvidia:0", "the first peer's GPU")
        again = hosts.on_head(world.binary, "cluster", "up", "lab", *PATIENT, "--json").good()
        equal((again.json["changed"], rows(again, "peers")), (False, rows(made, "peers")), "a call without hosts and flags")
        hosts.on_head(world.binary, "up", "--detach", "-q").good()
        equal(hosts.on_head(world.binary, "status", "--wait", "5", *PATIENT, "--json").json.get("role"), "founder", "the head's own peer")
        equal(rows(hosts.on_head(world.binary, "cluster", "down", "lab", "n1", "--json").good(), "state"), {"n1": ("down",)}, "down")
        equal(hosts.on_head("ssh", "n1", "crontab -l").good().out, "0 0 31 2 * true\n", "the user's own jobs")
        equal(list(rows(hosts.on_head(world.binary, "cluster", "down", "lab", "--json").good())), ["lab@n2"], "the hosts that are left")


@case
def new_settings_and_down_say_what_they_end(world: World) -> None:
    """`up --set` names the setting that it drops and the part that it ends; `down --drain` waits for a part."""
    with ssh_hosts(world, 1) as hosts:
        hosts.boot("n1")
        cluster = (world.binary, "cluster")
        hosts.on_head(*cluster, "up", "lab", "n1", "--set", "cpus=2", *PATIENT).good()
        task = hosts.ask("n1", "task run --detach --json -- sleep 20 #")["id"]

        def runs() -> bool:
            return bool(hosts.ask("n1", f"task show {task}").get("running"))

        until(runs, "the part runs")
        said = hosts.on_head(*cluster, "up", "lab", "--set", "cpus=1", *PATIENT).good().err
        expect("drops the setting 'cpus = 2'" in said and "Ending 1 running part" in said, said)
        until(runs, "the part runs again")
        said = hosts.on_head(*cluster, "down", "lab", "n1", "--drain").good().err
        expect("Waiting for 1 running part" in said and "1 task with unfetched results" in said, said)


@case
def an_upgrade_waits_for_a_job_only_with_drain(world: World) -> None:
    """Without that flag it warns, and the job fails. `down --drain` waits, too."""
    with ThreadPoolExecutor() as pool, ssh_hosts(world, 1) as hosts:
        hosts.boot("n1")
        hosts.on_head(world.binary, "cluster", "up", "lab", "n1", *PATIENT).good()
        program = another_build(world)
        for words, wanted, status in (("upgrade lab --drain", "Waiting for n1's job", 0),
                                      ("upgrade lab", "the restart of n1 ends n1's job", 1),
                                      ("down lab --drain", "Waiting for n1's job", 0)):
            hosts.on_head(world.binary, "cluster", "upgrade", "lab").good()  # only this build has the Python package
            # The rank ends once the command has told of its wait.
            log = world.file("n1/home/lab/said", "")
            os.chmod(log, 0o666)
            rank = "sh -c 'echo >said; until grep -q Waiting.for.n1 said; do sleep 0.1; done'"
            job = pool.submit(hosts.on_head, "ssh", "n1", f".local/bin/mycel torchrun --standalone --no-python {rank}")
            until(lambda job=job, log=log: job.done() or os.path.getsize(log), "the rank runs")
            if job.done():
                job.result().good()
            said = hosts.on_head("sh", "-c", f"{program} cluster {words} 2>{log} && cat {log}").good().out
            expect(wanted in said, said)
            job.result().good(status)
        world.run("cluster", "upgrade", "lab", "--drain", "--now").good(2)


@case
def a_failed_upgrade_spares_the_other_hosts(world: World) -> None:
    """An upgrade stops at the first host whose peer doesn't come back, and can be finished when that one is mended."""
    with ssh_hosts(world, 2) as hosts:
        for name in hosts.names:
            hosts.boot(name)
        before = hosts.on_head(world.binary, "cluster", "up", "lab", "n1", "n2", *PATIENT, "--json").good()
        newer, conf = another_build(world), ".local/state/mycel-clusters/*/n1"
        hosts.on_head("ssh", "n1", f"cd {conf} && echo 'listen = 10.88.0.99:7000' > mycel.conf").good()
        causes = rows(hosts.on_head(newer, "cluster", "upgrade", "lab", "--json").good(1), "cause")
        expect("10.88.0.99" in causes["n1"][0] and "failed on n1" in causes["n2"][0], f"the causes: {causes}")
        equal(hosts.ask("n2", "status")["pid"], before.json["hosts"][1]["peers"][0]["pid"], "the other host's process")
        hosts.on_head("ssh", "n1", f"rm {conf}/mycel.conf").good()
        for verb in ("up", "upgrade"):
            after = hosts.on_head(newer, "cluster", verb, "lab", *PATIENT, "--json").good()
        equal([os.path.getsize(f"/proc/{host['peers'][0]['pid']}/exe") for host in after.json["hosts"]], [os.path.getsize(newer)] * 2, "the programs")


@case
def bad_hosts_found_no_cluster(world: World) -> None:
    """Mistakes are named before anything is made, and before ssh runs."""
    for words, status, said in ((("up", "lab"), 2, "no hosts"), (("up", "lab", "n[3-1]"), 2, "n[3-1]"),
                                (("up", "lab", "n1", "--admin", "n2"), 2, "isn't among"), (("up", "lab", "--hosts", "none"), 2, "cannot read"),
                                (("up", "l/ab", "n1"), 2, "invalid cluster name"), (("upgrade", "lab"), 1, "no cluster lab")):
        result = world.run("cluster", *words, env={"PATH": world.path("nothing")})
        expect(result.status == status and said in result.err, f"{words}: exit {result.status}, {result.err}")
    equal(glob.glob(world.path(".local/state/*/*")), [], "homes")
    missing = world.run("cluster", "up", "lab", "n1", env={"PATH": world.path("nothing")}).good(1)
    expect("cannot run ssh" in missing.out, f"without ssh: {missing.out}")


@case
def ssh_settings_for_logins_are_overridden(world: World) -> None:
    """ssh refuses a command beside a RemoteCommand. Here a stand-in takes the connection, so nothing is dialled."""
    config = world.file("config", f"RemoteCommand tmux new -A\nProxyCommand touch {world.path('dialled')}\n")
    os.mkdir(world.path("bin"))
    os.chmod(world.file("bin/ssh", f'#!/bin/sh\nexec {shutil.which("ssh")} -F {config} "$@"\n'), 0o755)
    said = world.run("cluster", "up", "lab", "n1", env={"PATH": f"{world.path('bin')}:/usr/bin:/bin"}).good(1)
    expect(os.path.exists(world.path("dialled")), f"ssh didn't connect: {said.out}")


# systemd's two commands, as far as a user's service needs them.
SYSTEMD = {"loginctl": """case $* in *enable-linger*) touch /tmp/linger ;; *) [ -e /tmp/linger ] && echo Linger=yes ;; esac""",
           "systemctl": """echo "$2" >> /tmp/systemctl
start=$(sed -n 's/^ExecStart=//p' "$HOME/.config/systemd/user/$3" 2>/dev/null)
case $2 in start) sh -c "$start --detach" ;; stop) sh -c "${start%'"up"'*} down --if-needed" ;; esac"""}


@case
def a_host_with_systemd_gets_a_service(world: World) -> None:
    """The user lingers, and the service is for its host alone, since others may share the folder. systemd is played here."""
    with ssh_hosts(world, 1, variables={"XDG_RUNTIME_DIR": "/tmp"}) as hosts:
        for name, script in SYSTEMD.items():
            os.chmod(world.file(f"local/bin/{name}", f"#!/bin/sh\n{script}\n"), 0o755)
        hosts.boot("n1")
        hosts.on_head("ssh", "n1", "mkdir /tmp/systemd && touch /tmp/systemd/private").good()
        for changed in (True, False):
            equal(rows(hosts.on_head(world.binary, "cluster", "up", "lab", "n1", "--json"), "cause", "boot", "changed"),
                  {"n1": (None, "systemd", changed)}, "the host")
        units = world.path("n1/home/lab/.config/systemd/user/*")
        with open(*glob.glob(units)) as unit:
            expect("\nConditionHost=n1\n" in unit.read(), "the service names its host")
        equal(os.listdir(world.path("n1/spool/cron/crontabs")), [], "cron's tables")
        equal(rows(hosts.on_head(world.binary, "cluster", "down", "lab", "--json"), "state", "changed"), {"n1": ("down", True)}, "down")
        equal((glob.glob(units), hosts.ask("n1", "status").get("error")), ([], "NO_DAEMON"), "the service and its peer")
