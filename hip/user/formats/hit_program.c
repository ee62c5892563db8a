#include "hip/user/formats/hit_program.h"

#include <stdlib.h>
#include <string.h>

static void write_text(struct writer *w, const char *text)
{
    write_slice(w, (struct slice){(const uint8_t *)text, strlen(text) + 1});
}

static const char *read_text(struct reader *r)
{
    const struct slice text = read_slice(r, r->size);
    r->failed |= !text.size || text.data[text.size - 1];
    return r->failed ? "" : (const char *)text.data;
}

static void write_replay(struct writer *w, const struct hit_program *p)
{
    write_u8(w, p->traits);
    write_u32(w, p->deferred);
    write_u32(w, p->watched);
    for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++) {
        write_u64(w, p->polled[i].begin);
        write_u64(w, p->polled[i].end);
    }
    write_u16(w, (uint16_t)p->register_count);
    write_u16(w, (uint16_t)p->step_count);
    for (const struct hit_step *s = p->steps; s < p->steps + p->step_count; s++) {
        write_u8(w, s->operation);
        write_u8(w, s->bits);
        write_u16(w, s->to);
        write_u16(w, s->a);
        write_u16(w, s->b);
        write_u16(w, s->c);
        write_u64(w, s->number);
    }
    write_text(w, p->recorder);
}

enum core_err hit_program_write(const struct hit_program *p, struct slice *image)
{
    // No field takes more bytes in the image than in memory.
    const size_t size = sizeof *p + strlen(p->refusal) + (*p->refusal ? 0 : strlen(p->recorder));
    struct writer w = writer_over(malloc(size), size);
    if (!w.data) return CORE_ERR_NO_MEMORY;
    write_u32(&w, p->line);
    write_text(&w, p->refusal);
    if (!*p->refusal) write_replay(&w, p);
    *image = (struct slice){w.data, w.size};
    return CORE_ERR_OK;
}

static bool is_valid(const struct hit_program *p, const struct hit_step *s)
{
    const uint32_t count = p->register_count;
    const bool has_registers = s->to < count && s->a < count && s->b < count && s->c < count;
    if (!has_registers || s->operation >= HIT_OPERATIONS || s->bits - 1u >= 64) return false;
    if (s->operation == HIT_SITE) return p->site_count < HIT_SITES_MAX;
    if (s->operation == HIT_ATOMIC) return s->number <= HIT_ATOMIC_DECREMENT && s->bits % 32 == 0;
    if (s->operation == HIT_EXTEND) return s->number - 1 < 64;
    return s->operation != HIT_INPUT || s->number < 2;
}

static void read_replay(struct reader *r, struct hit_program *p)
{
    p->traits = read_u8(r);
    p->deferred = read_u32(r);
    p->watched = read_u32(r);
    for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++) {
        p->polled[i].begin = read_u64(r);
        p->polled[i].end = read_u64(r);
    }
    p->register_count = read_u16(r);
    p->step_count = read_u16(r);
    r->failed |= p->step_count > HIT_STEPS_MAX || p->register_count > HIT_STEPS_MAX;
    for (uint32_t k = 0; k < p->step_count && !r->failed; k++) {
        struct hit_step *s = &p->steps[k];
        s->operation = read_u8(r);
        s->bits = read_u8(r);
        s->to = read_u16(r);
        s->a = read_u16(r);
        s->b = read_u16(r);
        s->c = read_u16(r);
        s->number = read_u64(r);
        r->failed |= !is_valid(p, s);
        if (!r->failed && s->operation == HIT_SITE) p->sites[p->site_count++] = (uint16_t)k;
    }
    p->recorder = read_text(r);
}

enum core_err hit_program_read(struct hit_program *p, struct slice image)
{
    struct reader r = reader_over(image.data, image.size);
    p->step_count = p->site_count = 0;
    p->line = read_u32(&r);
    p->refusal = read_text(&r);
    if (!*p->refusal) read_replay(&r, p);
    return reader_finished(&r) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}
