#!/bin/bash
# Tasks, lending and the store, as shell scripts use them: one peer that lends to itself, and then a lab without a sandbox.
# shellcheck disable=SC2016 # the quoted code is for the parts' shells

# Prints the output of a command in one line, or "failed".
check() {
    local label=$1 output
    shift
    if output=$("$@"); then echo "$label: ${output//$'\n'/|}"; else echo "$label: failed"; fi
}

# Evaluates a Python expression over `lines`, the JSON objects on standard input.
pick() {
    python3 -c 'import json, sys; lines = [json.loads(line) for line in sys.stdin]; print(eval(sys.argv[1]))' "$1"
}

run() { mycel task run -q --retries 0 "$@"; }
sorted() { run "$@" | sort; }
free_port() { python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
set -o pipefail

trap 'mycel down -q 2>/dev/null; mycel lab down -q >&2' EXIT
mycel init everyday --name anna --listen "127.0.0.1:$(free_port)" -q >&2
mycel up --no-lan --cpus 1 --lend tasks --detach >&2
mkdir in && echo 'one two' >in/a.txt && echo three >in/b.txt && echo four >'with space.txt'
printf 'id,rate\nx,1\ny,2\n' >table.csv
printf '#!/bin/sh\necho script ran\n' >script.sh

# ---- placeholders ----
check "files in shell code" sorted --each 'in/*.txt' --shell -- 'wc -w < {}'
check "a name with a space" run --each 'with space.txt' --shell -- 'cat {}'
check "parts of a name" run --each in/a.txt -- echo '{.}' '{/}' '{//}' '{/.}' '{#}'
check "two sources" sorted --list a,b --each 1-2 -- echo '{1}{2}'
check "columns by name" sorted --table table.csv -- echo '{id}={rate}'
check "braces of a regular expression" run --each in/b.txt -- grep -cE 'e{2}|t{1}' '{}'
check "braces of awk" run --each in/a.txt -- awk '{print $2}' '{}'
check "a range up to the part" run --each 3-3 --shell -- 'echo {1..{}}'
check "dots between two columns" run --list a --list b --shell -- 'echo {1}..{2}'
check "a here-document" run --list word --shell -- $'cat <<END\nsays {}\nEND\necho after {}'
check "a quoted here-document" run --each in/a.txt --shell -- $'cat <<"END"\n$file {}\nEND'
check "a shell inside a shell" run --each in/b.txt --shell -- "sh -c 'cat {}'"
check "a key with the part's number" run --each 2-2 --shell -- 'echo key{}=5'
check "a dry run" run --dry-run --list 'a b' -- echo '{}'

# ---- results ----
result_file() { run --each in/b.txt -o out --shell -- 'cp {} copy' && cat out/copy; }
check "a result's file" result_file
check "a total" run --each 1-4 --reduce sum -- echo '{}'
failure_status() { run -- sh -c 'exit 3'; echo $?; }
check "the status after a failed part" failure_status
first_line() { run --each 1-3 -- echo line '{#}' | head -1 | cut -c1-4 || true; }
check "the first line of the output" first_line
executable_input() { cp script.sh input.sh && run --each input.sh --shell -- 'chmod +x {} && ./{}'; }
check "an input that its part makes executable" executable_input
detached() { mycel task get -q "$(run --detach -- echo later)"; }
check "a detached task" detached
resumed() { run --each 1-2 --shell -- 'echo {} > done{}' && rm done2 && run --resume --each 1-2 --shell -- 'echo {} > done{}' && cat done1 done2; }
check "a resumed task" resumed

# From 200 parts on, small results travel in the workers' reports.
small_results() { run --json --each 1-200 -- echo '{}' | pick 'sum(len(line["object"] or "") == 64 for line in lines if "part" in line)'; }
check "small results that have an object" small_results

# ---- the sandbox ----
check "a variable" run --env GREETING='a b' -- printenv GREETING
check "threads that the user sets" run --cpus 1 --env OMP_NUM_THREADS=3 -- printenv OMP_NUM_THREADS
check "the working folder and the home" run -- sh -c 'echo "$PWD $HOME"'

# ---- the store ----
stored() { mycel store put -q --copies 1 in/a.txt >&2 && mycel store get -q a.txt -o fetched >&2 && cat fetched && run --stored a.txt -- cat a.txt; }
check "a stored file" stored

offered() { mycel data offer notes in/b.txt --to anna -q >&2 && mycel task run -q --data notes --shell -- 'echo key{#}=$(cat {})'; }
check "a key with the number of an offer" offered

# ---- lending ----
lends() { mycel lend "$@" --json | pick '[lines[-1][name] for name in ("lend", "lend_network", "lend_gpu")]'; }
check "lending the network" lends tasks --lend-network --lend-gpu no
check "taking the network back" lends --no-network
check "both flags of the network" lends --lend-network --no-network
check "lending as at the start" lends reset
mycel down -q

# ---- without a sandbox ----
mycel lab up 1 -q >&2 && mycel lab unconfine --always -q >&2
mycel --home "$MYCEL_HOME/lab/1" lend tasks -q >&2
in_lab() { mycel --home "$MYCEL_HOME/lab/1" task run -q --retries 0 "$@"; }
check "a sent script that its parts make executable" in_lab --each 1-2 --send script.sh --shell -- ': {}; chmod +x script.sh && ./script.sh'
check "a sent file that a single job works in" in_lab --send table.csv --shell -- 'echo z,3 >> table.csv && wc -l < table.csv'
