"""`mycel torchrun --mount`, through the kernel's FUSE. tests/unit/node/job/mount has the protocol's own rules."""
import os
import pathlib
import re
import subprocess

from harness import World, case, equal, expect
from support.mounts import allow_mounts
from support.rank_jobs import Job, command_of, copy, hand_over, mesh, mesh_on_hosts, real_torch, script, stand_in, write

COVERS = ("node/job/mount", "python")
MAIN_CASES = ("mounted_projects_are_read_and_written",)
GATE_CASES = ("mounted_operations_equal_one_disk", "mounted_saves_never_tear", "mounted_appends_and_locks_span_hosts")
HERE = pathlib.Path(__file__).parent


def begin(world: World, count: int = 2, make=mesh):
    python = stand_in(world)
    allow_mounts(world)
    peers = make(world, count, python)
    trusted = ",".join(("ben", "cleo")[:count - 1])

    def start(*words: str, **variables: str) -> Job:
        return Job(world, peers[0], python, "--trust", trusted, "--mount", ".", *words, **variables)
    return peers, start


def read(world: World, name: str) -> str:
    return next(pathlib.Path(world.path("project")).glob(name)).read_text()


@case
def mounted_projects_are_read_and_written(world: World) -> None:
    """A lender sees the project and Hugging Face's cache, but no secrets and nothing outside."""
    _, start = begin(world)
    hub = "../lab/anna/.cache/huggingface"
    for name in ("config.yaml", "data/a", ".netrc", "../elsewhere/b", f"{hub}/token",
                 f"{hub}/hub/models--a--b/weights"):
        write(world, name, "text")
    hand_over(world, world.folder)
    os.symlink("../elsewhere", world.path("project/outward"))
    job = start("--mount", "data:ro", "--send", "data", "--output", "out", script(world, """
        import errno
        def error_of(call, *arguments):
            try:
                call(*arguments)
            except OSError as error:
                return errno.errorcode[error.errno]
        hub = Path(os.environ.get("HF_HOME", ""))
        if rank:
            print("in", os.getcwd(), Path("config.yaml").read_text(), (hub / "hub/models--a--b/weights").read_text())
            print("errors", error_of(open, ".netrc"), error_of(open, "data/a", "w"),
                  error_of(open, hub / "token"), error_of(os.remove, hub / "hub/models--a--b/weights"),
                  error_of(os.makedirs, hub / "hub/.locks/x"), error_of(os.mkdir, hub / "datasets/x"))
            print("unpatched", type(os.listdir).__name__)
        Path(f"out/{rank}").write_text(f"of {rank}")
        barrier()
        print("has", Path(f"out/{1 - rank}").read_text())
        os.umask(0o002)
        Path(f"last-{rank}").write_text("end")
        """))
    job.ends(0, f"in {world.path('project')} text text", "errors EACCES EROFS ENOENT EROFS None None",
             "has of 0",
             "has of 1", "unpatched builtin_function_or_method", "can read, change and delete all in", "without tokens",
             "ben may not open .netrc", "--send .netrc")
    equal(read(world, "last-1"), "end", "the file that came at the end")
    equal(oct(os.stat(world.path("project/last-1")).st_mode), "0o100664", "its mode under the rank's umask")
    expect("copies" not in job.text and "mycel-kept" not in job.text, job.text)
    start(script(world, "rank and os.path.exists('outward/b')")).ends(1, f"add --mount {world.path('elsewhere')}")
    for flags, words in ((("--mount", "absent"), "is no folder"), (("--mount", "/usr"), "has its own files"),
                         (("--mount", "~/.ssh"), "ssh's keys"),
                         (("--mount", "data:ro", "--output", "data/o"), "read-only")):
        start(*flags, "script.py").ends(2, words)


@case
def mounted_operations_equal_one_disk(world: World) -> None:
    """File operations on two hosts give the results of one disk."""
    _, start = begin(world, 3, mesh_on_hosts)
    copy(world, HERE / "file_operations_program.py")
    text = start(script(world, f"""
        import file_operations_program
        for seed in range({100 if os.environ.get("MYCEL_FULL") else 4}):
            file_operations_program.run(seed, 15, rank, 3, barrier, team().all_gather)
        """)).ends(0, guard=900)
    expect("mycel-kept" not in text, text)


