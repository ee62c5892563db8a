"""Unattended jobs: they go on without their starter, and their results come home."""
import os
import re
import signal

from harness import World, await_lending, case, equal, expect, files_with, until
from jobs.job_lab import WAIT
from jobs.spool_lab import Spool, SpoolLab
from support.mounts import shell
from support.rank_jobs import await_mesh, lends, write

COVERS = ("tools/job", "node/job", "python/mycel/_ranks")
MAIN_CASES = ("jobs_go_on_without_their_starter",)
GATE_CASES = ("edits_survive_a_collection", "a_spool_host_restarts_its_jobs", "two_people_share_a_spool_host")
REFUSED = 4
GO = WAIT.format("go")


@case
def jobs_go_on_without_their_starter(world: World) -> None:
    """A sweep and two jobs after it end while Anna's peer is off. The spool gets no secret, and the store no file."""
    lab = SpoolLab(world)
    anna, spool = lab.anna, Spool(lab.ben, lab.anna)
    write(world, "fit.sh", f"{GO}; echo $(cat data) $1 $RATE > out/$1; rm -f old; echo fitted $1")
    shell(world, "echo plain-data > data; echo TOKEN=hush-hush > .env; touch old; mkdir out; git init -q; "
                 "git add data; git commit -qm first")
    sweep = lab.submit("--name=lr", "--list=a,b,c", "--", "sh", "fit.sh", "{}", RATE="7")
    write(world, "fit.sh", "exit 9")
    after = lab.submit("--after=lr", "--", "sh", "-c", "cat out/* > all; git log --format=%s > log; ! touch .git/new")
    failing = lab.submit("--after=lr", "--", "sh", "-c", "echo partial > half; exit 3")
    expect(re.search(r"Unattended on ben, last heard \d+s ago", anna.run("job", "ls").err), anna.run("job", "ls").err)
    anna.run("down")
    spool.release()
    equal([spool.await_end(job)["status"] for job in (sweep, after, failing)], [0, 0, 3], "the statuses in the spool")
    expect(lab.row(after)["status"] is None and not lab.path("all").exists(), "nothing is done at home yet")
    equal(files_with(lab.ben.home, b"hush-hush"), [], "the secret on the spool host")

    anna.up()
    lab.wait(after)
    lab.wait(failing, status=3)
    equal([lab.path(name).read_text() for name in ("all", "log", "half", "fit.sh")],
          ["plain-data a 7\nplain-data b 7\nplain-data c 7\n", "first\n", "partial\n", "exit 9"], "the files at home")
    expect(not lab.path("old").exists() and not lab.path(".git/new").exists(), "the deletion, and Git's folder")
    equal([(job["state"], job["last_line"]) for job in lab.wait("lr")["jobs"]],
          [("done", f"fitted {text}") for text in "abc"], "the sweep's table")
    equal(files_with(f"{anna.home}/store", b"plain-data"), [], "the data in the store")


@case
def edits_survive_a_collection(world: World) -> None:
    """Anna edits a file that the job rewrites, and one that it deletes. A growing log and a cancellation travel."""
    lab = SpoolLab(world)
    anna, spool = lab.anna, Spool(lab.ben, lab.anna)
    for name in ("notes", "draft"):
        write(world, name, "old")
    job = lab.submit("--", "sh", "-c", f"echo 1 > log; {GO}; echo 2 >> log; echo job > notes; rm draft")
    until(lambda: lab.path("log").exists(), "the running job's file comes")
    anna.run("job", "shell", job, "--", "true", status=REFUSED)
    for name in ("notes", "draft"):
        write(world, name, "mine")
    spool.release()
    row, kept = lab.wait(job, status=1), lab.path(f"mycel-kept-{job[:8]}/ben/notes")
    equal([path.read_text() for path in (lab.path("notes"), lab.path("draft"), kept, lab.path("log"))],
          ["mine", "mine", "job\n", "1\n2\n"], "both versions")
    equal(row["kept"], [{"path": str(lab.path("notes")), "place": str(kept)}], "the row's kept files")
    expect(str(kept) in anna.run("job", "logs", job).out, "the output names the job's version")

    earlier = lab.submit("--", "sh", "-c", f"{WAIT.format('again')}; echo job > draft")
    write(world, "draft", "uploaded")
    job = lab.submit(f"--after-any={earlier}", "--", "sh", "-c", "cat notes > seen; sleep 1000")
    spool.release("again")
    lab.wait(earlier, status=1)
    equal(lab.path("draft").read_text(), "uploaded", "an edit that a later submission has uploaded")
    spool.await_file("seen")
    anna.run("job", "cancel", job)
    anna.run("job", "wait", job, status=None)
    equal([lab.row(job)["state"], lab.path("seen").read_text()], ["cancelled", "mine"], "the cancelled job")


