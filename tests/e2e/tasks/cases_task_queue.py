"""Many single jobs, which wait in queues; many small results; and Snakemake."""
import concurrent.futures
import filecmp
import os
import re
import shutil
import signal
import statistics
import subprocess
import sys
import time

from harness import GUARD, ROOT, Skipped, await_lending, case, equal, expect, free_port, single_job_case, until
from support.processes import below
from support.reach_world import USER, give, on_disk
from support.tasks import alone, lenders, runs, shared_folder, submit

COVERS = ("runs/task", "node/task", "tools/task", "examples/snakemake")
LONG_CASES = ("five_thousand_single_jobs", "hundreds_of_separate_tasks_recover", "snakemake_makes_the_same_files")

SNAKEFILE = """
N = range(int(config["jobs"]) // 2)
rule all:
    input: expand("sums/{n}.txt", n=N)
rule numbers:
    output: "numbers/{n}.txt"
    shell: "seq {wildcards.n} > {output}"
rule sum:
    input: "numbers/{n}.txt"
    output: "sums/{n}.txt"
    resources: mem_mb=400, runtime=10
    shell: "cksum < {input} > {output}"
rule sleeper:
    output: "slept/{n}.txt"
    shell: "touch asleep; sleep 600"
rule sleepers:
    input: expand("slept/{n}.txt", n=N)
rule broken:
    output: "broken.txt"
    shell: "echo it went wrong >&2; false"
"""


def task_of(peer, task):
    return peer.json("task", "show", task)["task"]


def processor_seconds(peers):
    fields = [open(f"/proc/{peer.pid()}/stat").read().rsplit(")", 1)[1].split() for peer in peers]
    return sum(int(f[11]) + int(f[12]) for f in fields) / os.sysconf("SC_CLK_TCK")


def restart(others, workers, *flags):
    for peer in (*others, *workers):
        peer.kill()
    for peer in others:
        peer.up("--cpus", "1")
    for peer in workers:
        peer.up("--cpus", "1", "--lend", "tasks", *flags)


def states(peer):
    return {task["id"]: task["state"] for task in peer.json("task", "ls")["tasks"]}


@single_job_case
def queued_jobs_are_tasks(world):
    """All single jobs share a queue. Each is still sent files, awaited, cancelled and fetched by itself."""
    first, rest = lenders(world, 3)
    holders = [submit(first, "--", "sh", "-c", f"echo held; sleep 30{i}") for i in range(2)]
    until(lambda: all(runs(first, task) for task in holders), "both slots are taken")
    jobs = [submit(first, "--", "sh", "-c", f"echo job {i}") for i in range(8)]
    world.file("letter", "dear all\n")
    sent = submit(first, "--send", "letter", "--", "sh", "-c", "wc -w < letter > words")
    broken = submit(first, "--", "sh", "-c", "echo sorry >&2; exit 3")
    later = submit(first, "--after", sent, "--", "sh", "-c", "echo later")
    never = submit(first, "--after", broken, "--", "sh", "-c", "echo never")
    sleeper = submit(first, "--", "sh", "-c", "echo asleep; sleep 300")
    queues = {task_of(first, task)["queue"] for task in (*holders, *jobs, sent, broken, later, never, sleeper)}
    expect(len(queues) == 1 and None not in queues, f"one queue: {queues}")
    until(lambda: sleeper in [task["id"] for task in rest[0].json("task", "ls")["tasks"]], "another member lists them")
    until(lambda: [line.split()[1] for line in first.run("task", "ls").out.splitlines()[1:]].count("running") == 2, "the others wait")
    for listed in (first.json("task", "ls")["tasks"], first.json("status")["tasks"]):
        equal({task["id"]: len(task["workers"]) for task in listed if task["id"] in jobs}, dict.fromkeys(jobs, 2), "the jobs' workers in a list")
    expect("wait: its workers are busy" in " ".join(first.run("task", "ls").err.split()), "the list says why")
    for task in (jobs[0], jobs[6]):
        expect(task_of(first, task)["state"] == "running" and "busy" in task_of(first, task)["waiting"], "JSON keeps the state of 1.2")
    first.run("task", "cancel", jobs[7], *holders)
    restart([first], rest)
    for i, task in enumerate(jobs[:7]):
        equal(first.run("task", "get", task).out, f"job {i}\n", "a job's output")
    equal(task_of(first, jobs[7])["state"], "cancelled", "the cancelled job")
    equal(first.run("task", "get", later).out, "later\n", "the job that came after another")
    first.run("task", "get", sent)
    equal(open(world.path("words")).read(), "2\n", "the file that a job made of a sent one")
    until(lambda: "asleep" in first.run("task", "logs", sleeper).out, "a running job's output")
    until(lambda: task_of(first, sleeper)["waiting"] is None, "a queue's running job doesn't wait")
    equal(first.run("task", "run", "-q", "--", "sh", "-c", "echo awaited").out, "awaited\n", "a job that its command waits for")
    first.run("task", "cancel", sleeper)
    equal(first.run("task", "logs", sleeper).out, "asleep\n", "the output of the job that was cancelled as it ran")
    until(lambda: task_of(first, never)["state"] == "cancelled", "the job after a failed one is cancelled")
    expect("sorry" in first.run("task", "get", broken, status=7).err, "the failed job's output")
    equal(first.run("task", "run", "-q", "--after", jobs[3], "--", "echo", "last").out, "last\n", "after a fetched job")


