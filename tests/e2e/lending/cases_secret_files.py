"""Secret files stay behind when a folder is sent or stored (docs/files.md)."""
import pathlib
import shutil
import textwrap
import subprocess
import sys
import tarfile

from harness import GUARD, Peer, World, await_lending, case, equal, expect, free_port, sentences, until
from support.apps import environment

COVERS = ("client/secret_files.c", "client/sent_links.c", "core/secret_places.def", "tools/store",
          "tools/task/task_folder.c", "node/sandbox/withheld.c", "node/sandbox/pack.c",
          "tools/task/task_files.c", "llm/tools/data/data.c", "python/mycel/_base/_secret_files.py",
          "python/mycel/_scripts/_launch.py", "python/mycel/_scripts/_launch_secrets.py",
          "python/mycel/_shipping/_packages.py")
INNOCENT = ["__init__.py", "key", "music/charter", "music/invitations", "music/key", "notes.txt", "notes.tgz",
            "template.cluster"]
SECRET = ["backup.tar", "backup.tar.gz", "copy.txt", "edited.txt", "hard-link", "lab.cluster", "other-home"]
NAMED = [".aws/credentials", ".env", ".git/config", ".netrc", "sub/.env.local", "sub/kaggle.json", "token"]
SCRIPT = """import sys, mycel
from mycel._scripts import _launch
_launch.prepare(mycel.connect(), sys.argv[1].split(","))
"""


def make_project(world: World) -> Peer:
    """Fills the folder `project` with INNOCENT and SECRET, and returns a running peer."""
    anna, top = world.founder("anna"), pathlib.Path(world.path("project"))
    key = pathlib.Path(anna.home, "key")
    (top / "music").mkdir(parents=True)
    world.peer("project/other-home").run("cluster", "new", "lab", "--seeds", f"127.0.0.1:{free_port()}",
                                         "-o", "project/lab.cluster")
    cluster = (top / "lab.cluster").read_text()
    for name in INNOCENT:
        (top / name).write_text("# C major\n" * 20)
    world.file("project/notes.txt", sentences(2000))
    (top / "template.cluster").write_text(cluster.partition("\nkey = ")[0] + "\nkey = YOURS\n")
    (top / "edited.txt").write_bytes(("\ufeff" + "# Ours\n\n" * 1000 + cluster).replace("\n", "\r\n").encode())
    (top / "other-home/invitations").write_text("open invitations")
    (top / "other-home/private.txt").write_text("a private text")
    (top / "hard-link").hardlink_to(key)
    shutil.copyfile(key, top / "copy.txt")
    for name, member in (("backup.tar", key), ("backup.tar.gz", key), ("notes.tgz", top / "key")):
        with tarfile.open(top / name, "w:gz" if name.endswith("gz") else "w") as archive:
            archive.add(top / "notes.txt", "notes.txt")
            archive.add(member, "key")
    return anna


def make_tree(world: World, files: dict[str, str], links: dict[str, str] | None = None) -> None:
    for name in [*files, *(links or {})]:
        pathlib.Path(world.path(name)).parent.mkdir(parents=True, exist_ok=True)
    for name, text in files.items():
        world.file(name, text)
    for name, target in (links or {}).items():
        pathlib.Path(world.path(name)).symlink_to(target)


def list_files(folder: str) -> set[str]:
    return {str(path.relative_to(folder)) for path in pathlib.Path(folder).rglob("*") if path.is_file()}


def expect_notices(said: str, phrase: str, names: list[str]) -> None:
    lines = [line for line in said.splitlines() if phrase in line and " holds " in line]
    expect(len(lines) == len(names) and all(name in "\n".join(lines) for name in names), f"{phrase} {names}:\n{said}")


def run_script(world: World, peer: Peer, code: str, *words: str, **variables: str) -> subprocess.CompletedProcess[str]:
    done = subprocess.run([sys.executable, "-B", world.file("script.py", code), *words], cwd=world.folder, text=True,
                          env=environment(world, peer) | variables, capture_output=True, timeout=GUARD, check=False)
    expect(done.returncode == 0, done.stderr)
    return done


def add_lender(world: World, anna: Peer) -> None:
    await_lending(world.member("ben", anna, "--lend", "tasks", "--rest", "never"))


