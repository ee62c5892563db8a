// A GPU's bits against the CPU's in the shapes of real work, too large for the naive twins; and that no kernel was left
// out.
#include <dlfcn.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include "device/mirror.h"

#include <cmocka.h>

#include "device/parts.h"
#include "fake/fake.h"
#include "llm/hip/compare.h"
#include "llm/hip/gpu/gpu_args.h"

static void report(void *context, const char *name, bool differs)
{
    if (differs) printf("%s: %s DIFFER from the CPU's\n", (const char *)context, name);
}

static void kernels_equal_the_cpus(void **state)
{
    const struct hip_found *found;
    const uint32_t count = mirror_devices(&found);
    (void)state;
    if (!count) skip();
    for (uint32_t i = 0; i < 2 * count; i++) {
        struct hip_found f = found[i / 2];
        struct hip_device *d;
        uint32_t wrong;
        const struct hip_compare_options options = {.size =
                                                        mirror_is_emulated(&f) ? HIP_COMPARE_SHORT : HIP_COMPARE_LARGE,
                                                    .report = report,
                                                    .context = f.name};
        hip_checks_assume_tested(i % 2);  // with matrix units in lessons, and without
        assert_int_equal(hip_device_open(f.name, NULL, &d), CORE_ERR_OK);
        assert_int_equal(hip_compare(d, &options, &wrong), CORE_ERR_OK);
        hip_device_close(d);
        assert_int_equal(wrong, 0);
    }
    hip_checks_assume_tested(false);
}

// Only the fake driver counts launches.
static void every_kernel_was_launched(void **state)
{
    const char *name = getenv("MYCEL_CUDA_LIBRARY");
    void *library = name ? dlopen(name, RTLD_NOW | RTLD_NOLOAD) : NULL;
    const struct fake_control *control = library ? dlsym(library, "fake_control") : NULL;
    uint32_t missed = 0;
    (void)state;
    if (!control) skip();
    for (const struct fake_kernel *k = control->kernels; k < control->kernels + GPU_KERNEL_COUNT; k++) {
        if (!k->launches) printf("%s was NEVER LAUNCHED as PTX\n", k->name);
        missed += !k->launches;
    }
    assert_int_equal(missed, 0);
    printf("all %d kernels were launched as PTX\n", GPU_KERNEL_COUNT);
}

int compare_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(kernels_equal_the_cpus),
        cmocka_unit_test(every_kernel_was_launched),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
