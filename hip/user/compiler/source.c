// As it is cached: a u8 for each truth of struct kernel_source | each of its texts with a NUL, the kernel's names first
#include "hip/user/compiler/source.h"

#include <stdlib.h>
#include <string.h>

#include "hip/user/compiler/conditions.h"
#include "hip/user/compiler/includes.h"
#include "hip/user/formats/cache.h"

// -MG: a header that is missing is empty. -dD and -dI: macros and #include directives stay in the output.
#define PREPROCESSING " -E -dD -dI -Xclang -MG -Xclang -dependency-file -Xclang /dev/null -Xclang -MT -Xclang kernel"
static const char preprocessing[] = "-x c++ --target=x86_64-linux-gnu " TOOLCHAIN_LANGUAGE PREPROCESSING;
// For host code that ends with #error unless it sees the system's macros.
static const char hosted_preprocessing[] = "-x c++ --target=" TOOLCHAIN_HOST " -std=c++20 -w" PREPROCESSING;

enum { TRUTHS = 5 };

struct cutting {
    const struct toolchain *tools;
    const struct kernel_request *request;
    const char *name;
    FILE *to;
};

void kernel_source_quote(FILE *to, const char *text)
{
    fputc('"', to);
    for (; *text; text++) fprintf(to, "\\%03o", (unsigned char)*text);
    fputc('"', to);
}

static bool is_cuda(const char *file)
{
    const char *suffix = strrchr(file, '.');
    return suffix && ir_among(suffix, ".cu .cuh");
}