@case
def queued_jobs_survive_their_submitter(world):
    """A hundred jobs, each with its own folder, variable and file, run once each while the peer that submitted them is down."""
    work = shared_folder(world)
    first, rest = lenders(world, 3, "--lend-folder", f"{work}:rw")
    for peer in rest:
        peer.run("lend", "pause")
    jobs = []
    for i in range(100):
        os.mkdir(f"{work}/{i}")
        os.chmod(f"{work}/{i}", 0o777)
        sent = ("--send", world.file("sent", f"{i}")) if i % 25 == 0 else ()
        jobs.append(submit(first, "--workdir", f"{work}/{i}:rw", "--env", f"MINE={i}", *sent, "--", "sh", "-c", "echo $MINE >> ran"))
    equal(len({task["queue"] for task in first.json("task", "ls")["tasks"]} - {None}), 1, "their queues")
    until(lambda: [o["copies"] > 1 for o in first.json("store", "ls", "--all")["objects"]] == [True] * 8, "the files have copies")
    for peer in rest:
        until(lambda: len(peer.json("task", "ls")["tasks"]) == len(jobs), "the others know all jobs")
    first.kill()
    for peer in rest:
        peer.run("lend", "resume")
    until(lambda: {task["state"] for task in rest[0].json("task", "ls")["tasks"]} == {"ready"}, "all have run")
    equal([open(f"{work}/{i}/ran").read() for i in range(len(jobs))], [f"{i}\n" for i in range(len(jobs))], "each once, in its folder")


@single_job_case
def a_job_waits_for_a_member_that_fits(world):
    """It gets a warning, also with -q, and holds up no other job. Its part can name its worker, unless it has a replica."""
    work = shared_folder(world)
    cluster, seed = world.path("lab.cluster"), f"127.0.0.1:{free_port()}"
    world.peer("admin").run("cluster", "new", "lab", "--seeds", seed)

    def start(name, *flags, at=None):
        world.peer(name).up("--cluster", cluster, "--name", name, "--listen", at or "127.0.0.1:0", "--no-lan", "--cpus", "1", *flags)
        return world.peer(name)

    await_lending(start("n1", at=seed))
    ada = start("ada", "--lend", "none")
    ada.run("status", "--wait", "2", status=None)
    named = ("--", "printenv", "MYCEL_WORKER")
    equal(ada.run("task", "run", "-q", *named).out, "n1\n", "the worker's name")
    for flags, cause in ((("--memory", "9T", *named), "a part needs 9216"), (("--", "no-such-program"), "has 'no-such-program'"),
                         (("--folder", work, *named), f"n1 doesn't lend {work}")):
        done = ada.run("task", "run", "-q", "--detach", *flags)
        job = done.out.strip()
        expect(f"task {job[:8]} waits" in done.err and cause in " ".join(done.err.split()), f"the warning for {flags}: {done.err}")
        expect(cause in task_of(ada, job)["waiting"], f"why it waits: {task_of(ada, job)}")
    equal(ada.run("task", "run", "-q", "--detach", "--", "true").err, "", "warnings for a job that fits")
    await_lending(start("n2", "--lend-folder", work))
    equal(ada.run("task", "get", "-q", job).out, "n2\n", "the worker of the job that needs the folder")
    equal(ada.run("task", "run", "-q", "--replicas", "2", "--shell", "--", "echo ${MYCEL_WORKER-none}").out, "none\n", "the name in replicas")


