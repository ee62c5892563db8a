#include "hip/arrays/cores/private_copies.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include "hip/arrays/common/tally.h"
#include "core/check.h"
#include "hip/user/compiler/queued.h"

// An index of 32 bits into elements of 16 bytes reaches so far.
#define GUARD_BYTES (UINT64_C(1) << 36)

enum {
    LINE_WORDS = 32,  // of 64 bits, that are skipped at once if no atomic has changed them
    // Times for a KiB of a copy, on an EPYC with all elements changed. Few changes take less.
    MERGE_NS = 100,
    MERGE_REALS_NS = 800,
    NEW_PAGES_NS = 300,
    SUMS_FACTOR = 8,  // elements with their running sums take up to so many times their own memory
};

static uint32_t operation_of(uint8_t merge)
{
    return merge & ~KERNEL_REDUCE_WIDE;
}

static uint64_t size_of(const struct copied_array *a)
{
    return (uint64_t)(a->memory->end - a->memory->pages);
}

// A word of neutral elements. Bin sets of several kinds have none, and get a word that no other copy has.
static uint64_t neutral_of(uint8_t merge)
{
    if (merge == KERNEL_REDUCE_MIXED) return 1;
    return merge & KERNEL_REDUCE_WIDE ? tally_neutral(merge) : tally_neutral(merge) << 32 | tally_neutral(merge);
}

bool private_copies_have_reals(const struct copied_array *a)
{
    return a->merge == KERNEL_REDUCE_MIXED ? tally_has_reals(a->op, a->operands) : tally_is_real(a->merge);
}

// ---- a launch's arrays ----

// Registered memory has no guards, and a kernel may step from it into the program's other memory.
static bool can_be_copied(const struct array_operand *o, uint8_t merge)
{
    const struct array_memory *m = &o->array->memory;
    return merge && m->is_mapped && m->size && (uintptr_t)(m->bytes + o->number) % tally_element_size(merge) == 0;
}

// The compiler has proven that blocks don't meet in what they store, but only for each parameter by itself.
static bool stores_to_alias(const struct array_operation *op)
{
    for (uint32_t i = 0; i < op->count; i++) {
        const bool stores =
            op->operands[i].array && op->written >> i & 1 && !(op->code->uses[i].flags & KERNEL_USE_ATOMICS);
        for (uint32_t k = 0; k < op->count && stores; k++)
            if (k != i && op->operands[k].array == op->operands[i].array) return true;
    }
    return false;
}

bool private_copies_find(struct private_copies *p, const struct array_operation *op)
{
    const struct array_use *uses = op->code->uses;
    uint32_t count = 0, found = 0;
    p->count = 0;
    if (stores_to_alias(op)) return false;
    for (uint32_t i = 0; i < op->count; i++) {
        const struct mycel_array *a = op->operands[i].array;
        if (!a || !(uses[i].flags & KERNEL_USE_ATOMICS) || found >> i & 1) continue;
        uint32_t aliases = 0;
        for (uint32_t k = 0; k < op->count; k++) {
            if (op->operands[k].array != a) continue;
            if (uses[k].merge != uses[i].merge || !can_be_copied(&op->operands[k], uses[k].merge)) return false;
            aliases |= 1u << k;
        }
        if (uses[i].merge == KERNEL_REDUCE_MIXED && !op->tallies) return false;
        p->arrays[count++] = (struct copied_array){op, &a->memory, aliases, uses[i].merge, NULL};
        found |= aliases;
    }
    p->count = count;
    return count > 0;
}

uint64_t private_copies_cost_ns(const struct private_copies *p, bool is_in_loop)
{
    uint64_t ns = 0, bytes = 0;
    for (const struct copied_array *a = p->arrays; a < p->arrays + p->count; a++) {
        ns += size_of(a) / 1024 * (operation_of(a->merge) >= KERNEL_REDUCE_REALS ? MERGE_REALS_NS : MERGE_NS);
        bytes += size_of(a);
    }
    return is_in_loop && bytes <= COPIES_KEPT_BYTES ? ns : ns + bytes / 1024 * NEW_PAGES_NS;
}

// ---- memory ----

static void drop_set(struct copy_set **set)
{
    for (uint32_t k = 0; *set && k < (*set)->count; k++)
        kernel_memory_unmap_apart((*set)->of[k].pages, (*set)->size, GUARD_BYTES);
    free(*set);
    *set = NULL;
}

struct usage {
    uint64_t bytes, bytes_of_core;
    uint32_t copies;
};

static struct usage usage_of(const struct private_copies *p)
{
    struct usage u = {0};
    for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++) {
        if (!p->sets[i]) continue;
        u.bytes += p->sets[i]->size * p->sets[i]->count;
        u.bytes_of_core += p->sets[i]->size;
        u.copies += p->sets[i]->count;
    }
    return u;
}

