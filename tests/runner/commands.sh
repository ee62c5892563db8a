#!/usr/bin/env bash
# The commands of steps.py that take more than a line: tests/runner/commands.sh FUNCTION [ARGUMENT...]
# Exit status 77 means that the step was skipped, and has said why.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
# shellcheck disable=SC1091
. build/setup.sh
full=${MYCEL_FULL:-}

# A case whose package can't be had is skipped, which tests/skips.txt must allow.
fetch_for_main_cases() {
    setup_test_python
    python3 -m compileall -q python/mycel # sandboxes can't write bytecode, and each start would compile the package again
    setup_pytest || echo "pytest cannot be fetched: Python's unit tests will fail" >&2
    setup_openai || echo "the client of OpenAI's API cannot be fetched: a case of served models will be left out" >&2
    setup_anthropic || echo "the client of Anthropic's API cannot be fetched: a case of served models will be left out" >&2
    setup_ollama || echo "Ollama's client cannot be fetched: a case of served models will be left out" >&2
    setup_numpy || echo "numpy cannot be fetched: a case of the Python package will be left out" >&2
    setup_mpmath || echo "mpmath cannot be fetched: the case of special functions will fail" >&2
    setup_cloudpickle || echo "cloudpickle cannot be fetched: cases of the Python package will be left out" >&2
    setup_old_joblib || echo "joblib cannot be fetched: its case will fail" >&2
    setup_pyarrow || echo "pyarrow cannot be fetched: the case of Parquet will fail" >&2
    setup_sshd || echo "sshd cannot be fetched: the cases of clusters over ssh will be left out" >&2
}

fetch_for_gate_cases() {
    setup_test_python
    setup_torch || echo "PyTorch cannot be fetched: the cases of DDP and DiLoCo will fail" >&2
    setup_mgpusim || echo "Go or MGPUSim cannot be fetched: the cases of AMD's code will be left out" >&2
    setup_rocr || echo "ROCr cannot be fetched: the cases of AMD's real library will be left out" >&2
}

fetch_for_deep_cases() {
    setup_test_python
    setup_pandas || echo "pandas cannot be fetched: a case of the Python package will fail" >&2
    setup_dask || echo "Dask cannot be fetched: its cases will fail" >&2
    setup_sklearn || echo "scikit-learn cannot be fetched: the case of the examples of steps will fail" >&2
    setup_axe || echo "axe-core cannot be fetched: a case of the page will be left out" >&2
    setup_zxing || echo "a reader of QR codes cannot be fetched: a case of the page will be left out" >&2
    setup_openai_npm || echo "node or its client of OpenAI's API cannot be had: a case of served models will be left out" >&2
    setup_witness || echo "Go or litewitness cannot be fetched: the cases of witnesses will be left out" >&2
    setup_promtool || echo "promtool cannot be fetched: a case of the metrics will be left out" >&2
    setup_conda_python || echo "conda-forge's Python cannot be fetched: its cases will fail" >&2
    setup_python_managers || echo "uv and conda cannot be fetched: their cases will fail" >&2
    fetch_suites || echo "others' tests of executors cannot be fetched, and will fail" >&2
    setup_nvidia || echo "libcuda cannot be fetched: the cases of NVIDIA's real library will be left out" >&2
    setup_ptxas || echo "ptxas cannot be fetched: a case of the kernels' examples will be left out" >&2
}

fetch_for_long_cases() {
    setup_containers || echo "kube-apiserver cannot be fetched: the case of the chart will be left out" >&2
    setup_notebooks || echo "JupyterLab and TensorBoard cannot be fetched: their case will fail" >&2
    setup_mpis || echo "MPICH and Open MPI 5 cannot be fetched: their cases will fail" >&2
    setup_distributed || echo "JAX and Dask's scheduler cannot be fetched: their case will fail" >&2
}

fetch_suites() { setup_suites ${full:+"scikit-learn==$SKLEARN_VERSION"}; }

fetch_linters() { setup_linters && setup_actionlint && { setup_mgpusim || true; }; }

# The steps ask again, and say what can't be had.
fetch_for_images() {
    setup_ptxas
    setup_gpu_headers "$full" || true
}

# build_programs STEP ARGUMENT...: builds unit programs, and notes their commands for that step in place of running them.
build_programs() {
    local folder=.cache/tests/commands/$1
    rm -rf "$folder" && mkdir -p "$folder" && MYCEL_COMMANDS=$folder zig build "${@:2}"
}

build_aarch64() { [ ! -e .cache/aarch64/ready ] || build_programs aarch64 aarch64 -Daarch64="$PWD/.cache/aarch64/root"; }

no_arm64() {
    echo "SKIPPED: no arm64 libraries to be had here: kernels and training were NOT tested on aarch64"
    return 77
}

