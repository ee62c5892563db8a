// Trial of a program's kernels while it is built: the steps that would otherwise wait for their first launch.
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/defaults.h"
#include "hip/user/compiler/compile.h"
#include "hip/user/cpu/cpu_image.h"
#include "hip/user/ir/module.h"
#include "tools/cc/cc.h"

// Only the loader finds a call of a library's function that no image gets. No image enters the compiler's own process.
static bool loads(struct slice code)
{
    int status = 1;
    const pid_t child = fork();
    if (!child) _exit(kernel_cpu_open(&(struct kernel_cpu){0}, code) ? 1 : 0);
    while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR) continue;
    return !status;
}

// The plain build for the plainest processor is enough: every launch can fall back on it.
static bool try_kernel(const char *module, const char *file, char *why, size_t why_size)
{
    static struct kernel_request r;
    static struct kernel_bundle bundle;
    const uint32_t own = kernel_cpu_targets();
    r = (struct kernel_request){.source = {(const uint8_t *)module, strlen(module)},
                                .file = file,
                                .block_x = DEFAULT_KERNEL_BLOCK,
                                .block_y = 1,
                                .targets = own & -own,
                                .plain = true};
    const bool compiles = !kernel_compile(&r) && !kernel_bundle_read(&bundle, r.bundle);
    const bool works = compiles && loads(bundle.images[0].code);
    if (!compiles)
        snprintf(why, why_size, "%.*s", (int)strcspn(r.log, "\n"), r.log);
    else if (!works)
        snprintf(why, why_size, "kernel %s needs a library's function that isn't offered", bundle.signature.name);
    free((void *)(uintptr_t)r.bundle.data);
    return works;
}

void cc_note_module(void *modules, const char *module)
{
    cc_add(modules, "%s", module);
}

bool cc_try_indirect_calls(const struct cc_words *modules, const char *file, char *why, size_t why_size)
{
    for (size_t i = 0; i < modules->count; i++)
        if (module_indirect_call(modules->all[i]) && !try_kernel(modules->all[i], file, why, why_size)) return false;
    return true;
}

bool cc_try_kernels(const struct cc_words *modules, const struct cc_words *known, const char *file, char *why,
                    size_t why_size)
{
    for (size_t i = 0; i < modules->count; i++)
        if (!cc_contains(known, modules->all[i]) && !try_kernel(modules->all[i], file, why, why_size)) return false;
    return true;
}