@case
def a_repeated_loop_follows_its_jobs(world):
    """Their command is the same, and they differ in their text, variable, limit, or the bytes of a sent file."""
    on_disk(world, as_user=False)
    first = world.founder()

    def loop():
        jobs = []
        for n in range(4):
            world.file("sent", str(n))
            for flags in (("--list", f"s{n}"), ("--env", f"N={n}"), ("--timeout", f"{9 + n}s"), ("--send", "sent")):
                jobs.append(submit(first, *flags, *(() if "--list" in flags else ("--each", "1-1")), "--", "echo", "{}"))
        return jobs

    jobs = loop()
    equal((len(set(jobs)), loop()), (16, jobs), "the jobs of the second loop")
    in_folders = {submit(first, "--workdir", f"d{n}", "--each", "1-1", "--", "echo", "{}") for n in range(4)}
    equal(len(in_folders), 4, "the jobs with other folders, which are neither followed nor refused")


@case
def a_fetched_job_stays_fetched_through_a_restart(world):
    """The peer stops before its queue has decided that. Jobs of two members are listed by their dates."""
    first, (other,) = lenders(world, 2)
    outputs = []
    for peer in (first, first, other, first):
        outputs.append(peer.run("task", "run", "-q", "--", "sh", "-c", "head -c 12 /dev/urandom | base64").out)
        if len(outputs) == 1:
            first.run("down")
            first.up()
    equal(len(set(outputs)), 4, "different outputs of the repeated command")
    equal([task["own"] for task in first.json("task", "ls")["tasks"]], [True, True, False, True], "the listed jobs")


@case
def many_jobs_are_cancelled_at_once(world):
    """By more ids than other commands take words, or by --all. None starts, and the running one's output stays."""
    work = shared_folder(world)
    first, (second,) = lenders(world, 2, "--lend-folder", f"{work}:rw")
    finished, others = submit(first, "--", "echo", "kept"), submit(second, "--cpus", "99", "--", "true")
    until(lambda: states(first)[finished] == "ready", "a job has run")

    def submit_many(count):
        fields = {"parts": 1, "folders": [f"{work}:rw"], "workdir": work, "may_queue": True, "detach": True}
        jobs = [submit(first, "--workdir", f"{work}:rw", "--", "sh", "-c", f"echo first; touch {count}; sleep 300")]
        until(lambda: runs(first, jobs[0]) and task_of(first, jobs[0])["waiting"] is None and os.path.exists(f"{work}/{count}"), "the first runs")
        return jobs + [first.ask("task_run", program=["touch", f"{count}-{n}"], **fields)["id"] for n in range(count)]

    jobs = submit_many(300)
    equal(first.run("task", "cancel", *jobs, "--json").out.count('"cancelled"'), len(jobs), "cancelled jobs")
    equal(first.run("task", "logs", jobs[0]).out, "first\n", "the running job's output")
    submit_many(50)
    submit(first, "--each", "1-2", "--cpus", "99", "--", "echo", "{}")
    first.run("task", "cancel", "--all")
    equal({task for task, state in states(first).items() if state != "cancelled"}, {finished, others}, "the tasks that are left")
    equal(sorted(first.run("task", "run", "-q", "--folder", work, "--", "ls", work).out.split()), ["300", "50"], "the jobs that have started")
    equal(first.run("task", "get", "-q", finished).out, "kept\n", "the finished job")
    first.run("task", "cancel", status=2)


@case
def after_outlasts_the_meshs_memory(world):
    """The earlier tasks are fetched and forgotten, one before the later job is submitted and one after, and the peer restarts."""
    first, (second,) = lenders(world, 2)

    def forget(*tasks):
        def is_forgotten():
            first.run("task", "run", "-q", "--each", "1-2", "--", "true", "{}")
            return not set(tasks) & set(states(first))
        until(is_forgotten, "the mesh forgets them")

    old, new, failed = (submit(first, "--each", "1-2", "--retries", "0", "--", *words, "{}") for words in (("echo", "a"), ("echo", "b"), ("false",)))
    first.run("task", "get", old)
    first.run("task", "get", failed, status=7)
    forget(old, failed)
    expect("has failed parts" in " ".join(first.run("task", "run", "--after", failed, "--", "true", status=4).err.split()), "after a failed one")
    gate = submit(first, "--cpus", "99", "--", "true")
    never = submit(first, "--after", old[:8], "--after", new, "--after", gate, "--", "true")
    second.run("lend", "pause")
    slow = submit(first, "--host", "p2", "--", "echo", "slow")
    last = submit(first, "--after", old[:8], "--after", new, "--after", slow, "--", "echo", "last")
    first.run("task", "get", new)
    first.run("lend", "tasks")
    forget(new)
    restart([first], [])
    first.run("task", "cancel", gate)
    until(lambda: states(first)[never] == "cancelled", "a review has cancelled the job after the gate")
    equal(states(first)[last], "paused", "the job that still waits")
    second.run("lend", "resume")
    equal(first.run("task", "get", "-q", last).out, "last\n", "its output")
    until(lambda: not os.path.exists(f"{first.home}/after"), "nothing is remembered any more")


