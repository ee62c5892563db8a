#include "runs/task/builtin.h"

#include <string.h>

#include "runs/task/task_job.h"

static const struct {
    const char *word, *name;
} builtins[TASK_BUILTINS] = {
    [TASK_BUILTIN_HASH] = {"mycel:hash", "hash"},    [TASK_BUILTIN_EVALUATE] = {"mycel:evaluate", "evaluate"},
    [TASK_BUILTIN_EMBED] = {"mycel:embed", "embed"}, [TASK_BUILTIN_NOTHING] = {"mycel:nothing", "nothing"},
    [TASK_BUILTIN_SCORE] = {"mycel:score", "score"},
};

enum task_builtin task_builtin_of(struct slice program)
{
    if (!memchr(program.data, 0, program.size)) return TASK_BUILTIN_NONE;
    for (int i = TASK_BUILTIN_HASH; i < TASK_BUILTINS; i++)
        if (strcmp((const char *)program.data, builtins[i].word) == 0) return (enum task_builtin)i;
    return TASK_BUILTIN_NONE;
}

enum task_builtin task_builtin_telling(struct slice program)
{
    const enum task_builtin what = task_builtin_of(program);
    return what == TASK_BUILTIN_EMBED ? TASK_BUILTIN_NONE : what;
}

const char *task_builtin_word(enum task_builtin what)
{
    return builtins[what].word;
}

const char *task_builtin_name(enum task_builtin what)
{
    return builtins[what].name;
}

enum task_builtin task_builtin_named(const char *name)
{
    for (int i = TASK_BUILTIN_HASH; i < TASK_BUILTINS; i++)
        if (strcmp(name, builtins[i].name) == 0) return (enum task_builtin)i;
    return TASK_BUILTIN_NONE;
}

bool task_builtin_is_light(enum task_builtin what)
{
    return what == TASK_BUILTIN_NOTHING || what == TASK_BUILTIN_HASH;
}

bool task_builtin_has_model(enum task_builtin what)
{
    return what == TASK_BUILTIN_EVALUATE || what == TASK_BUILTIN_EMBED || what == TASK_BUILTIN_SCORE;
}

const char *task_builtin_fault_text(uint32_t code)
{
    static const char *const texts[] = {
        [TASK_FAULT_NO_FILE] = "it isn't a regular file",
        [TASK_FAULT_SHORT] = "it is too short for this model",
        [TASK_FAULT_NOT_FINITE] = "its loss isn't finite",
        [TASK_FAULT_TEXT] = "its text can't be tokenized for this model",
        [TASK_FAULT_NO_ROWS] = "it has no questions with answers",
        [TASK_FAULT_LONG] = "it has more tokens than 'embed' takes for this model, at most 256: split it",
    };
    return code && code < sizeof texts / sizeof *texts ? texts[code] : "it failed";
}

// ---- sums ----

struct core_hash task_sum_object(enum task_builtin what, const struct task_sum *sum)
{
    struct core_hash object = {0};
    uint64_t bits;
    if (what == TASK_BUILTIN_HASH) return sum->hash;
    struct writer w = writer_over(object.bytes, sizeof object.bytes);
    memcpy(&bits, &sum->loss, sizeof bits);
    write_u64(&w, what == TASK_BUILTIN_SCORE ? sum->right : bits);
    write_u64(&w, sum->unfit);
    return object;
}

struct task_sum task_sum_read(enum task_builtin what, const struct task_part_result *r)
{
    if (r->outcome != TASK_PART_DONE || what == TASK_BUILTIN_NOTHING) return (struct task_sum){0};
    struct task_sum sum = {.parts = 1, .size = r->size};
    if (what == TASK_BUILTIN_HASH) {
        sum.hash = r->object;
        return sum;
    }
    struct reader in = reader_over(r->object.bytes, sizeof r->object.bytes);
    const uint64_t bits = read_u64(&in);
    if (what != TASK_BUILTIN_SCORE) {
        memcpy(&sum.loss, &bits, sizeof bits);
        return sum;
    }
    // Whatever a member says, no total overflows or has more right rows than rows.
    const uint64_t unfit = read_u64(&in);
    if (sum.size > UINT32_MAX) sum.size = UINT32_MAX;
    sum.right = bits < sum.size ? bits : sum.size;
    sum.unfit = unfit < sum.size - sum.right ? unfit : sum.size - sum.right;
    return sum;
}

struct task_sum task_sum_tree(enum task_builtin what, uint32_t first, uint32_t count,
                              struct task_sum (*at)(const void *context, uint32_t part), const void *context)
{
    if (count == 0) return (struct task_sum){0};
    if (count == 1) return at(context, first);
    uint32_t half = 1;
    while (half < count - half) half *= 2;
    const struct task_sum left = task_sum_tree(what, first, half, at, context),
                          right = task_sum_tree(what, first + half, count - half, at, context);
    if (!left.parts || !right.parts) return left.parts ? left : right;
    struct task_sum sum = {.parts = left.parts + right.parts,
                           .size = left.size + right.size,
                           .loss = left.loss + right.loss,
                           .right = left.right + right.right,
                           .unfit = left.unfit + right.unfit};
    if (what == TASK_BUILTIN_HASH) sum.hash = hash_node(&left.hash, &right.hash);
    return sum;
}

struct counted {
    const struct job *job;
    enum task_builtin what;
};

static struct task_sum counted_at(const void *context, uint32_t part)
{
    const struct counted *c = context;
    struct task_part_result r;
    return task_part_result(c->job, part, &r) ? task_sum_read(c->what, &r) : (struct task_sum){0};
}

struct task_sum task_total(const struct job *job)
{
    struct task_status status;
    task_status(job, &status);
    const struct counted c = {job, task_builtin_telling(status.spec->program)};
    if (c.what == TASK_BUILTIN_NONE) return (struct task_sum){0};
    return task_sum_tree(c.what, 0, task_spec_distinct(status.spec), counted_at, &c);
}
