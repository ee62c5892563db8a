"""The command line: torchrun's flags, their PET_ variables, and our own flags."""
import argparse
import os
import re
import shutil
import signal
from typing import NoReturn

from mycel._base._errors import LimitReached, UsageError
from mycel._base._program import program
from mycel._scheduler._calls import UNITS
from mycel._ranks import _environment, _names
from mycel._ranks._mounts import Mounts
from mycel._scripts._launch import say
from mycel._shipping import _reach
from mycel._workers._world import is_within

MAX_HOSTS, MAX_HOST_RANKS = 64, 16
UNNEEDED = ("rdzv-backend", "rdzv-endpoint", "rdzv-conf", "master-addr", "master-port", "local-addr",
            "monitor-interval", "start-method", "exit-barrier-timeout", "numa-binding")
UNSUPPORTED = ("logs-specs", "event-log-handler", "duplicate-stdout-filters", "duplicate-stderr-filters",
               "print-completion")
SINCE_1_7 = ("mount", "gpu_memory", "name", "detach", "grow", "json")  # They never win an abbreviation of 1.6's.
Options = argparse.Namespace


class _Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        raise UsageError(f"{message}; 'mycel help {self.prog}' shows the usage")

    def add_torchrun_flag(self, name: str, *short: str, default: str | bool | None = None) -> argparse.Action:
        """It has both spellings and a variable. A default of False makes it a switch."""
        snake = name.replace("-", "_")
        names, given = dict.fromkeys([*short, f"--{name}", f"--{snake}"]), os.environ.get(f"PET_{snake.upper()}")
        if self.prog != "torchrun":  # The variables are then for the command's own launcher.
            given = None
        if default is False:
            return self.add_argument(*names, action="store_true", default=given not in (None, "", "0"))
        return self.add_argument(*names, default=given or default)


def _count(text: str) -> int:
    if not text.isdecimal():
        raise argparse.ArgumentTypeError(f"expected a whole number, not '{text}'")
    return int(text)


def _host_range(text: str) -> tuple[int, int]:
    first, has_second, second = text.partition(":")
    least, most = _count(first), _count(second if has_second else first)
    if not 0 < least <= most:
        raise argparse.ArgumentTypeError(f"expected N or MIN:MAX, from 1 on, not '{text}'")
    if most > MAX_HOSTS:
        raise LimitReached(f"--nnodes {text}: a job has at most {MAX_HOSTS} hosts")
    return least, most


def _host_ranks(text: str) -> int | str:
    if text in ("gpu", "cpu", "auto"):
        return text
    if not text.isdecimal() or not int(text):
        raise argparse.ArgumentTypeError(f"expected gpu, cpu, auto or a number from 1 on, not '{text}'")
    if int(text) > MAX_HOST_RANKS:
        raise LimitReached(f"--nproc-per-node {text}: a host has at most {MAX_HOST_RANKS} ranks")
    return int(text)


def _size(text: str) -> int:
    found = re.fullmatch(r"(\d+\.?\d*|\.\d+) ?([a-z]+)", text.lower())
    size = float(found[1]) * UNITS.get(found[2], 0) if found else 0
    if not 1 <= size <= 1 << 62:
        raise argparse.ArgumentTypeError(f"expected a size such as 20G or 512MB, not '{text}'")
    return round(size)


def _streams(text: str) -> dict[int, int]:
    """By local rank: 1 for stdout, plus 2 for stderr."""
    if re.fullmatch("[0-3]", text):
        return dict.fromkeys(range(MAX_HOST_RANKS), int(text))
    if not re.fullmatch(r"\d+:[0-3](,\d+:[0-3])*", text):
        raise argparse.ArgumentTypeError(f"expected 0 to 3, or a list such as 0:1,1:2, not '{text}'")
    return {int(pair[:-2]): int(pair[-1]) for pair in text.split(",")}


def _signals(text: str) -> list[signal.Signals]:
    names = [name.strip() for name in text.split(",")]
    if not set(names) <= signal.Signals.__members__.keys() - {"SIGKILL", "SIGSTOP"}:
        raise argparse.ArgumentTypeError(f"expected signals that can be caught, such as SIGTERM,SIGUSR1, not '{text}'")
    return [signal.Signals[name] for name in names]


