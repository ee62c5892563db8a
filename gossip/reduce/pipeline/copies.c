// Copies of a pipeline: segments on their way down. Cells travel one after another, without the room between them,
// ordered by the sending program and then by the receiving one.
#include <string.h>

#include "gossip/reduce/float_pack.h"
#include "gossip/reduce/pipeline/segment_task.h"

// ---- cells ----

// The cell at the front of `room`; empty if it doesn't fit. Its size is read once, since a program may change it.
static struct slice cell_in(struct slice room)
{
    struct reader r = reader_over(room.data, room.size);
    const size_t bytes = sizeof(struct chunk_cell) + read_u32(&r);
    return (struct slice){room.data, bytes <= room.size ? bytes : 0};
}

// Writes a member's cells to the outputs. False: they are malformed.
static bool spread_cells(struct segment_task *t, uint32_t member, struct slice cells)
{
    const uint32_t receivers = t->call.kind == CHUNK_EXCHANGE ? t->programs : 1;
    for (uint32_t i = 0; i < t->layout.members[member].programs * receivers; i++) {
        const size_t position = t->layout.members[member].first + i / receivers;
        const struct slice cell = cell_in(cells);
        if (!cell.size || cell.size > t->call.bytes) return false;
        memcpy(segment_output(t, i % receivers) + position * t->call.bytes, cell.data, cell.size);
        cells = (struct slice){cells.data + cell.size, cells.size - cell.size};
    }
    return cells.size == 0;
}

// Sends `count` cells of each input, from the cell `first` on, to a set of members, which may have this one.
static void send_cells(struct segment_task *t, uint32_t first, uint32_t count, uint64_t members)
{
    const uint32_t self = t->options->self, all = t->programs * count;
    struct slice cells[CHUNK_PROGRAMS_MAX * CHUNK_PROGRAMS_MAX];
    struct segment_data m = {.what = ROUTE_RESULT, .holder = t->options->memory_holder};
    for (uint32_t i = 0; i < all; i++) {
        const size_t at = (size_t)(first + i % count) * t->call.bytes;
        cells[i] = cell_in((struct slice){segment_input(t, i / count) + at, t->call.bytes});
        m.data = (struct slice){cells[0].data, m.data.size + cells[i].size};
    }
    if (all > 1) {
        uint8_t *joined;
        m.holder = segment_allocate(t, m.data.size, &joined);
        if (!m.holder) return;
        m.data.data = joined;
        struct writer w = writer_over(joined, m.data.size);
        for (uint32_t i = 0; i < all; i++) write_bytes(&w, cells[i].data, cells[i].size);
    }
    segment_send_floats(t, members, m);
    if (members & PIPELINE_MEMBER(self) && !spread_cells(t, self, m.data)) segment_fail(t, PIPELINE_MALFORMED, self);
    if (all > 1) t->options->owner.drop(m.holder);
}

// ---- segments ----

static void send_own_bytes(struct segment_task *t)
{
    const struct chunk_segment *s = &t->segment;
    uint8_t *output = segment_output(t, 0) + s->at;
    struct segment_data m = {.what = ROUTE_RESULT, .data = {output, s->bytes}, .holder = t->options->memory_holder};
    if (t->call.kind == CHUNK_BROADCAST) {
        m.data.data = segment_input(t, t->call.root - t->layout.members[t->options->self].first) + s->at;
        if (t->programs > 1) memcpy(output, m.data.data, s->bytes);
    }
    segment_send_floats(t, s->children, m);
}

// Writes the parent's bytes to the outputs. False: they are malformed, or the task has failed.
static bool write_outputs(struct segment_task *t, const struct chunk_arrival *a)
{
    const bool is_packed = a->content.what == ROUTE_PACKED_RESULT;
    struct slice data = a->content.data;
    if (t->call.kind < CHUNK_GATHER) {
        uint8_t *output = segment_output(t, 0) + t->segment.at;
        if (is_packed) return float_unpack(data, output, t->segment.bytes);
        if (data.size != t->segment.bytes) return false;
        memcpy(output, data.data, data.size);
        return true;
    }
    if (!is_packed) return spread_cells(t, t->number, data);
    void *holder = segment_unpack(t, a, &data);
    const bool fits = holder && spread_cells(t, t->number, data);
    t->options->owner.drop(holder);
    return fits;
}

// Packed bytes stay packed for the children.
static void pass_on(struct segment_task *t, const struct chunk_arrival *a)
{
    if (write_outputs(t, a))
        segment_send(t, t->segment.children, a->content);
    else
        segment_fail(t, PIPELINE_MALFORMED, a->from);
}

void segment_copy(struct segment_task *t)
{
    const uint32_t self = t->options->self;
    if (t->segment.parent != self) {
        pass_on(t, t->arrivals);
    } else if (t->call.kind == CHUNK_EXCHANGE) {
        for (uint32_t m = 0; m < t->layout.count; m++)
            send_cells(t, t->layout.members[m].first, t->layout.members[m].programs, PIPELINE_MEMBER(m));
    } else if (t->call.kind >= CHUNK_GATHER) {
        send_cells(t, 0, 1, t->segment.children | PIPELINE_MEMBER(self));
    } else {
        send_own_bytes(t);
    }
}
