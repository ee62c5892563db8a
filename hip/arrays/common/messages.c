#include "hip/arrays/common/messages.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/check.h"

enum {
    HEAD_MAX = 1 + (ARRAY_FIELDS_MAX + 1) * ARRAY_NUMBER_MAX,
    PAYLOAD_MAX = WARM_FRAME_MAX - WARM_HEAD,
    NOTICE_HEAD = 5,
    KEPT_MOST = 16 << 20,
};

static const struct {
    uint8_t way, fields;
} table[MESSAGE_TYPES] = {
#define MESSAGE(type, member, way, ...) [MESSAGE_##type] = {WAY_##way, sizeof((struct array_message){0}.member) / 8},
#include "hip/arrays/common/messages.def"
#undef MESSAGE
};

_Static_assert(offsetof(struct array_message, bytes) - offsetof(struct array_message, fields) == 8 * ARRAY_FIELDS_MAX,
               "no message has more fields");

enum array_message_way array_message_way(enum array_message_type type)
{
    return (enum array_message_way)table[type].way;
}

// ---- bytes ----

void array_number_write(struct writer *w, uint64_t number)
{
    for (; number > 0x7f; number >>= 7) write_u8(w, (uint8_t)(number | 0x80));
    write_u8(w, (uint8_t)number);
}

uint64_t array_number_read(struct reader *r)
{
    uint64_t number = 0;
    for (uint32_t shift = 0; shift < 64; shift += 7) {
        const uint8_t byte = read_u8(r);
        number |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80) return number;
    }
    r->failed = true;
    return 0;
}

struct slice array_unless_zeros(const uint8_t *bytes, size_t size)
{
    const bool are_zeros = !size || (!*bytes && memcmp(bytes, bytes + 1, size - 1) == 0);
    return (struct slice){bytes, are_zeros ? 0 : size};
}

void array_make_printable(char *text)
{
    for (char *c = text; *c; c++)
        if ((unsigned char)*c < ' ' || (unsigned char)*c > '~') *c = '?';
}

bool array_writer_grow(struct writer *w, size_t more)
{
    if (w->data && more <= w->capacity - w->size) return true;
    const size_t capacity = w->size + more + w->size / 2 + 256;
    uint8_t *grown = realloc(w->data, capacity);
    if (grown) *w = (struct writer){.data = grown, .capacity = capacity, .size = w->size};
    return grown;
}

// ---- writing streams ----

uint8_t *array_stream_room(struct array_stream *s, size_t size)
{
    const size_t left = s->frames.size - s->taken;
    if (s->taken && s->taken >= left) {
        memmove(s->frames.data, s->frames.data + s->taken, left);
        s->frames.size = left;
        s->taken = 0;
    }
    s->has_failed |= !array_writer_grow(&s->frames, size);
    return s->has_failed ? NULL : s->frames.data + s->frames.size;
}

void array_stream_put(struct array_stream *s, uint32_t to, const struct array_message *message)
{
    uint8_t bytes[WARM_ROUTE_HEAD + HEAD_MAX];
    struct writer head = writer_over(bytes, sizeof bytes), *w = &s->frames;
    const bool is_routed = to != ARRAY_LEADER;
    check(!is_routed || message->bytes.size <= ARRAY_BLOCK);
    if (is_routed) {
        write_u64(&head, s->epoch);
        write_u16(&head, (uint16_t)to);
    }
    write_u8(&head, (uint8_t)message->type);
    for (uint32_t k = 0; k < table[message->type].fields; k++) array_number_write(&head, message->fields[k]);
    array_number_write(&head, message->bytes.size);
    size_t left = head.size + message->bytes.size;
    if (!is_routed) s->is_unmarked = message->type != MESSAGE_MARK;
    s->has_failed |= message->bytes.size > ARRAY_MESSAGE_MAX;
    if (!array_stream_room(s, left + (left / PAYLOAD_MAX + 1) * WARM_HEAD)) return;
    const enum warm_frame_kind direct = message->type == MESSAGE_MARK ? WARM_LAST : WARM_PIECE;
    for (; left; head.size = 0) {
        const size_t size = MIN(left, PAYLOAD_MAX);
        write_u32(w, (uint32_t)size);
        write_u8(w, is_routed ? WARM_ROUTED : direct);
        write_bytes(w, bytes, head.size);
        if (size > head.size)
            write_bytes(w, message->bytes.data + message->bytes.size - (left - head.size), size - head.size);
        left -= size;
    }
}

void array_stream_frame(struct array_stream *s, enum warm_frame_kind kind, struct slice bytes)
{
    check(bytes.size <= PAYLOAD_MAX);
    if (!array_stream_room(s, WARM_HEAD + bytes.size)) return;
    write_u32(&s->frames, (uint32_t)bytes.size);
    write_u8(&s->frames, (uint8_t)kind);
    write_bytes(&s->frames, bytes.data, bytes.size);
}

