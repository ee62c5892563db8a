// A *group* reaches from an #if to its #endif, in the text as it was written. It *shapes* the excerpt if it shares a
// line with a kept declaration, if it defines a relevant macro, or if it may bring more device code. A name is
// *relevant* if it stands in a kept line, in a relevant macro, or in the condition of a group that shapes the excerpt.
#include "hip/user/compiler/conditions.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "hip/user/compiler/includes.h"

// Their macros that kernels test are in device/, or are versions.
static const char system_headers[] =
    "assert.h complex.h ctype.h dirent.h dlfcn.h err.h errno.h fcntl.h fenv.h getopt.h inttypes.h libgen.h locale.h "
    "malloc.h memory.h omp.h pthread.h sched.h signal.h stdarg.h stdbool.h stdio.h stdlib.h string.h strings.h time.h "
    "unistd.h wchar.h glob.h netdb.h poll.h semaphore.h termios.h windows.h mpi.h mma.h nccl.h cuComplex.h "
    "cuda_fp16.h cuda_bf16.h curand_kernel.h curand.h cublas_v2.h cufft.h";
static const char *const library_prefixes[] = {"sys/",     "arpa/",    "netinet/",   "linux/",  "cuda/",
                                               "cuda_",    "hip/",     "thrust/",    "cub/",    "hipcub/",
                                               "cublas",   "hipblas",  "cufft",      "hipfft",  "curand",
                                               "hiprand",  "cusparse", "cudnn",      "rocblas", "cusolver",
                                               "rocprim/", "nvtx",     "nvToolsExt", "GL/",     "cooperative_groups/"};

struct group {
    const struct source_file *file;
    const char *begin, *end;  // its text
    uint32_t first, last;     // lines
    const char *conditions;   // of its #if and each #elif
    bool shapes;
    bool is_used;  // it shapes by its lines or macros
    struct group *outer, *next;
};

struct checking {
    struct excerpt *e;
    struct tokens *t;
    struct group *groups;
    bool grown;
};

// A name in quotes that only begins like a library's is likelier the user's own, such as "cuda_config.h".
static bool is_known_header(const struct inclusion *i)
{
    for (size_t k = 0; k < sizeof library_prefixes / sizeof *library_prefixes; k++)
        if (ir_starts(i->name, library_prefixes[k]) && (i->is_angled || strchr(library_prefixes[k], '/'))) return true;
    return ir_among(i->name, system_headers) || (i->is_angled && !strpbrk(i->name, "./"));  // the latter: C++'s
}

static const char *path_of(struct ir *m, const struct toolchain *tools, const struct source_file *file)
{
    return *file->path == '/' ? file->path : ir_format(m, "%s/%s", tools->sources, file->path);
}

static bool is_found(struct excerpt *e, const struct toolchain *tools, const struct inclusion *i)
{
    const char *from = path_of(e->tokens.m, tools, i->from);
    const char *folder = strcmp(i->from->path, e->file) == 0
                             ? tools->sources
                             : ir_format(e->tokens.m, "%.*s", (int)(strrchr(from, '/') - from), from);
    return kernel_includes_find(tools, i->is_angled ? NULL : folder, i->name);
}

bool conditions_need_system(struct excerpt *e, const struct toolchain *tools)
{
    const struct inclusion *i = e->tokens.inclusions;
    while (i && (is_found(e, tools, i) || kernel_includes_is_sdk(i->name))) i = i->next;
    return i;
}

const char *conditions_missing_headers(struct excerpt *e, const struct toolchain *tools)
{
    struct ir *m = e->tokens.m;
    const char *missing = "";
    for (const struct inclusion *i = e->tokens.inclusions; i; i = i->next) {
        if (is_known_header(i) || kernel_includes_is_sdk(i->name) || strstr(missing, i->name)) continue;
        if (is_found(e, tools, i)) continue;
        missing = ir_format(m, "%s%s%s", missing, *missing ? ", " : "", i->name);
    }
    return missing;
}

// ---- the text as it was written ----

// A copy in which comments and literals are spaces, and in which a spliced line ends with \r.
static char *blank_comments(struct ir *m, struct slice bytes)
{
    char *text = memcpy(ir_allocate(m, bytes.size + 1, 1), bytes.data, bytes.size);
    for (char *at = text; (at = strchr(at, '\r'));) *at = ' ';
    for (char *at = text; *at;) {
        const char *close = ir_starts(at, "/*") ? strstr(at + 2, "*/") : NULL;
        const bool is_comment = close || ir_starts(at, "//");
        size_t size = close ? (size_t)(close + 2 - at) : is_comment ? strcspn(at, "\n") : tokens_measure(at);
        char *splice = *at == '\\' ? at + 1 + strspn(at + 1, " ") : NULL;
        if (splice && *splice == '\n') *splice = '\r';
        for (const bool is_blank = is_comment || *at == '\''; size; size--, at++)
            if (is_blank && *at != '\n') *at = ' ';
    }
    return text;
}

