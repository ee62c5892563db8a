// A float's terms are an expansion: doubles in ascending order whose bits don't overlap (Shewchuk, 1997).
#include "hip/arrays/common/tally.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/common/messages.h"

enum {
    REDUCTION_BITS = 5,
    OFFSET_BITS = 48,
    ENTRY_MOST = 2 * ARRAY_NUMBER_MAX + TALLY_TERMS_MAX * sizeof(double),
    LIST_RATIO = 64,  // of a list to its arrays at most; a double's sum has up to 40 full terms
};

// ---- bin sets ----

uint32_t tally_element_size(uint8_t reduction)
{
    return reduction & KERNEL_REDUCE_WIDE ? sizeof(uint64_t) : sizeof(uint32_t);
}

bool tally_is_real(uint8_t reduction)
{
    return (reduction & ~KERNEL_REDUCE_WIDE) == KERNEL_REDUCE_REALS;
}

static uint64_t sign_of(uint8_t reduction)
{
    return UINT64_C(1) << (8 * tally_element_size(reduction) - 1);
}

static uint64_t all_bits_of(uint8_t reduction)
{
    return 2 * sign_of(reduction) - 1;
}

uint64_t tally_neutral(uint8_t reduction)
{
    switch (reduction & ~KERNEL_REDUCE_WIDE) {
    case KERNEL_REDUCE_SIGNED_MIN: return sign_of(reduction) - 1;
    case KERNEL_REDUCE_SIGNED_MAX:
    case KERNEL_REDUCE_REALS: return sign_of(reduction);
    case KERNEL_REDUCE_UNSIGNED_MIN:
    case KERNEL_REDUCE_AND: return all_bits_of(reduction);
    default: return 0;
    }
}

// With the sign turned over, signed numbers compare as unsigned ones.
uint64_t tally_combine(uint8_t reduction, uint64_t a, uint64_t b)
{
    const uint64_t sign = sign_of(reduction);
    switch (reduction & ~KERNEL_REDUCE_WIDE) {
    case KERNEL_REDUCE_ADD: return (a + b) & all_bits_of(reduction);
    case KERNEL_REDUCE_SIGNED_MIN: return MIN(a ^ sign, b ^ sign) ^ sign;
    case KERNEL_REDUCE_SIGNED_MAX: return MAX(a ^ sign, b ^ sign) ^ sign;
    case KERNEL_REDUCE_UNSIGNED_MIN: return MIN(a, b);
    case KERNEL_REDUCE_UNSIGNED_MAX: return MAX(a, b);
    case KERNEL_REDUCE_AND: return a & b;
    case KERNEL_REDUCE_OR: return a | b;
    default: return a ^ b;
    }
}

struct tally_elements tally_elements_of(const struct array_operation *op, const struct kernel_bin_set *set)
{
    const struct array_operand *o = &op->operands[set->parameter];
    const int64_t period = set->period, low = (int64_t)o->number + set->low;
    const int64_t last = (int64_t)o->array->memory.size - tally_element_size(set->reduction);
    const int64_t begin = low >= 0 ? low : (low % period + period) % period;
    const int64_t end = MIN((int64_t)o->number + set->high, last) + 1;
    return (struct tally_elements){(uint64_t)begin, (uint64_t)MAX(end, 0), (uint64_t)period};
}

bool tally_has_reals(const struct array_operation *op, uint32_t operands)
{
    const struct kernel_bins *all = &op->code->bins;
    for (const struct kernel_bin_set *f = all->of; f < all->of + all->count; f++)
        if (operands >> f->parameter & 1 && tally_is_real(f->reduction)) return true;
    return false;
}

static uint64_t load_element(const uint8_t *at, uint32_t size)
{
    uint64_t wide;
    uint32_t narrow;
    if (size == sizeof wide) return *(uint64_t *)memcpy(&wide, at, sizeof wide);
    return *(uint32_t *)memcpy(&narrow, at, sizeof narrow);
}

static void store_element(uint8_t *at, uint32_t size, uint64_t value)
{
    if (size == sizeof value)
        memcpy(at, &value, sizeof value);
    else
        memcpy(at, &(uint32_t){(uint32_t)value}, sizeof(uint32_t));
}

