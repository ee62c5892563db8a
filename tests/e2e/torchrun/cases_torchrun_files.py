"""The files of a job of `mycel torchrun`: --send, --output, and packages. PyTorch is a stand-in."""
import glob
import os
import pathlib
import re
import shutil
import subprocess
import sys

from harness import GUARD, World, case, equal, expect, until
from support.doctor import small_disk
from support.rank_jobs import Job, await_mesh, hand_over, lends, mesh, script, stand_in, write

COVERS = ("node/job", "python/mycel/_ranks")
MAIN_CASES = ()
GATE_CASES = ("output_is_as_a_shared_disk",)


@case
def output_is_as_a_shared_disk(world: World) -> None:
    """Six ranks on three hosts take turns with random changes. Each makes all of them in a private folder, too."""
    python = stand_in(world)
    anna, *_ = mesh(world, 3, python)
    write(world, "out/before", "old")
    write(world, "out/.env", "private")
    name = script(world, """
        import random, shutil, tempfile
        def change(top, draws):
            path, other = (top.joinpath(*draws.choices("abc", k=draws.randint(1, 2))) for _ in range(2))
            data = draws.randbytes(draws.choice([0, 9, 9, 700_000]))
            try:
                draws.choice([lambda: path.write_bytes(data), lambda: path.write_bytes(data), path.mkdir, path.unlink,
                              lambda: path.rename(other), lambda: shutil.rmtree(path)])()
            except OSError:
                pass
        def read(top):
            return {path.relative_to(top): path.is_dir() or path.read_bytes() for path in top.rglob("*")}

        assert Path("out/before").read_text() == "old" and ("out/.env" in map(str, Path("out").iterdir())) == (rank < 2)
        log = open("out/log", "w")
        print("rank", rank // 2, file=log, flush=True)
        os.makedirs("out/tree", exist_ok=True)
        with tempfile.TemporaryDirectory() as twin:
            for turn in range(60):
                barrier()
                for top in [Path(twin), *[Path("out/tree")] * (turn * 5 % 6 == rank)]:
                    for number in range(5):
                        change(top, random.Random(f"{turn} {number}"))
                barrier()
                assert read(Path("out/tree")) == read(Path(twin)), turn
        if rank % 2 == 0:
            Path("out/same").write_text(str(rank))
        if rank == 5:
            os.symlink("before", "out/last")
            os.symlink("/etc", "out/away")
            Path("notes.txt").write_text("stray")
            os.mkdir("/results")
            Path("/results/far").write_text("stray")
            Path("out/token").touch()
            unfinished = open("out/unfinished", "w")
        barrier()
        assert Path("out/same").read_text() == "0" and Path("out/last").read_text() == "old"
        assert os.path.exists("out/unfinished") == (rank > 3)
        barrier()
        assert os.path.exists("out/token")
        barrier()
        if rank == 5:
            times = os.stat("out/before")
            Path("out/before").write_text("new")
            os.utime("out/before", ns=(times.st_atime_ns, times.st_mtime_ns))
            os.remove("out/token")
        barrier()
        assert Path("out/before").read_text() == "new" and not os.path.exists("out/token")
        Path(f"out/end-{rank}").touch()""")
    Job(world, anna, python, "--trust=ben,cleo", "--nproc-per-node=2", "--output=out", name).ends(
        1, "lowest rank's version stays", "only ranks on cleo wrote /results/far, notes.txt", "cleo has written")
    project = pathlib.Path(world.path("project"))
    equal(set(os.listdir(project / "out")),
          {*".env before log tree same last unfinished".split(), *map("end-{}".format, range(6))}, "files")
    equal((project / "out/log").read_text(), "rank 0\n", "the log that all had open")
    equal([path.read_text() for path in project.glob("mycel-kept-*/cleo/**/*") if path.is_file()], ["stray"] * 2,
          "the kept files")
    equal(list(project.glob(".mycel*")), [], "inboxes")


