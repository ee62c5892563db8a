"""Tokens among a script's arguments and files. Every member can read what is sent, so none may go along."""
import contextlib
import os
import pathlib
import re
from collections.abc import Iterable

from mycel._base._errors import UsageError
from mycel._scripts import _launch_hub

WITHHELD = "withheld"  # stands for a token, so that a script which demands one still starts
SHAPE = rb"hf_[A-Za-z0-9]{30,}"
ENDINGS = ("TOKEN", "SECRET", "PASSWORD", "API_KEY", "ACCESS_KEY")
VARIABLE = re.compile(f"(.*_)?({'|'.join(ENDINGS)})")
# --eos_token and the like are a tokenizer's.
OPTION = re.compile(r"-*(token|(.*[-_.])?((hf|hub|huggingface|auth|access|api|wandb|secret)[-_.]?(token|key)|secret|password"
                    r"|(github|gitlab|openai|neptune|comet|mlflow|kaggle|slack|telegram)[-_.]?(token|key)))", re.IGNORECASE)
FILE = re.compile(r"\.env(\.(?!(example|sample|template)\Z).*)?|\.netrc|\.git|\.git-credentials|\.ssh|\.aws|token"
                  r"|stored_tokens|kaggle\.json")
TOKEN_LEAST = 16  # characters; shorter values may occur by chance
MIN_WARNED_LENGTH = 4  # characters; shorter values occur nearly everywhere
SWITCHES = ("true", "false", "none")  # values of variables such as HF_HUB_DISABLE_IMPLICIT_TOKEN
SEARCHED_MOST = 1 << 20  # bytes of a file


def _pattern() -> re.Pattern[bytes]:
    known = [os.fsencode(value) for name, value in os.environ.items() if VARIABLE.fullmatch(name)]
    with contextlib.suppress(OSError):
        known.append(pathlib.Path(os.environ.get("HF_TOKEN_PATH") or f"{_launch_hub.variables()['HF_HOME']}/token").read_bytes().strip())
    return re.compile(b"|".join([SHAPE, *(re.escape(token) for token in known if len(token) >= TOKEN_LEAST)]))


def variables() -> dict[str, str]:
    """Stand-ins for the tokens that scripts often read."""
    return {name: WITHHELD for name in ("HF_TOKEN", "WANDB_API_KEY") if name in os.environ}


def withhold(arguments: list[str]) -> list[str]:
    pattern, words = _pattern(), []
    for before, word in zip(["", *arguments], arguments, strict=False):
        name, sign, _ = word.partition("=")
        is_value = before.startswith("-") and not word.startswith("--") and word.lower() not in ("true", "false")
        if is_value and OPTION.fullmatch(before):
            words.append(WITHHELD)
        elif sign and OPTION.fullmatch(name):
            words.append(f"{name}={WITHHELD}")
        else:
            words.append(os.fsdecode(pattern.sub(WITHHELD.encode(), os.fsencode(word))))
    return words


def _possible_passwords() -> dict[str, str]:
    """The variables whose values get a warning where they travel, the longest value first."""
    return {name: value for name, value in sorted(os.environ.items(), key=lambda item: -len(item[1]))
            if name.endswith(ENDINGS) and len(value) >= MIN_WARNED_LENGTH and value.lower() not in SWITCHES}


def mask(text: str) -> str:
    """Replaces possible passwords by their variables' names, for a message."""
    for name, value in _possible_passwords().items():
        text = text.replace(value, f"${name}")
    return text


def refuse_token(path: pathlib.Path, content: bytes, pattern: re.Pattern[bytes] | None = None) -> None:
    if (pattern or _pattern()).search(content):
        raise UsageError(f"{path} contains a token, and members could read it: "
                         "take it from a variable such as HF_TOKEN instead")


def search(arguments: list[str], files: Iterable[pathlib.Path]) -> list[str]:
    """Refuses a file with a token. Returns a warning for each possible password that travels, with its first place."""
    pattern = _pattern()
    passwords = {name: os.fsencode(value) for name, value in _possible_passwords().items()}
    places: dict[str, str] = {}

    def note_passwords(place: str, content: bytes) -> None:
        places.update({name: place for name, value in passwords.items() if name not in places and value in content})

    for number, argument in enumerate(arguments, 1):
        note_passwords(f"argument {number}", os.fsencode(argument))
    for path in files:
        content = path.read_bytes() if path.stat().st_size <= SEARCHED_MOST else b""
        refuse_token(path, content, pattern)
        note_passwords(str(path), content)
    return [f"warning: {mask(place)} contains the value of {name}, and every member can read it. "
            "It is sent since the match may be chance; if it isn't, change that secret"
            for name, place in places.items()]