void tally_clear_copy(const struct array_operation *op, uint32_t operand, uint8_t *bytes)
{
    const struct kernel_bins *all = &op->code->bins;
    for (const struct kernel_bin_set *f = all->of; f < all->of + all->count; f++) {
        const uint64_t neutral = tally_neutral(f->reduction);
        const uint32_t size = tally_element_size(f->reduction);
        if (f->parameter != operand || !neutral) continue;
        const struct tally_elements e = tally_elements_of(op, f);
        for (uint64_t at = e.begin; at < e.end; at += e.step) store_element(bytes + at, size, neutral);
    }
}

// ---- exact sums ----

struct expansion {
    uint32_t count;
    double terms[TALLY_TERMS_MAX];
};

// Infinities and NaNs stay as they are in any order, so they need no rest.
static void add_term(struct expansion *e, double x)
{
    uint32_t kept = 0;
    for (uint32_t k = 0; k < e->count; k++) {
        const double term = e->terms[k], sum = x + term, of_term = sum - x;
        const double lost = (x - (sum - of_term)) + (term - of_term);
        if (lost != 0 && kept + 1 < TALLY_TERMS_MAX) e->terms[kept++] = lost;
        x = sum;
    }
    e->count = isfinite(x) ? kept : 0;
    if (x != 0 || !e->count) e->terms[e->count++] = x;
}

static void add_terms(struct expansion *e, const uint8_t *terms, uint64_t count)
{
    for (uint64_t k = 0; k < count; k++) {
        double term;
        add_term(e, *(double *)memcpy(&term, terms + k * sizeof term, sizeof term));
    }
}

// ---- entries ----

static uint64_t key_of(const struct tally_entry *e)
{
    return 1 + ((uint64_t)e->operand << OFFSET_BITS | e->offset) / sizeof(uint32_t);
}

struct tally_writer {
    struct writer w;
    uint64_t key;
};

// A small negative sum is a small number.
static bool write_entry(struct tally_writer *to, const struct tally_entry *e)
{
    const bool is_negative = e->value & sign_of(e->reduction);
    const uint64_t folded = (is_negative ? e->value ^ all_bits_of(e->reduction) : e->value) << 1 | is_negative;
    if (to->w.capacity - to->w.size < ENTRY_MOST && !array_writer_grow(&to->w, ENTRY_MOST)) return false;
    array_number_write(&to->w, (key_of(e) - to->key) << REDUCTION_BITS | e->reduction);
    array_number_write(&to->w, tally_is_real(e->reduction) ? e->value : folded);
    if (tally_is_real(e->reduction)) write_bytes(&to->w, e->terms, e->value * sizeof(double));
    to->key = key_of(e);
    return true;
}

bool tally_next(struct tally_reader *reader, struct tally_entry *entry)
{
    struct reader *r = &reader->r;
    if (r->failed || r->at == r->size) return false;
    const uint64_t head = array_number_read(r), value = array_number_read(r), gap = head >> REDUCTION_BITS;
    const uint64_t keys = ((uint64_t)KERNEL_PARAMETERS_MAX << OFFSET_BITS) / sizeof(uint32_t);
    const uint8_t reduction = head % (1 << REDUCTION_BITS), operation = reduction & ~KERNEL_REDUCE_WIDE;
    const bool ascends = gap && reader->key <= keys && gap <= keys - reader->key;
    r->failed |= !ascends || !operation || operation > KERNEL_REDUCE_REALS;
    if (tally_is_real(reduction))
        r->failed |= !value || value > TALLY_TERMS_MAX || value > (r->size - r->at) / sizeof(double);
    if (r->failed) return false;
    reader->key += gap;
    const uint64_t place = (reader->key - 1) * sizeof(uint32_t);
    *entry = (struct tally_entry){(uint32_t)(place >> OFFSET_BITS), place % (UINT64_C(1) << OFFSET_BITS), reduction,
                                  value, r->data + r->at};
    if (tally_is_real(reduction))
        r->at += value * sizeof(double);
    else
        entry->value = (value & 1 ? ~(value >> 1) : value >> 1) & all_bits_of(reduction);
    return true;
}

// ---- lists ----

void tally_free(struct writer *list)
{
    free(list->data);
    *list = (struct writer){0};
}

