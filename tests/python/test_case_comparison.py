"""The choice of a release's cases that differ from today's (tests/case_comparison.py)."""
import pytest
from case_comparison import Comparison
from files import write

CASES = "tests/e2e/area/cases_a.py"
FILES = {
    CASES: '''
from support import whole
from support.tools import count as counted, unused
def calls(): "Its text."; assert counted() == 1
def uses_a_module(): whole.act()
def starts(): run(HERE / "program.py", "train")
def imports(): run("python", "-c", "import os, beside")
def compiles(): build(HERE / "programs" / name)
def reads(): read(os.path.join(ROOT, "tests", "fixtures", "tables", name))
def runs_a_script(): run(f"{ROOT}/tests/script")
''',
    "tests/e2e/support/tools.py": "LIMIT = 1\ndef count(): return LIMIT\ndef unused(): pass\n",
    "tests/e2e/support/whole.py": "def act(): pass\n",
    "tests/e2e/area/program.py": "import beside\n",
    "tests/e2e/area/beside.py": "SIZE = 1\n",
    "tests/e2e/support/__init__.py": "pass\n",
    "tests/e2e/area/programs/a.cu": "1",
    "tests/e2e/other/programs/a.cu": "1",
    "tests/fixtures/tables/a.csv": "1",
    "tests/fixtures/other.csv": "1",
    "tests/script": "#!/bin/sh\ncat $root/docs/page.md\n",
    "docs/page.md": "1",
    "train/README.md": "1",
}


@pytest.mark.parametrize("path, old, new, differing", [
    (CASES, '"Its text."; ', '\n    "Another."  # a comment\n    ', ""),
    (CASES, "== 1", "== 2", "calls generated"),
    (CASES, "count as", "other as", "calls generated"),
    (CASES, "def starts", "def renamed", "starts generated"),
    ("tests/e2e/support/tools.py", "LIMIT = 1", "LIMIT = 2", "calls generated"),
    ("tests/e2e/support/tools.py", "LIMIT = 1", "LIMIT = 1\nos.environ['A'] = ''", "calls generated"),
    ("tests/e2e/support/tools.py", "pass", "return", "generated"),
    ("tests/e2e/support/whole.py", "pass", "return", "uses_a_module generated"),
    ("tests/e2e/area/beside.py", "1", "2", "starts imports generated"),
    ("tests/e2e/support/__init__.py", "pass", "patch()", "calls uses_a_module generated"),
    ("tests/e2e/area/programs/a.cu", "1", "2", "compiles generated"),
    ("tests/e2e/other/programs/a.cu", "1", "2", ""),
    ("tests/fixtures/tables/a.csv", "1", "2", "reads generated"),
    ("tests/fixtures/other.csv", "1", "2", ""),
    ("train/README.md", "1", "2", ""),
    ("docs/page.md", "1", "2", "runs_a_script generated")])
def test_an_edit_makes_only_its_users_differ(project, path, old, new, differing):
    for name, text in FILES.items():
        write(f"released/{name}", text)
        write(f"today/{name}", text.replace(old, new) if name == path else text)
    comparison = Comparison(project / "released", project / "today", FILES)
    cases = "calls uses_a_module starts imports compiles reads runs_a_script generated".split()
    assert [case for case in cases if comparison.find_difference(CASES, case)] == differing.split()
