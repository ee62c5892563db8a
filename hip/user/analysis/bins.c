#include "hip/user/analysis/bins.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/user/analysis/usage.h"
#include "hip/user/ir/ir.h"

#define FAR KERNEL_BINS_FAR

enum { PERIOD_MAX = 1 << 24 };

// A number lies from `low` to `high`. So does the offset of a pointer, which is also `phase` modulo `period`; with a
// period of 0 it is `phase` itself.
struct bounds {
    uint32_t parameters;  // into which it may point
    bool is_set;
    int64_t low, high, phase, period;
};

struct finder {
    struct ir m;
    struct ir_instruction *code;
    struct bounds *values;  // by their numbers
    uint32_t size, threads;
    uint32_t spoiled;  // parameters that have another use
    struct kernel_bins *bins;
};

static const struct bounds any_number = {.is_set = true, .low = -FAR, .high = FAR};

static struct bounds between(int64_t low, int64_t high)
{
    return (struct bounds){.is_set = true, .low = MAX(low, -FAR), .high = MIN(high, FAR)};
}

static int64_t common_divisor(int64_t a, int64_t b)
{
    return b ? common_divisor(b, a % b) : llabs(a);
}

static struct bounds *value_named(const struct finder *f, const char *name)
{
    char *end;
    const unsigned long number = *name == '%' ? strtoul(name + 1, &end, 10) : f->size;
    return number < f->size && end != name + 1 ? &f->values[number] : NULL;
}

static struct bounds operand_of(const struct finder *f, const struct ir_instruction *i, uint32_t operand)
{
    const char *text = operand < i->count ? i->operands[operand].text : "";
    const struct bounds *v = value_named(f, text);
    char *end;
    const int64_t number = strtoll(text, &end, 10);
    if (v) return v->is_set ? *v : any_number;
    return end != text && !*end && llabs(number / 2) < FAR / 2 ? between(number, number) : any_number;
}

// ---- numbers: one pass, in which whatever comes round a loop has any value ----

static bool is_natural(struct bounds b)
{
    return b.low >= 0 && b.high < FAR;
}

static int64_t largest_of(const char *type)
{
    const long bits = *type == 'i' ? strtol(type + 1, NULL, 10) : 0;
    return bits > 0 && bits < 48 ? (INT64_C(1) << bits) - 1 : FAR;
}

// Only a result that is natural within its signed type is kept, so no bound depends on wrapping or on a sign.
static struct bounds bound_number(const struct finder *f, const struct ir_instruction *i)
{
    const struct bounds x = operand_of(f, i, 0), y = operand_of(f, i, 1);
    const bool has_constant = is_natural(y) && y.low == y.high;
    struct bounds b = any_number;
    if (strcmp(i->detail, "@mycel_thread") == 0) b = between(0, f->threads - 1);
    if (ir_among(i->op, "zext")) b = is_natural(x) ? x : between(0, largest_of(i->operands[0].type));
    if (ir_among(i->op, "sext trunc freeze") && is_natural(x)) b = x;
    if (ir_among(i->op, "and") && is_natural(y)) b = between(0, y.high);
    if (ir_among(i->op, "urem") && is_natural(y)) b = between(0, y.high - 1);
    if (ir_among(i->op, "add") && is_natural(x) && is_natural(y)) b = between(x.low + y.low, x.high + y.high);
    if (ir_among(i->op, "lshr") && has_constant && y.low > 0 && y.low < 64) {
        const long bits = strtol(i->type + 1, NULL, 10) - y.low;
        b = between(0, bits >= 0 && bits < 48 ? (INT64_C(1) << bits) - 1 : FAR);
    }
    if (ir_starts(i->detail, "@llvm.umin.") && is_natural(y)) b = between(0, y.high);
    return is_natural(b) && b.low <= b.high && b.high <= largest_of(i->type) / 2 ? b : any_number;
}

// ---- pointers: until nothing changes ----

static int64_t add_scaled(int64_t offset, int64_t index, int64_t size)
{
    if (llabs(offset) == FAR) return offset;
    if (llabs(index) > FAR / MAX(size, 1) - 1) return index < 0 ? -FAR : FAR;
    return MIN(MAX(offset + index * size, -FAR), FAR);
}

static void add_index(struct bounds *at, struct bounds index, int64_t size)
{
    at->low = add_scaled(at->low, index.low, size);
    at->high = add_scaled(at->high, index.high, size);
    const int64_t phase = index.low == index.high ? add_scaled(at->phase, index.low, size) : at->phase;
    if (index.low != index.high) at->period = common_divisor(at->period, size);
    if (llabs(phase) == FAR) at->period = 1;
    at->phase = at->period ? phase % at->period : phase;
}