@single_job_case
def short_jobs_pass_a_wide_one(world):
    """Of two slots one is busy. A job that needs both waits, and only a job whose limit ends in time gets the other."""
    work = shared_folder(world)
    peer = alone(world, "--cpus", "2", "--lend-share", "100", "--lend-folder", f"{work}:rw", env={"HWLOC_SYNTHETIC": "core:2 pu:1"})
    here = ("--workdir", f"{work}:rw", "--shell")
    gate = submit(peer, *here, "--timeout", "30m", "--", "touch began; until test -e open; do sleep 0.05; done")
    until(lambda: os.path.exists(f"{work}/began"), "the gate runs")
    jobs = [submit(peer, *here, "--cpus", "2", "--", "echo wide >> order")]
    jobs += [submit(peer, *here, "--", f"echo long >> order # {n}") for n in range(5)]
    peer.run("task", "run", *here, "--timeout", "1m", "--", "echo short >> order")
    world.file("work/open", "")
    for job in (gate, *jobs):
        peer.run("task", "get", job)
    equal(open(f"{work}/order").read().split(), ["short", "wide"] + ["long"] * 5, "the order")


def kill_until_cancelled(first, worker, job, limit):
    """The job is a `sleep`. Just after a restart, `first` may still show the attempt that was killed, so its process must be there, too."""
    def has_begun_or_ended():
        task = task_of(first, job)
        has_process = any(re.match(r"\S*sleep ", command) for _, command, _ in below(worker))
        return task["state"] == "cancelled" or (has_process and task["waiting"] is None and runs(first, job))

    kills = 0
    while until(has_begun_or_ended, "it runs again") and task_of(first, job)["state"] != "cancelled":
        expect(kills < 2 * limit, "it goes on for ever")
        restart([], [worker])
        kills += 1
    expect(kills >= limit, f"it was stopped after {kills} kills")
    expect(f"crashed or vanished {limit} times" in first.run("task", "show", job).out, "the reason")


@case
def a_job_that_kills_its_workers_stops(world):
    """Its worker's peer is killed whenever it runs. A peer that is stopped in order doesn't count."""
    first, (worker,) = lenders(world, 2)
    job = submit(first, "--", "sleep", "300")
    until(lambda: task_of(first, job)["waiting"] is None and runs(first, job), "it runs")
    worker.run("down")
    worker.up("--cpus", "1", "--lend", "tasks")
    kill_until_cancelled(first, worker, job, 4)
    equal(first.run("task", "run", "-q", "--", "echo", "next").out, "next\n", "the next job")


@case
def retries_let_a_job_lose_more_workers(world):
    """It shares its queue with other jobs."""
    first, (worker,) = lenders(world, 2)
    before, job, after = submit(first, "--", "true"), submit(first, "--retries", "5", "--", "sleep", "300"), submit(first, "--", "echo")
    queues = [task_of(first, one)["queue"] for one in (before, job, after)]
    expect(queues[0] == queues[1] == queues[2], f"their queues: {queues}")
    kill_until_cancelled(first, worker, job, 6)


