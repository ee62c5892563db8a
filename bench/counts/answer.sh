#!/usr/bin/env bash
# How many instructions aarch64 takes for a product of profile answer-q8, by what the processor has for 8 bits. No such
# machine is needed: qemu-user counts them, which says nothing of how long each takes. Half a minute.
#
#   bench/counts/answer.sh      needs qemu-user and what ./run-tests --only aarch64 fetched
set -euo pipefail
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cc() { .venv/bin/python -m ziglang cc -target aarch64-linux-gnu.2.36 -O3 -std=gnu11 -D_GNU_SOURCE -ffp-contract=off -I. "$@"; }
cc -c -o "$work/neon.o" llm/hip/cpu/answer_neon.c
cc -mcpu=generic+dotprod -c -o "$work/dotprod.o" llm/hip/cpu/answer_dotprod.c
cc -mcpu=generic+dotprod+i8mm -c -o "$work/i8mm.o" llm/hip/cpu/answer_i8mm.c
cc -o "$work/answer" bench/counts/answer_neon.c llm/hip/weight.c core/check.c "$work"/*.o

counted() { # ROWS ROUNDS KERNEL
    qemu-aarch64 -L .cache/aarch64/root -singlestep -d exec,nochain -D /dev/stdout "$work/answer" "$@" | grep -c '^Trace'
}
echo "rows  neon  dotprod  i8mm"
for rows in 1 4; do
    line=$rows
    for kernel in neon dotprod i8mm; do
        once=$(counted $rows 1 $kernel) twice=$(counted $rows 2 $kernel)
        line="$line  $((twice - once))"
    done
    echo "$line"
done
