#include "hip/arrays/holder/holding.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/common/blobs.h"
#include "hip/arrays/common/digest.h"
#include "hip/arrays/holder/holding_parts.h"
#include "core/check.h"

enum {
    SEAT_SIZE = 9,
    LOADED_AHEAD = 32,      // blocks
    UNREPORTED_MOST = 256,  // steps
    GETS_MAX = 4096,
    DIGESTED_AT_ONCE = 64 << 20,  // bytes, between which heartbeats can leave
};

// ---- messages to the leader ----

bool holding_fail(struct array_holding *h, const char *why)
{
    if (!h->failure) h->failure = why;
    return false;
}

void holding_tell(struct array_holding *h, uint32_t rank, struct array_message message)
{
    array_stream_put(&h->out, rank, &message);
    if (h->out.has_failed) (void)holding_fail(h, HOLDING_NO_MEMORY);
}

void holding_report(struct array_holding *h)
{
    holding_tell(h, ARRAY_LEADER,
                 (struct array_message){MESSAGE_DONE, .done = {h->step, h->owned + h->cached, h->received},
                                        .bytes = {h->times.data, h->times.size}});
    h->times.size = h->unreported = 0;
    h->reported_ns = h->now_ns;
}

bool holding_blame(struct array_holding *h, uint32_t rank, uint64_t blob)
{
    if (!h->is_halted) holding_tell(h, ARRAY_LEADER, (struct array_message){MESSAGE_BLAME, .blame = {rank, blob}});
    h->is_halted = true;
    return false;
}

void holding_fault(struct array_holding *h, const char *why, enum array_fault cause, const char *element)
{
    uint8_t bytes[2 * ARRAY_WHY_SIZE];
    struct writer w = writer_over(bytes, sizeof bytes);
    if (h->is_halted) return;
    write_bytes(&w, why, strlen(why) + 1);
    write_u8(&w, (uint8_t)cause);
    write_bytes(&w, element, strlen(element));
    holding_report(h);
    holding_tell(h, ARRAY_LEADER,
                 (struct array_message){MESSAGE_FAULT, .fault = {h->run_step, h->is_full}, .bytes = {bytes, w.size}});
    h->is_halted = true;
}

void array_holding_warn(struct array_holding *h, enum array_warning kind, const char *text)
{
    holding_tell(
        h, ARRAY_LEADER,
        (struct array_message){MESSAGE_WARNING, .warning = {kind}, .bytes = {(const uint8_t *)text, strlen(text)}});
}

// ---- kernels ----

struct mycel_code *holding_code(void *holding, uint32_t number)
{
    const struct array_holding *h = holding;
    return number < h->code_room ? h->codes[number] : NULL;
}

static bool add_code(struct array_holding *h, const struct array_message *message)
{
    if (!holding_grow_table(h, (void **)&h->codes, &h->code_room, message->code.code)) return false;
    if (h->codes[message->code.code]) return holding_fail(h, HOLDING_INVALID);
    return !array_code_new(message->bytes, &h->codes[message->code.code]) ||
           holding_fail(h, "it can't read the kernel");
}

static void free_code(struct array_holding *h, uint64_t number)
{
    if (number >= h->code_room) return;
    if (h->devices) array_devices_forget(h->devices, NULL, h->codes[number]);
    array_code_release(h->codes[number]);
    h->codes[number] = NULL;
}

// ---- epochs ----

static void end_epoch(struct array_holding *h)
{
    check(!h->is_working);
    holding_drop_run(h);
    for (uint32_t place = 0; h->neighbours && place < h->shares.count; place++)
        holding_free_neighbour(&h->neighbours[place]);
    for (uint32_t number = 0; number < h->array_room; number++) holding_free_array(h, h->arrays[number]);
    for (uint32_t number = 0; number < h->code_room; number++) free_code(h, number);
    array_messages_clear(&h->instructions);
    array_messages_clear(&h->gets);
    holding_free_elements(h);
    free(h->sparse);
    free(h->neighbours);
    free((void *)h->arrays);
    free((void *)h->codes);
    free(h->totals.data);
    free(h->tally.data);
    free(h->times.data);
    *h = (struct array_holding){
        .devices = h->devices, .greeting = h->greeting, .out = h->out, .failure = h->failure, .now_ns = h->now_ns};
    h->reported_ns = h->now_ns;
}

// A member counts each MARK as a call, and leaves the holder its slot until that has an answer.
static void answer_waiting_marks(struct array_holding *h)
{
    for (const struct array_waiting_message *at = h->instructions.first; at; at = at->next)
        if (at->message.type == MESSAGE_MARK) holding_tell(h, ARRAY_LEADER, at->message);
}