@case
def small_results_need_no_objects(world):
    """In a task with many parts they travel in the reports, and outlive their workers. A large one is an object, and so is any that JSON names."""
    first, rest = lenders(world, 3)
    task = submit(first, "--each", "1-200", "--shell", "--", "echo {}; if [ {} = 7 ]; then seq 1000; else echo {}; fi > {}.txt; "
                  "case {} in 3) chmod +x 3.txt;; 4) mkdir empty;; 5) echo five >&2;; esac")
    until(lambda: first.json("task", "ls")["tasks"][0]["state"] == "ready", "all parts have run")
    kept = first.run("store", "ls", "--all", "--json").out
    equal(set(re.findall(rf"{task[:8]}\.out\.(\d+)", kept)), {"6"}, "the parts with an object")
    equal(first.run("task", "logs", task, "7").out, "7\n", "the large result")
    for peer in rest:
        peer.kill()
    first.kill()
    first.up()
    equal(first.run("task", "logs", task, "9").out, "9\n", "a small one without its worker")
    for peer in rest:
        peer.up()
    results = first.json("task", "show", task)["results"]
    equal(len({result["object"] for result in results} - {None}), 200, "the objects that JSON names")
    for peer, n in ((first, 200), (rest[0], 123)):
        peer.run("store", "get", next(r["object"] for r in results if r["name"] == str(n)), "-o", f"object{n}")
        equal(open(world.path(f"object{n}/files/{n}.txt")).read(), f"{n}\n", "a small result from the store")
    os.mkdir(world.path("out"))
    world.file("out/10.txt", "10\n")
    mine = world.file("out/11.txt", "mine\n")
    expect("11.txt" in first.run("task", "get", task, "-o", "out", status=None).err and open(mine).read() == "mine\n", "no file is replaced")
    os.remove(mine)
    done = first.run("task", "get", task, "-o", "out")
    equal(sorted(map(int, done.out.split())), list(range(1, 201)), "the lines")
    expect("five" in done.err and os.access(world.path("out/3.txt"), os.X_OK), "stderr, and a program")
    os.rmdir(world.path("out/empty"))
    equal([open(world.path(f"out/{n}.txt")).read() for n in range(8, 201)], [f"{n}\n" for n in range(8, 201)], "the files")
    equal(len(os.listdir(world.path("out"))), 200, "and no others")


def submit_all(peers, count, *words):
    """Each peer submits its share, one job after the other. Returns the seconds that each of the first peer's took."""
    def submit_share(index):
        seconds = []
        for n in range(index, count, len(peers)):
            began = time.monotonic()
            submit(peers[index], *(word.replace("@", str(n)) for word in words))
            seconds.append(time.monotonic() - began)
        return seconds
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return list(pool.map(submit_share, range(len(peers))))[0]


