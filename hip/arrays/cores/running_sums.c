// A total is two doubles while these are exact. Beyond that it is an expansion: doubles in ascending order whose bits
// don't overlap (Shewchuk, "Adaptive Precision Floating-Point Arithmetic", 1997).
#include "hip/arrays/cores/running_sums.h"

#include <math.h>
#include <string.h>
#include <sys/mman.h>

enum {
    FIRST_SLOTS = 1 << 10,
    FIRST_TERMS = 1 << 10,
    KEPT_BYTES = 1 << 20,
    NEIGHBOURS = 16,  // elements that get neighbouring slots, so that a kernel's locality is the table's
    EXPANSION_LEAST = 4,
    STAMP_SHIFT = 48,
    STAMPS = 1 << 16,
    KEY_IS_DOUBLE = 1,
    KEY_IS_EXPANSION = 2,
};

struct sums_entry {
    uint64_t key;  // the stamp | the element's address | the two flags
    double high;   // the total, rounded
    union {
        double low;          // the rest of the total
        uint64_t expansion;  // its place among the terms
    };
};

// Slots with another stamp are free, so emptying the table costs nothing.
struct sums_slots {
    size_t bytes;
    uint64_t mask, used, stamp;
    struct sums_entry of[];
};

// An expansion is a head, followed by room for its terms.
struct sums_terms {
    size_t bytes;
    uint64_t used;
    union sums_term {
        struct {
            uint32_t count, room;
        } head;
        double value;
    } of[];
};

// ---- memory; both kinds begin with their size ----

static void *map_zeros(size_t bytes)
{
    size_t *memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED) return NULL;
    (void)madvise(memory, bytes, MADV_HUGEPAGE);
    *memory = bytes;
    return memory;
}

static void unmap_sized(void *memory)
{
    if (memory) munmap(memory, *(size_t *)memory);
}

static void close_table(struct sums_table *t)
{
    if (t->moving != t->slots) unmap_sized(t->moving);
    if (t->moving_terms != t->terms) unmap_sized(t->moving_terms);
    unmap_sized(t->slots);
    unmap_sized(t->terms);
    *t = (struct sums_table){0};
}

static void empty_table(struct sums_table *t)
{
    if (t->terms) t->terms->used = 0;
    if (!t->slots || !t->slots->used) return;
    t->slots->used = 0;
    if (++t->slots->stamp < STAMPS) return;
    memset(t->slots->of, 0, (t->slots->mask + 1) * sizeof *t->slots->of);
    t->slots->stamp = 1;
}

void running_sums_clear(struct running_sums *s)
{
    for (struct sums_table *t = &s->of_arrays; t; t = t == &s->of_arrays ? &s->of_block : NULL) {
        const size_t bytes = (t->slots ? t->slots->bytes : 0) + (t->terms ? t->terms->bytes : 0);
        if (bytes > KEPT_BYTES || t->moving || t->moving_terms) close_table(t);
        empty_table(t);
    }
}

void running_sums_close(struct running_sums *s)
{
    close_table(&s->of_arrays);
    close_table(&s->of_block);
}

// ---- the table ----

static bool is_taken_slot(const struct sums_slots *slots, const struct sums_entry *e)
{
    return e->key >> STAMP_SHIFT == slots->stamp;
}

// The key's entry, or the free slot for it. The step is odd, so it reaches all slots.
static struct sums_entry *find_slot(struct sums_slots *slots, uint64_t key)
{
    const uint64_t element = (key & ((UINT64_C(1) << STAMP_SHIFT) - 1)) >> (key & KEY_IS_DOUBLE ? 3 : 2);
    const uint64_t wanted = slots->stamp << STAMP_SHIFT | key | KEY_IS_EXPANSION;
    uint64_t mixed = element / NEIGHBOURS * UINT64_C(0x9e3779b97f4a7c15);
    mixed ^= mixed >> 32;
    for (uint64_t at = mixed ^ element % NEIGHBOURS;; at += NEIGHBOURS + 1) {
        struct sums_entry *e = &slots->of[at & slots->mask];
        if ((e->key | KEY_IS_EXPANSION) == wanted || !is_taken_slot(slots, e)) return e;
    }
}