// A parent's place is lower than its child's, so the seats form a tree.
static bool begin_epoch(struct array_holding *h, const struct array_message *message)
{
    struct reader r = reader_over(message->bytes.data, message->bytes.size);
    const size_t count = message->bytes.size / SEAT_SIZE;
    answer_waiting_marks(h);
    end_epoch(h);
    h->out.epoch = message->epoch.number;
    if (!count) return true;
    if (count > ARRAY_HOLDERS_MAX || message->epoch.place >= count) return holding_fail(h, HOLDING_INVALID);
    if (!(h->neighbours = calloc(count, sizeof *h->neighbours))) return holding_fail(h, HOLDING_NO_MEMORY);
    h->place = (uint32_t)message->epoch.place;
    h->shares.count = (uint32_t)count;
    for (uint32_t place = 0; place < count && !r.failed; place++) {
        struct neighbour *n = &h->neighbours[place];
        n->rank = read_u16(&r);
        n->parent = read_u16(&r);
        n->tells_totals = read_u8(&r);
        h->shares.ends[place] = read_u32(&r);
        r.failed |= n->rank >= WARM_RANKS_MAX || h->places[n->rank] || n->parent >= MAX(place, 1) ||
                    (place ? h->shares.ends[place] < h->shares.ends[place - 1] : !n->tells_totals);
        if (!r.failed) h->places[n->rank] = (uint16_t)(place + 1);
    }
    const bool is_valid = reader_finished(&r) && h->shares.ends[count - 1] == 1u << ARRAY_SHARE_BITS;
    return is_valid || holding_fail(h, HOLDING_INVALID);
}

void array_holding_free(struct array_holding *h)
{
    h->is_working = false;
    end_epoch(h);
    array_stream_free(&h->out);
}

// ---- instructions that move bytes; each returns true when it is done ----

static bool write_range(struct array_holding *h, const struct held_array *a, const struct array_message *message)
{
    struct span_walk w = {a->own, span_solid(message->write.range.begin, message->write.range.end), 0};
    const uint64_t size = span_common_size(&w.a, &w.b);
    if (message->bytes.size && message->bytes.size != size) return holding_fail(h, HOLDING_INVALID);
    return holding_unpack(h, a, &w, size, message->bytes.size ? message->bytes.data : NULL, a->array->memory.bytes);
}

static bool read_range(struct array_holding *h, const struct held_array *a, const struct array_message *message)
{
    uint8_t room[ARRAY_BLOCK];
    if (!h->stage++) {
        h->walk = (struct span_walk){a->own, span_solid(message->read.range.begin, message->read.range.end), 0};
        h->end = span_common_size(&h->walk.a, &h->walk.b);
    }
    for (h->stage = 1; h->end && !array_stream_is_full(&h->out);) {
        const uint64_t size = MIN(h->end, ARRAY_BLOCK);
        const uint8_t *bytes = holding_pack(h, a, &h->walk, size, room);
        if (!bytes) return false;
        holding_tell(h, ARRAY_LEADER,
                     (struct array_message){MESSAGE_DATA, .data = {size}, .bytes = array_unless_zeros(bytes, size)});
        h->end -= size;
    }
    return !h->end;
}

// GETs for later blobs may have come before one for this blob, from another keeper.
static bool take_gets(struct array_holding *h, const struct array_message *save)
{
    for (uint32_t count = h->gets.count; count; count--) {
        const struct array_message *get = &h->gets.first->message;
        if (get->from != save->save.rank || get->get.blob != save->save.blob) {
            if (!array_messages_add(&h->gets, get)) return holding_fail(h, HOLDING_NO_MEMORY);
        } else {
            h->asked = MAX(h->asked, get->get.first + get->get.count);
        }
        array_messages_drop_first(&h->gets);
    }
    return true;
}

static bool save_blob(struct array_holding *h, const struct held_array *a, const struct array_message *message)
{
    uint8_t room[ARRAY_BLOCK];
    const struct kernel_span span = span_clip(a->own, message->save.range);
    const uint64_t size = span_size(&span), blocks = array_blob_blocks(size);
    if (message->save.rank >= WARM_RANKS_MAX) return holding_fail(h, HOLDING_INVALID);
    if (!h->stage) {
        h->walk = (struct span_walk){span, span, 0};
        h->next = h->asked = 0;
        h->stage = 1;
    }
    if (!take_gets(h, message)) return false;
    for (; h->next < MIN(h->asked, blocks) && !array_stream_is_full(&h->out); h->next++) {
        struct array_message b = {MESSAGE_BLOCK, .block = {.blob = message->save.blob, .index = h->next}};
        b.block.size = MIN(size - h->next * ARRAY_BLOCK, ARRAY_BLOCK);
        const uint8_t *bytes = holding_pack(h, a, &h->walk, b.block.size, room);
        if (!bytes) return false;
        b.bytes = array_unless_zeros(bytes, b.block.size);
        b.block.digest = array_block_digest(&b);
        holding_tell(h, (uint32_t)message->save.rank, b);
    }
    return h->next == blocks;
}

