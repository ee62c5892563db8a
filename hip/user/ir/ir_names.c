#include "hip/user/ir/ir_names.h"

#include <stdlib.h>
#include <string.h>

static int compare_named(const void *a, const void *b)
{
    return strcmp((*(const struct ir_instruction *const *)a)->name, (*(const struct ir_instruction *const *)b)->name);
}

struct ir_names ir_names_of(struct ir *m, const struct ir_instruction *code, uint32_t count)
{
    struct ir_names names = {ir_allocate(m, count, sizeof(struct ir_instruction *)), 0};
    for (const struct ir_instruction *i = code; i < code + count; i++)
        if (*i->name) names.sorted[names.count++] = i;
    qsort(names.sorted, names.count, sizeof(struct ir_instruction *), compare_named);
    return names;
}

const struct ir_instruction *ir_names_find(const struct ir_names *names, const char *name)
{
    const struct ir_instruction wanted = {.name = name}, *key = &wanted;
    const struct ir_instruction *const *found =
        bsearch(&key, names->sorted, names->count, sizeof(struct ir_instruction *), compare_named);
    return found ? *found : NULL;
}
