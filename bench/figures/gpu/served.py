"""Rates of a served model, by Ollama's API: served.py HOST:PORT MODEL TEXT_FILE tiny|usual

Prints three numbers of tokens a second: read in a prompt, written for one user, and written for 16 users together.
Each prompt is another piece of the text, so that the prompt cache doesn't help."""
import json
import pathlib
import statistics
import sys
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

ADDRESS, MODEL, TEXT_FILE, SIZE = sys.argv[1:]
PROMPT_BYTES, WRITTEN_TOKENS = (16, 4) if SIZE == "tiny" else (512, 128)
TURNS, USERS = 4, 16
TEXT = pathlib.Path(TEXT_FILE).read_text(encoding="utf-8")
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def ask(piece: int, length: int) -> dict[str, float]:
    request = {"model": MODEL, "prompt": TEXT[piece * PROMPT_BYTES:][:length], "raw": True, "stream": False,
               "options": {"num_predict": WRITTEN_TOKENS, "seed": 1}}
    with OPENER.open(f"http://{ADDRESS}/api/generate", json.dumps(request).encode()) as response:
        answer: dict[str, float] = json.load(response)
    return answer


def find_median_rate(answers: list[dict[str, float]], kind: str) -> float:
    return statistics.median(answer[f"{kind}_count"] / answer[f"{kind}_duration"] * 1e9 for answer in answers)


def main() -> None:
    answers = [ask(turn, PROMPT_BYTES) for turn in range(TURNS)][1:]  # The first one loads the model.
    begun = time.perf_counter()
    with ThreadPoolExecutor(USERS) as pool:
        written = sum(answer["eval_count"] for answer in pool.map(lambda user: ask(TURNS + user, 16), range(USERS)))
    together = written / (time.perf_counter() - begun)
    print(f"{find_median_rate(answers, 'prompt_eval'):.0f} {find_median_rate(answers, 'eval'):.0f} {together:.0f}")


if __name__ == "__main__":
    main()
