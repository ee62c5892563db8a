#include "hip/user/vectoriser/lanes_apart.h"

#include <string.h>

#include "core/check.h"
#include "hip/user/vectoriser/lanes_stretches.h"
#include "hip/user/vectoriser/lanes_trends.h"

enum {
    ACCESSES_MAX = 16,
    STEPS_MAX = 32,  // instructions of an address
    KEYS = 2,
    ENTRIES = 37,  // of a unit. Neither 36 powers of two nor 37 neighbouring numbers have a remainder in common
};

// The region's accesses to shared memory.
struct accesses {
    struct lanes_span spans[ACCESSES_MAX];
    const char *arrays[ACCESSES_MAX];
    uint32_t count;
    const struct flow_operand *keys[KEYS];  // the numbers beside the thread's on which the tested addresses depend
    uint32_t key_count;
};

// The words of a kept result, behind its keys.
enum { OWNER = KEYS, RESULT, WORDS };

static bool list_accesses(struct lanes_code *c, const struct flow_block *head, uint32_t last, struct accesses *all)
{
    all->count = all->key_count = 0;
    for (uint32_t at = head->place; at <= last; at++) {
        const struct flow_block *b = c->flow.order[at];
        for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
            struct lanes_span spans[2];
            if (!lanes_spans_of(c, i, spans)) continue;
            if (flow_is(i, "call")) return false;
            if (!lanes_may_be_shared(c, spans->address)) continue;
            const struct lanes_object o = lanes_object_of(c, spans->address);
            if (!o.size || all->count == ACCESSES_MAX) return false;
            all->arrays[all->count] = o.start.text;
            all->spans[all->count++] = *spans;
        }
    }
    return true;
}

// The first access that writes the array of access k; or `count`.
static uint32_t first_write(const struct accesses *all, uint32_t k)
{
    uint32_t w = 0;
    while (w < all->count && !(all->spans[w].writes && strcmp(all->arrays[w], all->arrays[k]) == 0)) w++;
    return w;
}

// Whether the operand's value in any lane follows from lane 0's, which is known in front of the region.
static bool is_given(const struct lanes_code *c, const struct flow_block *head, const struct flow_operand *o)
{
    const struct flow_shape shape = uniformity_of(o, head);
    return o->made->block->place < head->place && shape.exact &&
           (!shape.stride || !lanes_value_of(c, o->made)->derivation);
}

static bool add_key(struct accesses *all, const struct flow_operand *o)
{
    for (uint32_t k = 0; k < all->key_count; k++)
        if (all->keys[k]->made == o->made) return true;
    if (all->key_count == KEYS || !ir_among(o->type, "i32 i64 ptr")) return false;
    all->keys[all->key_count++] = o;
    return true;
}

static bool find_keys_of(struct lanes_code *c, struct accesses *all, const struct flow_operand *o, uint32_t *steps)
{
    const struct flow_instruction *i = o->made;
    if (!i || flow_calls(i, "@mycel_thread")) return true;
    if (is_given(c, c->block, o)) return add_key(all, o);
    const bool is_at_hand = i->block->place >= c->block->place ||
                            (lanes_value_of(c, i)->derivation && !uniformity_scatters(i->block, c->block));
    bool is_known = ++*steps <= STEPS_MAX && is_at_hand && flow_is_cheap(c->m, i) && !flow_is(i, "load inttoptr");
    for (uint32_t k = 0; k < i->count && is_known; k++) is_known = find_keys_of(c, all, &i->operands[k], steps);
    return is_known;
}

// Returns whether the region that begins at `c->block` can be tested.
static bool plan_test(struct lanes_code *c, uint32_t last, struct accesses *all)
{
    if (!list_accesses(c, c->block, last, all)) return false;
    for (uint32_t k = 0; k < all->count; k++) {
        const struct lanes_span *s = &all->spans[k];
        uint32_t steps = 0;
        int64_t bytes;
        if (first_write(all, k) == all->count) continue;
        if (!flow_constant(&s->length, &bytes) || !find_keys_of(c, all, s->address, &steps)) return false;
        if (lanes_trend_of_access(c, s->address, (uint64_t)bytes) != LANES_APART) return false;
    }
    return true;
}

bool lanes_may_test_apart(struct lanes_code *c, const struct flow_block *head, uint32_t last)
{
    struct accesses all;
    c->block = head;
    return plan_test(c, last, &all);
}

bool lanes_is_tested(struct lanes_code *c, const struct flow_block *head, const struct lanes_span *s)
{
    const struct lanes_block *state = &c->blocks[head->place];
    struct accesses all;
    if (!state->tests_apart || !list_accesses(c, head, state->region_last, &all)) return false;
    for (uint32_t k = 0; k < all.count; k++)
        if (all.spans[k].address == s->address) return first_write(&all, k) < all.count;
    return false;
}

// ---- the test ----

static const char *value_in(struct lanes_code *c, const struct flow_operand *o, const char *lane)
{
    const struct flow_instruction *i = o->made;
    struct lanes_operands one = {0};
    if (!i) return o->text;
    if (flow_calls(i, "@mycel_thread")) return lanes_step(c, i->type, c->first, 1, lane);
    if (is_given(c, c->block, o))
        return lanes_step(c, o->type, lanes_operand(c, o, LANES_FIRST), i->shape.stride, lane);
    for (uint32_t k = 0; k < i->count; k++) {
        one.types[k] = i->operands[k].type;
        one.values[k] = value_in(c, &i->operands[k], lane);
    }
    return lanes_repeat_with(c, i, i->type, &one);
}