@case
def a_stored_folder_keeps_no_secret(world: World) -> None:
    """`store put` leaves out keys, cluster files and homes under any name, and warns of one that is named."""
    anna = make_project(world)
    said = anna.run("store", "put", "project", "--copies", "1").err
    anna.run("store", "get", "project", "-o", "got")
    equal(list_files(world.path("got")), set(INNOCENT), "the stored files")
    expect_notices(said, "Left out", SECRET)
    named = anna.run("store", "put", "project/lab.cluster", "--copies", "1", "--quiet", "--json")
    expect_notices(named.err, "Warning", ["lab.cluster"])
    expect("\nkey = " in anna.run("store", "get", "lab.cluster", "-o", "-").out, "a named file is stored")


@case
def every_sender_knows_secrets_by_name(world: World) -> None:
    """Tasks, the store and a map's package leave out the same files, also behind links."""
    anna = world.founder("anna")
    add_lender(world, anna)
    code = ("import pathlib\ndef find(_):\n    top = pathlib.Path(__file__).parent\n"
            "    return [str(p.relative_to(top)) for p in top.rglob('*') if p.is_file() and p.suffix != '.pyc']\n")
    make_tree(world, {f"app/{name}": "KEY=made-up\n" for name in NAMED} |
              {"app/__init__.py": code, "app/.env.example": "KEY=", "app/data/token/words": ""},
              {"app/settings": ".env", "app/sub/profile": "../.aws/credentials"})
    sent = {"__init__.py", ".env.example", "data/token/words"}
    anna.run("store", "put", "app", "--copies", "1")
    anna.run("store", "get", "app", "-o", "got")
    equal(list_files(world.path("got")), sent, "the stored files")
    done = anna.run("task", "run", "--send", "app", "--", "find", "app", "-type", "f", "-printf", "%P\\n")
    equal(set(done.out.split()), sent | {".env", "sub/.env.local", "settings", ".mycel-withheld"}, "with stand-ins")
    found = anna.run("task", "run", "--retries", "0", "--send", "app", "--", "grep", "-r", "made-up", "app", status=7)
    equal(found.out, "", "what the stand-ins hold")
    done = run_script(world, anna, "import mycel, app\nprint(*next(mycel.connect().map(app.find, [0], here=0)))\n")
    equal(set(done.stdout.split()), sent, "the package's files")


@case
def a_part_that_reads_a_withheld_file_fails(world: World) -> None:
    """It would go on with its defaults, even with --env. Naming the file gives the result of home."""
    anna = world.founder("anna")
    add_lender(world, anna)
    make_tree(world, {"app/.env": "# ours\nexport RATE=7\nKEY='made\nup='\n"})
    script = ("--shell", "--", '[ -r app/.env ] && . app/.env; echo "${RATE:-1}"')
    run = ("task", "run", "--retries", "0", "--send", "app")
    for flags in ((), ("--env", "RATE=7", "--env", "KEY=")):
        said = anna.run(*run, *flags, *script, status=7).err
        expect("has read 'app/.env'" in said and "--env" in said, said)
    equal(anna.run(*run, "--send", "app/.env", *script).out, "7\n", "with the file")
    make_tree(world, {"app/__init__.py": "import os\ndef rate(_):\n    path = os.path.dirname(__file__) + '/.env'\n"
                                         "    return 7 if os.path.exists(path) else 1\n"})
    done = run_script(world, anna, "import mycel, app\ntry:\n    print(*mycel.connect().map(app.rate, [0], here=0))\n"
                                   "except mycel.Error as error:\n    print(error)\n")
    expect(done.stdout == "7\n" or "app/.env" in done.stdout, f"a map gives {done.stdout}")