struct slice array_stream_pending(const struct array_stream *s)
{
    return (struct slice){s->frames.data ? s->frames.data + s->taken : NULL, s->frames.size - s->taken};
}

bool array_stream_is_full(const struct array_stream *s)
{
    return s->has_failed || s->frames.size - s->taken >= ARRAY_BACKLOG;
}

void array_stream_take(struct array_stream *s, size_t size)
{
    s->taken += size;
    if (s->taken < s->frames.size || s->frames.capacity <= KEPT_MOST) return;
    free(s->frames.data);
    s->frames = (struct writer){0};
    s->taken = 0;
}

void array_stream_free(struct array_stream *s)
{
    free(s->frames.data);
    free(s->message.data);
    *s = (struct array_stream){0};
}

// ---- reading streams ----

enum reading { MESSAGE_IS_INVALID, MESSAGE_IS_BEGUN, MESSAGE_IS_WHOLE };

static enum reading read_message(struct reader r, struct array_message *message)
{
    const uint8_t type = read_u8(&r);
    if (!type || type >= MESSAGE_TYPES || table[type].way == WAY_PEER) return MESSAGE_IS_INVALID;
    *message = (struct array_message){.type = (enum array_message_type)type, .from = ARRAY_LEADER};
    for (uint32_t k = 0; k < table[type].fields; k++) message->fields[k] = array_number_read(&r);
    const uint64_t size = array_number_read(&r);
    if (r.failed || size > ARRAY_MESSAGE_MAX || r.size - r.at > size) return MESSAGE_IS_INVALID;
    message->bytes = (struct slice){r.data + r.at, size};
    return r.size - r.at == size ? MESSAGE_IS_WHOLE : MESSAGE_IS_BEGUN;
}

static bool read_routed(struct array_stream *s, struct reader r, struct array_message *message)
{
    const uint64_t epoch = read_u64(&r);
    const uint32_t rank = read_u16(&r);
    s->has_failed |= r.failed || rank >= WARM_RANKS_MAX;
    if (read_message(r, message) != MESSAGE_IS_WHOLE || message->bytes.size > ARRAY_BLOCK)
        *message = (struct array_message){.type = MESSAGE_BROKEN};
    message->from = rank;
    message->from_epoch = epoch;
    return !s->has_failed;
}

static bool read_piece(struct array_stream *s, struct reader r, struct array_message *message)
{
    enum reading state = s->message.size ? MESSAGE_IS_BEGUN : read_message(r, message);
    if (state == MESSAGE_IS_BEGUN && array_writer_grow(&s->message, r.size)) {
        write_bytes(&s->message, r.data, r.size);
        state = read_message(reader_over(s->message.data, s->message.size), message);
        if (state == MESSAGE_IS_BEGUN) return false;
    }
    s->message.size = 0;
    s->has_failed |= state != MESSAGE_IS_WHOLE;
    return !s->has_failed;
}

static bool read_notice(struct array_stream *s, struct reader r, struct array_message *message)
{
    *message = (struct array_message){.type = MESSAGE_NOTICE, .from = ARRAY_LEADER};
    message->notice.state = read_u8(&r);
    message->notice.value = read_u32(&r);
    s->has_failed |= r.failed;
    if (!r.failed) message->bytes = (struct slice){r.data + NOTICE_HEAD, r.size - NOTICE_HEAD};
    return !r.failed;
}

// True: it has ended a message.
static bool read_frame(struct array_stream *s, uint8_t kind, struct reader r, struct array_message *message)
{
    switch (kind) {
    case WARM_NOTE:
    case WARM_ROSTER: return false;
    case WARM_NOTICE: return read_notice(s, r, message);
    case WARM_ROUTED: return read_routed(s, r, message);
    default: return read_piece(s, r, message);
    }
}

bool array_stream_next(struct array_stream *s, struct array_message *message)
{
    while (!s->has_failed && s->frames.size - s->taken >= WARM_HEAD) {
        struct reader r = reader_over(s->frames.data + s->taken, s->frames.size - s->taken);
        const uint32_t size = read_u32(&r);
        const uint8_t kind = read_u8(&r);
        s->has_failed |= size > PAYLOAD_MAX || kind > WARM_ROSTER;
        if (s->has_failed || size > r.size - r.at) break;
        s->taken += WARM_HEAD + size;
        r = reader_over(r.data + r.at, size);
        if (read_frame(s, kind, r, message)) return true;
    }
    return false;
}

// ---- messages that wait ----

