// `test-device fill GPU`: another program that takes all of a GPU's memory, for the part `faults` of `check`.
#include <stdio.h>

#include "device/parts.h"
#include "llm/hip/device.h"

enum { PIECE_MAX = 1 << 30, PIECE_MIN = 1 << 20 };

int fill_main(const char *name)
{
    struct hip_device *device;
    struct hip_facts facts;
    char why[HIP_WHY_SIZE];
    if (hip_device_open_told(name, NULL, &device, why, sizeof why)) {
        fprintf(stderr, "%s\n", why);
        return 1;
    }
    hip_device_facts(device, &facts);
    if (facts.shares_memory) {
        puts("this GPU's memory is the machine's");
        return 0;
    }
    // A driver that pages, as that of Windows does, never refuses, so the GPU's size is the limit.
    uint64_t taken = 0;
    for (size_t size = PIECE_MAX; size >= PIECE_MIN; size /= 2) {
        void *piece;
        while (taken + size <= facts.memory_bytes && hip_alloc(device, size, &piece) == CORE_ERR_OK) taken += size;
    }
    printf("full, by %llu MiB\n", (unsigned long long)(taken >> 20));
    fflush(stdout);
    while (getchar() != EOF) continue;
    return 0;
}