static struct bounds bound_address(struct finder *f, const struct ir_instruction *i)
{
    struct bounds at = operand_of(f, i, 0);
    const char *type = i->detail;
    for (uint32_t k = 1; k < i->count; k++) {
        const struct bounds index = operand_of(f, i, k);
        const bool is_member = k > 1 && ir_is_struct(&f->m, type);
        if (is_member) add_index(&at, between(1, 1), (int64_t)ir_offset(&f->m, type, (uint64_t)index.low));
        if (k > 1) type = ir_inner(&f->m, type, (uint64_t)index.low);
        if (!is_member) add_index(&at, index, (int64_t)ir_size(&f->m, type));
    }
    return at;
}

static struct bounds join(struct bounds a, struct bounds b)
{
    if (!a.parameters || !b.parameters) return a.parameters ? a : b;
    const int64_t period = common_divisor(common_divisor(a.period, b.period), a.phase - b.phase);
    const int64_t phase = period ? a.phase % period : a.phase;
    return (struct bounds){a.parameters | b.parameters, true, MIN(a.low, b.low), MAX(a.high, b.high), phase, period};
}

static struct bounds bound_pointer(struct finder *f, const struct ir_instruction *i)
{
    struct bounds all = {0};
    if (strcmp(i->detail, "@mycel_pointer") == 0) {
        const struct bounds number = operand_of(f, i, 0);
        const bool is_named = number.low == number.high && number.low >= 0 && number.low < KERNEL_PARAMETERS_MAX;
        return (struct bounds){.parameters = is_named ? 1u << number.low : UINT32_MAX, .is_set = true};
    }
    if (ir_among(i->op, "getelementptr")) return operand_of(f, i, 0).parameters ? bound_address(f, i) : all;
    for (uint32_t k = 0; k < i->count && ir_among(i->op, "phi select bitcast addrspacecast freeze"); k++)
        all = join(all, operand_of(f, i, k));
    return all;
}

// A bound that moves again is given up, so that loops end. True: the value has changed.
static bool widen(struct bounds *value, struct bounds found)
{
    const struct bounds old = *value;
    if (!found.parameters) return false;
    *value = join(old, found);
    if (!old.parameters) return true;
    if (value->low < old.low) value->low = -FAR;
    if (value->high > old.high) value->high = FAR;
    const bool has_moved = value->low != old.low || value->high != old.high;
    return has_moved || value->period != old.period || value->parameters != old.parameters;
}

// ---- bin sets ----

static uint32_t element_size(uint8_t reduction)
{
    return reduction & KERNEL_REDUCE_WIDE ? sizeof(uint64_t) : sizeof(uint32_t);
}

// device/runtime.inc names an operation on bits by its first letter.
static uint8_t reduction_of(uint64_t change, int64_t letter)
{
    if (change == KERNEL_CHANGE_FLOAT) return KERNEL_REDUCE_REALS;
    if (change == KERNEL_CHANGE_DOUBLE) return KERNEL_REDUCE_REALS | KERNEL_REDUCE_WIDE;
    if (change < KERNEL_CHANGE_ADD || change >= KERNEL_CHANGE_EXACT) return KERNEL_REDUCE_NONE;
    const uint8_t width = change < KERNEL_CHANGE_NARROW ? KERNEL_REDUCE_WIDE : 0;
    const uint64_t kind = width ? change : change - KERNEL_CHANGE_NARROW + KERNEL_CHANGE_ADD;
    if (kind != KERNEL_CHANGE_BITS) return (uint8_t)(kind | width);
    if (letter == 'a') return KERNEL_REDUCE_AND | width;
    if (letter == 'o') return KERNEL_REDUCE_OR | width;
    return letter == 'x' ? KERNEL_REDUCE_XOR | width : KERNEL_REDUCE_NONE;
}

static struct kernel_bin_set set_of(uint32_t parameter, uint8_t reduction, struct bounds at)
{
    const int64_t size = element_size(reduction);
    const bool is_aligned = at.period % size == 0 && at.phase % size == 0 && at.period <= PERIOD_MAX;
    if (is_aligned && !at.period)
        return (struct kernel_bin_set){(uint8_t)parameter, reduction, (uint32_t)size, at.phase, at.phase};
    const int64_t period = is_aligned ? at.period : size, phase = is_aligned ? at.phase : 0;
    const int64_t low = at.low + ((phase - at.low) % period + period) % period;
    return (struct kernel_bin_set){(uint8_t)parameter, reduction, (uint32_t)period, low, MAX(at.high, low)};
}

