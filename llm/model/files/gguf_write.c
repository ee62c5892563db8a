#include "llm/model/files/gguf_write.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"

enum { ALIGNMENT = 32, SMALL = 64 };  // bytes: room for anything that isn't a text

static void add_text(struct writer *w, struct slice text)
{
    stream_writer_room(w, 8 + text.size);
    write_u64(w, text.size);
    write_bytes(w, text.data, text.size);
}

static struct slice slice_of(const char *word)
{
    return (struct slice){(const uint8_t *)word, strlen(word)};
}

static struct writer *begin_key(struct gguf_writer *w, const char *name, enum gguf_type type)
{
    add_text(&w->keys, slice_of(name));
    stream_writer_room(&w->keys, SMALL);
    write_u32(&w->keys, type);
    w->keys_count++;
    return &w->keys;
}

void gguf_put_text(struct gguf_writer *w, const char *name, struct slice value)
{
    add_text(begin_key(w, name, GGUF_TEXT), value);
}

void gguf_put_word(struct gguf_writer *w, const char *name, const char *value)
{
    gguf_put_text(w, name, slice_of(value));
}

void gguf_put_whole(struct gguf_writer *w, const char *name, uint32_t value)
{
    write_u32(begin_key(w, name, GGUF_U32), value);
}

void gguf_put_real(struct gguf_writer *w, const char *name, float value)
{
    write_f32(begin_key(w, name, GGUF_F32), value);
}

void gguf_put_flag(struct gguf_writer *w, const char *name, bool value)
{
    write_u8(begin_key(w, name, GGUF_FLAG), value);
}

void gguf_put_key(struct gguf_writer *w, const struct gguf_key *key)
{
    add_text(&w->keys, key->name);
    stream_writer_room(&w->keys, SMALL + key->value.size);
    write_u32(&w->keys, key->array ? GGUF_ARRAY : key->type);
    if (key->array) {
        write_u32(&w->keys, key->type);
        write_u64(&w->keys, key->count);
    }
    write_bytes(&w->keys, key->value.data, key->value.size);
    w->keys_count++;
}

void gguf_put_array(struct gguf_writer *w, const char *name, enum gguf_type type, uint64_t count)
{
    struct writer *keys = begin_key(w, name, GGUF_ARRAY);
    write_u32(keys, type);
    write_u64(keys, count);
}

void gguf_add_text(struct gguf_writer *w, struct slice value)
{
    add_text(&w->keys, value);
}

void gguf_add_u8(struct gguf_writer *w, uint8_t value)
{
    stream_writer_room(&w->keys, 1);
    write_u8(&w->keys, value);
}

void gguf_add_i32(struct gguf_writer *w, int32_t value)
{
    stream_writer_room(&w->keys, 4);
    write_u32(&w->keys, (uint32_t)value);
}

void gguf_add_f32(struct gguf_writer *w, float value)
{
    stream_writer_room(&w->keys, sizeof value);
    write_bytes(&w->keys, &value, sizeof value);
}

static void put_tensor(struct gguf_writer *w, const char *name, enum hip_weight_type type, uint32_t dimensions,
                       const uint32_t *size)
{
    struct writer *t = &w->tensors;
    uint64_t rows = 1;
    add_text(t, slice_of(name));
    stream_writer_room(t, SMALL);
    write_u32(t, dimensions);
    for (uint32_t i = 0; i < dimensions; i++) write_u64(t, size[i]);
    for (uint32_t i = 1; i < dimensions; i++) rows *= size[i];
    write_u32(t, gguf_type_number(type));
    write_u64(t, w->data_size);
    w->data_size += (hip_weight_row_size(type, size[0]) * rows + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    w->tensors_count++;
}

void gguf_put_tensor(struct gguf_writer *w, const char *name, enum hip_weight_type type, uint32_t columns,
                     uint32_t rows)
{
    put_tensor(w, name, type, rows ? 2 : 1, (uint32_t[]){columns, rows});
}

void gguf_put_matrices(struct gguf_writer *w, const char *name, enum hip_weight_type type, uint32_t columns,
                       uint32_t rows, uint32_t count)
{
    put_tensor(w, name, type, 3, (uint32_t[]){columns, rows, count});
}

enum core_err gguf_write_head(struct gguf_writer *w, stream_writer_write *write, void *context)
{
    if (w->keys.overflowed || w->tensors.overflowed) return CORE_ERR_NO_MEMORY;
    uint8_t begin[24];
    struct writer b = writer_over(begin, sizeof begin);
    write_bytes(&b, "GGUF", 4);
    write_u32(&b, 3);
    write_u64(&b, w->tensors_count);
    write_u64(&b, w->keys_count);
    check(!b.overflowed && b.size == sizeof begin);
    enum core_err err = write(context, begin, b.size);
    if (!err && w->keys.size) err = write(context, w->keys.data, w->keys.size);
    if (!err && w->tensors.size) err = write(context, w->tensors.data, w->tensors.size);
    return err ? err : stream_writer_pad(write, context, b.size + w->keys.size + w->tensors.size, ALIGNMENT);
}

enum core_err gguf_end_data(uint64_t size, stream_writer_write *write, void *context)
{
    return stream_writer_pad(write, context, size, ALIGNMENT);
}

void gguf_writer_free(struct gguf_writer *w)
{
    free(w->keys.data);
    free(w->tensors.data);
    *w = (struct gguf_writer){0};
}
