#!/usr/bin/env bash
# The part `kernels`: one CUDA program's times by `mycel cc` and by the vendor's compiler, and the built-in kernels'
# rates beside cuBLAS and beside a copy. Each row runs in a process of its own, so that a slow one costs only its limit.
# shellcheck source=tests/device/parts/vendor.sh
. "$SHARE/tests/device/parts/vendor.sh"

# The vendors' sums of floats have any order, and their compilers fuse products.
TOLERANCE=1e-3

# time_row PROGRAM ROW: sets `us`, `first_ms` and `sum`.
time_row() {
    step "$1-$2" 30 env MYCEL_ON=gpu "$WORK/kernels-$1" time "$(size 256 1)" "$2" && read -r _ us first_ms sum <"$1-$2.out"
}

# time_our_row PROGRAM ROW: as time_row, and adds to `remark` what is wrong.
time_our_row() {
    us="" first_ms=""
    time_row "$1" "$2" || { remark+="$(step_failed "$1-$2") "; return; }
    if grep -aq " on the cores" "$1-$2.err"; then remark+="it ran on the cores "; fi
    if [ -n "$theirs" ] && ! { is_number "${sum#-}" && is_number "${their_sum#-}" &&
        [ "$(calculate "($sum - ($their_sum))^2 <= ($TOLERANCE * $their_sum)^2" %d)" = 1 ]; }; then
        remark+="$(failed "its results add up to $sum, and $VENDOR_COMPILER's to $their_sum") "
    fi
}

report_row() {
    local us first_ms sum theirs="" their_sum="" native="" remark=""
    if [ -n "$has_rival" ]; then
        if time_row vendor "$1"; then theirs=$us their_sum=$sum; else remark="$VENDOR_COMPILER: $(rival_failed "vendor-$1") "; fi
        time_our_row native "$1"
        native=$us
    fi
    time_our_row mycel "$1"
    row "$1" "$us" "$theirs" "$(ratio "$theirs" "$us")" "$(ratio "$theirs" "$native")" "$first_ms" "${remark% }"
}

report_textbook_kernels() {
    local has_rival="" name
    build_kernels || { say "\`mycel cc\` $(step_failed build-kernels)"; return; }
    if ! has_vendor_compiler; then
        say "The rival is $(left_out "$VENDOR_COMPILER isn't installed.")" ""
    elif write_vendor_build . && step build-vendor 300 sh build.sh "$WORK/kernels-vendor"; then
        has_rival=yes
        say "The rival is $(describe_vendor_compiler)." ""
        step build-native 600 mycel cc -O2 --native "$FIGURES/kernels.cu" -lcublas -o "$WORK/kernels-native"
    else
        say "The rival $VENDOR_COMPILER is $(rival_failed build-vendor)" ""
    fi
    table row "mycel, µs" "$VENDOR_COMPILER, µs" speed-up "with \`--native\`" "mycel's first time, ms" remark
    for name in $("$WORK/kernels-mycel"); do report_row "$name"; done
}

report_textbook_kernels
say "" "The built-in kernels:"
for test in product_rates memory_rates; do
    step $test 120 test-device rates $test || say "" "\`$test\` $(step_failed $test)"
    sed -i '/^\[/d' $test.out
    quote_output $test.out
done
