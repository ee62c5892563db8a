"""Everyday loaders of `Mesh.load`, on a mesh whose workers share the script's folder."""
import gzip
import os
import pathlib
import sqlite3
import subprocess
import zipfile

from checks import check

import mycel


def fresh(path, data=b"text"):
    pathlib.Path(path).parent.mkdir(parents=True, exist_ok=True)
    pathlib.Path(path).write_bytes(data)
    return path


def loaded(loader, *paths):
    return mesh.load(loader, paths).gather()


def read(path):
    return pathlib.Path(path).read_text()


def gunzip(path):
    subprocess.run(["gzip", "-d", path], check=True)
    return read(path[:-3])


def append(path):
    with open(path, "a") as file:
        file.write("!")
    return read(path)


def unzip(path):
    folder = pathlib.Path(path).parent
    zipfile.ZipFile(path).extractall(folder)
    return sorted(entry.name for entry in folder.glob("*.csv"))


def archive(path, member):
    with zipfile.ZipFile(fresh(path), "w") as file:
        file.writestr(member, "1")
    return path


def cat_elsewhere(path):
    return subprocess.run(["cat", path], cwd="/", check=True, capture_output=True, text=True).stdout


def logged_with_index(path):
    pathlib.Path("load.log").write_text(path)
    return read(f"{path}.index"), read("data/cats/labels.txt")


def count_while_open(path):
    """The open connection's rows lie in a file beside the database."""
    connection = sqlite3.connect(path, isolation_level=None)
    connection.executescript("pragma journal_mode=wal; create table t(v); insert into t values (1), (2), (3)")
    return loaded(lambda copy: sqlite3.connect(copy).execute("select count(*) from t").fetchone(), path), connection.execute("select sum(v) from t").fetchone()


def unpack_beside(path):
    return pathlib.Path(path[:-3]).write_bytes(gzip.decompress(pathlib.Path(path).read_bytes()))


with mycel.local(1) as mesh:
    check("a file's text", lambda: loaded(read, fresh("a.txt"), pathlib.Path(fresh("b.txt", b"more"))))
    check("a file's name", lambda: loaded(os.path.basename, fresh("data/cats/1.txt")))
    check("the path as it was given", lambda: loaded(str, "data/cats/1.txt", pathlib.Path("a.txt")))
    check("a label by the path", lambda: loaded({"data/cats/1.txt": "cat"}.__getitem__, "data/cats/1.txt"))
    check("the folder of an absolute path", lambda: loaded(lambda path: path.parent.name == "cats", pathlib.Path("data/cats/1.txt").absolute()))
    check("an index beside the file", lambda: loaded(lambda path: read(f"{path}.index"), fresh("data/cats/1.txt.index", b"7")[:-6]))
    check("a file of the working folder", lambda: loaded(lambda path: read("b.txt") + read(path), "data/cats/1.txt"))
    check("a file that is written to the working folder", lambda: (loaded(lambda _: pathlib.Path("log").write_text("seen"), "a.txt"), read("log")))
    check("a log, and files beside the file", lambda: (fresh("data/cats/labels.txt"), loaded(logged_with_index, "data/cats/1.txt"))[1])
    check("a database that is open", lambda: count_while_open("shop.db"))
    check("a file's time", lambda: (os.utime(fresh("old.txt"), (0, 1000)), loaded(lambda path: os.path.getmtime(path) == 1000, "old.txt"))[1])
    check("unpacking leaves an edited file",
          lambda: (loaded(unpack_beside, fresh(fresh("f.csv", b"edited") + ".gz", gzip.compress(b"text"))),
                   read("f.csv")))
    check("a path as a URI", lambda: loaded(lambda path: path.as_uri()[:4], pathlib.Path("a.txt")))
    check("a program in another folder", lambda: loaded(cat_elsewhere, "a.txt"))
    check("unpacking leaves the file",
          lambda: (loaded(gunzip, fresh("packed/notes.gz", gzip.compress(b"text"))), os.listdir("packed")))
    check("a change stays in the copy",
          lambda: (loaded(append, fresh("c.txt"), os.path.abspath(fresh("d.txt"))), read("c.txt"), read("d.txt")))
    check("removing leaves the file", lambda: (loaded(os.remove, fresh("e.txt")), os.path.exists("e.txt")))
    check("each archive has a folder of its own",
          lambda: loaded(unzip, archive("zips/1.zip", "one.csv"), archive("zips/2.zip", "two.csv")))
