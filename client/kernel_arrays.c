#include "client/kernel_arrays.h"

#include <stdlib.h>
#include <string.h>

#include "client/explain.h"

void kernel_arrays_add(struct kernel_arrays *a, uint32_t argument, const char *name, struct slice layout,
                       const void *given, uint64_t length)
{
    struct tiled_array *array = &a->of[argument];
    *array = (struct tiled_array){calloc(length + 1, 1), length, layout.data[0], NULL};
    array->tiles = calloc(tiles_count(length, array->granule) + 1, sizeof *array->tiles);
    a->names[argument] = name;
    a->elements[argument] = (uint32_t)layout.size - 1;
    if (!array->bytes || !array->tiles) a->err = explain(MYCEL_NO_MEMORY, "out of memory for the array '%s'", name);
    if (!a->err && given) memcpy(array->bytes, given, length);
}

void kernel_arrays_merge(struct kernel_arrays *a, struct slice output, uint32_t first, uint32_t blocks)
{
    struct tiles_conflict c;
    if (a->err) return;
    const struct slice changes = {output.data, output.size - 1};
    const enum core_err err =
        output.size ? tiles_merge(a->of, KERNEL_ARRAYS_MAX, changes, first, blocks, &c) : CORE_ERR_MALFORMED;
    a->has_race = err == CORE_ERR_VERIFY_FAILED;
    if (a->has_race)
        a->err = explain(error_of_core(err), "the kernel has a race: %s give %s[%llu] different values", c.blocks,
                         a->names[c.argument], (unsigned long long)(c.offset / a->elements[c.argument]));
    else if (err)
        a->err = explain(MYCEL_IO, "a member returned invalid changes");
}

void kernel_arrays_free(struct kernel_arrays *a)
{
    for (struct tiled_array *array = a->of; array < a->of + KERNEL_ARRAYS_MAX; array++) {
        free(array->bytes);
        free(array->tiles);
    }
}
