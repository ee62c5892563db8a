#!/usr/bin/env bash
# The libraries of a program that runs on any Linux (`./zig.sh build portable`): built by Zig from Debian's sources, to
# be linked in. The same bytes wherever it runs.
#
#   build/package/libraries.sh x86_64|aarch64     into .cache/portable/ARCH/usr, licences beside
#
# The first time installs what building them needs and takes a while; later only what the table or a recipe changed is
# built. Sources lie in .cache/sources. Where apt knows another distribution than Debian 12, MYCEL_DEBIAN_MIRROR names a
# mirror of Debian.
set -euo pipefail
export LC_ALL=C TZ=UTC SOURCE_DATE_EPOCH=1700000000
umask 022

# Source package, version, SHA-256 of its .dsc, which names those of its files.
packages() {
    cat <<'TABLE'
zlib           1:1.2.13.dfsg-1   3fa1e6b2fc525062aa88207dda52fed8e045373c809d362fe8a2bfbf7cf515a8
libpng1.6      1.6.39-2+deb12u5  7b86211030a34deb6b0a2cd7e1d9db0fe92443fd30cab537fb89b1e7f7c9f188
jansson        2.14-2            6296ddd9c0a022bd1b70074aefb171cfcdf5694a04ffd32b35fd66097621af87
libsodium      1.0.18-1+deb12u1  2c23c57b5a9385dab5a1916014c9b5f2cdd7dadeb8a35b28c1bfb603ce7095c4
msgpack-c      4.0.0-3           235befbce21a7a2a4cb7ca5f4435abb7b210b051b1a80f429747ae478b7c0ca2
libzstd        1.5.4+dfsg2-5     8f602f92b575aa8b5e979196fb6ee82d78f233521dc9636526d3ecba1f63c1b1
hwloc          2.9.0-1           680eca8eb1fa245f90089ac11bb22d7ae1d3b3e3b114cca08617ea986678fd69
libseccomp     2.5.4-1+deb12u1   0ab1448c7206ee928f97a24d04300cfd3bb26babb4238c82fb71f507b5148595
fuse3          3.14.0-4          84a6d64bbcd5dda71276393a1cca300543932aa3a822859d0f799c7ee29227cc
libmicrohttpd  0.9.75-6          c0f8a9cd77c41285d2d48fc68bbee2e460a55042fcd5d3f6b9946c017d4b6846
expat          2.5.0-1+deb12u2   6fc87dbd01f49999ed368cfb37c08d35e41348dda2281d60642f3aa14cb77e32
snowball       2.2.0-2           eb649a11e8d3a16d3e4ede21552b7ec59292e01db89ea84278457a701d9cca3d
libzip         1.7.3-1           2b905c3e6277bb4ae62c4464c5c7bbbd6661715d5b3c0f94523c34df6d1f4d1e
miniupnpc      2.2.4-1           e01d3857ffda3ac0058cb47e1c06a404b2a679bfe0503dae8c243cacea63af51
ncurses        6.4-4             a35710b02a3de6ab8f9da7fa2e3726a609cc26c936ad85b2094ef91aa996fc94
curl           7.88.1-10+deb12u15 2744f12e3aef161c0361743fa1b318296b122e566e47f381e4a63320fbcc23f4
zeromq3        4.3.4-6           dfc0e1a03950bff1891b60de3eb41605e9d1d804af063e4b565602165be8c3fe
openssl        3.0.20-1~deb12u2  a614474a2773c23b10c0d65f4eccbcf93fdac4749afb7c26d76e1b0340154d3d
cmocka         1.1.5-2.1         9f94190b571e059dd6a359c7effd40b982c6c2796959ea201cf41e7cac0b6730
TABLE
}

here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../.." && pwd)
arch=${1:?x86_64 or aarch64}
case $arch in x86_64 | aarch64) ;; *) echo "libraries.sh: no libraries for $arch" >&2; exit 2 ;; esac
cache=$root/.cache/sources
out=$root/.cache/portable/$arch
# shellcheck disable=SC1091
. "$root/build/setup.sh"

