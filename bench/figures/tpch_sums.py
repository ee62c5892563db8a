#!/usr/bin/env python3
"""One holder's sums for the queries 1 and 6 of TPC-H, over a file of lineitem, for `python3 bench/figures tpch`. All are integers:
money in cents, discount and tax in percent."""
import collections
import json
import sys


def main() -> None:
    groups: dict[tuple[bytes, ...], list[int]] = collections.defaultdict(lambda: [0, 0, 0])
    revenue = 0
    with open(sys.argv[1], "rb") as rows:
        for row in rows:
            _, _, _, _, quantity, price, discount, tax, flag, status, shipped, _ = row.split(b"|", 11)
            units, cents = int(quantity), int(price.replace(b".", b""))
            if shipped <= b"1998-09-02":
                group = groups[flag, status, discount, tax]
                group[0] += units
                group[1] += cents
                group[2] += 1
            if shipped.startswith(b"1994") and b"0.05" <= discount <= b"0.07" and units < 24:
                revenue += cents * int(discount[2:])
    sums = {"revenue": [revenue]}
    for (flag, status, discount, tax), (units, cents, count) in groups.items():
        discounted = cents * (100 - int(discount[2:]))
        terms = units, cents, discounted, discounted * (100 + int(tax[2:])), count * int(discount[2:]), count
        key = f"{flag.decode()} {status.decode()}"
        sums[key] = [before + term for before, term in zip(sums.get(key, [0] * len(terms)), terms, strict=True)]
    print(json.dumps(sums))


if __name__ == "__main__":
    main()