// Drops the set that has been unused for longest. False: all belong to the present launch.
static bool drop_oldest(struct private_copies *p)
{
    struct copy_set **oldest = NULL;
    for (struct copy_set **s = p->sets; s < p->sets + KERNEL_PARAMETERS_MAX; s++) {
        const bool is_unused = *s && (*s)->last_launch < p->launches;
        if (is_unused && (!oldest || (*s)->last_launch < (*oldest)->last_launch)) oldest = s;
    }
    if (oldest) drop_set(oldest);
    return oldest;
}

// NULL: no memory.
static struct copy_set *take_set(struct private_copies *p, const struct copied_array *a)
{
    struct copy_set **vacant = NULL;
    for (struct copy_set **s = p->sets; s < p->sets + KERNEL_PARAMETERS_MAX; s++) {
        if (!*s) vacant = s;
        const bool fits = *s && (*s)->size == size_of(a) && (*s)->neutral == neutral_of(a->merge);
        if (!fits || (*s)->last_launch == p->launches) continue;
        (*s)->last_launch = p->launches;
        return *s;
    }
    if (!vacant) return drop_oldest(p) ? take_set(p, a) : NULL;
    if ((*vacant = malloc(sizeof **vacant)))
        **vacant = (struct copy_set){.size = size_of(a), .neutral = neutral_of(a->merge), .last_launch = p->launches};
    return *vacant;
}

static bool add_copy(struct private_copies *p, struct copy_set *set)
{
    for (struct usage u = usage_of(p); u.copies == COPIES_MAX || u.bytes + set->size > p->budget; u = usage_of(p))
        if (!drop_oldest(p)) return false;
    uint8_t *pages = kernel_memory_map_apart(set->size, GUARD_BYTES, false);
    if (!pages) return false;
    if (set->size >= ARRAY_HUGE_PAGE) (void)madvise(pages, set->size, MADV_HUGEPAGE);
    set->of[set->count++] = (struct private_copy){pages, !set->neutral};
    return true;
}

uint32_t private_copies_map(struct private_copies *p, uint32_t cores)
{
    uint64_t needed = 0;
    if (!p->budget) p->budget = array_memory_available() / 8 + 1;
    for (const struct copied_array *a = p->arrays; a < p->arrays + p->count; a++)
        needed += size_of(a) * (private_copies_have_reals(a) ? SUMS_FACTOR : 1);
    check(p->count && needed);
    cores = (uint32_t)MIN(cores, 1 + MIN(p->budget / needed, COPIES_MAX / p->count));
    p->launches++;
    for (struct copied_array *a = p->arrays; a < p->arrays + p->count && cores > 1; a++)
        if (!(a->set = take_set(p, a))) return 1;
    for (uint32_t core = 1; core < cores; core++)
        for (const struct copied_array *a = p->arrays; a < p->arrays + p->count; a++)
            if (a->set->count < core && !add_copy(p, a->set)) return core;
    return cores;
}

void private_copies_end(struct private_copies *p)
{
    const bool has_sets = p->count && p->arrays->set;
    p->count = 0;
    if (!has_sets) return;
    p->launches++;
    while (usage_of(p).bytes_of_core > COPIES_KEPT_BYTES) check(drop_oldest(p));
}

void private_copies_close(struct private_copies *p)
{
    for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++) drop_set(&p->sets[i]);
}

// ---- a core's copies ----

static struct private_copy *copy_of(const struct copied_array *a, uint32_t core)
{
    check(core && core <= a->set->count);
    return &a->set->of[core - 1];
}

static void fill_words(uint64_t *words, uint64_t count, uint64_t value)
{
    for (uint64_t k = 0; k < count; k++) words[k] = value;
}

static uint8_t *first_byte_of(const struct copied_array *a, uint32_t core)
{
    return core ? copy_of(a, core)->pages + (a->memory->bytes - a->memory->pages) : a->memory->bytes;
}

// Bytes outside of the bin sets are zeros. They stay so, unless an atomic strays into a margin.
static void clear_copy(const struct copied_array *a, uint32_t core)
{
    struct private_copy *copy = copy_of(a, core);
    const bool has_bins = a->merge == KERNEL_REDUCE_MIXED;
    if (!copy->is_neutral || has_bins)
        fill_words((void *)copy->pages, a->set->size / sizeof(uint64_t), has_bins ? 0 : a->set->neutral);
    if (has_bins) tally_clear_copy(a->op, (uint32_t)__builtin_ctz(a->operands), first_byte_of(a, core));
    copy->is_neutral = false;
}

