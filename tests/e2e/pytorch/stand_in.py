"""A training program without PyTorch, for tests and benchmarks: its steps sleep, and pull 100 numbers towards 0, 1, 2 and so on.

It prints a line of JSON for each unit that it delivers, and one with the result.
"""
import argparse
import array
import json
import math
import os
import random
import sys
import time

import mycel
from mycel._scripts import _training

SIZE = 100


def arguments():
    parser = argparse.ArgumentParser()
    parser.add_argument("name")
    parser.add_argument("--rows", type=int, default=4003)
    parser.add_argument("--batch", type=int, default=4)
    parser.add_argument("--epochs", type=int, default=2)
    parser.add_argument("--step", type=float, default=0.0005, help="seconds")
    parser.add_argument("--ballast", type=int, default=1, help="further parameters, whose changes are noise")
    parser.add_argument("--drift", type=float, help="a round's change of the ballast, in place of the noise")
    parser.add_argument("--gate", help="a file; until it exists, each step takes 0.1 s")
    parser.add_argument("--stall", action="store_true", help="reads a line before its first unit")
    parser.add_argument("--diverge", type=int, default=0, help="its first so many units end with NaN")
    parser.add_argument("--outlier", action="store_true", help="moves its last ballast by 10 in each third round")
    return parser.parse_args()


def say(**fields):
    print(json.dumps({"time": time.time(), **fields}), flush=True)


def join(args):
    steps = math.ceil(args.rows / args.batch)
    order = _training.Order(name=args.name, model="stand-in", tensors=[SIZE, args.ballast], buffer_bytes=8, rows=args.rows, step_rows=args.batch,
                            epoch_steps=steps, steps=steps * args.epochs, shuffle=True, seed=1, identity={})
    with mycel.connect() as mesh:
        found = _training.find(mesh, args.name)
        run = found["run"] if found else _training.start(mesh, order, [bytes(4 * (SIZE + args.ballast) + 8)])
        return _training.Channel(_training.attach(mesh, run))


def take_steps(args, channel, unit):
    due = time.monotonic()
    for taken in range(1, len(unit.steps) + 1):
        due += 0.1 if args.gate and not os.path.exists(args.gate) else args.step
        time.sleep(max(0, due - time.monotonic()))
        if channel.stepped(taken):
            break
    return taken


def main():
    args = arguments()
    noise = array.array("f", (args.drift or random.gauss(0, 1e-3) for _ in range(4099)))
    noise = (noise * (args.ballast // 4099 + 1))[:args.ballast]
    channel = join(args)
    numbers = channel.parameters.cast("f")
    say(run=channel.run["run"])
    if args.stall:
        sys.stdin.readline()
    while unit := channel.next():
        taken = take_steps(args, channel, unit)
        errors = [numbers[i] - i for i in range(SIZE)]
        numbers[:SIZE] = array.array("f", (error * (1 - 0.8 ** taken) for error in errors))
        numbers[SIZE:] = noise
        if args.outlier:
            numbers[-1] = 10.0 * (unit.round % 3 == 0)
        if args.diverge:
            args.diverge -= 1
            numbers[7] = math.nan
        channel.buffers[:] = os.urandom(7) + b"\x80"
        say(round=unit.round, epoch=unit.epoch, members=unit.members, steps=unit.steps[:taken], buffers=channel.buffers.hex(),
            finite=math.isfinite(numbers[7]))
        channel.deliver(taken, sum(error * error for error in errors) / SIZE)
    say(result=channel.result, numbers=numbers[:SIZE].tolist(), buffers=channel.buffers.hex(),
        drift=sum(numbers[SIZE:-1]) / args.ballast if args.drift else 0, rules=channel.run["rules"])


if __name__ == "__main__":
    main()
