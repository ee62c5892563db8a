#!/usr/bin/env bash
# The archive of the program for any Linux, mycel-VERSION-linux-ARCH.tar.xz: `./zig.sh build portable` calls it. The same
# commit gives the same bytes: names are sorted, times are the commit's, nobody's name or umask is in it. install.sh,
# SHA256SUMS and the Python package as a wheel, with the program in it, lie beside it.
#
#   build/package/portable.sh ARCH PREFIX/bin/mycel TELLER LIBRARIES FOLDER
#
# TELLER: a mycel that runs here. LIBRARIES: what build/package/libraries.sh made, whose licences lie beside.
set -euo pipefail
export LC_ALL=C TZ=UTC
root=$(cd "$(dirname "$0")/../.." && pwd)
arch=$1 binary=$2 teller=$3 libraries=$4
mkdir -p "$5"
out=$(realpath "$5")
version=$("$teller" version --json | sed -E 's/.*"version": ?"([^"]*)".*/\1/')
epoch=$(git -C "$root" log -1 --format=%ct 2>/dev/null || stat -c %Y "$root/build.zig") # of git archive, too
name=mycel-$version-linux-$arch
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
"$root/build/package/folder.sh" "$binary" "$tree/$name" "$teller"
install -m 755 "$root/build/package/install.sh" "$tree/$name/install.sh"
install -m 644 "$root/build/package/site_folder.py" "$tree/$name/"
cp -r "$libraries/licences" "$tree/$name/licences"
tar -C "$tree" --sort=name --format=ustar --mtime="@$epoch" --owner=0 --group=0 --numeric-owner --mode=go=rX,u+rw,a-s -cf - "$name" |
    xz "-${MYCEL_XZ_LEVEL:-9}" -T1 >"$tree/archive"
mkdir "$tree/wheel"
"$root/.venv/bin/python" "$root/python/wheel_builder.py" "$tree/$name" "$tree/wheel" "$arch"
mv "$tree/wheel"/*.whl "$out/"
mv "$tree/archive" "$out/$name.tar.xz" # whole, whoever else builds it now
install -m 755 "$root/build/package/install.sh" "$out/install.sh"
exec 9<"$out"
flock 9 # the other architecture may end just now
(cd "$out" && sha256sum "mycel-$version"-linux-*.tar.xz mycel_mesh-*.whl >SHA256SUMS && grep "$name" SHA256SUMS)
