#!/bin/sh
# The pinned Zig from .venv (./quickstart --build-only installs it): ./zig.sh build test
here=$(dirname "$0")
# Zig takes the system's libc only if it finds `cc`, which ./run-tests installs. Everything would then be compiled again,
# so a cache that began without `cc` goes on without. Sanitizers and fuzzers have their own objects.
command -v cc >/dev/null || { mkdir -p "$here/.zig-cache" && touch "$here/.zig-cache/without-cc"; }
case $* in
*asan* | *tsan* | *fuzz* | *aarch64*) ;;
*) [ ! -e "$here/.zig-cache/without-cc" ] || export CC=without-cc ;;
esac

# build/jobs.zig limits the jobs, in place of -j: one for each core, or MYCEL_JOBS.
if [ "${1:-}" = build ]; then
    shift
    jobs=${MYCEL_JOBS:-$(OMP_NUM_THREADS='' nproc)}
    set -- build "-Djobs=$jobs" "-j$((2 * jobs + 64))" "$@"
fi
exec "$here/.venv/bin/python" -m ziglang "$@"
