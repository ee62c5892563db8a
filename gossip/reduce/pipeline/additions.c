// Additions of a pipeline: segments on their way up, and small vectors.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "gossip/reduce/exchange.h"
#include "gossip/reduce/float_pack.h"
#include "gossip/reduce/packed_sum.h"
#include "gossip/reduce/pipeline/segment_task.h"

enum { ADDENDS_MAX = CHUNK_PROGRAMS_MAX + PIPELINE_MEMBERS_MAX };

struct addition {
    struct all_reduce form;  // `count`: elements of the segment
    size_t head_bytes;       // of a partial sum
    struct slice addends[ADDENDS_MAX];
    void *unpacked[ADDENDS_MAX];  // holders
    uint32_t count;
};

static bool add_arrival(struct segment_task *t, struct addition *sum, const struct chunk_arrival *a)
{
    const uint32_t at = sum->count++;
    check(at < ADDENDS_MAX);
    sum->addends[at] = a->content.data;
    if (a->content.what == ROUTE_ADDEND) return true;
    if (a->content.what == ROUTE_PACKED_ADDEND) {
        sum->unpacked[at] = segment_unpack(t, a, &sum->addends[at]);
        return sum->unpacked[at] != NULL;
    }
    uint8_t *heads;
    // The tops alone have half the bytes of the heads.
    const size_t terms_most =
        a->content.data.size > sum->head_bytes / 2 ? a->content.data.size - sum->head_bytes / 2 : 0;
    sum->unpacked[at] = segment_allocate(t, sum->head_bytes + terms_most, &heads);
    if (!sum->unpacked[at]) return false;
    const size_t used = packed_sum_read(sum->form.type, a->content.data, sum->form.count, heads);
    if (!used) {
        segment_fail(t, PIPELINE_MALFORMED, a->from);
        return false;
    }
    memcpy(heads + sum->head_bytes, a->content.data.data + used, a->content.data.size - used);
    sum->addends[at] = (struct slice){heads, sum->head_bytes + a->content.data.size - used};
    return true;
}

// Writes a partial sum to `out`, which has room for it. The form of packed_sum.h is left for small ones, and for 1.6.
static void write_partial_sum(const struct segment_task *t, const struct addition *sum, const uint8_t *heads,
                              struct slice terms, uint8_t *out, struct segment_data *m)
{
    const struct float_packing how = {.width = exchange_element_bytes(sum->form.type) == 2 ? 4 : 8,
                                      .divisor = t->layout.positions,
                                      .least_bytes = t->options->packed_least,
                                      .is_partial_sum = true};
    m->what = ROUTE_PACKED_ADDEND;
    m->data = (struct slice){out, 0};
    if (t->packs_partial_sums) m->data.size = float_pack(&how, (struct slice){heads, sum->head_bytes}, terms, out);
    if (m->data.size) return;
    const size_t packed = packed_sum_write(sum->form.type, heads, sum->form.count, out);
    const size_t bytes = packed ? packed : sum->head_bytes;
    if (!packed) memcpy(out, heads, bytes);
    if (terms.size) memcpy(out + bytes, terms.data, terms.size);
    m->what = packed ? ROUTE_PACKED : ROUTE_ADDEND;
    m->data.size = bytes + terms.size;
}

// Makes the message of a partial sum. The caller drops its holder.
static enum core_err make_partial_sum(struct segment_task *t, const struct addition *sum, struct segment_data *m)
{
    struct exchange_terms terms = {.limit = message_info(MESSAGE_GROUP_CHUNK)->bulk_limit - sum->head_bytes};
    uint8_t *heads, *out = NULL;
    void *scratch = segment_allocate(t, sum->head_bytes, &heads);
    if (!scratch) return CORE_ERR_NO_MEMORY;
    enum core_err err = exchange_exact_add(&sum->form, sum->addends, sum->count, sum->form.count, heads, &terms);
    if (!err) m->holder = segment_allocate(t, sum->head_bytes + terms.size, &out);
    if (!err && !m->holder) err = CORE_ERR_NO_MEMORY;
    if (!err) write_partial_sum(t, sum, heads, (struct slice){terms.data, terms.size}, out, m);
    free(terms.data);
    t->options->owner.drop(scratch);
    return err;
}

static enum core_err add_up(struct segment_task *t, const struct addition *sum)
{
    const struct chunk_segment *s = &t->segment;
    struct segment_data m = {.what = ROUTE_ADDEND};
    if (s->parent == t->options->self)
        return exchange_exact_round(&sum->form, sum->addends, sum->count, sum->form.count, t->layout.positions,
                                    segment_output(t, 0) + s->at);
    if (sum->count == 1) {
        m.data = sum->addends[0];
        m.holder = t->options->memory_holder;
        segment_send_floats(t, PIPELINE_MEMBER(s->parent), m);
        return CORE_ERR_OK;
    }
    const enum core_err err = make_partial_sum(t, sum, &m);
    if (!err) segment_send(t, PIPELINE_MEMBER(s->parent), m);
    t->options->owner.drop(m.holder);
    return err;
}

void segment_add(struct segment_task *t)
{
    const struct chunk_segment *s = &t->segment;
    struct addition sum = {
        .form = {.type = t->call.type, .op = t->call.op, .count = s->bytes / exchange_element_bytes(t->call.type)},
        .head_bytes = 2 * (size_t)s->bytes};
    bool is_complete = true;
    for (uint32_t k = 0; k < t->programs; k++)
        sum.addends[sum.count++] = (struct slice){segment_input(t, k) + s->at, s->bytes};
    for (const struct chunk_arrival *a = t->arrivals; a && is_complete; a = a->next)
        is_complete = add_arrival(t, &sum, a);
    const enum core_err err = is_complete ? add_up(t, &sum) : CORE_ERR_OK;
    if (err) segment_fail(t, err == CORE_ERR_MALFORMED ? PIPELINE_MALFORMED : PIPELINE_NO_MEMORY, t->options->self);
    for (uint32_t k = 0; k < sum.count; k++) t->options->owner.drop(sum.unpacked[k]);
}

bool pipeline_add_cells(const struct chunk_call *call, uint32_t positions, uint8_t *cells)
{
    const struct all_reduce x = {.type = call->type,
                                 .op = call->op,
                                 .flags = call->flags |
                                          (exchange_may_be_exact(call->type, call->flags) ? EXCHANGE_EXACT : 0),
                                 .programs = positions,
                                 .count = call->total / exchange_element_bytes(call->type)};
    const uint8_t *vectors[EXCHANGE_PROGRAMS_MAX];
    _Alignas(16) uint8_t result[EXCHANGE_SMALL];
    for (size_t k = 0; k < x.programs; k++) vectors[k] = cells + k * call->bytes + sizeof(struct chunk_cell);
    if (exchange_small(&x, vectors, x.programs, result)) return false;
    memcpy(cells, result, call->total);
    return true;
}