@case
def a_stopped_rank_leaves_no_half_file(world: World) -> None:
    """A checkpoint that a lender's rank was rewriting when another rank failed stays as it was."""
    python = stand_in(world)
    anna, _ = mesh(world, 2, python)
    whole = write(world, "out/checkpoint", "a whole checkpoint")
    name = script(world, """
        if rank:
            file = open("out/checkpoint", "wb", 0)
            file.write(b"a wh")
        barrier()
        assert rank
        signal.pause()""")
    Job(world, anna, python, "--trust=ben", "--output=out", name).ends(1, "rank 0 on anna has failed")
    equal(whole.read_text(), "a whole checkpoint", "the checkpoint")


@case
def a_lenders_cleanup_destroys_no_file(world: World) -> None:
    """Ben's owner deletes a folder of the copy, and in a second job the whole copy."""
    python = stand_in(world)
    anna, ben = mesh(world, 2, python)
    project = write(world, "old/best.pt", "three weeks").parents[1]
    name = script(world, """
        if rank:
            Path("scratch").touch()
        barrier()
        if rank:
            os.remove("scratch")
        print("waits")
        wait_for(sys.argv[1])
        barrier()
        barrier()
        assert not os.path.exists("scratch") and bool(list(Path().glob("mycel-kept*"))) == (rank == 0)""")

    def start(flag: str) -> tuple[Job, str]:
        job = Job(world, anna, python, "--trust=ben", "--output=.", name, flag).says("waits", 2)
        until(lambda: len(glob.glob(f"{ben.home}/tasks/*/*/files/starter")) == 1, "ben has one copy")
        return job, glob.glob(f"{ben.home}/tasks/*/*/files/starter")[0]

    job, mirror = start("go")
    shutil.rmtree(f"{mirror}{project}/old")
    write(world, "go", "")
    job.ends(0, "has deleted old/best.pt", "-deleted, and stay there until you delete them", "agree only at barriers")
    kept = [path for path in project.glob("mycel-kept-*-deleted/**/*") if path.is_file()]
    equal([(path.name, path.read_text()) for path in kept], [("best.pt", "three weeks")], "the files that are aside")

    job, mirror = start("never")
    os.rename(mirror, f"{mirror}-trash")
    job.ends(1, "its owner has deleted the job's files")
    expect((project / name).exists(), "the script is in its place")


@case
def copies_keep_modes_and_name_conflicts(world: World) -> None:
    """Three hosts write to several folders of --output. One lies inside another, and one behind a link."""
    python = stand_in(world)
    anna, *_ = mesh(world, 3, python)
    project = write(world, "out/private", "old").parents[1]
    (project / "out/private").chmod(0o600)
    (project / "out/far").symlink_to(write(world, "elsewhere/before", "").parent)
    name = script(world, """
        import socket
        log = open("logs/log", "w")
        barrier()
        if rank == 0:
            log.write("loss")
            log.close()
        barrier()
        log.close()
        files = [open(path, "w") for path in ("out/rows", "out/scores", "out/equal")]
        barrier()
        for file, text in zip(files, [rank, rank, "equal"]):
            print(text, file=file)
            file.close()
        Path("out/inner", socket.gethostname()).touch()
        if rank == 1:
            assert socket.gethostbyname(socket.gethostname()) == "127.0.0.1"
            Path("out/private").write_text("new")
            Path("out/far/tool").touch()
            os.chmod("out/far/tool", 0o751)
        barrier()
        assert Path("logs/log").read_text() == "loss" and len(os.listdir("out/inner")) == 3
        assert [os.stat(path).st_mode & 0o777 for path in ("out/private", "out/far/tool")] == [0o600, 0o751]""")
    outputs = [f"--output={folder}" for folder in ("out/inner", "out", "logs", "out/far")]
    text = Job(world, anna, python, "--trust=ben,cleo", *outputs, name).ends(0, "With --mount")
    equal(sorted(re.findall(r"several hosts have written \S*/(\w+),", text)), ["log", "rows", "scores"], "conflicts")
    equal((project / "out/private").read_text(), "new", "the private file")