@case
def misses_are_judged_by_the_starter(world: World) -> None:
    """A linked starter ends the job. An absent one fails it afterwards, with its successor. Ben's files don't count."""
    lab = SpoolLab(world)
    anna, spool = lab.anna, Spool(lab.ben, lab.anna)
    needed = world.path("elsewhere")
    os.mkdir(needed)
    write(world, "where", world.file("elsewhere/rates", "7"))
    for script in ("cat $(cat where); sleep 1000", "echo 1 > $(cat where).new; cat $(cat where); true"):
        job = lab.submit("--", "sh", "-c", script)
        expect(needed in lab.wait(job, status=1)["cause"], lab.row(job))
    lab.wait(lab.submit("--", "sh", "-c", f"cat {needed}-not/rates; true"))

    first = lab.submit("--", "sh", "-c", f"{GO}; cat $(cat where) > rate; true")
    second = lab.submit(f"--after={first}", "--", "sh", "-c", "echo wrong > summary")
    anna.run("down")
    spool.release()
    equal(spool.await_end(second)["status"], 0, "the successor's status in the spool")
    anna.up()
    expect(needed in lab.wait(first, status=1)["cause"], lab.row(first))
    expect(first[:8] in lab.wait(second, status=1)["cause"], lab.row(second))
    expect(not lab.path("rate").exists() and not lab.path("summary").exists(), "no result is at its path")
    equal(lab.path(f"mycel-kept-{second[:8]}/ben/summary").read_text(), "wrong\n", "the kept result")


@case
def a_spool_host_restarts_its_jobs(world: World) -> None:
    """Ben is killed, and later stopped. The running job goes on from its checkpoint, and the waiting one runs once."""
    lab = SpoolLab(world)
    anna, ben, spool = lab.anna, lab.ben, Spool(lab.ben, lab.anna)
    script = f"echo x >> attempts; touch began-$(wc -l < attempts); {GO}"
    first = lab.submit("--max-restarts=2", "--", "sh", "-c", script)
    second = lab.submit(f"--after={first}", "--", "sh", "-c", "cat attempts >> seen")
    anna.run("down")
    for number, end in enumerate((ben.kill, lambda: ben.run("down")), 1):
        spool.await_file(f"began-{number}")
        end()
        ben.up(*lends(lab.python))
    spool.await_file("began-3")
    spool.release()
    anna.up()
    lab.wait(second)
    equal([lab.row(first)["restarts"], lab.path("seen").read_text()], [2, "x\nx\nx\n"], "the attempts")


@case
def two_people_share_a_spool_host(world: World) -> None:
    """They use the same paths. Ben lends only to Anna later on, and his own rights help no job of Cleo's."""
    lab = SpoolLab(world, "dora")
    anna, ben, dora = lab.anna, lab.ben, lab.lenders[0]
    cleo = world.member("cleo", anna)
    until(lambda: len(cleo.states()) == 4 and set(cleo.states().values()) == {"alive"}, "cleo knows all")
    write(world, "annas", "hers")
    first = lab.submit("--name=first", "--", "sh", "-c", f"touch began; {GO}")
    Spool(ben, anna).await_file("began")
    until(lambda: [row["by"] for row in dora.json("job", "ls")["jobs"]] == ["anna"], "the host knows the person")
    for words in (("cancel", first), ("logs", first), ("run", "--unattended", f"--after={first}", "--", "true")):
        expect(cleo.run("job", *words, status=None).status, f"cleo's {words[0]} is refused")
    lab.path("annas").unlink()
    second = lab.submit("--", "sh", "-c", "! test -e annas && ! test -e /.mycel-spool", by=cleo)
    equal(sorted(row["person"] for row in ben.json("lend")["spools"]), ["anna", "cleo"], "the spools")
    Spool(ben, anna).release()
    lab.wait(first)
    cleo.run("job", "wait", second)

    dora.run("lend", "tasks", "--lend-to=anna", "--lend-to=ben")
    lab.begin("--", "true", by=cleo).ends(REFUSED, "dora")
    lab.wait(lab.submit("--", "true"))
    expect(not Spool(dora, anna).folder.exists(), "an ephemeral member has no spool")
    dora.run("lend", "drain")  # That passes, like a trial of the sandbox, but Cleo would wait in vain.
    lab.begin("--", "true", by=cleo).ends(REFUSED, "dora lends itself to others")


