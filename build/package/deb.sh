#!/usr/bin/env bash
# Makes mycel_VERSION_ARCH.deb from a built binary: `./zig.sh build deb` calls it. The same commit gives the same bytes.
#
#   build/package/deb.sh PREFIX/bin/mycel FOLDER      lib/mycel lies in PREFIX, too
set -euo pipefail
export LC_ALL=C
root=$(cd "$(dirname "$0")/../.." && pwd)
binary=$(realpath "$1")
mkdir -p "$2"
out=$(realpath "$2")
here=$root/build/package
version=$("$binary" version --json | sed -E 's/.*"version": ?"([^"]*)".*/\1/')
arch=$(dpkg --print-architecture)
: "${SOURCE_DATE_EPOCH:=$(git -C "$root" log -1 --format=%ct 2>/dev/null || stat -c %Y "$root/build.zig")}"
export SOURCE_DATE_EPOCH
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
umask 022
chmod 755 "$tree"

put() { install -D -m "$1" "$2" "$tree/$3"; }
# compressed TEXT: standard input, compressed without a time stamp.
compressed() {
    mkdir -p "$(dirname "$tree/$1")"
    gzip -9n >"$tree/$1"
}

put 755 "$binary" usr/bin/mycel
put 755 "$(dirname "$binary")/../lib/mycel/mycel-bench" usr/lib/mycel/mycel-bench
"$here/library.sh" "$(dirname "$binary")/../lib" "$tree/usr" lib/python3/dist-packages
sed -i 's/ -Wl,-rpath,[^ ]*//' "$tree/usr/lib/pkgconfig/mycel.pc" # the loader searches /usr/lib
install -D -m 644 -t "$tree/usr/share/mycel/examples/kernels" "$root"/examples/kernels/*.{hip,cu}
install -D -m 644 -t "$tree/usr/share/mycel/examples/ranks" "$root/examples/ranks/train.py"
"$here/manual.sh" "$binary" "$tree/usr"
gzip -9n "$tree"/usr/share/man/man?/*
mkdir -p "$tree/usr/share/zsh/vendor-completions"
mv "$tree/usr/share/zsh/site-functions/_mycel" "$tree/usr/share/zsh/vendor-completions/"
rmdir "$tree/usr/share/zsh/site-functions"
mkdir -p "$tree/etc/mycel" "$tree/DEBIAN"
"$binary" conf --example >"$tree/etc/mycel/mycel.conf"
echo /etc/mycel/mycel.conf >"$tree/DEBIAN/conffiles"
put 755 "$here/nvidia-devices" usr/lib/mycel/nvidia-devices
put 644 "$here/mycel.service" usr/lib/systemd/system/mycel.service
put 644 "$here/mycel-tasks.service" usr/lib/systemd/system/mycel-tasks.service
put 644 "$here/mycel.slice" usr/lib/systemd/system/mycel.slice
put 644 "$here/mycel-user.service" usr/lib/systemd/user/mycel.service
put 644 "$here/sysusers.conf" usr/lib/sysusers.d/mycel.conf
put 644 "$here/copyright" usr/share/doc/mycel/copyright
put 644 "$here/lintian-overrides" usr/share/lintian/overrides/mycel
"$here/documents.sh" "$tree/usr/share/doc/mycel"
ln -s tools/grafana.json tools/grafana-mesh.json "$tree/usr/share/doc/mycel/"
{
    echo "mycel ($version) stable; urgency=medium"
    printf '\n  * See /usr/share/doc/mycel/CHANGELOG.md.\n\n'
    echo " -- The mycel authors <mycel@mycel.invalid>  $(date -u -R -d "@$SOURCE_DATE_EPOCH")"
} | compressed usr/share/doc/mycel/changelog.gz

depends=$(python3 "$here/depends.py" "$binary")
sed -e "s/@VERSION@/$version/" -e "s/@ARCH@/$arch/" -e "s/@DEPENDS@/$depends/" \
    -e "s/@SIZE@/$(du -sk --apparent-size "$tree/usr" | cut -f1)/" "$here/control.in" >"$tree/DEBIAN/control"
echo "activate-noawait ldconfig" >"$tree/DEBIAN/triggers"
echo "libmycel 1 mycel (>= $version)" >"$tree/DEBIAN/shlibs"
for script in postinst prerm postrm; do install -m 755 "$here/$script" "$tree/DEBIAN/$script"; done
(cd "$tree" && find usr -type f | sort | xargs md5sum) >"$tree/DEBIAN/md5sums"
find "$tree" -print0 | xargs -0 touch -h -d "@$SOURCE_DATE_EPOCH"
dpkg-deb --root-owner-group -Zxz -z"${MYCEL_DEB_LEVEL:-6}" --build "$tree" "$out/mycel_${version}_$arch.deb" >/dev/null
(cd "$out" && sha256sum "mycel_${version}_$arch.deb" | tee "mycel_${version}_$arch.deb.sha256")
