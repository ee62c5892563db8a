#include "node/task/kernel/kernel_task.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/signed.h"
#include "core/text.h"
#include "hip/user/formats/results.h"
#include "runs/task/task.h"

enum { KEY_SIZE = 1 + 4 + CORE_HASH_SIZE };

_Static_assert((int)KERNEL_TASK_PARTS == (int)TASK_PARTS_MAX, "the command line sees only the first");
_Static_assert(KERNEL_TASK_PLAN_TEXT + 2 * KERNEL_NAME_SIZE <= TASK_PROGRAM_MAX, "every launch fits a description");

void kernel_task_words(const struct kernel_task *k, char plan[KERNEL_TASK_PLAN_TEXT],
                       const char *words[KERNEL_TASK_WORDS])
{
    plan[0] = TASK_KERNEL_NEW;
    launcher_plan_write(&k->plan, plan + kernel_launch_is_new(&k->plan.launch));
    words[0] = TASK_KERNEL_WORD;
    words[1] = k->name;
    words[2] = !k->on_gpus ? "cpu" : !k->on_cpus ? "gpu" : "both";
    words[3] = plan;
}

bool kernel_task_read(struct kernel_task *k, struct slice program)
{
    const char *words[KERNEL_TASK_WORDS];
    size_t at = 0;
    for (size_t i = 0; i < KERNEL_TASK_WORDS; i++) {
        if (at >= program.size) return false;
        words[i] = (const char *)program.data + at;
        at += strlen(words[i]) + 1;
    }
    const size_t size = strlen(words[1]);
    if (at != program.size || strcmp(words[0], TASK_KERNEL_WORD) != 0 || size >= sizeof k->name) return false;
    memcpy(k->name, words[1], size + 1);
    k->on_cpus = strcmp(words[2], "both") == 0 || strcmp(words[2], "cpu") == 0;
    k->on_gpus = strcmp(words[2], "both") == 0 || strcmp(words[2], "gpu") == 0;
    const bool is_new = words[3][0] == TASK_KERNEL_NEW;
    return text_is_plain(k->name, size) && (k->on_cpus || k->on_gpus) &&
           launcher_plan_read(&k->plan, words[3] + is_new) && is_new == kernel_launch_is_new(&k->plan.launch);
}

enum core_err kernel_value_write(const struct launcher_plan *plan, void *const *buffers, uint32_t part,
                                 const struct core_hash *out, struct slice *value)
{
    struct slice totals;
    const enum core_err err = kernel_totals_write(&plan->launch, buffers, part, 1, out ? &totals : value);
    if (err || !out) return err;
    uint8_t key[KEY_SIZE];
    struct writer k = writer_over(key, sizeof key);
    write_u8(&k, 0);
    write_u32(&k, part);
    write_hash(&k, out);
    const struct aggregate_reader r = aggregate_read(totals);
    const size_t room = totals.size + 2 * (size_t)AGGREGATE_HEAD_MAX + sizeof key;
    uint8_t *bytes = malloc(room);
    if (bytes) {
        struct writer w = writer_over(bytes, room);
        aggregate_write_head(&w, 1, r.fields_left + 1);
        write_bytes(&w, totals.data + r.in.at, totals.size - r.in.at);
        aggregate_write_field(&w, &(struct aggregate_field){.named = true,
                                                            .key = {key, sizeof key},
                                                            .form = AGGREGATE_LIST,
                                                            .op = AGGREGATE_SUM,
                                                            .parts = 1,
                                                            .first = part});
        check(!w.overflowed);
        *value = (struct slice){bytes, w.size};
    }
    free((void *)(uintptr_t)totals.data);
    return bytes ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

static bool names_object(const struct aggregate_field *f)
{
    return f->named && f->key.size == KEY_SIZE && !f->key.data[0];
}

enum core_err kernel_total_split(const struct launcher_plan *plan, struct slice total, struct slice *totals,
                                 struct core_hash *objects)
{
    struct aggregate_reader r = aggregate_read(total);
    struct aggregate_field f;
    uint32_t fields = 0;
    while (aggregate_read_field(&r, &f)) {
        struct reader key = reader_over(f.key.data, f.key.size);
        (void)read_u8(&key);
        const uint32_t part = read_u32(&key);
        if (!names_object(&f))
            fields++;
        else if (objects && part < plan->parts)
            objects[part] = read_hash(&key);
    }
    if (!reader_finished(&r.in) || r.too_large) return CORE_ERR_MALFORMED;
    uint8_t *bytes = malloc(total.size);
    if (!bytes) return CORE_ERR_NO_MEMORY;
    struct writer w = writer_over(bytes, total.size);
    r = aggregate_read(total);
    aggregate_write_head(&w, r.parts, fields);
    for (size_t at = r.in.at; aggregate_read_field(&r, &f); at = r.in.at)
        if (!names_object(&f)) write_bytes(&w, total.data + at, r.in.at - at);
    check(!w.overflowed);
    *totals = (struct slice){bytes, w.size};
    return CORE_ERR_OK;
}
