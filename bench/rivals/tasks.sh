#!/bin/sh
# Installs what `mycel bench tasks` is measured beside with --compare, into .cache/bench: Ray, Dask and HyperQueue, each in
# an environment of its own; an empty one for the system's GNU parallel; and one with Ray and Dask for
# `python3 bench/figures calls`, `steps` and `tables`; Flower for `offers`, and TPC-H's generator for `tpch`. Whatever cannot be had
# is left out, and said. Names as arguments choose among these.
cd "$(dirname "$0")/../.." || exit 1
mkdir -p .cache/bench
chosen=$*

# NAME CHECK PACKAGE...: an environment .cache/bench/NAME with the packages, gone again where the check fails.
install() {
    name=$1 check=$2
    shift 2
    case " ${chosen:-$name} " in *" $name "*) ;; *) return ;; esac
    if python3 -m venv ".cache/bench/$name" && ".cache/bench/$name/bin/pip" install -q "$@" &&
        ".cache/bench/$name/bin/python" -c "$check"; then
        return
    fi
    rm -rf ".cache/bench/$name"
    echo "left out: $name"
}

install ray 'import ray, psutil' ray==2.61.0 psutil==7.2.2
install dask 'import dask.distributed' distributed==2026.11.0
install hyperqueue 'import hyperqueue' hyperqueue==0.27.0
install parallel 'import shutil; assert shutil.which("parallel")' pip
# Workers in a sandbox run the Python of /usr, so the rivals get that one, too.
PATH=/usr/bin:$PATH
install calls 'import ray, dask.distributed, dask.dataframe, sklearn' ray==2.61.0 distributed==2026.11.0 scikit-learn==1.9.1 pandas==3.1.2 pyarrow==27.0.0
install offers 'import flwr, cloudpickle' flwr==1.42.0 cloudpickle
install tpch 'import sys' tpchgen-cli==4.0.0
