// The race detector's own memory. Its findings are tested with compiled kernels (tests/e2e/arrays/cases_arrays.py).
#include "hip/user/cpu/race_detector.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>

#include "unit_test.h"

enum { MIB = 1 << 20 };

static uint64_t data_bytes(void)
{
    char line[256];
    uint64_t kib = 0;
    FILE *status = fopen("/proc/self/status", "re");
    assert_non_null(status);
    while (fgets(line, sizeof line, status))
        if (!strncmp(line, "VmData:", strlen("VmData:"))) kib = strtoull(line + strlen("VmData:"), NULL, 10);
    fclose(status);
    return 1024 * kib;
}

// A holder needs memory for the chunks that it fetches while a launch is traced.
static void large_arrays_leave_the_limit_of_data_to_others(void **state)
{
    struct kernel_race_detector d = {.regions = {{.length = 64 * (uint64_t)MIB, .granule = 1}}, .count = 1};
    struct rlimit before;
    assert_int_equal(getrlimit(RLIMIT_DATA, &before), 0);
    assert_int_equal(setrlimit(RLIMIT_DATA, &(struct rlimit){data_bytes() + 64 * (uint64_t)MIB, before.rlim_max}), 0);
    const bool is_open = kernel_race_detector_open(&d);
    void *chunk = mmap(NULL, MIB, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    assert_int_equal(setrlimit(RLIMIT_DATA, &before), 0);
    kernel_race_detector_close(&d);
    assert_true(is_open && chunk != MAP_FAILED);
    munmap(chunk, MIB);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(large_arrays_leave_the_limit_of_data_to_others)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