@case
def mounted_appends_and_locks_span_hosts(world: World) -> None:
    """No appended line and no locked update is lost."""
    _, start = begin(world, 3)
    write(world, "count", "0")
    start(script(world, """
        import fcntl, mmap, sqlite3
        with open("log", "ab", 0) as log:
            for line in range(200):
                log.write(b"%d %d %s\\n" % (rank, line, b"x" * 3000))
        for take in (fcntl.flock, fcntl.lockf):
            barrier()
            for _ in range(20):
                with open("lock", "w") as lock:
                    take(lock, fcntl.LOCK_EX)
                    Path("count").write_text(str(int(Path("count").read_text()) + 1))
        barrier()
        for _ in range(20):
            while os.system("mkdir turn 2>/dev/null"):
                pass
            Path("count").write_text(str(int(Path("count").read_text()) + 1))
            os.rmdir("turn")
        base = sqlite3.connect("base", timeout=100, isolation_level=None)
        base.execute("pragma synchronous = off")
        base.execute("create table if not exists rows (rank)")
        for _ in range(20):
            base.execute("insert into rows values (?)", (rank,))
        barrier()
        print("rows", *base.execute("select count(*) from rows").fetchone())
        if rank:
            try:
                mmap.mmap(os.open("log", os.O_RDWR), 0)
            except OSError as error:
                print("refused", error.strerror)
        """)).says("rows 60", 3).says("refused No such device", 2).ends(0)
    wanted = [f"{rank} {line} {'x' * 3000}" for rank in range(3) for line in range(200)]
    expect(sorted(read(world, "log").splitlines()) == sorted(wanted), "the log has other lines")
    equal(read(world, "count"), "180", "the count")


@case
def mounted_saves_never_tear(world: World) -> None:
    """A path has one whole version, also after a conflict or a failure."""
    peers, start = begin(world)
    start(script(world, """
        os.listdir()
        for turn in range(20):
            barrier()
            name = "model.tmp" if turn % 2 else "model"
            with open(name, "w") as file:
                for _ in range(50):
                    file.write(f"{rank}:{turn} " * 2000)
            os.replace(name, "model")
            barrier()
            assert Path("model").read_text() == f"0:{turn} " * 100000
        """)).ends(0, "different versions of model at once")
    expect(read(world, "mycel-kept-*/ben/model") == "1:19 " * 100000, "the loser is another")
    name = script(world, """
        if rank:
            with open("model", "w") as file:
                file.write("half")
                file.flush()
                os.statvfs(".")  # The answer follows the bytes' arrival.
                print("saving")
                exec(sys.argv[1])
        barrier()
        """)
    for fault in ("1 / 0", "sys.exit(3)", "os.kill(os.getpid(), 9)", "signal.pause()"):
        write(world, "model", "whole")
        job = start(name, fault).says("saving")
        if "pause" in fault:
            peers[1].kill()
        kept = re.search(r"It is in (\S+)", job.ends(1, "ben's version of model may be incomplete"))
        equal((read(world, "model"), read(world, kept[1])), ("whole", "half"), f"the files after {fault}")


@case
def mounted_full_disks_end_the_job(world: World) -> None:
    """A write that the starter can't keep doesn't end with status 0, and no host is blamed."""
    peers, start = begin(world)
    small = world.path("project/small")
    os.makedirs(small)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m", "none", small], check=True)
    try:
        write(world, "small/model", "whole")
        start(script(world, """
            import contextlib
            with contextlib.suppress(OSError):
                Path("small/model" if rank else os.devnull).write_bytes(bytes(2 << 20))
            """)).ends(1, "ben's file small/model can't be saved on this machine: No space left")
        equal(read(world, "small/model"), "whole", "the old file")
        # The rank fails first, and its host's last fence then finds the fault.
        text = Job(world, peers[0], world.path("python"), "--trust=ben", "--host=ben", "--max-restarts=1", "--", "sh",
                   "-c", "head -c 30M /dev/zero > small/model", verb="job run").ends(1, "small/model can't be saved")
        expect(not re.search("lost a host|given up|restart 1", text), text)
    finally:
        subprocess.run(["umount", "--lazy", small], check=True)