@case
def five_thousand_single_jobs(world):
    """Three members submit them to five peers. Each counts once through kills, and they cost little beside one task."""
    count = int(os.environ.get("MYCEL_TEST_JOBS", 5000))
    work = shared_folder(world)
    lent = ("--lend-folder", f"{work}:rw")
    first, workers = lenders(world, 5, *lent)
    peers, here, patience = [first, *workers], ("--workdir", f"{work}:rw"), 20 * GUARD

    def have_run(folder, least=count):
        until(lambda: len(os.listdir(f"{work}/{folder}")) >= least, f"{least} jobs have run", patience, every=0.5)

    def cost_of(action):
        before = processor_seconds(peers)
        action()
        return processor_seconds(peers) - before

    for folder in ("parts", "jobs", "killed"):
        first.run("task", "run", *here, "--", "mkdir", folder)
    array = cost_of(lambda: first.run("task", "run", *here, "--each", f"1-{count}", "--", "touch", "parts/{}", guard=patience))
    single = cost_of(lambda: (submit_all(peers[:3], count, *here, "--", "touch", "jobs/@"), have_run("jobs")))
    for peer in workers:
        peer.run("lend", "pause")
    seconds = submit_all(peers[:3], count, *here, "--", "touch", "killed/@")
    early, late = statistics.median(seconds[5:55]), statistics.median(seconds[-50:])
    time.sleep(5)
    idle = cost_of(lambda: time.sleep(20)) / 20 / len(peers)
    print(f"one task {array:.1f} s, single jobs {single:.1f} s; a submission {early:.4f} s, then {late:.4f} s; waiting {idle:.2%}")
    for peer in workers:
        peer.run("lend", "resume")
    have_run("killed", count // 4)
    restart([], workers[-1:], *lent)
    have_run("killed", count // 2)
    restart([first], workers, *lent)
    have_run("killed")
    for peer in peers:
        until(lambda: sum(task["counted"] == 1 and task["state"] == "ready" and not task["failed"]
                          for task in peer.json("task", "ls")["tasks"]) == 2 * count, "each has one result", patience, every=2)
    expect(single <= 3 * array, f"single jobs took {single:.1f} s of processor time, and one task {array:.1f} s")
    expect(late <= 2 * early, f"a submission took {early:.4f} s at first, and {late:.4f} s at last")
    expect(idle < 0.02, f"while all jobs waited, a peer used {idle:.1%} of a core")


@case
def hundreds_of_separate_tasks_recover(world):
    """Jobs with --halt have a consensus each, as all had in 1.2, where 464 stopped the mesh. They run after a restart."""
    work = shared_folder(world)
    lent = ("--lend-folder", f"{work}:rw")
    first, workers = lenders(world, 5, *lent)
    for n in range(464):
        submit(first, "--halt", "1", "--workdir", f"{work}:rw", "--", "sh", "-c", f"until test -e open; do sleep 1; done; touch {n}")
    equal({task["queue"] for task in first.json("task", "ls")["tasks"]}, {None}, "their queues")
    restart([first], workers, *lent)
    world.file("work/open", "")
    until(lambda: {task["state"] for task in first.json("task", "ls")["tasks"]} == {"ready"}, "all have a result", 5 * GUARD, every=2)
    equal(len(os.listdir(work)), 465, "their files, and the gate")


@case
def snakemake_makes_the_same_files(world):
    """A workflow gives the files of its local run by the profile that we ship, and a failed job fails it."""
    count = int(os.environ.get("MYCEL_TEST_JOBS", 1000 if os.environ.get("MYCEL_FULL") else 100))  # each job starts Snakemake, for seconds
    on_disk(world)
    work = world.path("work")
    venv, flows = f"{work}/venv", {name: f"{work}/{name}" for name in ("local", "mesh")}
    if subprocess.run(["/usr/bin/python3", "-c", "import sys; sys.exit(sys.version_info < (3, 11))"], check=False).returncode:
        raise Skipped("NO SNAKEMAKE HERE: it needs Python 3.11 under /usr")
    subprocess.run(["/usr/bin/python3", "-m", "venv", "--without-pip", venv], check=True)
    subprocess.run([sys.executable, "-m", "pip", "--python", f"{venv}/bin/python", "install", "-q", "snakemake<10", "snakemake-executor-plugin-cluster-generic<2"], check=True)
    for folder in flows.values():
        os.makedirs(folder)
        world.file(f"{folder}/Snakefile", SNAKEFILE)
    give(work)
    first = world.founder()
    workers = [world.member(f"p{k}", first, "--lend", "tasks", "--lend-folder", f"{work}:rw", "--lend-share", "100") for k in range(2, 6)]
    await_lending(*workers)
    env = {**world.env, "PATH": f"{venv}/bin:{world.path('bin')}:/usr/bin:/bin", "USER": "anna", "MYCEL_HOME": first.home,
           "MYCEL_SNAKEMAKE_FLAGS": f"--folder {venv}"}

    account = {"user": USER, "group": USER, "extra_groups": ()} if os.geteuid() == 0 else {}

    def snakemake(folder, *words):
        return subprocess.run([f"{venv}/bin/snakemake", *words, "--config", f"jobs={count}"], cwd=folder, env={**env, "PWD": folder},
                              capture_output=True, text=True, timeout=40 * GUARD, **account)

    profile = ("--profile", shutil.copytree(os.path.join(ROOT, "examples", "snakemake"), world.path("profile")))
    for done in (snakemake(flows["local"], "--cores", "2"), snakemake(flows["mesh"], *profile)):
        equal(done.returncode, 0, f"the workflow: {done.stderr[-2000:]}")
    names = [f"{kind}/{n}.txt" for kind in ("numbers", "sums") for n in range(count // 2)]
    equal(filecmp.cmpfiles(flows["local"], flows["mesh"], names, shallow=False)[0], names, "the equal files")
    equal([task["id"] for task in first.json("task", "ls")["tasks"] if task["state"] != "done"], [], "jobs that weren't fetched")
    failed = snakemake(flows["mesh"], "broken.txt", *profile)
    equal(failed.returncode, 1, "a workflow with a failed job")
    task = failed.stderr.split("external jobid '")[1].split("'")[0]
    expect("it went wrong" in first.run("task", "logs", task).err, "the job's output, by the id that Snakemake names")
    with subprocess.Popen([f"{venv}/bin/snakemake", "sleepers", *profile, "--config", f"jobs={count}"], cwd=flows["mesh"], start_new_session=True,
                          env={**env, "PWD": flows["mesh"]}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, **account) as interrupted:
        until(lambda: list(states(first).values()).count("running") >= count // 3, "most jobs are submitted", 10 * GUARD, every=0.5)
        os.killpg(interrupted.pid, signal.SIGINT)  # as a terminal does
    equal([task for task, state in states(first).items() if state not in ("done", "cancelled")], [], "jobs that Ctrl-C has left")
