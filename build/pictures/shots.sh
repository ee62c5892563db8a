#!/bin/bash
# Pictures of the live page, of the map and of the page of `mycel open` into docs/pictures (or FOLDER): build/pictures/shots.sh [FOLDER]
# FOLDER gets all widths and themes, for a review. docs/pictures keeps only those that a page shows.
set -eu
cd "$(dirname "$0")/../.."
# shellcheck disable=SC1091
. build/setup.sh

command -v chromium-headless-shell >/dev/null || command -v chromium >/dev/null || setup_packages chromium-headless-shell fonts-dejavu-core
setup_packages libmicrohttpd12 fonts-inter
[ -x zig-out/bin/mycel ] || ./zig.sh build
python3 build/pictures/shots.py "$@"
python3 build/pictures/work_shots.py "$@"
python3 build/pictures/gpu_shots.py "$@"
python3 build/pictures/open_shots.py "$@"
[ $# -gt 0 ] || for file in docs/pictures/*.webp; do git grep -qF "${file#docs/}" -- '*.md' || rm "$file"; done
