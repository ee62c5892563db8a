"""Audits of kernels and tasks, and the third member that decides (docs/tasks.md). `faulty` gets every part wrong."""
import json
import os
import re

from harness import await_lending, case, equal, expect, until
from support.kernels.audits import OVER, WORK, last_json, once_faulty_works, with_faulty
from support.kernels.launches import check, mix
from support.tasks import lenders, shared_folder

COVERS = ("runs/task", "node/task", "tools/kernel", "tools/task", "core/standings.c", "node/home/standings_file.c")
MAIN_CASES = ("an_audited_kernel_names_its_wrong_member",)
SLOWLY = "sleep 0.1; echo {}"


def outvoting_kernel(world, first, *flags):
    def attempt():
        done = last_json(first.run(*mix(world, "--json", *flags, over=OVER, work=WORK)))
        devices = check(world, done, OVER, WORK)
        return (done, devices) if "outvoted" in done else None
    return once_faulty_works(attempt)


def outvoted_findings(peer):
    lines = peer.run("doctor", "--json").out.splitlines()
    return [line for line in lines if "device-outvoted" in line]


@case
def an_audited_kernel_names_its_wrong_member(world):
    """The result is what Python computes. The wrong member's owner sees the verdict, also after a restart; the others see none."""
    first, faulty = with_faulty(world, 3)
    done, devices = outvoting_kernel(world, first, "--audits", "5")
    equal([(one["peer"], one["device"], "faulty" in one["by"]) for one in done["outvoted"]], [("faulty", "cpu", False)], "who is outvoted")
    expect(("faulty", "cpu") not in devices and "faulty computed part" in done["warnings"][0], f"{devices}, {done['warnings']}")
    audits = done["audits"]
    equal({(d["peer"], d["device"]) for d in audits["devices"] if d["audited"]}, devices, "every device was audited")
    expect(sum(d["parts"] for d in audits["devices"]) == audits["parts"] and audits["audited"] < audits["parts"] / 2, str(audits))
    until(lambda: outvoted_findings(faulty), "its doctor says so")
    faulty.run("down")
    faulty.up()
    expect(done["id"][:8] in outvoted_findings(faulty)[0], "the verdict outlasts a restart, and names the work")
    equal(outvoted_findings(first), [], "the submitter's doctor")


@case
def a_third_member_decides_between_replicas(world):
    """A kernel ends rightly, and -q doesn't hide the name. A program's part only differs, and nobody is blamed for it."""
    first, faulty = with_faulty(world, 2)

    def program():
        ran = world.run("--home", first.home, "task", "run", "--each", "1-9", "--replicas", "2", "--shell", "--", SLOWLY)
        return ran if ran.status else None
    ran = once_faulty_works(program)
    differing = re.findall(r"'(\d)': \w+ and \w+ came to different results; p\d ran it too, and only faulty differs", " ".join(ran.err.split()))
    equal((ran.status, sorted(differing + ran.out.split())), (7, list("123456789")), f"each part differs or is printed: {ran.err}")
    equal(outvoted_findings(faulty), [], "a program blames nobody")
    equal(outvoting_kernel(world, first, "--replicas", "2")[0]["outvoted"][0]["peer"], "faulty", "who is outvoted")
    once_faulty_works(lambda: re.search("faulty computed part", first.run(*mix(world, "-q", "--replicas", "2", over=OVER, work=WORK)).err))


@case
def members_with_one_fault_give_no_result(world):
    """Two of four agree on the same wrong bits, so the verdicts contradict each other."""
    first, _ = with_faulty(world, 2)
    await_lending(world.member("twin", first, "--lend", "tasks", env={"MYCEL_FAULT": "parts"}))
    until(lambda: list(first.states().values()).count("alive") == 5, "all see each other")

    def kernel():
        ran = world.run("--home", first.home, *mix(world, "--replicas", "2", over=OVER, work=WORK))
        return ran if ran.err.count("computed part") > 1 else None
    ran = once_faulty_works(kernel)
    expect(ran.status == 6 and not ran.out and "several members were outvoted" in " ".join(ran.err.split()), f"{ran.status}: {ran.err}")


@case
def two_members_cannot_decide(world):
    """Kernels fail with status 6, and name both. One that prints is run once, and says so."""
    first, faulty = with_faulty(world, 1)
    for flags in (("--replicas", "2"), ("--audits", "5")):
        ran = first.run(*mix(world, *flags, over=OVER, work=WORK), status=6)
        expect(re.search("on (p2 and faulty|faulty and p2)", " ".join(ran.err.split())), f"{flags}: {ran.err}")
    equal(outvoted_findings(faulty), [], "nobody is blamed")
    printing = world.file("hello.hip", '#include <cstdio>\n__global__ void hello(unsigned long long *n) { printf("%s\\n", "hello"); atomicAdd(n, 1ull); }')
    ran = first.run("kernel", "run", printing, "--over", "1", "--block", "1", "n=sum:1", "--audits", "5")
    expect("hello isn't audited" in ran.err, f"a kernel without fixed bits is named: {ran.err}")


