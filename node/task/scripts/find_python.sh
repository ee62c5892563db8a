#!/bin/sh
# Starts a lender's agent for `mycel job run` with the first Python that works there: a mounted one, or the system's.
try() {
    python=$1
    shift
    "$python" -S -c 'import sys; sys.exit(sys.version_info < (3, 10))' 2>/dev/null && exec "$python" "$@" 3<&-
}

if [ -r /proc/self/mounts ]; then
    while read -r source folder _ <&3; do
        [ "$source" = mycel ] && try "$(printf %b "$folder")/bin/python3" "$@"
    done 3</proc/self/mounts
fi
try python3 "$@"
echo "it has no Python 3.10 or newer, and yours doesn't run there" >&2
exit 1
