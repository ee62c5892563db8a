#include "llm/jobs/serve/pass.h"

#include <math.h>
#include <string.h>

static void write_taught(struct writer *w, const struct pass_adapter *t)
{
    uint32_t alpha;
    memcpy(&alpha, &t->alpha, sizeof alpha);
    write_bytes(w, t->params.bytes, CORE_HASH_SIZE);
    write_u32(w, t->rank);
    write_u32(w, alpha);
    write_u32(w, t->targets);
    write_u8(w, t->first_frozen);
}

static bool read_taught(struct reader *r, struct pass_adapter *t)
{
    read_bytes(r, t->params.bytes, CORE_HASH_SIZE);
    t->rank = read_u32(r);
    const uint32_t alpha = read_u32(r);
    memcpy(&t->alpha, &alpha, sizeof alpha);
    t->targets = read_u32(r);
    const uint8_t first_frozen = read_u8(r);
    t->first_frozen = first_frozen == 1;
    return !r->failed && r->at == r->size && t->rank > 0 && isfinite(t->alpha) && first_frozen <= 1;
}

void pass_write_path(struct writer *w, const struct pass_path *path)
{
    write_u8(w, (uint8_t)path->count);
    for (uint32_t i = 0; i < path->count; i++) {
        write_bytes(w, path->parts[i].peer.bytes, CORE_ID_SIZE);
        write_u16(w, path->parts[i].from);
        write_u16(w, path->parts[i].end);
    }
    if (path->adapter.rank) write_taught(w, &path->adapter);
}

void pass_write_texts(struct writer *w, const struct pass_texts *texts)
{
    for (uint32_t i = 0; i < texts->count; i++) {
        write_u8(w, texts->texts[i].number);
        write_u32(w, texts->texts[i].first);
        write_u32(w, texts->texts[i].rows);
    }
}

enum core_err pass_read_path(struct pass_path *path, struct slice bytes)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    uint32_t layer = 0;
    const uint8_t count = read_u8(&r);
    *path = (struct pass_path){0};
    if (r.failed || count == 0 || count > SERVE_PARTS_MAX) return CORE_ERR_MALFORMED;
    for (; path->count < count; path->count++) {
        struct pass_part *p = &path->parts[path->count];
        read_bytes(&r, p->peer.bytes, CORE_ID_SIZE);
        p->from = read_u16(&r);
        p->end = read_u16(&r);
        if (r.failed || p->from != layer || p->end > SERVE_LAYERS_MAX) return CORE_ERR_MALFORMED;
        if (p->end < p->from || (p->end == p->from && path->count > 0)) return CORE_ERR_MALFORMED;
        layer = p->end;
    }
    return r.at == r.size || read_taught(&r, &path->adapter) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

enum core_err pass_read_texts(struct pass_texts *texts, struct slice bytes)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    uint64_t seen[PASS_NUMBERS / 64] = {0}, rows = 0;
    for (texts->count = 0; r.at < r.size; texts->count++) {
        if (texts->count == PASS_TEXTS_MAX) return CORE_ERR_MALFORMED;
        struct pass_text *t = &texts->texts[texts->count];
        t->number = read_u8(&r);
        t->first = read_u32(&r);
        t->rows = read_u32(&r);
        uint64_t *bits = &seen[t->number / 64];
        if (r.failed || *bits >> t->number % 64 & 1) return CORE_ERR_MALFORMED;
        *bits |= 1ull << t->number % 64;
        rows += t->rows;
        if ((uint64_t)t->first + t->rows > INT32_MAX || rows > INT32_MAX) return CORE_ERR_MALFORMED;
    }
    texts->rows = (uint32_t)rows;
    return rows ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}