void private_copies_begin(struct private_copies *p, uint32_t core, uint64_t *addresses)
{
    for (const struct copied_array *a = p->arrays; core && a < p->arrays + p->count; a++) {
        struct private_copy *copy = copy_of(a, core);
        clear_copy(a, core);
        for (uint32_t rest = a->operands; rest; rest &= rest - 1)
            addresses[__builtin_ctz(rest)] += (uintptr_t)copy->pages - (uintptr_t)a->memory->pages;
    }
}

uintptr_t private_copies_translate(const struct private_copies *p, uint32_t core, uintptr_t address)
{
    for (const struct copied_array *a = p->arrays; core && a < p->arrays + p->count; a++) {
        const uintptr_t offset = address - (uintptr_t)copy_of(a, core)->pages;
        if (offset + GUARD_BYTES < a->set->size + 2 * GUARD_BYTES) return (uintptr_t)a->memory->pages + offset;
    }
    return address;
}

// ---- merging ----

static bool is_neutral_line(const uint64_t *words, uint64_t neutral)
{
    uint64_t changed = 0;
    for (int k = 0; k < LINE_WORDS; k++) changed |= words[k] ^ neutral;
    return !changed;
}

// Each case is a loop that the compiler vectorises.
#define FOR_LINE(type, result)                                                  \
    for (size_t k = 0; k < LINE_WORDS * sizeof(uint64_t) / sizeof(type); k++) { \
        const type x = ((type *)to)[k], y = ((const type *)from)[k];            \
        ((type *)to)[k] = (result);                                             \
    }                                                                           \
    break

static void merge_line(void *restrict to, const void *restrict from, uint8_t merge)
{
    switch (merge) {
    case KERNEL_REDUCE_ADD: FOR_LINE(uint32_t, x + y);
    case KERNEL_REDUCE_ADD | KERNEL_REDUCE_WIDE: FOR_LINE(uint64_t, x + y);
    case KERNEL_REDUCE_SIGNED_MIN: FOR_LINE(int32_t, MIN(x, y));
    case KERNEL_REDUCE_SIGNED_MIN | KERNEL_REDUCE_WIDE: FOR_LINE(int64_t, MIN(x, y));
    case KERNEL_REDUCE_UNSIGNED_MIN: FOR_LINE(uint32_t, MIN(x, y));
    case KERNEL_REDUCE_UNSIGNED_MIN | KERNEL_REDUCE_WIDE: FOR_LINE(uint64_t, MIN(x, y));
    case KERNEL_REDUCE_SIGNED_MAX: FOR_LINE(int32_t, MAX(x, y));
    case KERNEL_REDUCE_SIGNED_MAX | KERNEL_REDUCE_WIDE: FOR_LINE(int64_t, MAX(x, y));
    case KERNEL_REDUCE_UNSIGNED_MAX: FOR_LINE(uint32_t, MAX(x, y));
    case KERNEL_REDUCE_UNSIGNED_MAX | KERNEL_REDUCE_WIDE: FOR_LINE(uint64_t, MAX(x, y));
    case KERNEL_REDUCE_AND:
    case KERNEL_REDUCE_AND | KERNEL_REDUCE_WIDE: FOR_LINE(uint64_t, x & y);
    case KERNEL_REDUCE_OR:
    case KERNEL_REDUCE_OR | KERNEL_REDUCE_WIDE: FOR_LINE(uint64_t, x | y);
    default: FOR_LINE(uint64_t, x ^ y);
    }
}

// An element's total is rounded once, so it takes the parts of all cores at a time.
static bool merge_reals(const struct copy_merge *m, uint8_t *const *lines, struct running_sums *own)
{
    const uint32_t size = tally_element_size(m->array->merge);
    struct running_part parts[COPIES_MAX + 1];
    uint32_t count = 0;
    for (uint32_t k = 0; k < m->count; k++)
        if (lines[k]) parts[count++] = (struct running_part){m->from[k].sums, lines[k]};
    return running_sums_merge(own, parts, count, size, LINE_WORDS * sizeof(uint64_t) / size);
}

static bool merge_element(const struct copy_merge *m, uint8_t reduction, uint64_t offset, struct running_sums *own)
{
    const uint32_t size = tally_element_size(reduction);
    const uint64_t neutral = tally_neutral(reduction);
    struct running_part parts[COPIES_MAX + 1];
    uint64_t merged = 0;
    uint32_t count = 0;
    for (uint32_t k = 0; k < m->count; k++) {
        uint8_t *element = first_byte_of(m->array, m->from[k].core) + offset;
        uint64_t value = 0;
        if (k) memcpy(&value, element, size);
        if (k && value == neutral) continue;
        if (k) merged = count > 1 ? tally_combine(reduction, merged, value) : value;
        parts[count++] = (struct running_part){m->from[k].sums, element};
    }
    if (count == 1) return true;
    if (tally_is_real(reduction) && !running_sums_merge(own, parts, count, size, 1)) return false;
    if (!tally_is_real(reduction)) {
        uint64_t old = 0;
        memcpy(&old, parts->elements, size);
        memcpy(parts->elements, &(uint64_t){tally_combine(reduction, old, merged)}, size);
    }
    for (uint32_t k = 1; k < count; k++) memcpy(parts[k].elements, &neutral, size);  // another bin set may have it, too
    return true;
}

