#!/bin/sh
# The pinned Zig from .venv (./quickstart --build-only installs it): ./zig.sh build test
# Zig 0.16 leaves cores idle at any -j, so its queue for memory limits the jobs instead (`queue` in build.zig). A build
# gets one more job than there are cores, since a job may wait for another; tests want a core each.
if [ "${1:-}" = build ]; then
    shift
    case " $* " in
    *" test "* | *" tsan "* | *" asan "* | *" aarch64 "*) more=0 ;;
    *) more=1 ;;
    esac
    jobs=$(($(nproc) + more))
    set -- build -Dqueued --maxrss $((jobs << 40)) "-j$((jobs + 64))" "$@"
fi
exec "$(dirname "$0")/.venv/bin/python" -m ziglang "$@"