# ---- sources ----

apt_options=(-oDir::Etc::SourceList="$cache/sources.list" -oDir::Etc::SourceParts=/dev/null -oDir::State::Lists="$cache/lists"
    -oDir::Cache="$cache/cache" -oAPT::Sandbox::User=root)

fetch() {
    local name=$1 version=$2 sha=$3 dsc
    dsc=$cache/${name}_${version#*:}.dsc
    if [ ! -f "$dsc" ]; then
        if [ ! -f "$cache/sources.list" ]; then
            local mirror
            # shellcheck disable=SC2016
            mirror=${MYCEL_DEBIAN_MIRROR:-$(apt-get indextargets --format '$(REPO_URI) $(RELEASE)' | sed -n 's/ bookworm$//p' | head -1)}
            [ -n "$mirror" ] || die "apt knows no Debian 12 here: name a mirror in MYCEL_DEBIAN_MIRROR"
            mkdir -p "$cache/lists/partial" "$cache/cache/archives/partial"
            echo "deb-src $mirror bookworm main" >"$cache/sources.list"
            apt-get "${apt_options[@]}" -qq update
        fi
        (cd "$cache" && apt-get "${apt_options[@]}" -qq source --download-only "$name=$version") ||
            die "Debian's source of $name $version can't be had"
    fi
    echo "$sha  $dsc" | sha256sum --check --quiet || die "$dsc isn't what it should be"
    dpkg-source --no-check -x "$dsc" "$work/$name" >"$work/$name.log" 2>&1 || die "can't unpack $dsc: $(tail -1 "$work/$name.log")"
}

# ---- building ----

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
zig=$("$root/.venv/bin/python" -c 'import os, ziglang; print(os.path.join(os.path.dirname(ziglang.__file__), "zig"))')
case $arch in x86_64) cpu=x86_64 ;; *) cpu=generic ;; esac
lib=usr/lib/$arch-linux-gnu
mkdir -p "$work/bin" "$out/usr/include" "$out/$lib"
# Under names without a path, since some of them write down how they were compiled.
tool() { printf '#!/bin/sh\nexec %s "$@"\n' "$2" >"$work/bin/$1" && chmod +x "$work/bin/$1"; }
flags="-target $arch-linux-gnu.2.28 -mcpu=$cpu -g0 -fno-sanitize=undefined -ffile-prefix-map=$work=."
tool portable-cc "$zig cc $flags"
tool portable-c++ "$zig c++ $flags"
tool portable-ar "$zig ar"
tool portable-ranlib "$zig ranlib"
tool here-cc "$zig cc"
export PATH=$work/bin:$PATH CC=portable-cc CXX=portable-c++ AR=portable-ar RANLIB=portable-ranlib
export CFLAGS="-O2 -fPIC" CXXFLAGS="-O2 -fPIC" CPPFLAGS="-I$out/usr/include" LDFLAGS="-L$out/$lib"
export PKG_CONFIG_LIBDIR=$out/$lib/pkgconfig PKG_CONFIG_SYSROOT_DIR=$out

quiet() {
    "$@" >>"$work/log" 2>&1 && return
    tail -40 "$work/log" >&2
    die "$(basename "$PWD") can't be built ($*)"
}
install_here() { quiet make install DESTDIR="$out"; }
configured() {
    quiet ./configure --host="$arch-linux-gnu" --prefix=/usr --libdir="/$lib" --disable-shared --enable-static \
        --disable-dependency-tracking "$@"
    quiet make -j"$(nproc)"
    install_here
}

cmaked() {
    quiet cmake -B made -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR="$arch" -DCMAKE_BUILD_TYPE=None \
        -DCMAKE_INSTALL_PREFIX=/usr -DCMAKE_INSTALL_LIBDIR="${lib#usr/}" -DCMAKE_PREFIX_PATH="$out/usr" -DBUILD_SHARED_LIBS=OFF "$@"
    quiet make -C made -j"$(nproc)"
    (cd made && install_here)
}