void kernel_source_write(FILE *to, const struct kernel_request *r)
{
    fputs("#line 1 \"<command line>\"\n", to);
    fputs(is_cuda(r->file) ? "#define __CUDACC__ 1\n" : "#define __HIPCC__ 1\n#define __HIP__ 1\n", to);
    for (uint32_t i = 0; i < r->define_count; i++) {
        const char *define = r->defines[i], *value = strchr(define, '=');
        fprintf(to, "#define %.*s %s\n", (int)strcspn(define, "="), define, value ? value + 1 : "1");
    }
    fputs("#line 1 ", to);
    kernel_source_quote(to, r->file);
    fputc('\n', to);
    const size_t mark = r->source.size >= 3 && memcmp(r->source.data, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
    fwrite(r->source.data + mark, 1, r->source.size - mark, to);
}

static enum core_err preprocess(struct toolchain *t, struct kernel_request *r, const char *arguments,
                                struct slice *output)
{
    char *text = NULL, second_log[KERNEL_LOG_SIZE];
    size_t size = 0;
    FILE *to = open_memstream(&text, &size);
    if (!to) return CORE_ERR_NO_MEMORY;
    fputs("#line 1 \"<command line>\"\n#include <mycel_prelude.h>\n", to);
    kernel_source_write(to, r);
    fprintf(to, "\n\n#line 1 \"<--name>\"\n" EXCERPT_ARGUMENTS " %s\n", arguments);
    enum core_err err = fclose(to) ? CORE_ERR_NO_MEMORY : toolchain_prepare(t, r->log);
    const struct slice input = {(const uint8_t *)text, size};
    if (!err) err = toolchain_run(t, TOOLCHAIN_PREPROCESSOR, "source", preprocessing, input, output, r->log);
    if (err == CORE_ERR_USAGE &&
        !toolchain_run(t, TOOLCHAIN_PREPROCESSOR, "source", hosted_preprocessing, input, output, second_log)) {
        r->log[0] = 0;
        err = CORE_ERR_OK;
    }
    free(text);
    return err;
}

struct reading {
    struct ir m;
    struct excerpt excerpt;
    struct slice text;
};

static bool use_or_fail(struct reading *g, const char *file, const char *ours, void (*use)(struct excerpt *, void *),
                        void *context)
{
    if (setjmp(g->m.failure)) return false;
    excerpt_open(&g->excerpt, &g->m, (const char *)g->text.data, file, ours);
    use(&g->excerpt, context);
    return true;
}

enum core_err kernel_source_read(struct toolchain *t, struct kernel_request *r, const char *arguments,
                                 void (*use)(struct excerpt *e, void *context), void *context)
{
    struct reading *g = calloc(1, sizeof *g);
    if (!g) return CORE_ERR_NO_MEMORY;
    enum core_err err = preprocess(t, r, arguments, &g->text);
    if (!err && !use_or_fail(g, r->file, t->folder, use, context)) {
        snprintf(r->log, sizeof r->log, "%s", g->m.why);
        err = CORE_ERR_USAGE;
    }
    ir_close(&g->m);
    free((void *)(uintptr_t)g->text.data);
    free(g);
    return err;
}

// ---- one kernel ----

static uint32_t count_kept(const struct excerpt *e)
{
    uint32_t count = 0;
    for (const struct declaration *d = e->last; d; d = d->previous) count += d->is_kept;
    return count;
}

static bool is_plain_name(const char *name)
{
    while (*name && !(*name & 0x80) && *name != '$') name++;
    return !*name;
}

static void refuse_launches(struct excerpt *e)
{
    const struct tokens *t = &e->tokens;
    for (const struct token *k = t->all; k < t->all + e->arguments; k++)
        if (k->owner && k->owner->is_kept && strcmp(k->spelling->text, "<<<") == 0)
            ir_fail(t->m, "%s:%u: error: a kernel can't launch another: launch one after the other from Python or C",
                    k->file->path, k->line);
}

// The names in the arguments of calls such as cudaMemcpyToSymbol that say which variable is meant.
static const char *overwritten_names(const struct tokens *t)
{
    const char *names = "";
    for (uint32_t at = 0; at < t->count; at++) {
        const char *called = t->all[at].spelling->text;
        const bool is_first = strstr(called, "MemcpyToSymbol");
        if ((!is_first && !strstr(called, "GetSymbolAddress")) || !tokens_is(t, at + 1, "(")) continue;
        bool is_in_first = true;
        for (uint32_t k = at + 2, end = tokens_skip(t, at + 1); k < end; k++) {
            is_in_first &= !tokens_is(t, k, ",");
            const char *name = t->all[k].spelling->text + (*t->all[k].spelling->text == '"');
            if (is_in_first == is_first) names = ir_format(t->m, "%s %.*s", names, (int)strcspn(name, "\""), name);
        }
    }
    return names;
}

static void cut_kernel(struct excerpt *e, void *context)
{
    const struct cutting *c = context;
    const struct tokens *t = &e->tokens;
    excerpt_choose(e, c->name);
    const struct spelling *name = e->kernel->names->spelling;
    if (strlen(name->text) >= KERNEL_NAME_SIZE || !is_plain_name(name->text))
        ir_fail(t->m, "%s: error: a kernel has a name of up to 63 ASCII letters, digits and _", e->file);
    const char *hosts = excerpt_keep(e, EXCERPT_DEVICE), *missing = conditions_missing_headers(e, c->tools);
    const uint32_t marked = count_kept(e);
    bool launches = false, has_defaults = false;
    refuse_launches(e);
    for (uint32_t at = 0; at < e->arguments; at++) {
        const struct declaration *d = t->all[at].owner;
        launches |= tokens_is(t, at, "<<< hipLaunchKernelGGL");
        has_defaults |= d && d->is_kernel && d->is_kept && at < d->head_end && tokens_is(t, at, "=");
    }
    bool prefers_cut = excerpt_has_unmarked_operator(e);
    for (const struct inclusion *i = t->inclusions; i; i = i->next)
        prefers_cut |= kernel_includes_is_hidden(c->tools, i->name);
    const bool truths[TRUTHS] = {launches, has_defaults, tokens_spelling(&e->tokens, "__HIPCC__", 9)->is_defined,
                                 launches || conditions_need_system(e, c->tools), prefers_cut};
    fwrite(truths, 1, sizeof truths, c->to);
    fprintf(c->to, "%s%c%s%c", name->text, 0, excerpt_instance(e), 0);
    excerpt_write(e, c->to);
    fputc(0, c->to);
    (void)excerpt_keep(e, EXCERPT_ALL);
    if (count_kept(e) > marked) excerpt_write(e, c->to);
    conditions_check(e, c->tools, c->request->source, missing);
    fprintf(c->to, "%c%s%c%s%c%s%c", 0, hosts, 0, missing, 0, overwritten_names(t), 0);
}

static enum core_err cut(struct toolchain *t, struct kernel_request *r, struct slice *bytes)
{
    const char *given = r->name ? r->name : "";
    const size_t size = strcspn(given, "< ");
    char name[KERNEL_WHY_SIZE], *text = NULL;
    snprintf(name, sizeof name, "%.*s", (int)size, given);
    struct cutting c = {t, r, name + (ir_starts(name, "::") ? 2 : 0), open_memstream(&text, &bytes->size)};
    enum core_err err = c.to ? kernel_source_read(t, r, given + size, cut_kernel, &c) : CORE_ERR_NO_MEMORY;
    if (c.to && fclose(c.to) && !err) err = CORE_ERR_NO_MEMORY;
    bytes->data = (const uint8_t *)text;
    return err;
}

// False: the headers can't be known.
static bool find_key(const struct toolchain *t, const struct kernel_request *r, struct core_hash *key)
{
    struct hash_state state;
    // The compiler would look for headers in these folders, too.
    if (getenv("CPATH") || getenv("CPLUS_INCLUDE_PATH") || !kernel_includes_hash(t, r->source, key, NULL)) return false;
    hash_begin(&state);
    hash_add(&state, t->identity.bytes, CORE_HASH_SIZE);
    hash_add(&state, key->bytes, CORE_HASH_SIZE);
    hash_add(&state, is_cuda(r->file) ? "c" : "h", 1);
    hash_add(&state, r->name ? r->name : "", r->name ? strlen(r->name) + 1 : 1);
    for (uint32_t i = 0; i < r->define_count; i++) hash_add(&state, r->defines[i], strlen(r->defines[i]) + 1);
    *key = hash_end(&state);
    return true;
}

static bool unpack(struct kernel_source *s)
{
    const char **const fields[] = {&s->name,  &s->kernel,  &s->texts[0],   &s->texts[1],
                                   &s->hosts, &s->missing, &s->overwritten};
    const char *at = (const char *)s->bytes.data + TRUTHS, *end = (const char *)s->bytes.data + s->bytes.size;
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        if (at >= end || !memchr(at, 0, (size_t)(end - at))) return false;
        *fields[i] = at;
        at += strlen(at) + 1;
    }
    s->launches = s->bytes.data[0];
    s->has_defaults = s->bytes.data[1];
    s->is_hip = s->bytes.data[2];
    s->is_hosted = s->bytes.data[3];
    s->prefers_cut = s->bytes.data[4];
    s->hash = hash_bytes(s->bytes.data, s->bytes.size);
    return true;
}

bool kernel_source_is_current(const struct kernel_source *s, const struct toolchain *t)
{
    struct core_hash now;
    return find_key(t, t->request, &now) && hash_equal(&now, &s->files);
}

enum core_err kernel_source_open(struct kernel_source *s, struct toolchain *t, struct kernel_request *r)
{
    *s = (struct kernel_source){0};
    const bool is_cached = find_key(t, r, &s->files);
    if (!is_cached) s->files = (struct core_hash){0};
    if (!is_cached || !kernel_cache_get(&s->files, &s->bytes)) {
        const enum core_err err = cut(t, r, &s->bytes);
        if (err) return err;
        if (kernel_source_is_current(s, t)) kernel_cache_put(&s->files, s->bytes);
    }
    return unpack(s) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}
