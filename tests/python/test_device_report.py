"""The report of tests/device/check is pasted in public, so commands' messages lose all that names somebody."""
import os
import pathlib
import subprocess

import pytest

REPORT = pathlib.Path(__file__).parents[1] / "device/parts/report.sh"


def excerpt(tmp_path, text):
    (tmp_path / "errors").write_text(text)
    env = {"PATH": os.environ["PATH"], "HOME": "/home/Ada Byron", "SUDO_USER": "ada", "WORK": "/var/tmp/check.x1",
           "FOLDER": "/media/ada/stick (2)/device"}
    script = '. "$0"; HOSTNAME=gpu7.lab.example; excerpt errors'
    return subprocess.run(["bash", "-c", script, REPORT], env=env, cwd=tmp_path, capture_output=True, text=True,
                          check=True).stdout


@pytest.mark.parametrize(("message", "expected"), [
    ("can't open /srv/ada-lab/data/x.so: denied", "can't open x.so: denied"),
    ('File "/home/Ada Byron/venv/torch.py", line 3', 'File "torch.py", line 3'),
    ("no room in '/home/Ada Byron'", "no room in 'FOLDER'"),
    ("no room in /srv/ada-lab/scratch/ now", "no room in scratch/ now"),
    ("--home=/media/ada/stick (2)/device/bin/mycel", "--home=mycel"),
    ("cc -L/srv/ada-lab/lib failed", "cc -Llib failed"),
    ("ada@gpu7.lab.example, or GPU7, at 10.1.2.3:22", "NAME@NAME, or NAME, at ADDRESS:22"),
    ("no route to 2001:db8::7f", "no route to ADDRESS"),
    ("GPU-01234567-89ab-cdef-0123-456789abcdef is lost", "GPU-ID is lost"),
    ("a | b <img> \x1b[2Jc", "a / b [img> [2Jc"),
    ("17 GB/s on nvidia:0 at 0000:0a:00.0", "17 GB/s on nvidia:0 at 0000:0a:00.0"),
    ("the cause\nmycel: note: a remark\n\n", "the cause"),
])
def test_an_excerpt_names_nobody(tmp_path, message, expected):
    assert excerpt(tmp_path, f"{message}\n") == f"{expected}\n"
