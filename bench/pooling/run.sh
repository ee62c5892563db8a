#!/bin/bash
# Runs a command on a cluster of four members on this machine, each of which lends so much memory.
#
#   bench/pooling/run.sh 80MiB ./program ARGUMENTS
#
# MYCEL names the program of the caller's peer, and MEMBERS those of the four members.
set -eu
mycel=${MYCEL:-$(dirname "$0")/../../zig-out/bin/mycel}
read -ra programs <<<"$mycel ${MEMBERS:-$mycel $mycel $mycel $mycel}"
memory=$1
shift
homes=$(mktemp -d)

peer() { "${programs[$1]}" --home "$homes/$1" "${@:2}"; }
address() { python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print("%s:%d" % s.getsockname())'; }
start() { peer "$1" up --cluster "$homes/cluster" --name "p$1" --detach --cpus 1 --gpus none "${@:2}" >"$homes/said" 2>&1 || { cat "$homes/said"; exit 1; }; }
stop() {
    for k in 0 1 2 3 4; do peer $k down -q & done
    wait
    rm -rf "$homes"
}
trap stop EXIT

seed=$(address)
"$mycel" --home "$homes/admin" cluster new pooling --seeds "$seed" -o "$homes/cluster" -q >/dev/null
start 0 --listen "$seed" --lend none
for k in 1 2 3 4; do start $k --listen "$(address)" --memory "$memory"; done
for _ in $(seq 100); do
    [ "$(peer 0 peers --json | grep -o '"state": *"alive"' | wc -l)" -lt 5 ] || break
    sleep 0.2
done
MYCEL_ON=mesh MYCEL_HOME=$homes/0 MYCEL_SPREAD=4 "$@"
