#include "hip/user/compiler/inventory.h"

#include <stdlib.h>
#include <string.h>

#include "hip/user/compiler/source.h"

enum { ITEMS_MAX = 16, STEPS_MAX = 12, VALUE_MAX = 1 << 30, UNKNOWN = -1 };

static const char type_words[] = "bool char short int long unsigned signed float double const size_t int8_t int16_t "
                                 "int32_t int64_t uint8_t uint16_t uint32_t uint64_t true false std";

struct range {
    uint32_t first, end;
};

struct listing {
    struct kernel_inventory *inventory;
    const char *name;
};

// Splits at the commas outside of brackets. Returns the number of items.
static uint32_t split(const struct tokens *t, struct range all, struct range items[ITEMS_MAX])
{
    uint32_t count = 0;
    for (uint32_t at = all.first; at < all.end && count < ITEMS_MAX; at++) {
        const uint32_t first = at;
        while (at < all.end && !tokens_is(t, at, ",")) {
            const uint32_t behind = tokens_is(t, at, "( [ { <") ? tokens_skip(t, at) : at + 1;
            at = behind <= all.end ? behind : at + 1;
        }
        items[count++] = (struct range){first, at};
    }
    return count;
}

static struct range inside(const struct tokens *t, uint32_t bracket)
{
    return (struct range){bracket + 1, tokens_skip(t, bracket) - 1};
}

// The initialiser of the name at `at`, from its function or from outside of all; empty if there is none.
static struct range initialiser_of(const struct tokens *t, uint32_t at)
{
    for (uint32_t k = at; k-- > 1;) {
        const struct declaration *d = t->all[k].owner;
        if (t->all[k].spelling != t->all[at].spelling || !d || (d != t->all[at].owner && d->has_body)) continue;
        if (!t->all[k - 1].spelling->is_name && !tokens_is(t, k - 1, ",")) continue;
        if (tokens_is(t, k + 1, "( {")) return inside(t, k + 1);
        if (!tokens_is(t, k + 1, "=") || tokens_is(t, k + 2, "=")) continue;
        uint32_t end = k + 2;
        while (end < at && !tokens_is(t, end, ", ; )")) end = tokens_is(t, end, "( {") ? tokens_skip(t, end) : end + 1;
        return (struct range){k + 2, end};
    }
    return (struct range){0};
}

// Of whole numbers with + - * / and brackets.
static int64_t evaluate(const struct tokens *t, struct range r, uint32_t steps)
{
    uint32_t split_at = 0;
    if (r.first >= r.end || steps > STEPS_MAX) return UNKNOWN;
    for (uint32_t at = r.first; at < r.end; at = tokens_is(t, at, "(") ? tokens_skip(t, at) : at + 1)
        if (tokens_is(t, at, "+ -") || (tokens_is(t, at, "* /") && !tokens_is(t, split_at, "+ -"))) split_at = at;
    if (split_at) {
        const int64_t a = evaluate(t, (struct range){r.first, split_at}, steps + 1);
        const int64_t b = a < 0 ? UNKNOWN : evaluate(t, (struct range){split_at + 1, r.end}, steps + 1);
        const char op = *t->all[split_at].spelling->text;
        if (b < 0 || (op == '/' && !b)) return UNKNOWN;
        const int64_t value = op == '+' ? a + b : op == '-' ? a - b : op == '*' ? a * b : a / b;
        return value < 0 || value > VALUE_MAX ? UNKNOWN : value;
    }
    if (tokens_is(t, r.first, "(") && tokens_skip(t, r.first) == r.end)
        return evaluate(t, inside(t, r.first), steps + 1);
    if (r.end != r.first + 1) return UNKNOWN;
    if (t->all[r.first].spelling->is_name) return evaluate(t, initialiser_of(t, r.first), steps + 1);
    char *rest;
    const unsigned long long value = strtoull(t->all[r.first].spelling->text, &rest, 0);
    return value > VALUE_MAX || rest[strspn(rest, "uUlL")] ? UNKNOWN : (int64_t)value;
}

static void read_block(const struct tokens *t, struct range r, uint32_t block[3])
{
    struct range items[ITEMS_MAX];
    uint32_t sizes[3] = {1, 1, 1};
    for (uint32_t steps = 0; steps < STEPS_MAX && r.first < r.end; steps++) {
        const uint32_t bracket = r.first + tokens_is(t, r.first, "dim3");
        if (tokens_is(t, bracket, "( {") && tokens_skip(t, bracket) == r.end)
            r = inside(t, bracket);
        else if (r.end == r.first + 1 && t->all[r.first].spelling->is_name)
            r = initialiser_of(t, r.first);
    }
    const uint32_t count = split(t, r, items);
    for (uint32_t axis = 0; axis < count && axis < 3; axis++) {
        const int64_t size = evaluate(t, items[axis], 0);
        sizes[axis] = size > 0 && size <= KERNEL_BLOCK_MAX ? (uint32_t)size : 0;
    }
    if (count && sizes[0] * sizes[1] * sizes[2] - 1 < KERNEL_BLOCK_MAX) memcpy(block, sizes, sizeof sizes);
}