@case
def spools_are_deleted_only_on_purpose(world: World) -> None:
    """Uncollected results outlast `lend none`. Ben's and Anna's deletions end their jobs with a cause."""
    lab = SpoolLab(world)
    anna, ben, spool = lab.anna, lab.ben, Spool(lab.ben, lab.anna)
    job = lab.submit("--", "sh", "-c", f"{GO}; echo 1 > result")
    anna.run("down")
    spool.release()
    spool.await_end(job)
    ben.run("lend", "none")
    anna.up()
    lab.wait(job)
    equal(lab.path("result").read_text(), "1\n", "the result")
    lab.begin("--", "true").ends(REFUSED, "ben")

    ben.run("lend", "tasks")
    await_lending(ben)
    job = lab.submit("--", "sleep", "1000")
    ben.run("lend", "delete-spool", "anna")
    expect("deleted" in lab.wait(job, status=1)["cause"] and not spool.folder.exists(), lab.row(job))
    job = lab.submit("--", "sh", "-c", "cp result copy; sleep 1000")
    spool.await_file("copy")
    expect("--force" in anna.run("job", "delete-spool", "ben", status=REFUSED).err, "the refusal")
    anna.run("job", "delete-spool", "ben", "--force")
    expect(not spool.folder.exists(), "the spool is gone")
    equal([lab.row(job)["state"], ben.json("lend")["spools"]], ["lost", []], "what is left")


@case
def unattended_jobs_refuse_with_a_reason(world: World) -> None:
    """A dry run and a refusal leave no spool."""
    lab = SpoolLab(world)
    write(world, "data", "x" * 3_000_000)
    for flag in ("--tty", "--port=8000"):
        lab.begin(flag, "--", "true").ends(2, flag.partition("=")[0], "--unattended")
    ordinary = lab.detach("--", "sh", "-c", GO)
    lab.begin(f"--after={ordinary}", "--", "true").ends(REFUSED, "needs this machine")
    lab.start("--unattended", "--", "true").ends(REFUSED, "trust")
    lab.begin("--dry-run", "--", "true").ends(0, "spool host: ben gets 3")
    expect(not Spool(lab.ben, lab.anna).folder.exists(), "no spool")
    write(world, "go", "")
    lab.anna.run("job", "wait", ordinary)
    lab.wait(lab.submit(f"--after={ordinary}", "--", "test", "-e", "go"))

    laptop = world.member("cleo", lab.anna, *lends(lab.python), "--when", "idle")
    await_mesh([laptop, lab.ben])
    lab.start("--unattended", "--trust=cleo", "--", "true").ends(REFUSED, "cleo")


@case
def an_interrupted_upload_goes_on(world: World) -> None:
    """Ctrl-C starts no job. The next command sends the rest, and the one after it only an edit."""
    lab = SpoolLab(world)
    spool = Spool(lab.ben, lab.anna)
    write(world, "code", "1")
    shell(world, "mkdir data; cd data; seq 20000 | split -l 1 -a 5 -d")
    command = lab.begin("--", "touch", "ran")
    until(spool.path("data/x02500").exists, "the second batch has arrived", every=0.005)
    command.process.send_signal(signal.SIGINT)
    expect("Traceback" not in command.ends(130), command.text)
    text = lab.begin("--name=count", "--", "sh", "-c", "ls data | wc -l").ends()
    expect(int(re.findall(r"in ([\d,]+) files", text)[0].replace(",", "")) <= 18001, text)
    lab.wait("count")
    expect("\n20000\n" in lab.anna.run("job", "logs", "count").out, "the job has all files")
    expect(not lab.path("ran").exists(), "the interrupted job hasn't run")
    write(world, "code", "2")
    lab.begin("--", "true").ends(0, " in 1 file")