// Merges the elements that begin in these bytes of the pages.
static bool merge_bins(const struct copy_merge *m, struct kernel_range pages, struct running_sums *own)
{
    const struct copied_array *a = m->array;
    const struct kernel_bins *all = &a->op->code->bins;
    const uint64_t margin = (uint64_t)(a->memory->bytes - a->memory->pages);
    const uint64_t begin = MAX(pages.begin, margin) - margin, end = MAX(pages.end, margin) - margin;
    for (const struct kernel_bin_set *f = all->of; f < all->of + all->count; f++) {
        if (!(a->operands >> f->parameter & 1)) continue;
        const struct tally_elements e = tally_elements_of(a->op, f);
        const uint64_t first = e.begin >= begin ? e.begin : e.begin + roundup(begin - e.begin, e.step);
        for (uint64_t at = first; at < MIN(e.end, end); at += e.step)
            if (!merge_element(m, f->reduction, at, own)) return false;
    }
    return true;
}

// The array is touched only where a copy has changed: a holder may have to fetch its pages.
bool private_copies_merge(const struct copy_merge *m, uint32_t first, uint32_t count, struct running_sums *own)
{
    const struct copied_array *a = m->array;
    const bool has_reals = operation_of(a->merge) == KERNEL_REDUCE_REALS;
    const uint64_t end = ((uint64_t)first + count) * COPIES_PIECE, neutral = a->set->neutral;
    if (a->merge == KERNEL_REDUCE_MIXED)
        return merge_bins(m, (struct kernel_range){(uint64_t)first * COPIES_PIECE, end}, own);
    uint8_t *lines[COPIES_MAX + 1];  // the array's, and those of the copies that have changed
    for (uint64_t at = (uint64_t)first * COPIES_PIECE; at < end; at += LINE_WORDS * sizeof(uint64_t)) {
        bool has_changed = false;
        lines[0] = a->memory->pages + at;
        for (uint32_t k = 1; k < m->count; k++) {
            uint8_t *line = a->set->of[m->from[k].core - 1].pages + at;
            lines[k] = is_neutral_line((void *)line, neutral) ? NULL : line;
            has_changed |= lines[k] != NULL;
        }
        if (has_changed && has_reals && !merge_reals(m, lines, own)) return false;
        for (uint32_t k = 1; has_changed && k < m->count; k++) {
            if (!lines[k]) continue;
            if (!has_reals) merge_line(lines[0], lines[k], a->merge);
            fill_words((void *)lines[k], LINE_WORDS, neutral);
        }
    }
    return true;
}

void private_copies_mark_merged(const struct copy_merge *m)
{
    for (uint32_t k = 1; k < m->count; k++) copy_of(m->array, m->from[k].core)->is_neutral = true;
}

bool private_copies_collect(struct private_copies *p, uint32_t core, struct running_sums *sums, struct writer *list)
{
    for (const struct copied_array *a = p->arrays; a < p->arrays + p->count; a++) {
        const uint32_t operand = (uint32_t)__builtin_ctz(a->operands);
        if (!private_copies_have_reals(a)) continue;
        if (!tally_collect(list, a->op, operand, first_byte_of(a, core), running_sums_find_terms, sums)) return false;
    }
    return true;
}

static bool is_margin_changed(const uint8_t *begin, const uint8_t *end, const uint8_t *pages, uint64_t neutral)
{
    for (const uint8_t *at = begin; at < end; at++)
        if (*at != (uint8_t)(neutral >> 8 * ((at - pages) % sizeof neutral))) return true;
    return false;
}

const uint8_t *private_copies_find_stray(const struct private_copies *p, uint32_t core)
{
    for (const struct copied_array *a = p->arrays; a < p->arrays + p->count; a++) {
        const uint8_t *pages = copy_of(a, core)->pages, *bytes = first_byte_of(a, core);
        const uint64_t neutral = a->merge == KERNEL_REDUCE_MIXED ? 0 : a->set->neutral;
        if (copy_of(a, core)->is_neutral && a->merge != KERNEL_REDUCE_MIXED) continue;
        if (is_margin_changed(pages, bytes, pages, neutral)) return a->memory->bytes - 1;
        if (is_margin_changed(bytes + a->memory->size, pages + a->set->size, pages, neutral))
            return a->memory->bytes + a->memory->size;
    }
    return NULL;
}
