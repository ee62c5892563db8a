#include "llm/node/serve/remote/model_offers.h"

#include <string.h>

#include "core/check.h"
#include "core/signed.h"
#include "core/text.h"

enum { VERSION = 1, OFFER_ROOM = 256 };

_Static_assert((int)MODEL_OFFERS_MAX *OFFER_ROOM <= (int)MODEL_OFFERS_BYTES, "room for all models");

bool model_offer_name_valid(const char *name, size_t size)
{
    if (!size || size >= sizeof((struct model_offer *)0)->name || !text_is_plain(name, size)) return false;
    for (size_t i = 0; i < size; i++)
        if (name[i] <= ' ' || strchr("/\"'\\", name[i])) return false;
    return true;
}

static void write_text(struct writer *w, const char *text)
{
    write_slice(w, (struct slice){(const uint8_t *)text, strlen(text)});
}

size_t model_offers_write(const struct model_offers *all, uint8_t out[MODEL_OFFERS_BYTES])
{
    struct writer w = writer_over(out, MODEL_OFFERS_BYTES);
    check(all->count <= MODEL_OFFERS_MAX);
    write_u8(&w, VERSION);
    write_u8(&w, (uint8_t)all->count);
    for (uint32_t i = 0; i < all->count; i++) {
        const struct model_offer *o = &all->items[i];
        write_text(&w, o->name);
        write_hash(&w, &o->root);
        write_hash(&w, &o->text);
        write_u64(&w, o->bytes);
        write_u64(&w, o->parameters);
        write_u64(&w, o->since_s);
        write_u32(&w, o->facts.context);
        write_u32(&w, o->facts.width);
        write_text(&w, o->weights);
        write_text(&w, o->facts.family);
        write_u8(&w, (uint8_t)(o->facts.embeds | o->facts.ranks << 1 | o->facts.chats << 2 | o->facts.thinks << 3 |
                               o->facts.unsigned_answers << 4 | o->compares << 5));
    }
    check(!w.overflowed);
    return w.size;
}

// Copies a text of one line. False: it isn't one, or too long.
static bool read_text(struct reader *r, char *out, size_t size)
{
    const struct slice text = read_slice(r, size - 1);
    if (r->failed || (text.size && !text_is_plain((const char *)text.data, text.size))) return false;
    if (text.size) memcpy(out, text.data, text.size);
    out[text.size] = 0;
    return true;
}

enum core_err model_offers_read(struct slice bytes, struct model_offers *out)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    out->count = 0;
    if (read_u8(&r) != VERSION) return r.failed ? CORE_ERR_MALFORMED : CORE_ERR_UNKNOWN_VERSION;
    const uint32_t count = read_u8(&r);
    if (count > MODEL_OFFERS_MAX) return CORE_ERR_MALFORMED;
    for (uint32_t i = 0; i < count; i++) {
        struct model_offer *o = &out->items[i];
        *o = (struct model_offer){.facts = {.ready = true}};
        if (!read_text(&r, o->name, sizeof o->name) || !model_offer_name_valid(o->name, strlen(o->name)))
            return CORE_ERR_MALFORMED;
        o->root = read_hash(&r);
        o->text = read_hash(&r);
        o->bytes = read_u64(&r);
        o->parameters = read_u64(&r);
        o->since_s = read_u64(&r);
        o->facts.context = read_u32(&r);
        o->facts.width = read_u32(&r);
        if (!read_text(&r, o->weights, sizeof o->weights) || !read_text(&r, o->facts.family, sizeof o->facts.family))
            return CORE_ERR_MALFORMED;
        const uint8_t flags = read_u8(&r);
        o->facts.embeds = flags & 1;
        o->facts.ranks = flags >> 1 & 1;
        o->facts.chats = flags >> 2 & 1;
        o->facts.thinks = flags >> 3 & 1;
        o->facts.unsigned_answers = flags >> 4 & 1;
        o->compares = flags >> 5 & 1;
    }
    if (!reader_finished(&r)) return CORE_ERR_MALFORMED;
    out->count = count;
    return CORE_ERR_OK;
}

size_t answer_place_write(const struct answer_place *p, uint8_t out[ANSWER_PLACE_MAX])
{
    struct writer w = writer_over(out, ANSWER_PLACE_MAX);
    write_u32(&w, p->events);
    for (uint32_t i = 0; i < p->count; i++) write_u32(&w, p->tokens[i]);
    write_hash(&w, &p->question);
    write_u32(&w, p->prompt);
    write_u32(&w, p->cached);
    write_u32(&w, p->written);
    check(!w.overflowed);
    return w.size;
}

enum core_err answer_place_read(struct slice bytes, struct answer_place *out)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    *out = (struct answer_place){0};
    if (!bytes.size) return CORE_ERR_OK;
    if (bytes.size % 4 || bytes.size < ANSWER_PLACE_MIN || bytes.size > ANSWER_PLACE_MAX) return CORE_ERR_MALFORMED;
    out->events = read_u32(&r);
    while (out->count < (bytes.size - ANSWER_PLACE_MIN) / 4) out->tokens[out->count++] = read_u32(&r);
    out->question = read_hash(&r);
    out->prompt = read_u32(&r);
    out->cached = read_u32(&r);
    out->written = read_u32(&r);
    return CORE_ERR_OK;
}