static bool load_blob(struct array_holding *h, const struct held_array *a, const struct array_message *message)
{
    if (message->load.rank >= WARM_RANKS_MAX || !span_is_valid(&message->load.span, a->array->memory.size))
        return holding_fail(h, HOLDING_INVALID);
    if (!h->stage) {
        h->next = h->asked = span_size_below(&message->load.span, a->own.begin) / ARRAY_BLOCK;
        h->end = array_blob_blocks(span_size_below(&message->load.span, a->own.end));
        h->stage = 1;
    }
    const uint64_t count = MIN(h->end, h->next + LOADED_AHEAD) - h->asked;
    if (count && h->asked - h->next <= LOADED_AHEAD / 2) {
        holding_tell(h, (uint32_t)message->load.rank,
                     (struct array_message){MESSAGE_GET, .get = {message->load.blob, h->asked, count}});
        h->asked += count;
    }
    return h->next == h->end;
}

// The blob has the layout of an earlier epoch, so this holder may own only some bytes of a block.
static void take_block(struct array_holding *h, const struct array_message *b)
{
    const struct array_message *message = h->instructions.first ? &h->instructions.first->message : NULL;
    const bool is_loading = message && message->type == MESSAGE_LOAD && h->stage;
    const bool is_expected = is_loading && message->load.rank == b->from && h->next < h->asked;
    if (!is_expected || !array_block_is(b, message->load.blob, span_size(&message->load.span), h->next)) {
        (void)holding_blame(h, b->from, is_expected ? message->load.blob : 0);
        return;
    }
    const struct held_array *a = holding_array(h, message->load.array);
    const struct kernel_span *blob = &message->load.span;
    const uint64_t first = h->next++ * ARRAY_BLOCK;
    const struct kernel_range all = {span_offset_of(blob, first), span_offset_of(blob, first + b->block.size)};
    struct span_walk w = {span_clip(*blob, all), a->own, 0};
    for (struct kernel_range r; (r = span_walk_next(&w, UINT64_MAX)).end && holding_note_write(h, a, r);) {
        uint8_t *to = a->array->memory.bytes + r.begin;
        if (b->bytes.size)
            memcpy(to, b->bytes.data + (span_size_below(blob, r.begin) - first), r.end - r.begin);
        else
            memset(to, 0, r.end - r.begin);
    }
}

static bool change_layout(struct array_holding *h, struct held_array *a, const struct array_message *message)
{
    if (!array_layout_is_valid(&message->layout.layout)) return holding_fail(h, HOLDING_INVALID);
    holding_exchange(h);
    if (h->sends || h->takes) return false;
    holding_set_layout(h, a, &message->layout.layout);
    return true;
}

// ---- audits ----

static bool digest_array(struct array_holding *h, const struct held_array *a)
{
    if (!h->stage) h->walk = (struct span_walk){a->own, a->own, 0};
    h->stage = 1;
    for (uint64_t left = DIGESTED_AT_ONCE; left;) {
        const struct kernel_range r = span_walk_next(&h->walk, left);
        if (!r.end) return true;
        if (!holding_fetch(h, a, r)) return false;
        h->bytes_digest += array_digest(a->array->memory.bytes + r.begin, r, a->array->number);
        left -= r.end - r.begin;
    }
    h->is_digesting = true;
    return false;
}

static void answer_probe(struct array_holding *h, uint64_t slot)
{
    holding_tell(
        h, ARRAY_LEADER,
        (struct array_message){MESSAGE_PROBED,
                               .probed = {slot, h->bytes_digest, h->bytes_digest + h->moved_digest, h->totals_digest}});
    h->bytes_digest = h->moved_digest = h->totals_digest = 0;
}

// ---- all instructions ----

static bool end_step(struct array_holding *h, uint64_t step)
{
    if (!array_writer_grow(&h->times, ARRAY_NUMBER_MAX)) return holding_fail(h, HOLDING_NO_MEMORY);
    array_number_write(&h->times, h->took_ns / 2 * 2 + h->has_used_gpu);
    h->took_ns = 0;
    h->has_used_gpu = false;
    h->step = step;
    if (++h->unreported >= UNREPORTED_MOST) holding_report(h);
    return true;
}

