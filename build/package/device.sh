#!/usr/bin/env bash
# The folder that checks and measures mycel on a GPU (tests/device/check): `./zig.sh build device` calls it.
#
#   build/package/device.sh PROGRAMS LIBRARIES FOLDER
#
# PROGRAMS has bin/ and lib/ for any Linux, and LIBRARIES is what build/package/libraries.sh made. FOLDER is replaced.
set -euo pipefail
umask 022
root=$(cd "$(dirname "$0")/../.." && pwd)
programs=$1 libraries=$2 folder=$3
rm -rf "$folder"
mkdir -p "$folder"/{share,lib/mycel/ziglang}
folder=$(realpath "$folder")

install -D -t "$folder/bin" "$programs"/bin/*
install "$root/tests/device/check" "$folder/"
"$root/build/package/library.sh" "$programs/lib" "$folder" lib/mycel/python
cp -r "$libraries/licences" "$folder/"
cp "$libraries"/licences-of-tests/* "$folder/licences/"
cp "$root/LICENSE" "$folder/"

cd "$root"
cp --parents -t "$folder/share" tests/device/{parts/*.sh,faults.hip,jax_sum.py} tests/golden/*.* \
    bench/figures/gpu/*.* bench/rivals/{step,lora}_torch.py examples/kernels/*.{hip,cu} examples/ranks/train.py
cat docs/*.md >"$folder/share/text.txt" # for the models to train on

# Zig compiles the kernels. It has its C++ library and glibc's headers, too, so that `mycel cc` needs no g++.
cd "$("$root/.venv/bin/python" -c 'import ziglang; print(ziglang.__path__[0])')"
family=$(uname -m | sed s/x86_64/x86/)
cp -r --parents -t "$folder/lib/mycel/ziglang" zig lib/{include,libcxx,libcxxabi,libunwind,std,c,compiler_rt,*.zig} \
    lib/libc/glibc lib/libc/include/{generic-glibc,any-linux-any,"$family"-linux-{gnu,any}}
cp LICENSE "$folder/licences/zig"
chmod -R go+rX "$folder"
echo "Take $3 to a machine with a GPU, and run its script: check"
