#!/usr/bin/env bash
# The report's head: the program, the system and the devices. It writes the name of the first usable GPU to $WORK/gpu.
# shellcheck source=tests/device/parts/steps.sh
. "$SHARE/tests/device/parts/steps.sh"

step version 30 mycel version || exit
say "$(head -n 1 version.out), on $(sed -n 's/^PRETTY_NAME="\?\([^"]*\).*/\1/p' /etc/os-release)." ""
step hw 120 mycel hw --json || { cat hw.err >&2; exit 1; }
table device model image driver memory
row processor "$(field model <hw.out), $(field cpus_usable <hw.out) threads" "$(field image <hw.out)" "" \
    "$(calculate "$(field memory_bytes <hw.out) / 2^30") GiB"
grep -oE '\{"name":"[a-z]+(:[0-9]+)?","usable":[^}]*' hw.out | grep -v '^{"name":"cpu"' | while read -r device; do
    name=$(field name <<<"$device")
    if [ "$(field usable <<<"$device")" = true ]; then
        row "$name" "$(field model <<<"$device")" "$(field image <<<"$device")" "$(field driver <<<"$device")" \
            "$(calculate "$(field memory_bytes <<<"$device") / 2^30") GiB"
        [ -s "$WORK/gpu" ] || echo "$name" >"$WORK/gpu"
    else
        row "$name" "not usable: $(field why <<<"$device" | anonymise)" "" "" ""
    fi
done
[ ! -s "$WORK/gpu" ] || say "" "The parts use $(<"$WORK/gpu")."
[ -z "$TINY" ] || say "" "The sizes are tiny, so no figure below is a speed."