@case
def unreadable_files_end_no_job(world: World) -> None:
    """They are named, on either side; only the stray fails. A folder that becomes unreadable isn't deleted."""
    python = stand_in(world)
    anna, _ = mesh(world, 2, python)
    closed = [write(world, "out/theirs", "x"), write(world, "out/lost+found/a", "x").parent, write(world, "data/b", "")]
    for path in closed:
        path.chmod(0)
    result = write(world, "out/results/a", "stays")
    name = script(world, """
        if rank:
            os.chmod("out/results", 0)
            Path("out/locked").touch(0)
            Path("stray").touch(0)
        barrier()""")
    text = Job(world, anna, python, "--trust=ben", "--output=out", "--send=data", name).ends(1, "/stray outside")
    closed[1].chmod(0o700)
    equal(sorted(re.findall(r"([^/]+) can't be read on ben", text)), ["locked", "results"], "ben's")
    expect("only ranks on ben wrote stray" in text, text)
    if os.stat(world.folder).st_uid:  # root reads everything
        equal(sorted(re.findall(r"([^/]+) can't be read on this", text)), ["b", "lost+found", "theirs"], "anna's")
    equal(result.read_text(), "stays", "the file in the closed folder")


@case
def sent_files_travel_once(world: World) -> None:
    """A lender keeps them for the next job. A cached data set of the same name doesn't take their place."""
    python = stand_in(world)
    anna, ben = mesh(world, 2, python)
    name = script(world, f"""
        import pickle
        assert pickle.loads(pickle.dumps([os.listdir, os.path.exists])) == [os.listdir, os.path.exists]
        assert os.listdir("data") == sorted(os.listdir("data")) and os.path.isdir("data/empty")
        print("reads", Path("{world.path('project')}/data/rows").read_text()[:3])""")
    os.makedirs(world.path("project/data/empty"))
    write(world, f"{world.env['HOME']}/.cache/huggingface/datasets/data/default/0.0.0/0/dataset_info.json", "{}")
    for letter, is_new in (("a", True), ("a", False), ("b", True)):
        if is_new:
            write(world, "data/rows", letter * 30_000_000)
        before = anna.json("status", status=None)["tx_bytes"]
        Job(world, anna, python, "--trust=ben", "--send=data", name).ends(0, f"on ben] reads {3 * letter}")
        equal(anna.json("status", status=None)["tx_bytes"] - before > 30e6, is_new, "whether the file has travelled")
        until(lambda: len(glob.glob(f"{ben.home}/tasks/kept-*/*")) == 1, "ben keeps the last version alone")


@case
def kept_files_count_as_free_room(world: World) -> None:
    """A job may fill half of 180 MiB. It runs again beside its kept files, which go when the disk is nearly full."""
    python = stand_in(world)
    disk = small_disk(world, "ben", "200m,mode=700")
    hand_over(world, disk)
    anna, _ = mesh(world, 2, python)
    write(world, "data", "x" * (68 << 20))
    name = script(world, "time.sleep(3)  # the sandbox measures its folder meanwhile")
    for _ in range(2):
        Job(world, anna, python, "--trust=ben", "--send=data", name).ends(0, "2 ranks on 2 hosts")
        until(lambda: glob.glob(f"{disk}/tasks/kept-*/*"), "ben keeps the file")
    until(lambda: not glob.glob(f"{disk}/tasks/*/worker-*"), "ben has removed the job's other files")
    pathlib.Path(disk, "filler").write_bytes(bytes(shutil.disk_usage(disk).free - (22 << 20)))
    until(lambda: not glob.glob(f"{disk}/tasks/kept-*"), "ben drops the kept files")
    Job(world, anna, python, "--trust=ben", name).ends(0, "2 ranks on 2 hosts")