build_zlib() {
    CHOST=$arch-linux-gnu quiet ./configure --static --prefix=/usr --libdir="/$lib"
    quiet make -j"$(nproc)" libz.a
    install_here
}
build_libpng1.6() { configured; }
build_jansson() {
    cmaked -DJANSSON_BUILD_DOCS=OFF -DJANSSON_EXAMPLES=OFF -DJANSSON_WITHOUT_TESTS=ON
    [ ! -f "$out/usr/lib/libjansson.a" ] || mv "$out/usr/lib/libjansson.a" "$out/$lib/" # wherever its version puts it
}
build_libsodium() {
    quiet autoreconf -fi
    configured
}
build_msgpack-c() { cmaked -DMSGPACK_BUILD_EXAMPLES=OFF -DMSGPACK_BUILD_TESTS=OFF; }
build_libzstd() {
    quiet make -C lib -j"$(nproc)" libzstd.a
    cp lib/libzstd.a "$out/$lib/"
    cp lib/zstd.h lib/zdict.h lib/zstd_errors.h "$out/usr/include/"
}
build_expat() {
    cd expat
    cmaked -DEXPAT_DTD=OFF -DEXPAT_SHARED_LIBS=OFF -DEXPAT_BUILD_TOOLS=OFF -DEXPAT_BUILD_EXAMPLES=OFF -DEXPAT_BUILD_TESTS=OFF -DEXPAT_BUILD_DOCS=OFF
}
# Its compiler runs here, and writes the stemmers. llm/search/languages.c knows this release by its stems.
build_snowball() {
    quiet make -j"$(nproc)" snowball CC=here-cc CFLAGS=-O0 CPPFLAGS= LDFLAGS=
    quiet make -j"$(nproc)" libstemmer.a CFLAGS="$CFLAGS"
    cp libstemmer.a "$out/$lib/"
    cp include/libstemmer.h "$out/usr/include/"
}
# Office programs pack by deflate alone, and encrypt whole files in other ways than zip's.
build_libzip() {
    cmaked -DENABLE_COMMONCRYPTO=OFF -DENABLE_GNUTLS=OFF -DENABLE_MBEDTLS=OFF -DENABLE_OPENSSL=OFF -DENABLE_BZIP2=OFF \
        -DENABLE_LZMA=OFF -DBUILD_TOOLS=OFF -DBUILD_REGRESS=OFF -DBUILD_EXAMPLES=OFF -DBUILD_DOC=OFF \
        -DZLIB_INCLUDE_DIR="$out/usr/include" -DZLIB_LIBRARY="$out/$lib/libz.a"
}
build_miniupnpc() { cmaked -DUPNPC_BUILD_SHARED=OFF -DUPNPC_BUILD_TESTS=OFF -DUPNPC_BUILD_SAMPLE=OFF; }
build_hwloc() {
    configured --disable-libxml2 --disable-cairo --disable-opencl --disable-cuda --disable-nvml --disable-rsmi \
        --disable-levelzero --disable-gl --disable-libudev --disable-pci --disable-plugins
}
build_libseccomp() { configured --disable-python; }
build_libmicrohttpd() { configured --disable-https --disable-doc --disable-examples --disable-curl; }
# It is small enough to do without meson. Without symbol versions, dlsym finds the functions in the program.
build_fuse3() {
    local unit
    printf '#define %s\n' 'PACKAGE_VERSION "3.14.0"' HAVE_{PIPE2,SPLICE,VMSPLICE,STRUCT_STAT_ST_ATIM} >include/fuse_config.h
    : >include/libfuse_config.h
    for unit in fuse_lowlevel cuse_lowlevel fuse_loop fuse_loop_mt fuse_opt fuse_log fuse_signals buffer helper fuse \
        modules/subdir mount mount_util; do
        quiet portable-cc -O2 -fPIC -fno-strict-aliasing -Iinclude -Ilib -D_REENTRANT -D_FILE_OFFSET_BITS=64 -DFUSE_USE_VERSION=312 \
            -DFUSERMOUNT_DIR='"/usr/bin"' -c "lib/$unit.c" -o "${unit##*/}.o"
    done
    quiet portable-ar rcs libfuse3.a ./*.o
    cp libfuse3.a "$out/$lib/"
    mkdir -p "$out/usr/include/fuse3"
    cp include/{fuse_lowlevel,fuse_common,fuse_opt,fuse_log,libfuse_config}.h "$out/usr/include/fuse3/"
}
build_ncurses() {
    # Descriptions of the usual terminals lie in the library: not every distribution has them where Debian does.
    configured --without-shared --without-debug --without-ada --without-cxx --without-cxx-binding --without-manpages \
        --without-progs --without-tests --enable-widec --with-termlib=tinfo --disable-db-install --without-gpm \
        --with-build-cc=here-cc --with-terminfo-dirs=/etc/terminfo:/lib/terminfo:/usr/share/terminfo:/usr/lib/terminfo \
        --with-default-terminfo-dir=/usr/share/terminfo \
        --with-fallbacks=linux,vt100,xterm,xterm-256color,screen,screen-256color,tmux,tmux-256color
}
build_zeromq3() {
    cmaked -DBUILD_SHARED=OFF -DBUILD_STATIC=ON -DBUILD_TESTS=OFF -DWITH_PERF_TOOL=OFF -DWITH_DOCS=OFF -DWITH_LIBBSD=OFF \
        -DENABLE_CURVE=ON -DWITH_LIBSODIUM=ON -DSODIUM_INCLUDE_DIRS="$out/usr/include" -DSODIUM_LIBRARIES="$out/$lib/libsodium.a"
}
# Its headers alone: models are fetched by the system's own, which knows where certificates lie.
build_curl() { cp -r include/curl "$out/usr/include/"; }
build_openssl() {
    # Of libcrypto links use AES-GCM and ChaCha20-Poly1305 alone.
    quiet perl ./Configure "linux-$arch" no-shared no-tests no-engine no-dso no-legacy no-module no-async no-comp no-ssl \
        no-{aria,bf,blake2,camellia,cast,cmp,cms,ct,des,dh,dsa,ec,gost,idea,md4,mdc2,ocsp,rc2,rc4,rmd160,scrypt,seed,siphash,siv} \
        no-{sm2,sm3,sm4,srp,srtp,ts,whirlpool,ui-console} \
        --prefix=/usr --libdir="/$lib" CC=portable-cc AR=portable-ar RANLIB=portable-ranlib
    quiet make -j"$(nproc)" build_generated libcrypto.a
    cp libcrypto.a "$out/$lib/"
    cp -r include/openssl "$out/usr/include/"
}
# For tests/device alone, so releases don't get its licence.
build_cmocka() {
    quiet portable-cc -O2 -fPIC -w -Iinclude -DHAVE_{SIGNAL_H,STRINGS_H,INTTYPES_H,SIGLONGJMP,STRSIGNAL,GCC_THREAD_LOCAL_STORAGE} \
        -c src/cmocka.c -o cmocka.o
    quiet portable-ar rcs "$out/$lib/libcmocka.a" cmocka.o
    cp include/cmocka.h "$out/usr/include/"
}

ready=''
while read -r name version sha; do
    # What it is made of and how: another recipe, compiler or source makes it anew.
    recipe=$(echo "$sha $ZIG_VERSION $cpu $CFLAGS" && declare -f "build_$name" configured cmaked)
    made=$out/made/$name
    [ "$(cat "$made" 2>/dev/null)" != "$recipe" ] || continue
    # shellcheck disable=SC2086
    [ -n "$ready" ] || setup_packages $SOURCE_PACKAGES
    ready=1
    fetch "$name" "$version" "$sha"
    (cd "$work/$name" && echo "$name $version" && "build_$name")
    licences=$out/licences
    [ "$name" != cmocka ] || licences+=-of-tests
    mkdir -p "$out/made" "$licences"
    cp "$work/$name/debian/copyright" "$licences/$name"
    echo "$recipe" >"$made"
    rm -rf "${work:?}/$name"
done < <(packages)