static bool may_overlap(const struct kernel_bin_set *a, const struct kernel_bin_set *b)
{
    const int64_t size_a = element_size(a->reduction), size_b = element_size(b->reduction);
    if (a->high + size_a <= b->low || b->high + size_b <= a->low) return false;
    const int64_t period = common_divisor(a->low == a->high ? 0 : a->period, b->low == b->high ? 0 : b->period);
    if (!period) return true;
    const int64_t distance = ((b->low - a->low) % period + period) % period;
    return distance < size_a || period - distance < size_b;
}

// Neighbours of one kind become one bin set, so that an unrolled loop needs only that.
static void add_set(struct finder *f, struct kernel_bin_set added)
{
    struct kernel_bins *all = f->bins;
    for (struct kernel_bin_set *old = all->of; old < all->of + all->count; old++) {
        const bool is_alike = old->parameter == added.parameter && old->reduction == added.reduction;
        const bool adjoins = added.low <= old->high + old->period && old->low <= added.high + added.period;
        if (!is_alike || !adjoins || old->period != added.period || (added.low - old->low) % old->period) continue;
        old->low = MIN(old->low, added.low);
        old->high = MAX(old->high, added.high);
        return;
    }
    if (all->count < KERNEL_BIN_SETS_MAX)
        all->of[all->count++] = added;
    else
        f->spoiled |= 1u << added.parameter;
}

// Any use of a pointer but as an atomic's address, in a comparison, or for another pointer spoils its parameters.
static void note_uses(struct finder *f, const struct ir_instruction *i)
{
    static const char change[] = "@_Z12mycel_changeILi";
    const bool is_atomic = ir_starts(i->detail, change);
    const bool loads_word = ir_among(i->op, "load") && (ir_among(i->type, "i64") || ir_has_word(i->type, "ptr *"));
    f->bins->has_unaligned_words |= loads_word && i->count && i->operands->alignment < sizeof(uint64_t);
    if (ir_among(i->op, "getelementptr phi select bitcast addrspacecast freeze icmp")) return;
    for (uint32_t k = is_atomic; k < i->count; k++) f->spoiled |= operand_of(f, i, k).parameters;
    if (!is_atomic) return;
    const struct bounds at = operand_of(f, i, 0);
    const uint8_t reduction =
        reduction_of(strtoull(i->detail + strlen(change), NULL, 10), operand_of(f, i, i->count - 1).low);
    if (!reduction) f->spoiled |= at.parameters;
    for (uint32_t parameter = 0; reduction && parameter < KERNEL_PARAMETERS_MAX; parameter++)
        if (at.parameters >> parameter & 1) add_set(f, set_of(parameter, reduction, at));
}

static void drop_spoiled_bins(struct finder *f)
{
    struct kernel_bins *all = f->bins;
    uint32_t kept = 0;
    for (const struct kernel_bin_set *a = all->of; a < all->of + all->count; a++)
        for (const struct kernel_bin_set *b = all->of; b < a; b++)
            if (a->parameter == b->parameter && a->reduction != b->reduction && may_overlap(a, b))
                f->spoiled |= 1u << a->parameter;
    for (uint32_t k = 0; k < all->count; k++)
        if (!(f->spoiled >> all->of[k].parameter & 1)) all->of[kept++] = all->of[k];
    all->count = kept;
}

static void find_bins(struct finder *f)
{
    struct ir *m = &f->m;
    const int first = ir_function(m, "define ", "@mycel_one_thread");
    f->size = first < 0 ? 0 : ir_function_end(m, (uint32_t)first) - (uint32_t)first;
    f->code = ir_allocate(m, f->size, sizeof *f->code);
    f->values = ir_allocate(m, f->size, sizeof *f->values);
    for (uint32_t k = 0; k < f->size; k++) {
        const struct ir_instruction *i = &f->code[k];
        f->code[k] = ir_instruction(m, (uint32_t)first + k);
        if (value_named(f, i->name) && *i->type == 'i') *value_named(f, i->name) = bound_number(f, i);
    }
    for (bool has_changed = true; has_changed;) {
        has_changed = false;
        for (const struct ir_instruction *i = f->code; i < f->code + f->size; i++)
            if (value_named(f, i->name)) has_changed |= widen(value_named(f, i->name), bound_pointer(f, i));
    }
    for (const struct ir_instruction *i = f->code; i < f->code + f->size; i++) note_uses(f, i);
    drop_spoiled_bins(f);
}

static bool find_or_fail(struct finder *f, struct slice module)
{
    if (setjmp(f->m.failure)) return false;
    ir_open(&f->m, module);
    ir_index(&f->m);
    find_bins(f);
    return true;
}

void kernel_bins_find(struct kernel_bins *bins, struct slice module, uint32_t threads)
{
    struct finder f = {.threads = threads, .bins = bins};
    bins->count = 0;
    bins->has_unaligned_words = false;
    if (!find_or_fail(&f, module)) bins->count = 0;
    ir_close(&f.m);
}