// The directive's name if the line has one, such as "ifdef X"; or NULL.
static const char *directive_of(const char *line)
{
    line += strspn(line, " \t");
    return *line == '#' ? line + 1 + strspn(line + 1, " \t") : NULL;
}

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return line + (*line != 0);
}

// Steps to the next name before `end`; NULL: there is none.
static struct spelling *next_name(struct tokens *t, const char **at, const char *end)
{
    while (*at < end && **at) {
        const size_t size = tokens_measure(*at);
        struct spelling *s = tokens_spelling(t, *at, size);
        *at += size;
        if (s->is_name) return s;
    }
    return NULL;
}

static void add_relevant(struct checking *c, const char *text, const char *end)
{
    for (struct spelling *s; (s = next_name(c->t, &text, end));) {
        if (s->is_relevant) continue;
        s->is_relevant = c->grown = true;
        if (s->definitions) add_relevant(c, s->definitions, strchr(s->definitions, 0));
    }
}

// #ifndef X, and then #define X without a value. `is_first`: the line is the first of a header that isn't blank.
static bool is_include_guard(struct checking *c, const char *directive, const char *line, bool is_first)
{
    const char *tested = directive + tokens_measure(directive), *next = next_line(line);
    next = directive_of(next + strspn(next, " \t\n"));
    if (!next || !ir_starts(next, "define")) return false;
    const char *end = next_line(next += strlen("define"));
    const struct spelling *name = next_name(c->t, &tested, next_line(line));
    if (name && strcmp(name->text, "defined") == 0) name = next_name(c->t, &tested, next_line(line));
    return name && name == next_name(c->t, &next, end) && next[strspn(next, " \t")] == '\n' &&
           (ir_starts(directive, "ifndef") || memchr(line, '!', strcspn(line, "\n"))) &&
           (is_first || strstr(name->text, "_H"));
}

// Marks each line of the file that a kept declaration covers.
static bool *kept_lines(struct checking *c, const struct source_file *file, uint32_t lines)
{
    bool *kept = ir_allocate(c->t->m, lines + 1, 1);
    for (const struct token *k = c->t->all; k < c->t->all + c->e->arguments; k++) {
        if (k->file != file || !k->owner || !k->owner->is_kept || k->owner->kind == DECLARATION_NAMESPACE) continue;
        if (k->owner->kind == DECLARATION_DIRECTIVE) continue;
        const bool goes_on = k[1].file == file && k + 1 < c->t->all + k->owner->end;
        for (uint32_t line = k->line; line <= (goes_on ? k[1].line : k->line) && line <= lines; line++)
            kept[line] = true;
    }
    return kept;
}

static void read_groups(struct checking *c, const struct source_file *file, const char *text)
{
    struct ir *m = c->t->m;
    struct group *open = NULL;
    uint32_t lines = 1, number = 1;
    for (const char *at = text; *at; at++) lines += *at == '\n' || *at == '\r';
    const bool *kept = kept_lines(c, file, lines);
    for (const char *line = text, *end; *line; line = end) {
        const char *directive = directive_of(line);
        end = next_line(line);
        if (directive && ir_starts(directive, "if")) {
            struct group *g = ir_allocate(m, 1, sizeof *g);
            *g = (struct group){file, line, end, number, lines, "", .outer = open, .next = c->groups};
            open = c->groups = g;
        }
        const bool tests = directive && (ir_starts(directive, "if") || ir_starts(directive, "elif"));
        const bool is_first = text + strspn(text, " \t\n") >= line && strcmp(file->path, c->e->file) != 0;
        if (open && tests && !is_include_guard(c, directive, line, is_first)) {
            const char *condition = directive + tokens_measure(directive);
            open->conditions = ir_format(m, "%s %.*s", open->conditions, (int)(end - condition), condition);
        }
        if (kept[number]) add_relevant(c, line, end);
        for (struct group *g = open; g && kept[number]; g = g->outer) g->shapes = g->is_used = true;
        if (open && directive && ir_starts(directive, "endif")) {
            open->end = line;
            open->last = number;
            open = open->outer;
        }
        for (const char *at = line; at < end; at++) number += *at == '\n' || *at == '\r';
    }
}

// ---- verdicts ----

