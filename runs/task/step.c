#include "runs/task/step.h"

#include <string.h>

struct slice task_set_bytes(const struct task_set *s)
{
    size_t size = sizeof s->bits;
    while (size > 0 && !s->bits[size - 1]) size--;
    return (struct slice){s->bits, size};
}

bool task_set_read(struct task_set *s, struct slice bytes)
{
    *s = (struct task_set){0};
    if (bytes.size && bytes.size <= sizeof s->bits) memcpy(s->bits, bytes.data, bytes.size);
    return bytes.size <= sizeof s->bits;
}

bool task_set_within(const struct task_set *a, const struct task_set *b)
{
    for (size_t i = 0; i < sizeof a->bits; i++)
        if (a->bits[i] & ~b->bits[i]) return false;
    return true;
}

bool task_sets_meet(const struct task_set *a, const struct task_set *b)
{
    for (size_t i = 0; i < sizeof a->bits; i++)
        if (a->bits[i] & b->bits[i]) return true;
    return false;
}

void task_set_join(struct task_set *to, const struct task_set *other)
{
    for (size_t i = 0; i < sizeof to->bits; i++) to->bits[i] |= other->bits[i];
}

static void write_short(struct writer *w, struct slice bytes)
{
    write_u16(w, (uint16_t)bytes.size);
    if (bytes.size) write_bytes(w, bytes.data, bytes.size);
}

static struct slice read_short(struct reader *r, size_t limit)
{
    const size_t size = read_u16(r);
    r->failed |= size > limit || size > r->size - r->at;
    if (r->failed) return (struct slice){0};
    r->at += size;
    return (struct slice){r->data + r->at - size, size};
}

void task_step_write(struct writer *w, const struct task_step *step)
{
    write_u8(w, (uint8_t)step->kind);
    if (step->kind == TASK_STEP_CUT) write_id(w, &step->root);
    if (step->kind == TASK_STEP_TOTAL) write_u32(w, step->height);
    if (step->kind != TASK_STEP_LOST) write_short(w, task_set_bytes(&step->set));
    if (step->kind == TASK_STEP_TOTAL || step->kind == TASK_STEP_LOST) write_hash(w, &step->hash);
    if (step->kind != TASK_STEP_TOTAL) return;
    write_u64(w, step->size);
    write_u8(w, (uint8_t)step->keeper_count);
    for (uint32_t i = 0; i < step->keeper_count; i++) write_id(w, &step->keepers[i]);
    write_short(w, step->bytes);
}

void task_step_read(struct reader *r, struct task_step *step)
{
    *step = (struct task_step){.kind = read_u8(r)};
    r->failed |= step->kind < TASK_STEP_CUT || step->kind > TASK_STEP_LOST;
    if (step->kind == TASK_STEP_CUT) step->root = read_id(r);
    if (step->kind == TASK_STEP_TOTAL) step->height = read_u32(r);
    if (step->kind != TASK_STEP_LOST) (void)task_set_read(&step->set, read_short(r, sizeof step->set.bits));
    if (step->kind == TASK_STEP_TOTAL || step->kind == TASK_STEP_LOST) step->hash = read_hash(r);
    if (step->kind != TASK_STEP_TOTAL) return;
    step->size = read_u64(r);
    step->keeper_count = read_u8(r);
    r->failed |= step->keeper_count > TASK_KEEPERS;
    for (uint32_t i = 0; i < step->keeper_count && !r->failed; i++) step->keepers[i] = read_id(r);
    step->bytes = read_short(r, TASK_SMALL_TOTAL);
}
