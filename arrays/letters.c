#include "arrays/letters.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/warm_frames.h"

enum { HEAD = 26, PAYLOAD_MAX = WARM_FRAME_MAX - WARM_HEAD, KEPT_MOST = 16 << 20 };

// ---- streams ----

static bool grow(struct writer *w, size_t more)
{
    if (w->data && more <= w->capacity - w->size) return true;
    const size_t capacity = w->size + more + w->size / 2 + 256;
    uint8_t *grown = realloc(w->data, capacity);
    if (grown) *w = (struct writer){.data = grown, .capacity = capacity, .size = w->size};
    return grown;
}

uint8_t *array_stream_room(struct array_stream *s, size_t size)
{
    const size_t left = s->frames.size - s->taken;
    if (s->taken && s->taken >= left) {
        memmove(s->frames.data, s->frames.data + s->taken, left);
        s->frames.size = left;
        s->taken = 0;
    }
    s->has_failed |= !grow(&s->frames, size);
    return s->has_failed ? NULL : s->frames.data + s->frames.size;
}

void array_stream_put(struct array_stream *s, struct array_letter letter)
{
    struct writer *w = &s->frames;
    size_t left = HEAD + letter.bytes.size;
    s->is_unmarked = letter.type != LETTER_MARK;
    s->has_failed |= letter.bytes.size > ARRAY_LETTER_MAX;
    if (!array_stream_room(s, left + (left / PAYLOAD_MAX + 1) * WARM_HEAD)) return;
    for (size_t head = HEAD; left; head = 0) {
        const size_t size = MIN(left, PAYLOAD_MAX);
        write_u32(w, (uint32_t)size);
        write_u8(w, letter.type == LETTER_MARK ? WARM_LAST : WARM_PIECE);
        if (head) {
            write_bytes(w, (uint8_t[]){(uint8_t)letter.type, letter.state}, 2);
            write_u32(w, letter.number);
            write_u64(w, letter.at);
            write_u64(w, letter.count);
            write_u32(w, (uint32_t)letter.bytes.size);
        }
        if (size > head) write_bytes(w, letter.bytes.data + letter.bytes.size - (left - head), size - head);
        left -= size;
    }
}

void array_stream_note(struct array_stream *s, struct slice bytes)
{
    if (!array_stream_room(s, WARM_HEAD + bytes.size)) return;
    write_u32(&s->frames, (uint32_t)bytes.size);
    write_u8(&s->frames, WARM_NOTE);
    write_bytes(&s->frames, bytes.data, bytes.size);
}

struct slice array_stream_pending(const struct array_stream *s)
{
    return (struct slice){s->frames.data ? s->frames.data + s->taken : NULL, s->frames.size - s->taken};
}

void array_stream_take(struct array_stream *s, size_t size)
{
    s->taken += size;
    if (s->taken < s->frames.size || s->frames.capacity <= KEPT_MOST) return;
    free(s->frames.data);
    s->frames = (struct writer){0};
    s->taken = 0;
}

// False: the bytes are no whole letter yet, or invalid.
static bool read_letter(struct array_stream *s, struct slice bytes, struct array_letter *letter)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    const uint8_t type = read_u8(&r);
    letter->state = read_u8(&r);
    letter->number = read_u32(&r);
    letter->at = read_u64(&r);
    letter->count = read_u64(&r);
    const uint32_t size = read_u32(&r);
    s->has_failed |= r.failed || !type || type >= LETTER_NOTICE || size > ARRAY_LETTER_MAX || r.size - r.at > size;
    if (s->has_failed) return false;
    letter->type = (enum array_letter_type)type;
    letter->bytes = (struct slice){bytes.data + HEAD, size};
    return r.size - r.at == size;
}

bool array_stream_next(struct array_stream *s, struct array_letter *letter)
{
    while (!s->has_failed && s->frames.size - s->taken >= WARM_HEAD) {
        struct reader r = reader_over(s->frames.data + s->taken, s->frames.size - s->taken);
        const uint32_t size = read_u32(&r);
        const uint8_t kind = read_u8(&r);
        s->has_failed |= size > PAYLOAD_MAX || kind > WARM_NOTICE || (kind == WARM_NOTICE && size < 5);
        if (s->has_failed || size > r.size - r.at) break;
        const struct slice frame = {r.data + r.at, size};
        s->taken += WARM_HEAD + size;
        if (kind == WARM_NOTE) continue;
        if (kind == WARM_NOTICE) {
            *letter = (struct array_letter){LETTER_NOTICE, frame.data[0], .bytes = {frame.data + 5, size - 5}};
            return true;
        }
        if (!s->letter.size && read_letter(s, frame, letter)) return true;
        s->has_failed |= !grow(&s->letter, size);
        if (s->has_failed) break;
        write_bytes(&s->letter, frame.data, size);
        if (!read_letter(s, (struct slice){s->letter.data, s->letter.size}, letter)) continue;
        s->letter.size = 0;
        return true;
    }
    return false;
}

void array_stream_free(struct array_stream *s)
{
    free(s->frames.data);
    free(s->letter.data);
    *s = (struct array_stream){0};
}

// ---- runs ----

bool array_run_write(struct writer *w, const struct array_operation *op)
{
    w->size = 0;
    if (!grow(w, 64 + 16 * (size_t)op->count + op->weight)) return false;
    write_u8(w, (uint8_t)op->kind);
    write_u32(w, op->flags);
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
        write_u64(w, o->number);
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
    if (!r->failed) v.pointer = (void *)(uintptr_t)(r->data + r->at), r->at += v.number;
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
