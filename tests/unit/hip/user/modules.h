// Makes the module of a program's kernel, for the tests of hip/user.
#ifndef TESTS_UNIT_HIP_USER_MODULES_H
#define TESTS_UNIT_HIP_USER_MODULES_H

#include "unit/hip/user/harness.h"

#include "hip/user/compiler/whole.h"
#include "hip/user/passes/unit.h"

static inline void keep_module(void *source, const char *module)
{
    *(struct slice *)source = (struct slice){(const uint8_t *)strdup(module), strlen(module)};
}

// Replaces the request's source by the module that `mycel cc` makes of it.
static inline void make_module(struct kernel_request *r)
{
    static struct toolchain tools;
    const struct unit_origin origin = {r->file, "mycel", "clang", keep_module, &r->source};
    struct slice whole, unit;
    char why[KERNEL_WHY_SIZE];
    assert_int_equal(toolchain_find(&tools, r), CORE_ERR_OK);
    assert_int_equal(toolchain_prepare(&tools, r->log), CORE_ERR_OK);
    if (toolchain_run(&tools, TOOLCHAIN_WHOLE, "whole",
                      WHOLE_LANGUAGE " " WHOLE_DEVICE " -std=c++20 --target=x86_64-linux-gnu -ffreestanding -nostdinc "
                                     "-gline-tables-only -S -emit-llvm",
                      r->source, &whole, r->log))
        fail_msg("%s", r->log);
    toolchain_close(&tools);
    if (unit_write(whole, &origin, &unit, why)) fail_msg("%s", why);
    free((void *)(uintptr_t)whole.data);
    free((void *)(uintptr_t)unit.data);
}

#endif
