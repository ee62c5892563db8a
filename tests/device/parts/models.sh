#!/usr/bin/env bash
# The part `models`: the built-in trainer's step beside PyTorch's, LoRA beside PEFT's, and a served model beside the
# memory's bandwidth. The language model has random weights, which transformers writes, so nothing is downloaded.
# shellcheck source=tests/device/parts/peers.sh
. "$SHARE/tests/device/parts/peers.sh"

RIVALS=$SHARE/bench/rivals
PEER=(mycel --home "$PWD/peer")
# The models of tests/device/rates.c.
read -r LAYERS WIDTH HEADS INNER CONTEXT BATCH <<<"$(size "1 16 2 24 16 2" "12 768 12 2560 1024 16")"
read -r RANK LORA_CONTEXT LORA_BATCH <<<"$(size "2 16 1" "8 512 16")"

# report_rival NAME TITLE TOKENS OURS SCRIPT WORD...: TOKENS are those of a step, and OURS is mycel's rate.
report_rival() {
    local name=$1 title=$2 tokens=$3 ours=$4 rate
    shift 4
    if [ -z "$device" ]; then
        row "$title" "$(left_out "no PyTorch for this GPU is installed")" ""
    elif step "$name" 240 python3 "$@" <<<8; then
        rate=$(read_rival_rate "$name" "$tokens")
        row "$title" "$rate" "$(ratio "$ours" "$rate")"
    else
        row "$title" "$(rival_failed "$name")" ""
    fi
}

read_step_rate() {
    sed -n "s/^step of [^,]*, $1 .* \\([0-9]*\\) tokens\\/s.*/\\1/p" step.out | head -n 1
}

report_training() {
    local profile way exact
    table "a step of $LAYERS layers of width $WIDTH" tokens/s "speed-up of \`repro-int8\`"
    step step 240 test-device rates step_rates || row mycel "$(step_failed step)" ""
    for profile in repro-int8 repro-fp32 fast-bf16; do row "mycel, \`$profile\`" "$(read_step_rate $profile)" ""; done
    exact=$(read_step_rate repro-int8)
    for way in "eager fp32" "eager bf16" "compiled bf16"; do
        report_rival "torch-${way// /-}" "PyTorch, $way" $((CONTEXT * BATCH)) "$exact" "$RIVALS/step_torch.py" \
            "$LAYERS" "$WIDTH" "$HEADS" "$INNER" "$CONTEXT" "$BATCH" 2 "${way% *}" "$device" "${way#* }"
    done
}

# Training uses a GPU's matrix units only after this test. A failed one is in the part `bits`.
test_gpu() {
    step hw-test 400 "${PEER[@]}" hw --test -q || true
}

start_peer_with_model() {
    step start 240 python3 "$FIGURES/random_model.py" model "$(size tiny usual)" "$device" &&
        step start 60 "${PEER[@]}" init check --name peer "${LISTEN[@]}" &&
        "$(size true test_gpu)" && "$(size start_preferring_gpu start_with_gpu)" peer &&
        step start 300 "${PEER[@]}" model add model --name random --weights q8_0
}

# measure_round NAME STEPS WORD...: the rate of a run's second round, since the first one uploads the model.
measure_round() {
    local name=$1 steps=$2
    shift 2
    if ! step "$name" 300 "${PEER[@]}" train --data "$SHARE/text.txt" --rounds 2 --inner-steps "$steps" --name "$name" "$@"; then
        step_failed "$name"
    elif ! has_trained_on_gpu_alone peer; then
        failed "the processor trained in the GPU's place"
    else
        calculate "$("${PEER[@]}" runs show "$name" --round 2 --json | field tokens_per_s)"
    fi
}

report_round() {
    local rate
    printf '%s = %s\n' layers "$LAYERS" width "$WIDTH" heads "$HEADS" inner "$INNER" context "$CONTEXT" batch "$BATCH" >shape.txt
    table "a whole round of that model" tokens/s "share of its steps' rate"
    rate=$(measure_round round "$(size 1 100)" --model shape.txt)
    row "mycel, \`repro-int8\`" "$rate" "$(ratio "$rate" "$(read_step_rate repro-int8)")"
}

report_lora() {
    local profile rate
    table "LoRA on $(<model/title)" tokens/s "speed-up of \`repro-int8\`"
    for profile in lesson-q8 repro-int8; do
        rate=$(measure_round "lora-$profile" "$(size 1 5)" --model random --lora "$RANK" --context "$LORA_CONTEXT" \
            --batch "$LORA_BATCH" --no-general --no-search --profile "$profile")
        row "mycel, \`$profile\`, a whole round" "$rate" ""
    done
    if has_modules peft; then
        report_rival peft "PEFT, eager bf16" $((LORA_CONTEXT * LORA_BATCH)) "$rate" "$RIVALS/lora_torch.py" \
            model "$RANK" "$LORA_CONTEXT" "$LORA_BATCH" 2 eager "$device" bf16
    else
        row PEFT "$(left_out "it isn't installed")" ""
    fi
}

is_served_on_gpu() {
    [ "$("${PEER[@]}" serve show random --json | field device)" = "$GPU" ]
}

# A written token reads each weight once, so the memory's bandwidth bounds its rate.
report_serving() {
    local address bandwidth bytes read written together
    address=127.0.0.1:$(find_free_port)
    table "that model in Q8_0, served" tokens/s "share of the memory's bandwidth"
    # The processor answers until the peer has moved the model.
    if ! step serve 120 "${PEER[@]}" serve random --listen "$address" || ! await 60 is_served_on_gpu ||
        ! step serve 240 python3 "$FIGURES/served.py" "$address" random "$SHARE/text.txt" "$(size tiny usual)"; then
        row mycel "$(step_failed serve)" ""
        return
    fi
    read -r read written together <serve.out
    if ! is_served_on_gpu; then
        row mycel "$(failed "the processor answered in the GPU's place")" ""
        return
    fi
    bandwidth=$(sed -n "/\"name\": \"$GPU\"/,/}/s/.*\"gbytes_per_s\": //p" peer/rates)
    bytes=$("${PEER[@]}" model ls --json | field bytes)
    row "reading a prompt" "$read" ""
    row "writing for one user" "$written" "$(calculate "$written * $bytes / $bandwidth / 1e7") % of $(calculate "$bandwidth") GB/s"
    row "writing for 16 users together" "$together" ""
}

device=$(find_torch_device)
report_training
say ""
if [ -z "$device" ] || ! has_modules transformers; then
    say "LoRA and serving are $(left_out "their model needs PyTorch and transformers.") \`hw --test\` has such figures, too."
elif start_peer_with_model; then
    report_round
    say ""
    report_lora
    say ""
    report_serving
else
    say "The language model $(step_failed start)"
fi