def _make_parser(verb: str = "torchrun") -> _Parser:
    parser = _Parser(verb, add_help=False)
    flag = parser.add_torchrun_flag
    flag("nnodes").type = _host_range
    flag("nproc-per-node").type = _host_ranks
    flag("max-restarts", default="0").type = _count
    flag("node-rank", default="0").type = _count
    flag("shutdown-timeout", default=os.environ.get("TORCH_ELASTIC_SHUTDOWN_TIMEOUT", "30")).type = _count
    flag("signals-to-handle", default="SIGTERM,SIGINT,SIGHUP,SIGQUIT").type = _signals
    flag("redirects", "-r", default="0").type = flag("tee", "-t", default="0").type = _streams
    flag("local-ranks-filter").type = lambda text: set(map(_count, filter(None, text.split(","))))
    flag("log-line-prefix-template", default=os.environ.get("TORCHELASTIC_LOG_LINE_PREFIX_TEMPLATE"))
    flag("role", default="default")
    flag("module", "-m", default=False)
    for name in ("standalone", "no-python", "run-path", "virtual-local-rank"):
        flag(name, default=False)
    for name in ("rdzv-id", "log-dir", *UNNEEDED, *UNSUPPORTED):
        flag(name)
    for name in ("--trust", "--send", "--mount", "--folder", "--env"):
        parser.add_argument(name, action="append", default=[])
    parser.add_argument("--output", action="append", default=[], dest="outputs",
                        type=lambda path: os.path.abspath(os.path.expanduser(path)))
    parser.add_argument("--home")
    parser.add_argument("--color", choices=("auto", "never"))
    for name in ("quiet", "verbose", "help"):  # flags of every command
        parser.add_argument(f"-{name[0]}", f"--{name}", action="store_true")
    parser.add_argument("--gpu-memory", "--gpu_memory", type=_size, default=0)
    for name in ("--network", "--detach", "--grow", "--json"):
        parser.add_argument(name, action="store_true")
    parser.add_argument("--name")
    parser.set_defaults(runs_once=False, gpus=0, host=[])
    parser.add_argument("--dry-run", "--dry_run", action="store_true")
    return parser


def _split(parser: _Parser, words: list[str]) -> tuple[list[str], list[str]]:
    """Our flags with their whole names, and the command. argparse would judge the script's flags, too."""
    actions, flags, rest = parser._option_string_actions, [], list(words)
    while rest and rest[0].startswith("-") and (word := rest.pop(0)) != "--":
        name, sign, value = word.partition("=")
        fitting = {action for known, action in actions.items() if known.startswith(name)}
        fitting = {action for action in fitting if action.dest not in SINCE_1_7} or fitting
        if name in actions or len(fitting) == 1:
            action = actions.get(name) or fitting.pop()
            if action.nargs != 0 and not sign and rest:
                sign, value = "=", rest.pop(0)
            word = action.option_strings[-1].replace("_", "-") + sign + value
        flags.append(word)
    return flags, rest


def _check(options: Options) -> None:
    def given(names: tuple[str, ...]) -> str:
        return ", ".join(f"--{name}" for name in names if getattr(options, name.replace("-", "_")))

    if options.node_rank:
        raise UsageError(f"--node-rank {options.node_rank} isn't supported: run the command once, on one machine, "
                         "and it starts the ranks of all hosts")
    if given(UNSUPPORTED):
        raise UsageError(f"{given(UNSUPPORTED)} isn't supported; --log-dir, --redirects and --tee are")
    if options.json and not options.detach:
        raise UsageError("--json needs --detach, since the job's own output has no such form")
    if options.grow and not (options.nnodes and options.nnodes[0] < options.nnodes[1]):
        raise UsageError("--grow needs a range of hosts, such as --nnodes 2:4")
    if options.grow and options.gpus:
        say("ignoring --grow, since a job with --gpus never shrinks: a restart waits for all its GPUs")
    if options.module and options.no_python:
        raise UsageError("--no-python and -m exclude each other")
    if options.gpu_memory and options.nproc_per_node == "cpu":
        raise UsageError("--gpu-memory and --nproc-per-node cpu exclude each other")
    if options.standalone and options.nnodes and options.nnodes[0] > 1:
        raise UsageError("--standalone stays on this machine, so it excludes --nnodes above 1")
    is_found = shutil.which(options.script) if options.no_python else options.module or os.path.exists(options.script)
    may_be_on_lender = options.runs_once and "/" not in options.script
    if options.runs_once and not is_found and os.path.isfile(options.script):
        raise UsageError(f"{options.script} isn't an executable on PATH: "
                         "name its interpreter, or its path after chmod +x")
    if not is_found and not may_be_on_lender:
        raise UsageError(f"{'program' if options.no_python else 'script'} {options.script} not found")
    for path in options.outputs:
        if os.path.exists(path) and not os.path.isdir(path):
            raise UsageError(f"--output names {path}, which is no folder")
    for path in options.send:
        if not os.path.exists(os.path.expanduser(path)):
            raise UsageError(f"--send names {path}, which doesn't exist")
    if given(UNNEEDED):
        say(f"ignoring {given(UNNEEDED)}, since the mesh places, connects and watches the ranks")


