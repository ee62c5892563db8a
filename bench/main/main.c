// The program beside mycel that links the modules directly: `mycel sim` and `mycel bench` are handed to it, so that no
// peer carries them. Its first word says which.
#include <stdio.h>
#include <string.h>

#include "bench/bench.h"
#include "core/error.h"
#include "bench/sim/peers/sim.h"

int main(int argc, char **argv)
{
    const char *what = argc > 1 ? argv[1] : "";
    int status;
    if (strcmp(what, "sim") == 0) {
        status = sim_main(argc - 1, argv + 1);
    } else if (strcmp(what, "bench") == 0) {
        status = bench_main(argc - 1, argv + 1);
    } else {
        fputs("mycel-bench: this is a part of mycel; 'mycel sim' and 'mycel bench' call it\n", stderr);
        return core_error_exit(CORE_ERR_USAGE);
    }
    // A full disk or a closed pipe under stdout is a failure that a script must see.
    if ((fflush(stdout) != 0 || ferror(stdout)) && status == 0) {
        fputs("mycel: cannot write to standard output\n", stderr);
        status = core_error_exit(CORE_ERR_IO);
    }
    return status;
}