@case
def every_sender_follows_links(world: World) -> None:
    """Those into the project and into caches of data are followed. Any other fails, unless its target is sent."""
    anna = world.founder("anna")
    add_lender(world, anna)
    cached = ["repo/.git/annex/objects/k/k", "hub/datasets--a--b/blobs/1", "dvc/files/md5/0a/1"]
    make_tree(world, {name: "row\n" for name in [*cached, "repo/shared/a.txt", "outside/b.txt"]},
              {"repo/data/file.txt": "../shared/a.txt", "repo/data/folder": "../shared"} |
              {f"repo/data/{k}.txt": world.path(name) for k, name in enumerate(cached)})
    code = "import glob\ndef count(_): return len(glob.glob(__path__[0] + '/**/*.txt', recursive=True))\n"
    make_tree(world, {"repo/data/__init__.py": code})
    count = ("--shell", "--", "cat data/*.txt data/*/*.txt | wc -l")
    script = ("import sys; sys.path.insert(0, 'repo')\nimport mycel, data\ntry:\n"
              "    print(*mycel.connect().map(data.count, [0], here=0))\n"
              "except mycel.Error as error:\n    print(error)\n")
    equal(anna.run("task", "run", "--send", "repo/data", *count).out, "5\n", "a task's rows")
    equal(run_script(world, anna, script).stdout, "5\n", "a map's files")
    anna.run("store", "put", "repo/data", "--copies", "1")
    anna.run("store", "get", "data", "-o", "got")
    equal(len(list_files(world.path("got"))), 6, "the stored files")
    expect(anna.run("store", "put", "repo/data", "--each", "--copies", "1").out.startswith("5 files"), "--each")
    expect("(6 files" in anna.run("data", "offer", "rows", "repo/data", "--to", "ben").err, "offered files")
    expect(anna.run("data", "show", "repo/data").out.startswith("5 files"), "training data")
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", world.path("tool/.venv")], check=True)
    anna.run("task", "run", "--send", "tool", "--", "tool/.venv/bin/python", "-V", status=4)  # A copy would differ.
    senders = (("task", "run", "--send", "repo/data", *count), ("store", "put", "repo/data"),
               ("store", "put", "repo/data", "--each"), ("data", "offer", "rows", "repo/data", "--to", "ben"),
               ("data", "show", "repo/data"))
    link = pathlib.Path(world.path("repo/data/bad.txt"))
    for target, cause in (("missing", "is missing"), ("..", "has no end"), ("../../outside/b.txt", "leads out")):
        link.unlink(missing_ok=True)
        link.symlink_to(target)
        for words in senders:
            said = " ".join(anna.run(*words, status=4).err.split())
            expect("repo/data/bad.txt" in said and cause in said, f"{words}: {said}")
    expect("bad.txt is a link" in run_script(world, anna, script).stdout, "a map follows it")
    equal(anna.run("task", "run", "--send", "outside", *senders[0][2:]).out, "6\n", "the rows with the target")


@case
def stored_homes_keep_no_secret(world: World) -> None:
    """A peer's home that is named goes without its credentials, and a user's home without what a lent one hides."""
    anna = make_project(world)
    anna.run("store", "put", "project/other-home", "--copies", "1")
    anna.run("store", "get", "other-home", "-o", "got")
    equal(list_files(world.path("got")) & {"key", "invitations", "private.txt"}, {"private.txt"}, "of a peer's home")
    for name in (".ssh/id", ".local/state/mycel/mycel.conf", ".local/share/mycel/house-key", "mycel/house-key"):
        pathlib.Path(world.path("user", name)).parent.mkdir(parents=True)
        world.file(f"user/{name}", "text")
    anna.run("store", "put", "user", "--copies", "1", env={"HOME": world.path("user")})
    anna.run("store", "get", "user", "-o", "got-user")
    equal(list_files(world.path("got-user")), {"mycel/house-key"}, "of a user's home")


@case
def files_stored_singly_keep_no_secret(world: World) -> None:
    """`store put --each` leaves secrets out, and warns of a home that is named."""
    anna = make_project(world)
    named = anna.run("store", "put", "project/other-home", "--each", "--copies", "1")
    expect_notices(named.err, "Warning", ["other-home"])
    done = anna.run("store", "put", "project", "--each", "--copies", "1")
    expect(done.out.startswith("5 files"), done.out)
    expect_notices(done.err, "Left out", SECRET)


@case
def an_offer_keeps_no_secret(world: World) -> None:
    """`data offer` leaves secrets out."""
    anna = make_project(world)
    world.member("ben", anna)
    until(lambda: "ben" in anna.states(), "anna knows ben")
    for name in ("other-home", "music"):  # an offer refuses all that looks like a home
        shutil.rmtree(world.path("project", name))
    said = anna.run("data", "offer", "notes", "project", "--to", "ben").err
    expect("(5 files" in said, said)
    expect_notices(said, "Left out", SECRET[:-1])


@case
def training_data_keeps_no_secret(world: World) -> None:
    """The reader of training data and of documents leaves secrets out, also behind links."""
    anna = make_project(world)
    pathlib.Path(world.path("project/link.md")).symlink_to("lab.cluster")
    said = anna.run("data", "show", "project", "-o", "read.jsonl").err
    equal(len(pathlib.Path(world.path("read.jsonl")).read_text().splitlines()), 1, "the texts")
    expect_notices(said, "Left out", ["copy.txt", "edited.txt", "link.md", "other-home"])
    expect_notices(anna.run("data", "show", "project/copy.txt").err, "Warning", ["copy.txt"])


