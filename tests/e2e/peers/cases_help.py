"""`mycel help`: the defaults that it names are those that apply."""
import glob
import os
import re

from harness import ROOT, World, case, equal, expect, sentences, until
from support.llm.tiny_model import tiny_gguf

COVERS = ("core/defaults.h", "tools/cli", "llm/tools")
MAIN_CASES = ("help_names_the_defaults_of_train", "help_has_no_numbers_of_its_own")


@case
def help_names_the_defaults_of_train(world: World) -> None:
    """Runs without flags have the rounds, steps and rates of `help train`, for each kind of model and text."""
    said = " ".join(world.run("help", "train").good().out.split())
    peer = world.founder()
    peer.run("model", "add", world.file("tiny.gguf", tiny_gguf()), "--name", "tiny")
    long, short = world.file("long.txt", sentences(300_000)), world.file("short.txt", sentences(5_000))

    def plan(*words: str) -> tuple[int, int, str]:
        """Starts a run; `world.run` adds no seed, which would change the defaults."""
        run = world.run("--home", peer.home, "train", *words, "--detach", "--json").good().json["run"]
        spec = peer.show(run)["spec"]
        peer.run("runs", "cancel", run)
        return spec["rounds"], spec["inner_steps"], f"{spec['inner_rate']:.4g}"

    adapter = ("--model", "tiny", "--no-general")
    texts = ["A new model trains {} rounds of {} steps, with Muon".format(*plan("--data", long)),
             "with AdamW at {2}.".format(*plan("--data", long, "--optimizer", "adamw")),
             "An existing model trains {} rounds of {} steps at {},".format(*plan(*adapter, "--data", long)),
             "with --full at {2}.".format(*plan(*adapter, "--data", long, "--full")),
             "on a single peer in {1} steps at ".format(*plan(*adapter, "--data", short)),
             "with --no-general at {2}.".format(*plan(*adapter, "--data", short))]
    world.member("p2", peer)
    until(lambda: peer.states().get("p2") == "alive", "the founder sees the second peer")
    texts.append("an adapter learns it in {1} steps at {2};".format(*plan(*adapter, "--data", short)))
    for text in texts:
        expect(text in said, f"help lacks {text!r}: {said}")


@case
def help_has_no_numbers_of_its_own(world: World) -> None:
    """A flag's default is a name of core/defaults.h, and code outside the help applies each of those."""
    def read(paths: list[str]) -> str:
        texts = []
        for path in paths:
            with open(path, encoding="utf-8") as file:
                texts.append(file.read())
        return "".join(texts)

    table = [file for top in ("tools", "llm/tools") for file in glob.glob(os.path.join(ROOT, top, "**", "commands*.[ch]"), recursive=True)]
    expect(table, "no command table")
    equal(re.findall(r'FLAG_\w+,[^{}]*?"([^"\n]*\([^()"]*(?<![a-z\d])(?:0\.\d|[1-9])[^()"]*\))",\s*(?:\\\s*)?(?:true|false)', read(table)), [], "defaults as literals")
    header = os.path.join(ROOT, "core", "defaults.h")
    sources = [path for top in ("bench/sim", "llm", "mesh", "node", "runs", "sched", "tools")
               for path in glob.glob(os.path.join(ROOT, top, "**", "*.[ch]"), recursive=True) if path not in table]
    applied = set(re.findall(r"\bDEFAULT_\w+", read(sources)))
    equal([name for name in re.findall(r"#define (DEFAULT_\w+) +\d", read([header])) if name not in applied], [], "defaults that nothing applies")
