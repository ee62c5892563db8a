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

# Zig 0.16 leaves cores idle at any -j, so its queue for memory limits the jobs instead (`queue` in build.zig). A build
# gets one more job than there are cores, since a job may wait for another; tests want a core each. MYCEL_ASIDE=1 keeps
# Zig's own limit, which leaves a core to other work.
if [ "${1:-}" = build ] && [ -z "${MYCEL_ASIDE:-}" ]; then
    shift
    case " $* " in
    *" test "* | *" tsan "* | *" asan "* | *" aarch64 "*) more=0 ;;
    *) more=1 ;;
    esac
    jobs=$(($(nproc) + more))
    set -- build -Dqueued --maxrss $((jobs << 40)) "-j$((jobs + 64))" "$@"
fi
exec "$here/.venv/bin/python" -m ziglang "$@"
