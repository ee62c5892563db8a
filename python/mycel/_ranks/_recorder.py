"""Notes for the job's supervisor (tools/job/supervisor.h), which keeps its record and shows it to the mesh.

The supervisor sees this process's output and its end by itself. The state here is in variables, since a waiting job's
process starts Python again.
"""
import contextlib
import json
import os
import re
import shlex
import sys

from mycel._base._errors import Refused
from mycel._ranks._arguments import Options
from mycel._scripts._launch import say

NOTES = "MYCEL_JOB_NOTES"  # the socket's descriptor
ID, NUMBER = "MYCEL_JOB_ID", "MYCEL_JOB_NUMBER"  # They are empty if the peer couldn't register the job.
MAX_CAUSE, MAX_COMMAND = 2000, 20000  # characters
MAX_TITLE_BYTES = 95  # as in node/task/ranks/ranks.h
INTERPRETER = re.compile(r"python[\d.]*|(ba|z)?sh|torchrun|accelerate|deepspeed|uv")


def _send(**note: object) -> None:
    """Sends the supervisor a note, if the job has one."""
    if NOTES not in os.environ:
        return
    line = json.dumps(note, ensure_ascii=False).encode(errors="replace") + b"\n"
    with contextlib.suppress(OSError), open(int(os.environ[NOTES]), "wb", closefd=False) as notes:
        notes.write(line)


def _ask(**note: object) -> dict[str, str]:
    _send(**note)
    with open(int(os.environ[NOTES]), "rb", closefd=False) as notes:
        return dict(json.loads(notes.readline()))


def _find_script(arguments: list[str]) -> str:
    """Returns the script among an interpreter's arguments. Empty: there is none, as with a module or a text to run."""
    for word in arguments:
        if word in ("-m", "-c"):
            break
        if word.endswith((".py", ".sh")) and os.path.isfile(word):
            return word
    return ""


def title_of(options: Options) -> str:
    """Returns the job's title. Other members see it, so it has no argument but an interpreter's script."""
    title = os.path.basename(options.script)
    if options.name:
        title = options.name
    elif not options.runs_once:
        title = f"torchrun {title}"
    elif INTERPRETER.fullmatch(title):
        script = _find_script(options.arguments)
        if script:
            title += f" {os.path.basename(script)}"
    printable = "".join(letter if letter.isprintable() else "?" for letter in title)
    return printable.encode()[:MAX_TITLE_BYTES].decode(errors="ignore")


def describe_job(options: Options) -> dict[str, object]:
    """The fields of `ranks_place` that are the same for all attempts."""
    return {"title": title_of(options), "job_number": int(os.environ.get(NUMBER) or 0)}


def shown_id(attempt_id: str) -> str:
    """Returns the short ID that users type: the job's, or without a record the attempt's."""
    return (os.environ.get(ID) or attempt_id)[:8]


def _detach(options: Options) -> None:
    """Has the supervisor leave the terminal, so that the job runs on in the background."""
    if not options.quiet:
        say("the job outlives this login, but this machine and its peer must stay on")
        if options.freeze:
            say("its code is frozen, so you can go on editing")
        else:
            say("it reads your files when it starts and while it runs, so it sees later edits")
        say(f"to follow it: mycel job logs -f {shown_id('')}")
    with open(os.devnull, "rb") as nothing:
        os.dup2(nothing.fileno(), sys.stdin.fileno())
    _ask(detach=True, json=options.json)


def find_record(home: str) -> str:
    """Returns the folder of the job's record. Empty: it has none yet."""
    folder = f"{home}/job-logs/{os.environ.get(ID)}"
    return os.path.abspath(folder) if os.environ.get(ID) and os.path.isdir(folder) else ""


def submit(options: Options, created: float, gpus: int) -> None:
    """Gives the job its ID and its record, and detaches it. Only the first call counts."""
    from mycel._ranks import _edits  # It needs _console, which needs this module.

    if ID in os.environ or NOTES not in os.environ:
        options.record = options.snapshot = find_record(options.home)
        if ID not in os.environ and not options.noted:
            _edits.note_submission(options)
        return
    command = shlex.join([options.script, *options.arguments])[:MAX_COMMAND]
    answer = _ask(submit={"home": os.path.abspath(options.home), "title": title_of(options), "gpus": gpus,
                          "created_s": int(created), "command": command, "folder": os.getcwd()})
    os.environ.update({ID: answer.get("id", ""), NUMBER: str(answer.get("job_number", ""))})
    if "error" in answer:
        if options.detach:
            raise Refused(f"--detach needs a record of the job, but {answer['error']}")
        say(f"warning: the job gets no record, since {answer['error']}")
    options.record = options.snapshot = find_record(options.home)
    note_facts(_edits.note_submission(options))
    if options.detach:
        _detach(options)


def note_facts(facts: dict[str, object]) -> None:
    """Merges fields into the job's row."""
    _send(facts=facts)


def note_wait(why: str) -> None:
    """Records why the job waits between two attempts. The peer knows the reasons of its other waits."""
    _send(why=why)


def note_start(hosts: list[dict[str, object]], gpus: int, restarts: int) -> None:
    _send(start={"hosts": hosts, "host_count": len(hosts), "gpus": gpus, "restarts": restarts})


def note_figures(figures: dict[str, object], curves: list[dict[str, object]]) -> None:
    _send(figures=figures, curves=curves)


def note_hidden_output(text: str) -> None:
    """Records output that the terminal doesn't get, as with --redirects."""
    if text:
        _send(output=text)


def note_cause(text: str) -> None:
    """Records why the job has ended. A long traceback loses its middle."""
    if len(text) > MAX_CAUSE:
        text = f"{text[:MAX_CAUSE // 4]}\n...\n{text[-3 * MAX_CAUSE // 4:]}"
    _send(cause=text or None)