@case
def mounted_files_never_seem_missing_without_the_server(world: World) -> None:
    """A lost connection gives another error than a missing file."""
    _, start = begin(world)
    write(world, "unseen/file", "")
    job = start(script(world, """
        print("waits")
        while rank and os.path.exists("unseen/file"):
            os.statvfs(".")
        print("missing") if rank else signal.pause()
        """)).says("waits", 2)
    subprocess.run(["pkill", "-KILL", "-P", str(command_of(job)), "-f", "folder-server"], check=True)
    text = job.ends(1, "the server of the mounted folders has ended")
    expect("missing" not in text and "Error" not in text, text)


@case
def mounted_jobs_leave_out_hosts_that_cannot_mount(world: World) -> None:
    """The plan names their obstacles."""
    python = stand_in(world)
    allow_mounts(world, "600")
    peers = mesh(world, 2, python)
    program = script(world, "print('of', os.environ['WORLD_SIZE'])")
    Job(world, peers[0], python, "--trust", "ben", "--mount", ".", program).ends(
        0, "left out: ben may not open /dev/fuse (chmod 666", "of 1")


@case
def mounted_libraries_leave_torchruns_files(world: World) -> None:
    """Real libraries save through the mount as they do on one host."""
    python = real_torch(world)
    allow_mounts(world)
    peers = mesh_on_hosts(world, 2, python)
    name = write(world, "save.py", """
        import pathlib, sys
        import datasets, filelock, safetensors.torch, torch, torch.distributed as dist
        import torch.distributed.checkpoint as checkpoint
        dist.init_process_group("gloo")
        rank, out = dist.get_rank(), pathlib.Path(sys.argv[1])
        out.mkdir(exist_ok=True)
        for step in range(6):
            if rank == step % 2:
                torch.save(torch.full((50000,), step), out / "best.pt")
            dist.all_reduce(torch.ones(1))
            assert torch.load(out / "best.pt", mmap=True).unique().tolist() == [step]
            dist.barrier()
        safetensors.torch.save_file({"w": torch.full((9,), rank)}, out / f"{rank}.safetensors")
        dist.send(torch.ones(1), 0) if rank else dist.recv(torch.ones(1), 1)
        assert safetensors.torch.load_file(out / "1.safetensors")["w"][0] == 1
        checkpoint.save({f"of {rank}": torch.full((9,), rank + 5)}, checkpoint_id=out / "sharded")
        state = {f"of {1 - rank}": torch.full((9,), 0)}
        checkpoint.load(state, checkpoint_id=out / "sharded")
        assert state[f"of {1 - rank}"][0] == 6 - rank
        for kind in (filelock.FileLock, filelock.SoftFileLock):
            for _ in range(10):
                with kind(f"{kind.__name__}.lock"):
                    (out / "count").write_text((out / "count").read_text() + "x" if (out / "count").exists() else "x")
            dist.barrier()
        rows = datasets.load_dataset("text", data_files="save.py", split="train")
        rows = rows.map(lambda row: {"n": len(row["text"])})
        rows.to_json(out / f"rows-{rank}.json")
        dist.destroy_process_group()
        """).name
    Job(world, peers[0], python, "--trust", "ben", "--mount", ".", name, "ours").ends(0, guard=400)
    Job(world, None, python, "--nproc-per-node", "2", name, "theirs").ends(0, guard=400)
    ours, theirs = ({path.relative_to(top): b"" if path.name == ".metadata" else path.read_bytes()
                     for path in top.rglob("*") if path.is_file()}
                    for top in (pathlib.Path(world.path("project", side)) for side in ("ours", "theirs")))
    equal(sorted(name for name in {*ours, *theirs} if ours.get(name) != theirs.get(name)), [], "the files that differ")
