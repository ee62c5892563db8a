// Warnings about a program's kernels, and their failed asserts. An engine knows an assert only by its number
// (hip/user/cpu/guards.h), whose text is in the kernel's module.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hip/arrays/queue/queue.h"
#include "hip/user/cpu/guards.h"
#include "hip/user/ir/module.h"
#include "hip/toolkit/host.h"

static _Atomic bool has_asserted;
static char kept[ARRAY_WHY_SIZE];

// The rest of its line in a module; NULL: there is none.
static const char *find_assertion(const struct host *h, unsigned long number)
{
    char start[48];
    const int size = snprintf(start, sizeof start, "\n" MODULE_ASSERTION "%lu ", number);
    for (const struct host_unit *u = h->units; u; u = u->next) {
        for (const struct host_kernel *k = u->kernels; k < u->kernels + u->kernel_count; k++) {
            const char *found = strstr(k->module, start);
            if (found) return found + size;
        }
    }
    return NULL;
}

int host_report_fault(struct host *h, const char *why)
{
    const char *mention = strstr(why, KERNEL_ASSERTED);
    char *rest = NULL;
    const char *text = mention ? find_assertion(h, strtoul(mention + strlen(KERNEL_ASSERTED), &rest, 10)) : NULL;
    if (!text) return host_refuse(MYCEL_HOST_FAULT, "%s%s", why, h->stray);
    has_asserted = true;
    return host_refuse(MYCEL_HOST_FAULT, "%.*s%.*s%s", (int)(mention - why), why, (int)strcspn(text, "\n"), text, rest);
}

int host_name_fault(int error)
{
    return error == MYCEL_HOST_FAULT && has_asserted ? MYCEL_HOST_ASSERT : error;
}

void host_print_warnings(struct host *h)
{
    for (char text[ARRAY_WHY_SIZE]; h->queue && queue_take_warning(h->queue, text);) {
        if (!strstr(text, KERNEL_ASSERTED))
            (void)host_refuse(MYCEL_HOST_OK, "warning: %s", text);
        else if (!*kept)
            memcpy(kept, text, sizeof kept);
    }
}

int host_report_assertion(struct host *h)
{
    return *kept ? host_report_fault(h, kept) : MYCEL_HOST_OK;
}