// An i1: the lane's elements of the array that access `w` writes lie inside of it, and behind those of the last lane.
static const char *lane_is_apart(struct lanes_code *c, const struct accesses *all, uint32_t w, const char *lane,
                                 const char *last_end)
{
    const struct lanes_object o = lanes_object_of(c, all->spans[w].address);
    const char *start = lanes_load(c, last_end, "i64"), *end = "0", *is_apart = "true";
    for (uint32_t k = 0; k < all->count; k++) {
        const struct lanes_span *s = &all->spans[k];
        if (first_write(all, k) != w) continue;
        const char *address = lanes_emit(c, "freeze ptr %s", value_in(c, s->address, lane));
        const char *at = lanes_emit(c, "ptrtoint ptr %s to i64", address);
        const char *is_inside = lanes_is_inside(c, &o, o.start.text, address, s->length.text);
        is_apart = lanes_emit(c, "and i1 %s, %s", is_apart, is_inside);
        is_apart = lanes_emit(c, "and i1 %s, %s", is_apart, lanes_emit(c, "icmp uge i64 %s, %s", at, start));
        const char *behind = lanes_emit(c, "add i64 %s, %s", at, s->length.text);
        end = lanes_extreme(c, "umax", "i64", end, lanes_emit(c, "select i1 %s, i64 %s, i64 0", is_inside, behind));
    }
    lanes_store(c, last_end, "i64", lanes_extreme(c, "umax", "i64", start, end));
    return is_apart;
}

// Tests all lanes, also the idle ones. Stores the bits of those that fail in `result`.
static void write_test(struct lanes_code *c, const struct accesses *all, const char *result)
{
    const char *ends[ACCESSES_MAX] = {0}, *lanes = c->lanes, *is_apart = "true";
    for (uint32_t w = 0; w < all->count; w++)
        if (first_write(all, w) == w) lanes_store(c, ends[w] = lanes_slot(c, "i64"), "i64", "0");
    lanes_store(c, result, "i64", "0");
    c->lanes = "-1";
    struct lanes_loop loop = lanes_begin_loop(c, c->names++, true);
    c->lanes = lanes;
    for (uint32_t w = 0; w < all->count; w++)
        if (ends[w]) is_apart = lanes_emit(c, "and i1 %s, %s", is_apart, lane_is_apart(c, all, w, loop.lane, ends[w]));
    const char *bit = lanes_emit(c, "select i1 %s, i64 0, i64 %s", is_apart, lanes_emit(c, "shl i64 1, %s", loop.lane));
    lanes_store(c, result, "i64", lanes_emit(c, "or i64 %s, %s", lanes_load(c, result, "i64"), bit));
    loop.is_rare = true;
    lanes_end_loop(c, loop);
}

static const char *as_word(struct lanes_code *c, const struct flow_operand *o)
{
    const char *value = lanes_emit(c, "freeze %s %s", o->type, lanes_operand(c, o, LANES_FIRST));
    if (strcmp(o->type, "i64") == 0) return value;
    return lanes_emit(c, "%s %s %s to i64", *o->type == 'p' ? "ptrtoint" : "zext", o->type, value);
}

static const char *entry_of(struct lanes_code *c, const struct accesses *all, const char *const *words)
{
    const uint32_t entries = all->key_count ? ENTRIES : 1;
    const char *sum = lanes_emit(c, "add i64 %s, %s", words[0], lanes_emit(c, "mul i64 %s, 5", words[1]));
    const char *entry = lanes_emit(c, "urem i32 %s, %u", lanes_emit(c, "trunc i64 %s to i32", sum), entries);
    const char *unit = lanes_emit(c, "udiv i32 %s, %u", c->first, c->width);
    const uint32_t units = (c->threads + c->width - 1) / c->width;
    entry = lanes_emit(c, "add i32 %s, %s", lanes_emit(c, "mul i32 %s, %u", entry, units), unit);
    entry = lanes_emit(c, "mul i32 %s, %d", entry, WORDS);
    return lanes_lasting_slot(c, entries * units * WORDS, ir_format(c->m, "i32 %s", entry));
}

const char *lanes_are_apart(struct lanes_code *c)
{
    struct accesses all;
    const char *words[RESULT], *places[WORDS], *is_kept = "true";
    const bool is_planned = plan_test(c, c->blocks[c->block->place].region_last, &all);
    check(is_planned);
    for (uint32_t k = 0; k < KEYS; k++) words[k] = k < all.key_count ? as_word(c, all.keys[k]) : "0";
    words[OWNER] = lanes_emit(c, "zext i32 %s to i64", lanes_emit(c, "add i32 %s, 1", c->first));
    const char *entry = entry_of(c, &all, words);
    for (uint32_t k = 0; k < WORDS; k++) places[k] = lanes_emit(c, "getelementptr i64, ptr %s, i32 %u", entry, k);
    for (uint32_t k = 0; k < RESULT; k++) {
        if (k >= all.key_count && k != OWNER) continue;
        const char *is_same = lanes_emit(c, "icmp eq i64 %s, %s", lanes_load(c, places[k], "i64"), words[k]);
        is_kept = lanes_emit(c, "and i1 %s, %s", is_kept, is_same);
    }
    const uint32_t label = c->names++;
    fprintf(c->body, "br i1 %s, label %%kept%u, label %%new%u" LANES_LIKELY "\nnew%u:\n", is_kept, label, label, label);
    for (uint32_t k = 0; k < RESULT; k++) lanes_store(c, places[k], "i64", words[k]);
    write_test(c, &all, places[RESULT]);
    fprintf(c->body, "br label %%kept%u\nkept%u:\n", label, label);
    const char *failed = lanes_emit(c, "trunc i64 %s to %s", lanes_load(c, places[RESULT], "i64"), c->bits);
    return lanes_emit(c, "icmp eq %s %s, 0", c->bits, lanes_emit(c, "and %s %s, %s", c->bits, failed, c->lanes));
}
