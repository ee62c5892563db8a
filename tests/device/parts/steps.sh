#!/usr/bin/env bash
# Steps, which all parts are made of: commands with a time limit, their output in files, and numbers from it.
# A part runs in a folder of its own, where the step NAME leaves NAME.out and NAME.err.
set -uo pipefail
# shellcheck source=tests/device/parts/report.sh
. "$SHARE/tests/device/parts/report.sh"

# The first usable GPU, as in nvidia:0. All parts keep to it, so that a second GPU favours nobody.
GPU=$(cat "$WORK/gpu" 2>/dev/null)
export MYCEL_TESTED_GPU=$GPU EXAMPLES=$SHARE/examples/kernels FIGURES=$SHARE/bench/figures/gpu
TINY_PATIENCE=10  # An emulator is slow even at the smallest sizes.

# size TINY USUAL
size() {
    if [ -n "$TINY" ]; then echo "$1"; else echo "$2"; fi
}

has() {
    command -v "$1" >/dev/null
}

has_modules() {
    local IFS=,
    has python3 && step "import-$1" 120 python3 -c "import $*"
}

# step NAME SECONDS COMMAND...: returns its status. It is interrupted as by Ctrl-C, so that it cancels its work.
step() {
    local name=$1 limit_s status
    limit_s=$(size $(($2 * TINY_PATIENCE)) "$2")
    shift 2
    echo "$name" >"$WORK/step"
    timeout -s INT -k 3 "$limit_s" "$@" >"$name.out" 2>"$name.err"
    status=$?
    [ $status != 124 ] && [ $status != 137 ] || echo "no end within $limit_s s" >>"$name.err"
    [ $status = 0 ] || [ -s "$name.err" ] || echo "exit status $status" >"$name.err"
    return $status
}

step_failed() {
    failed "$(excerpt "$1.err")"
}

# A rival that fails is no failure of mycel.
rival_failed() {
    left_out "$(excerpt "$1.err")"
}

# await SECONDS COMMAND...: repeats the command until it succeeds.
await() {
    local end=$((SECONDS + $(size $(($1 * TINY_PATIENCE)) "$1")))
    shift
    until "$@"; do
        [ $SECONDS -lt $end ] || return 1
        sleep 0.2
    done
}

# field NAME: the first number or text with that name in a line of mycel's JSON.
field() {
    grep -aoE "\"$1\":(\"[^\"]*\"|[^],}]*)" | head -n 1 | cut -d : -f 2- | tr -d '"'
}

# calculate EXPRESSION [FORMAT]: three digits, or all of a larger whole number.
calculate() {
    awk -v format="${2:-}" "BEGIN { x = $1; printf((format ? format : x >= 99.5 ? \"%.0f\" : \"%.3g\"), x) }"
}

is_number() {
    [[ $1 =~ ^[0-9.]+(e[-+]?[0-9]+)?$ ]]
}

# ratio A B: A / B, or nothing unless both were measured.
ratio() {
    if is_number "$1" && is_number "$2"; then calculate "$1 / $2"; fi
}

# Prints the verdict on two steps' output. A launch that the GPU left to the cores proves nothing.
compare_steps() {
    if ! [ -s "$1.out" ] || ! cmp -s "$1.out" "$2.out"; then
        failed "the results differ"
    elif grep -aq " on the cores" "$2.err"; then
        failed "not all ran on the GPU: $(grep -a -m 1 " on the cores" "$2.err" | anonymise)"
    else
        echo passed
    fi
}

# The program of textbook kernels, which two parts run.
build_kernels() {
    [ -x "$WORK/kernels-mycel" ] || step build-kernels 600 mycel cc -O2 "$FIGURES/kernels.cu" -lcublas -o "$WORK/kernels-mycel"
}

# Runs Python with this folder's package `mycel`.
WITH_PACKAGE=(env "PYTHONPATH=$FOLDER/lib/mycel/python${PYTHONPATH:+:$PYTHONPATH}")
export WITH_PACKAGE

# The device on which PyTorch computes, if it is installed. On an emulated GPU it can only use the processor.
find_torch_device() {
    has_modules torch || return 1
    if step torch-gpu 120 python3 -c 'import torch; torch.ones(1, device="cuda")'; then
        echo cuda
    else
        [ -n "$TINY" ] && echo cpu
    fi
}

# Tokens a second, from the median of the later lines "TIME SECONDS" of a script in bench/rivals.
read_rival_rate() {
    local seconds
    seconds=$(sed -n 's/^TIME //p' "$1.out" | tail -n 5 | sort -g | sed -n 3p)
    calculate "$2 / $seconds"
}
