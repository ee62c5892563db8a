#!/usr/bin/env bash
# The report, which is Markdown: its lines, tables and verdicts. Each line goes to the terminal, too.
# A command's text gets into it only through `anonymise`.

say() {
    printf '%s\n' "$@"
    printf '%s\n' "$@" 2>/dev/null >>"$REPORT" && return
    echo "check: can't write the report: is its disk full?" >&2
    exit 2
}

row() {
    say "$(printf '| %s ' "$@")|"
}

table() {
    row "$@"
    say "|$(printf -- '---|%.0s' "$@")"
}

# Of a path, only the last name is left. Control characters go, since the text may reach a terminal.
anonymise() {
    local name script=(-e "s#(^|[ '\"\`(=:,[]|-[IL])(/[^ '\"\`/]*)*/([^ '\"\`/])#\\1\\3#g"
        -e 's/\b[0-9]{1,3}(\.[0-9]{1,3}){3}\b/ADDRESS/g'
        -e 's/\b[0-9a-f]{4}(:[0-9a-f]{1,4})*::[0-9a-f:]*|\b[0-9a-f]{4}(:[0-9a-f]{1,4}){7}\b/ADDRESS/g'
        -e 's/\b(GPU|MIG)-[0-9a-f-]{36}/\1-ID/g')
    local host=${HOSTNAME:-}
    for name in "$FOLDER" "$WORK" "${HOME:-}"; do
        [ ${#name} -le 1 ] || script=(-e "s/$(quote_for_sed "$name")\\b/\\/FOLDER/g" "${script[@]}")
    done
    for name in "$host" "${host%%.*}" "$(id -un 2>/dev/null)" "${SUDO_USER:-}"; do
        [ -z "$name" ] || script+=(-e "s/\\b$(quote_for_sed "$name")\\b/NAME/gI")
    done
    tr -d '\000-\011\013-\037\177' | sed -E "${script[@]}"
}

quote_for_sed() {
    printf '%s' "$1" | sed 's/[][\\/.*^$+?(){}|]/\\&/g'
}

# The last line of a file of error output that is no remark, for a table's cell.
excerpt() {
    grep -asvE '^\s*$|^(mycel: )?(note|warning|hint): |^Next:|^  mycel ' "$1" | tail -n 1 | anonymise | tr '|<' '/[' |
        cut -c 1-240
}

# Verdicts are texts for a cell. The report itself counts them, so none can get lost on a full disk.
failed() {
    echo "**FAILED**: ${1:-it gave no reason}"
}

left_out() {
    echo "left out: $1"
}

count_in_report() {
    grep -aoF "$1" "$REPORT" | wc -l
}

# Quotes a command's output as it is laid out.
quote_output() {
    say "" "$(anonymise <"$1" | sed 's/^./    &/')" ""
}