static bool grow_slots(struct sums_table *t)
{
    struct sums_slots *old = t->slots;
    const uint64_t count = old ? 2 * (old->mask + 1) : FIRST_SLOTS;
    struct sums_slots *slots = t->moving = map_zeros(sizeof *slots + count * sizeof *slots->of);
    if (!slots) return false;
    slots->mask = count - 1;
    slots->used = old ? old->used : 0;
    slots->stamp = old ? old->stamp : 1;
    for (uint64_t at = 0; old && at <= old->mask; at++)
        if (is_taken_slot(old, &old->of[at])) *find_slot(slots, old->of[at].key) = old->of[at];
    t->slots = slots;
    t->moving = NULL;
    unmap_sized(old);
    return true;
}

// ---- exact arithmetic ----

// Returns the rounded sum. `lost` gets the rest.
static double two_sum(double a, double b, double *lost)
{
    const double sum = a + b, of_b = sum - a;
    *lost = (a - (sum - of_b)) + (b - of_b);
    return sum;
}

// Gives the entry a new expansion, into which it copies its old one.
static bool move_expansion(struct sums_table *t, struct sums_entry *e, uint32_t room)
{
    struct sums_terms *old = t->terms;
    const uint64_t used = old ? old->used : 0;
    if (!old || sizeof *old + (used + 1 + room) * sizeof *old->of > old->bytes) {
        t->moving_terms = map_zeros(sizeof *old + (2 * (used + 1 + room) + FIRST_TERMS) * sizeof *old->of);
        if (!t->moving_terms) return false;
        if (old) memcpy(t->moving_terms->of, old->of, used * sizeof *old->of);
        t->terms = t->moving_terms;
        t->moving_terms = NULL;
        unmap_sized(old);
    }
    union sums_term *to = &t->terms->of[used];
    if (e->key & KEY_IS_EXPANSION) {
        const union sums_term *from = &t->terms->of[e->expansion];
        memcpy(to, from, (1 + (size_t)from->head.count) * sizeof *to);
    } else {
        to[0].head.count = 2;
        to[1].value = e->low;
        to[2].value = e->high;
    }
    to->head.room = room;
    t->terms->used = used + 1 + room;
    e->key |= KEY_IS_EXPANSION;
    e->expansion = used;
    return true;
}

// The nearest double. Where the highest terms give a tie, the next term decides.
static double round_expansion(const union sums_term *terms, uint32_t count)
{
    double high = terms[--count].value, lost = 0;
    while (count && lost == 0) high = two_sum(high, terms[--count].value, &lost);
    const bool leans_further = count && (lost < 0) == (terms[count - 1].value < 0);
    return leans_further && (high + 2 * lost) - high == 2 * lost ? high + 2 * lost : high;
}

static bool add_to_expansion(struct sums_table *t, struct sums_entry *e, double x)
{
    if (!(e->key & KEY_IS_EXPANSION) && !move_expansion(t, e, EXPANSION_LEAST)) return false;
    const union sums_term head = t->terms->of[e->expansion];
    if (head.head.count == head.head.room && !move_expansion(t, e, 2 * head.head.room)) return false;
    union sums_term *terms = &t->terms->of[e->expansion + 1];
    uint32_t count = 0;
    for (uint32_t k = 0; k < head.head.count; k++) {
        x = two_sum(x, terms[k].value, &terms[count].value);
        count += terms[count].value != 0;
    }
    terms[count++].value = x;
    terms[-1].head.count = count;
    e->high = isfinite(x) ? round_expansion(terms, count) : x;
    return true;
}

// Infinities and NaNs stay as they are in any order, so they need no rest.
static bool add_to_entry(struct sums_table *t, struct sums_entry *e, double x)
{
    double lost, beyond;
    const double sum = two_sum(e->high, x, &lost);
    if (!isfinite(sum)) {
        *e = (struct sums_entry){.key = e->key & ~(uint64_t)KEY_IS_EXPANSION, .high = sum};
        return true;
    }
    if (e->key & KEY_IS_EXPANSION) return add_to_expansion(t, e, x);
    const double low = two_sum(e->low, lost, &beyond);
    if (beyond != 0) return add_to_expansion(t, e, x);
    e->low = 0;
    e->high = low == 0 ? sum : two_sum(sum, low, &e->low);
    return true;
}

// ---- elements ----

static double rounded_to(double total, uint32_t size)
{
    return size == sizeof(float) ? (float)total : total;
}

