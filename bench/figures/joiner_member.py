"""A program of `python3 bench/figures joiner --diloco`: it sleeps in place of training, and sends changes of the true size.

Its argument is the seconds of a round's training. DiLoCo prints a line for each round."""
import sys
import time

import torch

import mycel.torch

if __name__ == "__main__":
    model = torch.nn.Linear(3300, 1000)
    outer = mycel.torch.DiLoCo(model, "joiner", every=1, min_ranks=3, save_every=1000)
    while True:
        time.sleep(float(sys.argv[1]))
        model.weight.data += torch.randn_like(model.weight) / 100
        outer.step()
