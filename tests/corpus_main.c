// Replay of a fuzzer's corpus without libFuzzer and the sanitizers: zig-out/corpus/NAME FILE...
// The gate runs it, so an input that once crashed the product or failed a check() can't do so again unseen.
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "core/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
__attribute__((weak)) int LLVMFuzzerInitialize(int *argc, char ***argv);

static void replay_file(const char *path)
{
    struct stat facts;
    FILE *file = fopen(path, "rb");
    check(file && fstat(fileno(file), &facts) == 0);
    const size_t size = (size_t)facts.st_size;
    uint8_t *data = malloc(size + 1);
    check(data && fread(data, 1, size, file) == size);
    fclose(file);

    fprintf(stderr, "%s\n", path);  // The last line names an input that fails.
    (void)LLVMFuzzerTestOneInput(data, size);
    free(data);
}

int main(int argc, char **argv)
{
    check(argc > 1);
    if (LLVMFuzzerInitialize) (void)LLVMFuzzerInitialize(&argc, &argv);
    for (int i = 1; i < argc; i++) replay_file(argv[i]);
    return 0;
}
