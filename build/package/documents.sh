#!/usr/bin/env bash
# The documents that a package or archive brings, into FOLDER: they lie to each other as in the source, so that their links hold.
#
#   build/package/documents.sh FOLDER
set -euo pipefail
umask 022
root=$(cd "$(dirname "$0")/../.." && pwd)
what=(README.md CHANGELOG.md SECURITY.md CONTRIBUTING.md ARCHITECTURE.md LICENSE docs bench/README.md bench/methods examples tools/grafana.json tools/grafana-mesh.json)
cd "$root"
files=$(git ls-files "${what[@]}" 2>/dev/null || true)
[ -n "$files" ] || files=$(find "${what[@]}" -type f) # a source without git
while read -r file; do install -D -m 644 "$file" "$1/$file"; done <<<"$files"