// Only a member that lies gives one element two kinds, and then either may count.
static bool write_sum(struct tally_writer *to, struct tally_entry a, const struct tally_entry *b)
{
    struct expansion sum;
    if (a.reduction == b->reduction && tally_is_real(a.reduction)) {
        sum.count = 0;
        add_terms(&sum, a.terms, a.value);
        add_terms(&sum, b->terms, b->value);
        a.value = sum.count;
        a.terms = (const uint8_t *)sum.terms;
    } else if (a.reduction == b->reduction) {
        a.value = tally_combine(a.reduction, a.value, b->value);
    }
    return write_entry(to, &a);
}

bool tally_merge(struct writer *list, struct slice other)
{
    struct tally_reader first = {reader_over(list->data, list->size), 0};
    struct tally_reader second = {reader_over(other.data, other.size), 0};
    struct tally_writer to = {0};
    struct tally_entry a, b;
    bool has_a = tally_next(&first, &a), has_b = tally_next(&second, &b), has_room = true;
    if (!has_b) return true;
    while (has_room && (has_a || has_b)) {
        const bool takes_a = has_a && (!has_b || first.key <= second.key);
        const bool takes_b = has_b && (!has_a || second.key <= first.key);
        has_room = takes_a && takes_b ? write_sum(&to, a, &b) : write_entry(&to, takes_a ? &a : &b);
        if (takes_a) has_a = tally_next(&first, &a);
        if (takes_b) has_b = tally_next(&second, &b);
    }
    tally_free(has_room ? list : &to.w);
    if (has_room) *list = to.w;
    return has_room;
}

static bool collect_set(struct tally_writer *to, const struct array_operation *op, const struct kernel_bin_set *f,
                        uint8_t *bytes, tally_find_terms *find_terms, void *context)
{
    const struct tally_elements e = tally_elements_of(op, f);
    const uint64_t neutral = tally_neutral(f->reduction);
    const uint32_t size = tally_element_size(f->reduction);
    double terms[TALLY_TERMS_MAX];
    for (uint64_t at = e.begin; at < e.end; at += e.step) {
        const uint64_t value = load_element(bytes + at, size);
        if (value == neutral) continue;
        struct tally_entry entry = {f->parameter, at, f->reduction, value, (const uint8_t *)terms};
        if (tally_is_real(f->reduction)) entry.value = find_terms(context, bytes + at, size, terms);
        if (!write_entry(to, &entry)) return false;
        store_element(bytes + at, size, neutral);
    }
    return true;
}

bool tally_collect(struct writer *list, const struct array_operation *op, uint32_t operand, uint8_t *bytes,
                   tally_find_terms *find_terms, void *context)
{
    const struct kernel_bins *all = &op->code->bins;
    bool has_room = true;
    for (const struct kernel_bin_set *f = all->of; has_room && f < all->of + all->count; f++) {
        struct tally_writer found = {0};
        if (f->parameter != operand) continue;
        has_room = collect_set(&found, op, f, bytes, find_terms, context);
        if (has_room && !list->size) {
            tally_free(list);
            *list = found.w;
            continue;
        }
        has_room = has_room && tally_merge(list, (struct slice){found.w.data, found.w.size});
        tally_free(&found.w);
    }
    return has_room;
}

bool tally_append(struct writer *list, const struct array_operation *op, struct slice piece)
{
    uint64_t most = ENTRY_MOST;
    for (uint32_t i = 0; i < op->count; i++)
        if (op->tallies >> i & 1) most += LIST_RATIO * op->operands[i].array->memory.size;
    if (!op->is_tallied || list->size + piece.size > most || !array_writer_grow(list, piece.size)) return false;
    write_bytes(list, piece.data, piece.size);
    return true;
}

bool tally_is_valid(const struct array_operation *op, struct slice list)
{
    struct tally_reader reader = {reader_over(list.data, list.size), 0};
    for (struct tally_entry e; tally_next(&reader, &e);) {
        const uint32_t size = tally_element_size(e.reduction);
        const bool is_tally = op->tallies >> e.operand & 1;
        if (!is_tally || e.offset % size || e.offset + size > op->operands[e.operand].array->memory.size) return false;
    }
    return !reader.r.failed;
}
