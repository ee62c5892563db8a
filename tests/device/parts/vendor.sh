#!/usr/bin/env bash
# The compiler of the GPU's vendor, as a rival and as a job's program.
# shellcheck source=tests/device/parts/steps.sh
. "$SHARE/tests/device/parts/steps.sh"

if [[ $GPU = amd* ]]; then VENDOR_COMPILER=hipcc; else VENDOR_COMPILER=nvcc; fi
PATH=$PATH:/usr/local/cuda/bin:${ROCM_PATH:-/opt/rocm}/bin

# The folder of `mycel cc --toolkit` has compilers of these names, too. They may stand in only for a tiny run.
has_vendor_compiler() {
    has $VENDOR_COMPILER && step vendor-version 60 $VENDOR_COMPILER --version &&
        { [ -n "$TINY" ] || ! grep -q mycel vendor-version.out; }
}

describe_vendor_compiler() {
    echo "$VENDOR_COMPILER ($(grep -m 1 -E 'mycel|release|HIP version' vendor-version.out | anonymise))"
}

# write_vendor_build FOLDER: writes the textbook kernels there, and build.sh, whose argument is the program to make.
# HIP has CUDA's calls under other names.
write_vendor_build() {
    local file
    if [ $VENDOR_COMPILER = nvcc ]; then
        cp "$FIGURES"/kernels.cu{,h} "$1"
        echo "exec $(command -v nvcc) -O2 -arch=native kernels.cu -lcublas -o \"\$1\"" >"$1/build.sh"
        return
    fi
    for file in kernels.cu kernels.cuh; do
        sed -e 's,<cuda_,<hip/hip_,; s,<cublas_v2,<hipblas/hipblas,; s/cudaDeviceProp/&_t/; s/cudaMallocHost/hipHostMalloc/' \
            -e 's/__shfl_down_sync(~0u, /__shfl_down(/; s/cuda/hip/g; s/cublas/hipblas/g; s/CUBLAS/HIPBLAS/g; s/CUDA_R/HIP_R/g' \
            "$FIGURES/$file" >"$1/$file"
    done
    echo "exec $(command -v hipcc) -O2 -DHIPBLAS_V2 kernels.cu -lhipblas -o \"\$1\"" >"$1/build.sh"
}