bool array_messages_add(struct array_messages *all, const struct array_message *message)
{
    struct array_waiting_message *w = malloc(sizeof *w + message->bytes.size);
    if (!w) return false;
    *w = (struct array_waiting_message){.message = *message};
    w->message.bytes.data = w->bytes;
    if (message->bytes.size) memcpy(w->bytes, message->bytes.data, message->bytes.size);
    *(all->first ? &all->last->next : &all->first) = w;
    all->last = w;
    all->count++;
    return true;
}

void array_messages_drop_first(struct array_messages *all)
{
    struct array_waiting_message *w = all->first;
    all->first = w->next;
    all->count--;
    free(w);
}

void array_messages_clear(struct array_messages *all)
{
    while (all->first) array_messages_drop_first(all);
}

// ---- runs ----

bool array_run_write(struct writer *w, const struct array_operation *op)
{
    w->size = 0;
    if (!array_writer_grow(w, 64 + 16 * (size_t)op->count + op->weight)) return false;
    write_u8(w, (uint8_t)op->kind);
    // A holder finds the order that atomics need by itself, and takes that flag for the caller's wish.
    const uint32_t ordered = op->flags & MYCEL_CALL_PROGRAM ? 0 : MYCEL_CALL_SERIAL;
    write_u32(w, op->is_tallied ? (op->flags & ~ordered) | ARRAY_IS_TALLIED : op->flags & ~ARRAY_IS_TALLIED);
    if (op->kind == ARRAY_LAUNCH) {
        write_u32(w, op->code->number);
        write_u64(w, op->launch);
        for (int axis = 0; axis < 3; axis++) write_u64(w, op->over[axis]);
        write_u8(w, (uint8_t)op->count);
    } else {
        write_u64(w, op->size);
        write_u8(w, op->byte);
    }
    for (const struct array_operand *o = op->operands; o < op->operands + op->count; o++) {
        write_u8(w, (uint8_t)o->kind);
        write_u64(w, o->number | (uint64_t)o->front << 32);
        if (o->kind == MYCEL_VALUE_ARRAY) write_u32(w, o->array ? o->array->number : 0);
        if (o->kind == MYCEL_VALUE_BYTES) write_bytes(w, o->data, o->number);
    }
    return true;
}

static struct mycel_value read_value(struct reader *r, struct array_names names)
{
    struct mycel_value v = {.kind = read_u8(r)};
    v.number = read_u64(r);
    const uint32_t array = v.kind == MYCEL_VALUE_ARRAY ? read_u32(r) : 0;
    if (array) r->failed |= !(v.pointer = names.array(names.context, array));
    if (v.kind != MYCEL_VALUE_BYTES) return v;
    r->failed |= v.number > r->size - r->at;
    if (!r->failed) {
        v.pointer = (void *)(uintptr_t)(r->data + r->at);
        r->at += v.number;
    }
    return v;
}

static struct array_operation *read_launch(struct reader *r, struct array_names names, uint32_t flags)
{
    struct mycel_call call = {.code = names.code(names.context, read_u32(r)), .flags = flags};
    struct array_operation *op;
    char why[KERNEL_WHY_SIZE];
    const uint64_t launch = read_u64(r);
    for (int axis = 0; axis < 3; axis++) call.over[axis] = read_u64(r);
    call.count = read_u8(r);
    r->failed |= !call.code || call.count > KERNEL_PARAMETERS_MAX;
    for (uint32_t i = 0; !r->failed && i < call.count; i++) call.values[i] = read_value(r, names);
    if (!reader_finished(r) || array_launch_new(&call, &op, why)) return NULL;
    op->launch = launch;
    op->is_tallied = flags & ARRAY_IS_TALLIED && op->tallies;
    return op;
}

struct array_operation *array_run_read(struct slice bytes, struct array_names names)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    struct array_operand operands[2];
    struct array_operation *op;
    char why[KERNEL_WHY_SIZE];
    const uint8_t kind = read_u8(&r);
    const uint32_t flags = read_u32(&r);
    if (kind == ARRAY_LAUNCH) return read_launch(&r, names, flags);
    const uint64_t size = read_u64(&r);
    const uint8_t byte = read_u8(&r);
    for (int i = 0; i <= (kind == ARRAY_COPY); i++) {
        const struct mycel_value v = read_value(&r, names);
        r.failed |= v.kind != MYCEL_VALUE_ARRAY || !v.pointer;
        operands[i] = (struct array_operand){.number = v.number, .array = v.pointer};
    }
    if (!reader_finished(&r) || kind > ARRAY_COPY ||
        array_transfer_new(kind, operands[0], kind == ARRAY_COPY ? &operands[1] : NULL, size, 0, &op, why))
        return NULL;
    op->byte = byte;
    return op;
}