static struct sums_table *table_of(struct running_sums *s, uintptr_t address, uint32_t block)
{
    if (address - s->image >= s->image_size) return &s->of_arrays;
    if (block != s->block) empty_table(&s->of_block);
    s->block = block;
    return &s->of_block;
}

static double value_of(const void *element, uint32_t size)
{
    return size == sizeof(float) ? *(const float *)element : *(const double *)element;
}

static void store_total(void *element, double total, uint32_t size)
{
    if (isnan(total)) total = NAN;  // its sign would show the order of the terms
    if (size == sizeof(float))
        *(float *)element = (float)total;
    else
        *(double *)element = total;
}

static uint64_t key_of(const void *element, uint32_t size)
{
    return ((uintptr_t)element & ~(uintptr_t)3) | (size == sizeof(double) ? KEY_IS_DOUBLE : 0);
}

// Invariant 1.
static bool is_total_of(const struct sums_entry *e, double value, uint32_t size)
{
    return rounded_to(e->high, size) == value && (value != 0 || e->high != 0);
}

bool running_sums_add(struct running_sums *s, void *element, double x, uint32_t size, uint32_t block)
{
    const double old = value_of(element, size);
    const uint64_t key = key_of(element, size);
    struct sums_table *t = table_of(s, (uintptr_t)element, block);
    const bool is_full = !t->slots || t->slots->used > t->slots->mask / 4 * 3;
    if (is_full && !grow_slots(t)) return false;
    struct sums_entry *slot = find_slot(t->slots, key);
    const bool is_known = is_taken_slot(t->slots, slot);
    const bool goes_on = is_known && is_total_of(slot, old, size);
    struct sums_entry e = goes_on ? *slot : (struct sums_entry){t->slots->stamp << STAMP_SHIFT | key, old, {0}};
    if (!add_to_entry(t, &e, x)) return false;
    const bool has_loss = e.key & KEY_IS_EXPANSION || e.low != 0 || rounded_to(e.high, size) != e.high;
    if (is_known || has_loss) *slot = e;
    t->slots->used += !is_known && has_loss;
    store_total(element, e.high, size);
    return true;
}

// ---- merging ----

static bool add_part(struct sums_table *scratch, struct sums_entry *sum, const struct running_part *p, uint32_t size)
{
    const struct sums_table *t = &p->sums->of_arrays;
    const double value = value_of(p->element, size);
    const struct sums_entry *e = t->slots && t->slots->used ? find_slot(t->slots, key_of(p->element, size)) : NULL;
    if (!e || !is_taken_slot(t->slots, e) || !is_total_of(e, value, size)) return add_to_entry(scratch, sum, value);
    if (!(e->key & KEY_IS_EXPANSION) || !isfinite(e->high))
        return add_to_entry(scratch, sum, e->high) &&
               (!isfinite(e->high) || e->low == 0 || add_to_entry(scratch, sum, e->low));
    const union sums_term *terms = &t->terms->of[e->expansion];
    for (uint32_t k = 1; k <= terms->head.count; k++)
        if (!add_to_entry(scratch, sum, terms[k].value)) return false;
    return true;
}

uint32_t running_sums_find_terms(void *sums, const uint8_t *element, uint32_t size, double *terms)
{
    const struct sums_table *t = &((const struct running_sums *)sums)->of_arrays;
    const struct sums_entry *e = t->slots && t->slots->used ? find_slot(t->slots, key_of(element, size)) : NULL;
    terms[0] = value_of(element, size);
    if (!e || !is_taken_slot(t->slots, e) || !is_total_of(e, terms[0], size)) return 1;
    terms[0] = e->high;
    if (!isfinite(e->high)) return 1;
    if (!(e->key & KEY_IS_EXPANSION)) {
        terms[1] = e->low;
        return e->low == 0 ? 1 : 2;
    }
    const union sums_term *all = &t->terms->of[e->expansion];
    for (uint32_t k = 0; k < all->head.count; k++) terms[k] = all[1 + k].value;
    return all->head.count;
}

bool running_sums_merge(struct running_sums *own, const struct running_part *parts, uint32_t count, uint32_t size)
{
    struct sums_table *scratch = &own->of_block;  // no block runs any more, and other cores don't read it
    struct sums_entry sum = {.high = -0.0};
    empty_table(scratch);
    for (uint32_t k = 0; k < count; k++)
        if (!add_part(scratch, &sum, &parts[k], size)) return false;
    store_total(parts->element, sum.high, size);
    return true;
}