@case
def an_audited_task_fails_if_a_member_differs(world):
    """What differs isn't delivered, what comes after it doesn't begin, and --host keeps the audits on the named members."""
    first, _ = with_faulty(world, 3)
    parts = ("task", "run", "--each", "1-40", "--audits", "5", "--json")

    def program():
        ran = world.run("--home", first.home, *parts, "--shell", "--", SLOWLY + "; echo {} > {}.out")
        return ran if ran.status else None
    ran = once_faulty_works(program)
    lines = [json.loads(line) for line in ran.out.splitlines()]
    differing = [line for line in lines if line.get("state") == "differs"]
    expect(ran.status == 7 and differing and all(line["outvoted"] == "faulty" for line in differing), ran.out)
    expect(not any(os.path.exists(world.path(f"{line['name']}.out")) for line in differing), "a part that differs has no files")
    until(lambda: [t["failed"] for t in first.json("task", "ls")["tasks"] if t["id"] == lines[0]["id"]] == [len(differing)], "they are listed as failed")
    first.run("task", "run", "--after", lines[0]["id"], "--", "true", status=4)

    lines = [json.loads(line) for line in first.run(*parts, "--host", "p2,p3", "--shell", "--", SLOWLY).out.splitlines()]
    results = [line for line in lines if "state" in line]
    checked = [line for line in results if "checked_by" in line]
    equal((len(results), len(checked)), (40, lines[-1]["audits"]["audited"]), "results, and those that were audited")
    expect(all({line["peer"], line["checked_by"]} == {"p2", "p3"} for line in checked), str(checked))
    equal({line["peer"] for line in checked}, {line["peer"] for line in results}, "the audited members")


@case
def audits_add_up_or_give_no_total(world):
    """A total that may hold a part that differs isn't printed. Members that have passed audits get fewer."""
    first, _ = lenders(world, 4)
    total = ("task", "run", "--each", "1-120", "--reduce", "sum", "--audits", "10")
    counts = []
    for _ in range(2):
        ran = first.run(*total, "--", "echo", "{}")
        equal(ran.out, f"{120 * 121 // 2}\n", "the total")
        counts.append(int(re.search(r"Audited (\d+) of 120 parts", ran.err)[1]))
    expect(12 - 2 <= counts[1] <= 12 + 3 and 12 - 1 <= counts[0] <= 12 + 6, f"audits of new members, and of known ones: {counts}")
    until(lambda: os.path.exists(f"{first.home}/standings"), "the submitter keeps the standings")
    ran = first.run(*total, "--shell", "--", "echo $(( {} + $(od -An -N4 -tu4 /dev/urandom) ))", status=7)
    expect(not ran.out and "so there is no total" in " ".join(ran.err.split()), f"{ran.out}, {ran.err}")
    tree = first.run("map", "--task", re.search(r"Task (\w+)", ran.err)[1]).out
    expect(re.search(r"total: 120 parts\W*$", tree, re.M), f"its tree has no number either: {tree}")
    ran = first.run("task", "run", "--each", "1-60", "--audits", "100", "--halt", "1", "--jobs", "2", "--shell", "--", "sleep 0.1; date +{}%N", status=7)
    expect("didn't run" in " ".join(ran.err.split()), f"a part that differs halts the task: {ran.err}")
    equal(first.run("task", "run", "-q", "--audits", "1", "--", "echo", "alone").out, "alone\n", "a single job is audited, too")


@case
def audits_are_refused_or_wait(world):
    """Work with side effects can't be repeated. One worker isn't enough."""
    folder = shared_folder(world)
    first, _ = lenders(world, 2)
    for flags, words in ((["--network"], "would repeat"), (["--folder", f"{folder}:rw"], "would repeat"), (["--replicas", "2"], "every part already"),
                         (["--data", "clinic"], "doesn't go with --data"), (["--host", "p2"], "needs two members")):
        ran = first.run("task", "run", "--audits", "5", *flags, "--", "true", status=2)
        expect(words in " ".join(ran.err.split()), f"{flags}: {ran.err}")
    expect("0 to 100" in first.run("task", "run", "--audits", "101", "--", "true", status=2).err, "a percentage")
    expect("--here runs once" in " ".join(first.run(*mix(world, "--here", "--audits", "5"), status=2).err.split()), "nobody could audit it")
    ran = first.run("task", "run", "--detach", "--audits", "5", "--each", "1-3", "--", "echo", "{}")
    task = ran.out.strip()
    until(lambda: "--audits needs two peers" in " ".join(first.run("task", "show", task).out.split()), "it says what it waits for")
    world.member("p3", first, "--lend", "tasks")
    equal(sorted(first.run("task", "get", task).out.split()), ["1", "2", "3"], "its results, once a second worker is there")
