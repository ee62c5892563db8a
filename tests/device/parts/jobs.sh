#!/usr/bin/env bash
# The part `jobs`: programs that use the GPU by themselves run at home and as jobs in a lender's sandbox, and PyTorch's
# ranks add up tensors of the GPU by Gloo and by mycel.
# shellcheck source=tests/device/parts/peers.sh
. "$SHARE/tests/device/parts/peers.sh"
# shellcheck source=tests/device/parts/vendor.sh
. "$SHARE/tests/device/parts/vendor.sh"

read -r LAYERS WIDTH HEADS INNER CONTEXT BATCH <<<"$(size "1 16 2 32 16 2" "4 512 8 1408 512 16")"

# time_step NAME COMMAND...: runs it in the project, and sets `seconds`.
time_step() {
    local name=$1 begun_ns
    shift
    begun_ns=$(date +%s%N)
    step "$name" 240 env -C project "$@" || return
    seconds=$(calculate "$(($(date +%s%N) - begun_ns)) / 1e9")
}

# report_job NAME TITLE JUDGE COMMAND...: the judge gets the names of the two steps, and prints a verdict.
report_job() {
    local name=$1 title=$2 judge=$3 seconds at_home
    shift 3
    if ! time_step "$name-home" "$@"; then
        row "$title" "" "" "at home: $(rival_failed "$name-home")"
        return
    fi
    at_home=$seconds
    if time_step "$name-job" "${CORES[@]}" job run -q --trust lender --host lender --gpus 1 -- "$@"; then
        row "$title" "$at_home" "$seconds" "$("$judge" "$name-home" "$name-job")"
    else
        row "$title" "$at_home" "" "$(step_failed "$name-job")"
    fi
}

compare_rates() {
    local tokens=$((CONTEXT * BATCH))
    echo "passed: $(read_rival_rate "$2" $tokens) tokens/s, and $(read_rival_rate "$1" $tokens) at home"
}

report_jobs() {
    local mode
    report_job echo "\`echo\`" compare_steps echo hello
    if [ -z "$device" ]; then
        row PyTorch "" "" "$(left_out "no PyTorch for this GPU is installed")"
    else
        report_job ddp "DDP by \`torchrun\`" compare_steps \
            sh -c 'rm -rf out; exec python3 -m torch.distributed.run --standalone --nproc-per-node 1 train.py --steps 50'
        for mode in eager compiled; do
            report_job $mode "PyTorch's training step, $mode" compare_rates \
                sh -c "echo 8 | python3 step_torch.py $LAYERS $WIDTH $HEADS $INNER $CONTEXT $BATCH 2 $mode $device $(size fp32 bf16)"
        done
    fi
    if has_modules jax; then
        report_job jax JAX compare_steps python3 jax_sum.py
    else
        row JAX "" "" "$(left_out "it isn't installed")"
    fi
    if has_vendor_compiler; then
        write_vendor_build project
        report_job vendor "a build by $VENDOR_COMPILER, and its program" compare_steps \
            sh -c "sh build.sh kernels && ./kernels bits 256 triad histogram"
    else
        row "$VENDOR_COMPILER" "" "" "$(left_out "it isn't installed")"
    fi
}

report_collectives() {
    local line cells
    if ! step collectives 240 "${WITH_PACKAGE[@]}" MYCEL_HOME="$PWD/cores" python3 -m torch.distributed.run --standalone \
        --nproc-per-node 2 "$FIGURES/collectives.py" "$device" "$(size tiny usual)"; then
        say "The collectives $(step_failed collectives)" ""
    fi
    table "two ranks on this GPU" "mycel, ms" "Gloo, ms" speed-up "mycel's result"
    while read -r line; do
        IFS=';' read -r -a cells <<<"$line"
        [ "${cells[3]}" = right ] || cells[3]=$(failed "it is wrong")
        row "${cells[@]:0:3}" "$(ratio "${cells[2]}" "${cells[1]}")" "${cells[3]}"
    done < <(sed -n 's/^ROW //p' collectives.out)
}

if ! has python3; then
    say "This part is $(left_out "jobs need python3.")"
    exit 0
fi
if ! start_lending; then
    say "This part: $LENDING_PROBLEM."
    exit 0
fi
device=$(find_torch_device)
mkdir project
cp "$SHARE"/{examples/ranks/train.py,bench/rivals/step_torch.py,tests/device/jax_sum.py} project
if "${AS_LENDER[@]}" test -w /dev/fuse; then
    table program "at home, s" "as a job, s" "the job's result"
    report_jobs
else
    say "Jobs are $(left_out "an ordinary user may not open /dev/fuse here.")"
fi
say ""
[ -z "$device" ] || report_collectives