static bool may_shape(struct checking *c, struct group *g)
{
    bool may_bring_code = false;
    for (const char *line = g->begin; line < g->end; line = next_line(line)) {
        const char *at = directive_of(line), *end = next_line(line);
        const bool sets = at && (ir_starts(at, "define") || ir_starts(at, "undef"));
        const bool includes_own = at && ir_starts(at, "include") && memchr(at, '"', (size_t)(end - at));
        may_bring_code |= includes_own || (!at && memmem(line, (size_t)(end - line), "__device__", 10));
        if (sets) at += tokens_measure(at);
        const struct spelling *name = sets ? next_name(c->t, &at, end) : NULL;
        g->is_used |= name && name->is_relevant;
    }
    return g->is_used || may_bring_code;
}

// Whether the group stands in a function, and has code of which none is left.
static bool loses_all_code(const struct checking *c, const struct group *g)
{
    bool has_code = false, is_inside = false;
    for (const char *line = g->begin; line < g->end; line = next_line(line))
        has_code |= !directive_of(line) && line[strspn(line, " \t")] != '\n';
    for (const struct token *k = c->t->all; k + 1 < c->t->all + c->t->count; k++)
        is_inside |= k->file == g->file && k[1].file == g->file && k->line < g->first && k[1].line > g->last &&
                     k->owner && k->owner == k[1].owner && k->owner->has_body && k->owner->is_kept;
    return has_code && is_inside;
}

static bool is_about_threads(const char *text, size_t size)
{
    static const char *const words[] = {"threadIdx", "blockIdx",   "__sync", "__shfl",
                                        "__ballot",  "__shared__", "atomic"};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (memmem(text, size, words[i], strlen(words[i]))) return true;
    return false;
}

// Whether only the branches that were left out know of threads, as where the host's has += for an atomicAdd.
static bool takes_serial_branch(struct checking *c, const struct group *g)
{
    if (!g->is_used || !is_about_threads(g->begin, (size_t)(g->end - g->begin))) return false;
    for (const struct token *k = c->t->all; k < c->t->all + c->t->count; k++)
        if (k->file == g->file && k->line > g->first && k->line < g->last &&
            is_about_threads(k->spelling->text, strlen(k->spelling->text)))
            return false;
    const char *at = g->begin;
    for (const struct spelling *s; (s = next_name(c->t, &at, g->end));)
        if (s->defined_in == g->file && is_about_threads(s->definitions, strlen(s->definitions))) return false;
    return true;
}

static void check_group(struct checking *c, const struct group *g, const char *missing)
{
    const char *at = g->conditions, *end = strchr(at, 0);
    for (const struct spelling *s; (s = next_name(c->t, &at, end));) {
        const bool is_settled = s->definitions && (s->defined_in != g->file || s->defined_at < g->first);
        if (is_settled || ir_among(s->text, "defined true false and or not WIN32 WIN64")) continue;
        if (ir_among(s->text, "__CUDA_ARCH__ __HIP_DEVICE_COMPILE__") &&
            (loses_all_code(c, g) || takes_serial_branch(c, g)))
            ir_fail(c->t->m,
                    "%s:%u: error: this code would be left out, since %s isn't defined on any device: give -D %s=%s to "
                    "take it everywhere",
                    g->file->path, g->first, s->text, s->text, s->text[2] == 'C' ? "750" : "1");
        // Names with an underscore in front are the compiler's.
        if (*missing && *s->text != '_')
            ir_fail(c->t->m,
                    "%s:%u: error: the kernel depends on %s, which a missing header may define: %.120s. Name its "
                    "folder with -I",
                    g->file->path, g->first, s->text, missing);
    }
}

void conditions_check(struct excerpt *e, const struct toolchain *tools, struct slice source, const char *missing)
{
    struct checking c = {.e = e, .t = &e->tokens};
    struct ir *m = e->tokens.m;
    for (const struct source_file *file = c.t->files; file; file = file->next) {
        if (strcmp(file->path, e->file) == 0) read_groups(&c, file, blank_comments(m, source));
        if (strcmp(file->path, e->file) == 0 || file->is_ours) continue;
        struct slice bytes = {0};
        const int fd = open(path_of(m, tools, file), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        const bool is_read = !toolchain_read(fd, KERNEL_IMAGE_MAX, &bytes);  // a #line may name any file
        if (fd >= 0) close(fd);
        const char *text = is_read ? blank_comments(m, bytes) : "";
        free((void *)(uintptr_t)bytes.data);
        read_groups(&c, file, text);
    }
    for (c.grown = true; c.grown;) {
        c.grown = false;
        for (struct group *g = c.groups; g; g = g->next) {
            g->shapes |= *g->conditions && may_shape(&c, g);
            if (g->shapes) add_relevant(&c, g->conditions, strchr(g->conditions, 0));
        }
    }
    for (const struct group *g = c.groups; g; g = g->next)
        if (g->shapes) check_group(&c, g, missing);
}
