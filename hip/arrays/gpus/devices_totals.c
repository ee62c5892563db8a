// Totals that have targets (devices.h). A GPU with helper kernels merges the sums of floats of a launch in flight. The
// host merges all others into their arrays at home. A launch in flight leaves that to the settling, and until then only
// further totals may go to those arrays.
#include <stdlib.h>

#include "hip/arrays/common/totals.h"
#include "hip/arrays/gpus/devices_parts.h"

bool devices_reset_totals(struct array_devices *d)
{
    const size_t size = array_totals_offset(&d->launch, d->launch.count);
    if (size > d->totals.capacity) {
        free(d->totals.data);
        d->totals.data = malloc(size);
        d->totals.capacity = d->totals.data ? size : 0;
        if (!d->totals.data) return false;
    }
    array_totals_reset(&d->launch, d->totals.data);
    return true;
}

static bool has_target(const struct array_operation *op, const struct mycel_array *a)
{
    for (uint32_t i = 0; a && i < op->count; i++)
        if (op->operands[i].target == a) return true;
    return false;
}

bool devices_needs_totals(const struct array_gpu *g, const struct array_operation *op)
{
    if (!g->flight.has_unmerged_totals) return false;
    for (const struct array_gpu_read *r = g->reads; r < g->reads + g->flight.read_count; r++) {
        if (!r->op->has_targets || r->is_merged) continue;
        if (op->flags & MYCEL_CALL_STORED_POINTERS) return true;
        for (uint32_t i = 0; i < op->count; i++)
            if (has_target(r->op, op->operands[i].array)) return true;
    }
    return false;
}

// It mustn't overtake the totals that the host has yet to merge.
bool devices_can_merge_on(struct array_gpu *g, const struct array_operation *op)
{
    if (!op->has_targets || g->flight.has_unmerged_totals) return false;
    for (uint32_t i = 0; i < op->count; i++) {
        const struct array_operand *o = &op->operands[i];
        const uint32_t size = kernel_types[op->code->bundle.signature.parameters[i].type].size;
        if (o->target && (o->kind != MYCEL_VALUE_FSUM || (o->target->address + o->target_offset) % size)) return false;
    }
    return array_gpu_open_helpers(g);
}

// The `launch` describes the operation.
static int merge_at_home(struct array_devices *d, const struct array_operation *op, const uint8_t *totals)
{
    int err = MYCEL_OK;
    for (uint32_t i = 0; i < op->count && !err; i++) {
        struct mycel_array *a = op->operands[i].target;
        if (!a) continue;
        const struct kernel_range r = array_target_range(op, i);
        err = array_places_bring(&d->places, PLACE_HOME, a, r);
        if (!err) err = array_places_note_write(&d->places, PLACE_HOME, a, r);
        if (!err) array_total_apply(op, &d->launch, i, totals, r, a->memory.bytes + r.begin);
    }
    return err;
}

int array_devices_merge(struct array_devices *d, const struct array_operation *op, struct array_outcome *out)
{
    pthread_mutex_lock(&d->lock);
    array_launch_describe(op, &d->launch);
    const int err = merge_at_home(d, op, out->totals.data);
    if (err) devices_explain(op, d->places.why, out->why);
    pthread_mutex_unlock(&d->lock);
    return err;
}

void devices_merge_flight(struct array_devices *d, const struct array_gpu *g, uint32_t count,
                          struct array_gpu_failure *failure)
{
    for (const struct array_gpu_read *r = g->reads; r < g->reads + count; r++) {
        if (failure->err && r->op->serial >= failure->op->serial) return;
        if (!r->op->has_targets || r->is_merged) continue;
        const uint8_t *scratch = (const uint8_t *)g->read_stage + r->offset;
        array_launch_describe(r->op, &d->launch);
        const bool has_memory = devices_reset_totals(d);
        for (uint32_t i = 0; has_memory && i < r->op->count; i++)
            if (r->op->operands[i].target) array_total_merge(&d->launch, i, d->totals.data, scratch + r->begins[i]);
        const int err = has_memory ? merge_at_home(d, r->op, d->totals.data) : MYCEL_NO_MEMORY;
        if (!err) continue;
        *failure = (struct array_gpu_failure){.err = err, .op = r->op};
        devices_explain(r->op, has_memory ? d->places.why : "out of memory", failure->why);
    }
}