@case
def a_shared_folder_needs_no_copies(world: World) -> None:
    """--output in a lent folder is that folder itself if it is writable, and otherwise a copy."""
    python = stand_in(world)
    disk = write(world, "../disk/rows", "1").parent.resolve()
    (disk / "out").mkdir()
    (disk / "out").chmod(0o777)
    disk.chmod(0o777)
    anna, _ = mesh(world, 2, python, "--lend-folder", f"{disk}:rw")
    name = script(world, """
        Path(sys.argv[1], sys.argv[2] + str(rank)).write_text(Path("../disk/rows").read_text())
        sys.stdout.write(f"inode {os.stat(sys.argv[1]).st_ino}\\n")""")
    for mode, folders in (("rw", 1), ("ro", 2)):
        text = Job(world, anna, python, "--trust=ben", f"--folder={disk}:{mode}", f"--output={disk}/out", name,
                   f"{disk}/out", mode).ends()
        equal(len(set(re.findall(r"inode \d+", text))), folders, f"the ranks' folders with :{mode}")
        expect((disk / f"out/{mode}1").exists(), f"rank 1's file is here, with :{mode}: {text}")


@case
def a_lender_without_python_gets_the_starters(world: World) -> None:
    """Python and the packages come through the store."""
    python = stand_in(world)
    anna = world.founder("anna")
    await_mesh([anna, world.member("ben", anna, *lends("none"))])
    name = script(world, "import torch; barrier(); print(torch.__file__)")
    Job(world, anna, python, "--trust=ben", name).ends(0, "--lend-python DIR", "[rank 1 on ben] /task/")


@case
def a_local_mesh_runs_ranks(world: World) -> None:
    """The peers of mycel.local are trusted, have no sandbox, and take the starter's Python where it is."""
    python = stand_in(world)
    name = script(world, "import torch; barrier(); print(torch.__file__)")
    write(world, "local.py", f"""
        import subprocess, mycel
        with mycel.local(2) as mesh:
            subprocess.run(["{world.path('bin/mycel')}", "--home", mesh.home, "torchrun", "{name}"], check=True)""")
    variables = world.env | {"PYTHONPATH": world.path("lib/mycel/python"), "PYTHON_EXEC": f"{python}/bin/python"}
    done = subprocess.run([sys.executable, "local.py"], cwd=world.path("project"), env=variables, capture_output=True,
                          text=True, timeout=GUARD, check=False)
    equal((done.returncode, done.stdout.count(python)), (0, 2), f"the status, and ranks with PyTorch ({done.stderr})")


@case
def a_dropped_append_fails_the_job(world: World) -> None:
    """Its lines are kept. A file that all ranks write anew fails nothing, and neither does a log of one rank."""
    python = stand_in(world)
    anna, _ = mesh(world, 2, python)
    name = script(world, """
        with open("out/log", "a") as log:
            for turn in (0, 1):
                team().all_gather(b"")  # It spreads no files.
                if turn == rank:
                    Path("out/settings").write_text(f"rank: {rank}\\n")
                    Path(f"out/new-{rank}").write_text(f"rank: {rank}\\n")
                    os.replace(f"out/new-{rank}", "out/state")
            if rank == 0 or sys.argv[1] == "all":
                log.write(f"{sys.argv[1]} {rank};")
        barrier()""")
    Job(world, anna, python, "--trust=ben", "--output=out", name, "one").ends(0, "lowest rank's version stays")
    Job(world, anna, python, "--trust=ben", "--output=out", name, "all").ends(1, "out/log lacks", "--mount out")
    kept, = pathlib.Path(world.path("project")).glob("mycel-kept-*/ben/out/log")
    equal(kept.read_text(), "one 0;all 1;", "the lender's version")
