#include "llm/search/packed_embeddings.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"

enum { VERSION = 2, LARGEST = 127 };
static const char magic[9] = "myclsrch";

enum core_err packed_embeddings_open(struct packed_embeddings *e, uint32_t count, uint32_t width)
{
    check(width > 0 && width <= EMBEDDING_WIDTH_MAX);
    *e = (struct packed_embeddings){.count = count, .width = width};
    e->numbers = calloc((size_t)count + 1, width);
    e->lengths = calloc((size_t)count + 1, sizeof *e->lengths);
    if (e->numbers && e->lengths) return CORE_ERR_OK;
    packed_embeddings_close(e);
    return CORE_ERR_NO_MEMORY;
}

void packed_embeddings_close(struct packed_embeddings *e)
{
    free(e->numbers);
    free(e->lengths);
    *e = (struct packed_embeddings){0};
}

static int32_t product(const int8_t *a, const int8_t *b, uint32_t width)
{
    int32_t sum = 0;
    for (uint32_t i = 0; i < width; i++) sum += (int32_t)a[i] * b[i];
    return sum;
}

static uint32_t root(uint64_t x)
{
    uint64_t low = 0, high = 1ull << 32;
    while (high - low > 1) {
        const uint64_t middle = low + (high - low) / 2;
        if (middle * middle <= x)
            low = middle;
        else
            high = middle;
    }
    return (uint32_t)low;
}

static void measure(struct packed_embeddings *e, uint32_t i)
{
    const int8_t *own = e->numbers + (size_t)i * e->width;
    e->lengths[i] = root((uint64_t)(uint32_t)product(own, own, e->width) << 16);
}

void packed_embeddings_set(struct packed_embeddings *e, uint32_t i, const float *embedding)
{
    check(i < e->count);
    float largest = 0;
    for (uint32_t k = 0; k < e->width; k++) {
        const float size = embedding[k] < 0 ? -embedding[k] : embedding[k];
        if (size > largest) largest = size;
    }
    for (uint32_t k = 0; k < e->width; k++) {
        const float x = largest > 0 ? embedding[k] / largest * LARGEST : 0;
        // A broken model may give numbers that are none.
        e->numbers[(size_t)i * e->width + k] = (int8_t)(x > 0 ? x + 0.5f : x < 0 ? x - 0.5f : 0);
    }
    measure(e, i);
}

void packed_embeddings_compare(const struct packed_embeddings *e, const struct packed_embeddings *question,
                               int16_t *similarity)
{
    check(question->count == 1 && question->width == e->width);
    for (uint32_t i = 0; i < e->count; i++) {
        const int64_t lengths = (int64_t)e->lengths[i] * question->lengths[0];
        const int64_t sum = product(e->numbers + (size_t)i * e->width, question->numbers, e->width);
        similarity[i] = lengths ? (int16_t)(sum * 65536 * 1000 / lengths) : SIMILARITY_UNKNOWN;
    }
}

// ---- as a file ----

size_t packed_embeddings_size(const struct packed_embeddings *e)
{
    return EMBEDDINGS_HEAD + (size_t)e->count * e->width + CORE_HASH_SIZE;
}

static void write_root(struct writer *w, const struct core_hash *h)
{
    write_bytes(w, h->bytes, sizeof h->bytes);
}

void packed_embeddings_write(const struct packed_embeddings *e, const struct embeddings_origin *of, struct writer *w)
{
    const size_t begin = w->size;
    write_bytes(w, magic, 8);
    write_u32(w, VERSION);
    write_root(w, &of->documents);
    write_root(w, &of->encoder);
    write_u32(w, e->count);
    write_u32(w, e->width);
    write_bytes(w, e->numbers, (size_t)e->count * e->width);
    check(!w->overflowed);
    const struct core_hash all = hash_bytes(w->data + begin, w->size - begin);
    write_root(w, &all);
}

enum core_err packed_embeddings_read(struct packed_embeddings *e, const struct embeddings_origin *of, struct slice file)
{
    struct reader r = reader_over(file.data, file.size);
    struct embeddings_origin made;
    char begin[8];
    *e = (struct packed_embeddings){0};
    read_bytes(&r, begin, sizeof begin);
    const uint32_t version = read_u32(&r);
    read_bytes(&r, made.documents.bytes, CORE_HASH_SIZE);
    read_bytes(&r, made.encoder.bytes, CORE_HASH_SIZE);
    const uint32_t count = read_u32(&r), width = read_u32(&r);
    if (r.failed || memcmp(begin, magic, 8) || version != VERSION || !width || width > EMBEDDING_WIDTH_MAX ||
        file.size != EMBEDDINGS_HEAD + (uint64_t)count * width + CORE_HASH_SIZE)
        return CORE_ERR_MALFORMED;
    const struct core_hash all = hash_bytes(file.data, file.size - CORE_HASH_SIZE);
    if (memcmp(all.bytes, file.data + file.size - CORE_HASH_SIZE, CORE_HASH_SIZE)) return CORE_ERR_MALFORMED;
    if (!hash_equal(&made.documents, &of->documents) || !hash_equal(&made.encoder, &of->encoder))
        return CORE_ERR_NOT_FOUND;
    const enum core_err err = packed_embeddings_open(e, count, width);
    if (err) return err;
    read_bytes(&r, e->numbers, (size_t)count * width);
    for (uint32_t i = 0; i < count; i++) measure(e, i);
    return CORE_ERR_OK;
}