@case
def a_task_keeps_no_secret(world: World) -> None:
    """`task run` leaves secrets out of a folder and of a pattern's files, and warns of those that are named."""
    anna = make_project(world)
    add_lender(world, anna)
    done = anna.run("task", "run", "--send", "project", "--", "find", "project", "-type", "f", "-printf", "%P\\n")
    equal(set(done.out.split()), set(INNOCENT), "the sent files")
    expect_notices(done.err, "Left out", SECRET)
    done = anna.run("task", "run", "--each", "project/*.txt", "--each", "project/hard-link",
                    "--send", "project/lab.cluster", "--", "ls", "{}", "lab.cluster")
    equal(set(done.out.split()), {"project/notes.txt", "project/hard-link", "lab.cluster"}, "the parts' files")
    expect_notices(done.err, "Left out", ["copy.txt", "edited.txt"])
    expect_notices(done.err, "Warning", ["hard-link", "lab.cluster"])


@case
def a_shipped_package_keeps_no_secret(world: World) -> None:
    """A package of the user's travels without secrets, and `Mesh.load` warns of one among its items."""
    anna = make_project(world)
    add_lender(world, anna)
    world.file("project/__init__.py", "import os\ndef names(_): return os.listdir(os.path.dirname(__file__))\n")
    done = run_script(world, anna, "import os, mycel, project\nmesh = mycel.connect()\n"
                      "print(*next(mesh.map(project.names, [0], here=0)))\n"
                      "mesh.load(os.path.getsize, ['project/lab.cluster'])\n")
    equal(set(done.stdout.split()) - {"__pycache__"}, {name.split("/")[0] for name in INNOCENT}, "the package's files")
    expect_notices(done.stderr, "isn't sent", SECRET)
    expect_notices(done.stderr, "warning", ["lab.cluster"])


@case
def a_started_script_keeps_no_secret(world: World) -> None:
    """`send=` leaves secrets out, also behind links, and warns of one that is named."""
    anna = make_project(world)
    links = {"to-home": anna.home, "to-key": f"{anna.home}/key", "to-invitations": "other-home/invitations"}
    for name, target in links.items():
        pathlib.Path(world.path("project", name)).symlink_to(target)
    shutil.copyfile(world.path("project/lab.cluster"), world.path("named"))
    said = run_script(world, anna, SCRIPT, "project,named").stderr
    sent = set()
    for word in anna.run("store", "ls").out.split():
        if word.startswith("script-") and word.endswith("/"):
            anna.run("store", "get", word[:-1])
            sent |= {name.partition(f"{world.folder}/")[2] for name in list_files(world.path(word))}
    equal(sent - {""}, {"script.py", "named", *(f"project/{name}" for name in INNOCENT)}, "the sent files")
    expect_notices(said, "isn't sent", [*SECRET, *links])
    expect_notices(said, "warning", ["named"])
    make_tree(world, {"repo/.git/HEAD": "", "outside": ""}, {"repo/link": "../outside"})
    catching = f"try:\n{textwrap.indent(SCRIPT, '    ')}except mycel.UsageError as error:\n    print(error)"
    expect("repo/link is a link" in run_script(world, anna, catching, "repo").stdout, "a link that leads out")
    equal(run_script(world, anna, catching, "repo,outside").stdout, "", "the error with its target")


@case
def a_short_password_stays_here(world: World) -> None:
    """It is withheld from arguments, and a file with one is refused. No message shows it."""
    anna = world.founder()
    variables = {"DB_PASSWORD": "hunter2", "PGPASSWORD": "swordfish", "USE_TOKEN": "true", "MAX_TOKEN": "4096",
                 "EOS_TOKEN": "<|endoftext|>"}
    world.file("settings", "end: <|endoftext|>\nshuffle: true\n")
    said = run_script(world, anna, SCRIPT, "settings", "--db=me:hunter2@db", "-phunter2", "swordfish2", "4096", "true",
                      **variables).stderr
    expect("settings --db=me:withheld@db -pwithheld withheld2 4096 true" in said, said)
    world.file("settings", "password: swordfish\n")
    catching = f"try:\n{textwrap.indent(SCRIPT, '    ')}except mycel.UsageError as error:\n    print(error)"
    said = run_script(world, anna, catching, "settings", **variables).stdout
    expect("the value of PGPASSWORD" in said and "swordfish" not in said, said)