def _apply_mounts(options: Options) -> None:
    """Below a mount, --send only prefetches, and --output only makes its folder."""
    mounts = options.mounts = Mounts(options.mount)
    if options.runs_once:
        _environment.add_mounts(mounts, options.script)
    mounts.check_count()
    for path in options.outputs:
        if mounts.holds(path) and not mounts.is_writable(path):
            raise UsageError(f"--output names {path}, which is mounted read-only")
        if not mounts.holds(path) and any(is_within(point, os.path.realpath(path)) for point in mounts.points):
            raise UsageError(f"--output names {path}, which has a mounted folder inside: mount it, too")
    options.made_folders = options.outputs
    options.outputs = [path for path in options.outputs if not mounts.holds(path)]
    sent = {path: os.path.realpath(os.path.expanduser(path)) for path in options.send}
    options.prefetched = [real for real in sent.values() if mounts.holds(real)]
    options.send = [path for path, real in sent.items() if not mounts.holds(real)]


def _find_script(path: str) -> str:
    """The docs name our example by its path in the repository. Without such a file, it means the installed copy."""
    if os.path.exists(path) or not path.startswith("examples/ranks/"):
        return path
    installed = os.path.join(os.path.dirname(os.path.dirname(program())), "share/mycel", path)
    return installed if os.path.exists(installed) else path


def parse(words: list[str]) -> Options:
    """Beside the flags, the result has `script`, its `arguments`, and the `reach` of --folder, --env and --network."""
    parser = _make_parser()
    flags, command = _split(parser, words)
    options = parser.parse_args(flags)
    if options.help:
        os.execv(program(), ["mycel", "help", "torchrun"])
    if not command:
        parser.error("name a script")
    options.script, options.arguments = _find_script(command[0]), command[1:]
    if options.run_path:
        options.no_python = options.module = False
    return _complete(options)


def parse_job(words: list[str]) -> Options:
    """The same for `mycel job run`, whose flags tools/cli/commands_job.h has checked. `script` is its program."""
    parser = _make_parser("job run")
    parser.add_argument("--gpus", type=_count, default=0)
    parser.add_argument("--host", action="append")
    flags, command = _split(parser, words)
    options = parser.parse_args(flags)
    if not command:
        parser.error("name a command after --")
    options.script, options.arguments = command[0], command[1:]
    options.runs_once = options.no_python = True
    options.gpus = options.gpus or int(bool(options.gpu_memory))
    least, most = options.nnodes or (1, 1)
    if 0 < options.gpus < least:
        raise UsageError(f"--gpus counts the GPUs of all hosts, so {least} hosts need {least} or more")
    options.nnodes = least, min(most, options.gpus or most)
    if _environment.has_input():
        say("warning: the command gets no standard input; let it read a file, as in: sh -c 'COMMAND < FILE'")
    if project := _environment.find_project():
        options.mount.insert(0, project)
    return _complete(options)


def _complete(options: Options) -> Options:
    options.trust, options.host = _names.expand(options.trust), _names.expand(options.host)
    options.reach = _reach.asked(options.folder, options.env, options.network)
    _check(options)
    _apply_mounts(options)
    return options