# fuzz NAME: the seed is fixed, except with --full, where 0 lets the fuzzer draw one.
fuzz() {
    local name=$1 budget=(-seed=1 -max_total_time=2) corpora=(".cache/fuzz/$1")
    [ -z "$full" ] || budget=(-seed=0 -max_total_time=300)
    [ ! -d "tests/fuzz/corpus/$name" ] || corpora+=("tests/fuzz/corpus/$name")
    mkdir -p ".cache/fuzz/$name"
    "zig-out/fuzz/$name" "${budget[@]}" -rss_limit_mb=2048 -print_final_stats=1 -artifact_prefix=".cache/fuzz/$name-" \
        "${corpora[@]}"
}

# Others' tests of executors, over two peers of this machine.
foreign_suites() {
    setup_test_python && fetch_suites || return 1
    PYTHON_TESTS=$PYTHON_TESTS PYTHONPATH=$PWD/.cache/suites \
        .venv/bin/python tests/foreign_suites.py executor joblib ${full:+scikit-learn}
}

build_site() {
    python3 build/message_page.py --check &&
        NO_MKDOCS_2_WARNING=1 PYTHONPATH=.cache/mkdocs .venv/bin/python -m mkdocs build --strict &&
        python3 build/style/manual.py zig-out/site
}

lint_workflow() { PATH=$PWD/.cache/linters/bin:$PATH .cache/actionlint/bin/actionlint .github/workflows/*.yml; }

lint_go() {
    [ -e .cache/go/modules ] || { echo "SKIPPED: NO GO WITH MGPUSIM HERE: tests/fake/gfx942 was NOT linted"; return 77; }
    ! .cache/go/bin/gofmt -d tests/fake/gfx942 | grep . && CGO_ENABLED=0 .cache/go/bin/go -C tests/fake/gfx942 vet .
}

# The GPUs' images, as far as they can be proven without one.
check_images() {
    zig build images || return 1
    setup_ptxas || PTXAS='' PTXAS_12=''
    python3 tests/gpu/check_images.py zig-out/images ${PTXAS:+"$PTXAS" "$PTXAS_12"}
}

check_declarations() {
    setup_gpu_headers "$full" || { echo "SKIPPED: the vendors' headers cannot be fetched: our declarations were NOT checked"; return 77; }
    python3 tests/gpu/check_declarations.py .cache/gpu-headers/include &&
        python3 tests/gpu/compare_headers.py .cache/gpu-headers/include cuda hip ${full:+cublas curand cub}
}

# What is carried to a machine with a GPU, on the emulated one.
device_tests() {
    local fake=$PWD/zig-out/tests/libfakegpu.so
    zig build test-device fake || return 1
    MYCEL_CUDA_LIBRARY=$fake MYCEL_CUBLASLT_LIBRARY=$fake MYCEL_FAKE_DEVICES=1 zig-out/tests/test-device "$([ -n "$full" ] || echo short)"
}

# A task, a kernel and a step on the runtime without llm/, which shares its objects with the whole program.
runtime_alone() {
    zig build -Dllm=false --prefix zig-out/runtime || return 1
    python3 tests/e2e/run.py --binary zig-out/runtime/bin/mycel --out .cache/tests/runtime --jobs 3 \
        totals_are_exact kernels_run_over_rows_that_stay steps_run_over_shards a_kernels_record_is_replayed_by_strangers
}

# Seeds that once failed, each a line of arguments in tests/sim/seeds.txt.
known_seeds() {
    local line
    while read -r line; do
        line=${line%%#*}
        [ -n "${line// /}" ] || continue
        echo "mycel sim $line"
        # shellcheck disable=SC2086
        zig-out/bin/mycel sim $line || return 1
    done <tests/sim/seeds.txt
}

# The same seeds twice, over one process and over two: every event the same.
same_trace() {
    local one two
    one=$(zig-out/bin/mycel sim "$@" --jobs 1 | grep '^trace') && two=$(zig-out/bin/mycel sim "$@" --jobs 2 | grep '^trace') || return 1
    echo "$one" "$two"
    [ -n "$one" ] && [ "$one" = "$two" ]
}

# The tests of the modules that a change touches, one after the other. None begins after QUICK_UNITS_S.
QUICK_UNITS_S=80
quick_units() {
    local name status=0 left=() note=.cache/tests/unit/quick
    for name in $(python3 tests/quick.py units); do
        if [ $SECONDS -ge $QUICK_UNITS_S ]; then
            left+=("$name")
        else
            MYCEL_JOBS=1 zig build test "-Donly=$name" || status=1
        fi
    done
    mkdir -p "${note%/*}"
    echo "0 0 ${#left[@]}" >$note.count
    echo "${left:+SKIPPED: --quick had no time for the unit tests of ${left[*]}}" >$note.log
    return $status
}

"$@"
