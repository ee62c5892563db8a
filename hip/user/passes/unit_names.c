// The correction of static variables' names in a relocatable module (unit.h).
#include <string.h>

#include "hip/user/ir/ir.h"
#include "hip/user/passes/unit.h"

struct renaming {
    const char *old, *unique;
    struct renaming *next;
};

// The unique name is the old one, ".static." and a hash. The old one is then only declared.
static struct renaming *find_renamings(struct ir *m)
{
    struct renaming *all = NULL;
    for (uint32_t k = 0; k < m->count; k++) {
        const char *unique = *m->lines[k] == '@' ? ir_name(m, m->lines[k]) : "";
        const char *suffix = strstr(unique, ".static.");  // not LLVM's text
        const char *old = suffix ? ir_format(m, "%.*s", (int)(suffix - unique), unique) : NULL;
        if (!old || !ir_definition(m, old) || !ir_starts(ir_definition(m, old), "external ")) continue;
        struct renaming *r = ir_allocate(m, 1, sizeof *r);
        *r = (struct renaming){old, unique, all};
        all = r;
    }
    return all;
}

static const char *unique_name_of(const struct renaming *r, const char *token, size_t size)
{
    while (r && (strlen(r->old) != size || memcmp(r->old, token, size) != 0)) r = r->next;
    return r ? r->unique : NULL;
}

static void write_renamed(struct ir *m, FILE *to, const void *context)
{
    const struct renaming *all = find_renamings(m);
    (void)context;
    for (uint32_t k = 0; k < m->count; k++) {
        const char *at = m->lines[k];
        if (unique_name_of(all, at, ir_token_size(at))) continue;
        for (size_t size; *at; at += size) {
            const char *unique = unique_name_of(all, at, size = ir_token_size(at));
            fwrite(unique ? unique : at, 1, unique ? strlen(unique) : size, to);
        }
        fputc('\n', to);
    }
}

enum core_err unit_join_static_names(struct slice whole, struct slice *text)
{
    return ir_rewrite(whole, write_renamed, NULL, text);
}