// What stands for the block in the launch whose kernel is named at `at`; empty if it is no launch.
static struct range block_at(const struct tokens *t, uint32_t at)
{
    struct range items[ITEMS_MAX];
    const uint32_t behind = tokens_is(t, at + 1, "<") ? tokens_skip(t, at + 1) : at + 1;
    uint32_t end = behind, open = at - 1;
    if (tokens_is(t, behind, "<<<")) {
        while (end < t->count && !(tokens_is(t, end, ">") && tokens_is(t, end + 1, ">") && tokens_is(t, end + 2, ">")))
            end++;
        return split(t, (struct range){behind + 1, end}, items) >= 2 ? items[1] : (struct range){0};
    }
    while (tokens_is(t, open - 1, "(")) open--;
    const bool is_launch = tokens_is(t, open - 1, "hipLaunchKernelGGL");
    return is_launch && split(t, inside(t, open), items) >= 3 ? items[2] : (struct range){0};
}

// A template's argument as it can stand outside of the function that gives it; or NULL.
static const char *plain_argument(const struct tokens *t, struct range r)
{
    const int64_t value = evaluate(t, r, 0);
    if (value >= 0) return ir_format(t->m, "%d", (int)value);
    for (uint32_t at = r.first; at < r.end; at++) {
        const struct spelling *s = t->all[at].spelling;
        if (s->is_name && !s->declared && !ir_among(s->text, type_words)) return NULL;
    }
    return tokens_text(t, r.first, r.end);
}

// `named`: where the host code names it with arguments, or 0. `threads`: the guess for a block's size.
static const char *instance_of(const struct tokens *t, const struct declaration *d, uint32_t named, uint32_t threads)
{
    struct range parameters[ITEMS_MAX], given[ITEMS_MAX];
    uint32_t open = d->first;
    while (!tokens_is(t, open, "<")) open++;
    const uint32_t count = split(t, inside(t, open), parameters);
    const uint32_t given_count = named ? split(t, inside(t, named + 1), given) : 0;
    const char *text = "";
    for (uint32_t k = 0; k < count; k++) {
        const char *argument = k < given_count ? plain_argument(t, given[k]) : NULL;
        const char *parameter = tokens_text(t, parameters[k].first, parameters[k].end);
        if (k >= given_count && strpbrk(parameter, "=.")) break;  // it has a default, or is a pack
        if (!argument && tokens_is(t, parameters[k].first, "class typename")) argument = "float";
        if (!argument && tokens_is(t, parameters[k].first, "bool")) argument = "false";
        const bool counts_threads = strcasestr(parameter, "block") || strcasestr(parameter, "thread");
        if (!argument) argument = ir_format(t->m, "%u", counts_threads ? threads : 4);
        text = ir_format(t->m, "%s%s%s", text, k ? ", " : "", argument);
    }
    return ir_format(t->m, "<%s>", text);
}

// After excerpt_keep.
static uint32_t axes_of(const struct excerpt *e, const char *index)
{
    const struct tokens *t = &e->tokens;
    uint32_t axes = 1;
    for (uint32_t at = 0; at < e->arguments && axes < 3; at++) {
        const struct declaration *d = t->all[at].owner;
        if (d && d->is_kept && tokens_is(t, at, index) && tokens_is(t, at + 2, "y z"))
            axes = tokens_is(t, at + 2, "y") ? 2 : 3;
    }
    return axes;
}

static void describe(struct excerpt *e, struct declaration *d, const char *arguments, struct kernel_entry *entry)
{
    const struct tokens *t = &e->tokens;
    uint32_t named = 0;
    e->kernel = d;
    (void)excerpt_keep(e, EXCERPT_DEVICE);
    *entry = (struct kernel_entry){
        .line = t->all[d->parameters].line, .grid_axes = axes_of(e, "blockIdx"), .block_axes = axes_of(e, "threadIdx")};
    for (uint32_t at = 2; at < e->arguments; at++) {
        entry->has_dynamic_memory |= t->all[at].owner && t->all[at].owner->is_kept && excerpt_is_dynamic(t, at);
        if (t->all[at].spelling != d->names->spelling || (t->all[at].owner && t->all[at].owner->is_kernel)) continue;
        if (!entry->is_launched && tokens_is(t, at + 1, "<")) named = at;  // the first launch, else the last mention
        entry->is_launched |= block_at(t, at).end > 0;
        if (!entry->block[0]) read_block(t, block_at(t, at), entry->block);
    }
    if (d->is_template && !*arguments) arguments = instance_of(t, d, named, entry->block[0] ? entry->block[0] : 32);
    snprintf(entry->name, sizeof entry->name, "%s%s", excerpt_name(e, d), arguments);
    snprintf(entry->file, sizeof entry->file, "%s", t->all[d->parameters].file->path);
}

static void list_kernels(struct excerpt *e, void *context)
{
    const struct listing *l = context;
    struct kernel_inventory *v = l->inventory;
    const char *arguments = l->name + strcspn(l->name, "< ");
    const char *name = ir_format(e->tokens.m, "%.*s", (int)(arguments - l->name), l->name);
    for (uint32_t at = 0; at < e->arguments && v->count < KERNEL_INVENTORY_MAX; at++) {
        struct declaration *d = e->tokens.all[at].owner;
        if (d && d->first == at && excerpt_is_kernel(d) && excerpt_is_named(e, d, name))
            describe(e, d, arguments, &v->entries[v->count++]);
    }
    if (!v->count) excerpt_choose(e, name);  // says why
}

enum core_err kernel_inventory_read(struct kernel_inventory *v, struct kernel_request *r)
{
    struct toolchain tools;
    struct listing l = {v, r->name ? r->name : ""};
    v->count = 0;
    r->log[0] = 0;
    enum core_err err = toolchain_find(&tools, r);
    if (!err) err = kernel_source_read(&tools, r, "", list_kernels, &l);
    toolchain_close(&tools);
    return err;
}