// The first field of these instructions is their array.
static bool follow_about_array(struct array_holding *h, const struct array_message *message)
{
    struct held_array *a = holding_array(h, message->fields[0]);
    const bool is_planned = h->sends || h->takes || h->patches || h->armed;
    if (!a || (message->type == MESSAGE_FREE && is_planned)) return holding_fail(h, HOLDING_INVALID);
    switch (message->type) {
    case MESSAGE_FREE: holding_free_array(h, a); return true;
    case MESSAGE_RELEASE: holding_release(h, a); return true;
    case MESSAGE_TRAP: return holding_plan_trap(h, a, message);
    case MESSAGE_LAYOUT: return change_layout(h, a, message);
    case MESSAGE_WRITE: return write_range(h, a, message);
    case MESSAGE_READ: return read_range(h, a, message);
    case MESSAGE_SAVE: return save_blob(h, a, message);
    case MESSAGE_APPLY: return holding_apply_tally(h, a, message);
    case MESSAGE_DIGEST: return digest_array(h, a);
    default: return load_blob(h, a, message);
    }
}

// True: it is done.
static bool follow(struct array_holding *h, const struct array_message *message)
{
    if (!h->neighbours && message->type != MESSAGE_MARK) return holding_fail(h, HOLDING_INVALID);
    switch (message->type) {
    case MESSAGE_ARRAY: return holding_add_array(h, message);
    case MESSAGE_FORGIVE: return holding_forgive(h, message);
    case MESSAGE_CODE: return add_code(h, message);
    case MESSAGE_UNLOAD: free_code(h, message->unload.code); return true;
    case MESSAGE_ROOM: holding_set_room(h, message->room.bytes); return true;
    case MESSAGE_SEND:
    case MESSAGE_TAKE:
    case MESSAGE_TWIN:
    case MESSAGE_AWAIT: return holding_plan_transfer(h, message);
    case MESSAGE_SPARSE: return holding_plan_sparse(h, message);
    case MESSAGE_RUN: return holding_run(h, message);
    case MESSAGE_GATHER: return holding_gather(h, message);
    case MESSAGE_MERGE: return holding_merge(h, message);
    case MESSAGE_FLUSH:
        if (h->unreported) holding_report(h);
        return true;
    case MESSAGE_MEET: return holding_meet(h);
    case MESSAGE_STEP: return end_step(h, message->step.step);
    case MESSAGE_PROBE: answer_probe(h, message->probe.slot); return true;
    case MESSAGE_TRACE: h->is_traced = true; return true;
    case MESSAGE_MARK:
        if (h->unreported) holding_report(h);
        h->is_marked = h->instructions.count == 1;
        holding_tell(h, ARRAY_LEADER, *message);
        return true;
    default: return follow_about_array(h, message);
    }
}

uint64_t array_holding_advance(struct array_holding *h, uint64_t now_ns)
{
    array_holding_count_time(h, now_ns);
    h->is_digesting = false;
    while (!h->failure && !h->is_halted && h->instructions.first && follow(h, &h->instructions.first->message)) {
        array_messages_drop_first(&h->instructions);
        h->stage = 0;
    }
    if (h->failure || !h->neighbours) return UINT64_MAX;
    holding_answer(h);
    array_holding_count_time(h, now_ns);
    const bool is_idle = !h->instructions.first;
    if (h->unreported && (is_idle || now_ns >= h->reported_ns + HOLDING_REPORT_NS)) holding_report(h);
    if (h->is_marked) return UINT64_MAX;
    if (now_ns >= h->reported_ns + HOLDING_HEARTBEAT_NS) holding_report(h);
    if (h->is_digesting) return now_ns;
    return h->reported_ns + (h->unreported ? HOLDING_REPORT_NS : HOLDING_HEARTBEAT_NS);
}

// ---- messages ----

static void take_from_leader(struct array_holding *h, const struct array_message *message)
{
    h->is_marked = false;
    if (array_message_way(message->type) == WAY_INSTRUCTION) {
        if (!array_messages_add(&h->instructions, message)) (void)holding_fail(h, HOLDING_NO_MEMORY);
    } else if (message->type == MESSAGE_HELLO) {
        holding_tell(h, ARRAY_LEADER, h->greeting);
    } else if (message->type == MESSAGE_PING) {
        holding_tell(h, ARRAY_LEADER, (struct array_message){MESSAGE_PONG, .pong = {message->ping.serial}});
    } else {
        (void)(message->type == MESSAGE_EPOCH ? begin_epoch(h, message) : holding_fail(h, HOLDING_INVALID));
    }
}

void array_holding_take(struct array_holding *h, const struct array_message *message)
{
    if (h->failure) return;
    if (message->from == ARRAY_LEADER) {
        take_from_leader(h, message);
    } else if (message->from_epoch != h->out.epoch || !h->neighbours) {
        return;
    } else if (h->places[message->from]) {
        holding_take_from(h, &h->neighbours[h->places[message->from] - 1], message);
    } else if (message->type == MESSAGE_BLOCK) {
        take_block(h, message);
    } else if (message->type != MESSAGE_GET || message->bytes.size || h->gets.count == GETS_MAX) {
        (void)holding_blame(h, message->from, 0);
    } else if (!array_messages_add(&h->gets, message)) {
        (void)holding_fail(h, HOLDING_NO_MEMORY);
    }
}
