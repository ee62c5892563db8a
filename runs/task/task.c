#include "runs/task/task.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "gossip/level.h"
#include "runs/task/builtin.h"

enum {
    FIELD_PARTS = 1,
    FIELD_PROGRAM,
    FIELD_FIRST,
    FIELD_INPUTS,
    FIELD_SECONDS,
    FIELD_RETRIES,
    FIELD_MEMBERS,
    FIELD_CPUS,
    FIELD_MEMORY,
    FIELD_GPU,
    FIELD_REDUCE,
    FIELD_BEST,
    FIELD_SHORT = DESCRIPTION_SHOWN + 1,
    FIELD_TARGETS,
    FIELD_PRIORITY,
};
enum { DIGITS_WORD = 16 };  // bytes, including the final zero

static const char twice[] = "mycel:twice";  // including the final zero byte
static const char digits[] = "mycel:digits-";

bool task_spec_is_kernel(const struct task_spec *spec)
{
    return spec->reduce && strcmp((const char *)spec->program.data, TASK_KERNEL_WORD) == 0;
}

bool task_spec_has_needs(const struct task_spec *spec)
{
    const bool has_sizes = spec->cpus || spec->memory_bytes || spec->gpu;
    return has_sizes || spec->tail.hosts.size || spec->tail.hosts_1_8.size || !task_reach_is_empty(&spec->tail.reach);
}

uint32_t task_spec_gpus(const struct task_spec *spec)
{
    return spec->tail.gpus ? (uint32_t)spec->tail.gpus : spec->gpu;
}

bool task_spec_has_reader(const struct task_spec *spec, const struct core_id *member)
{
    return !spec->tail.hosts.size || id_equal(member, &spec->creator) || task_tail_allows_host(&spec->tail, member);
}

bool task_spec_has_side_effects(const struct task_spec *spec)
{
    return task_reach_has_side_effects(&spec->tail.reach);
}

uint32_t task_spec_distinct(const struct task_spec *spec)
{
    return spec->replicas > 1 ? spec->parts / spec->replicas : spec->parts;
}

uint32_t task_spec_copies(const struct task_spec *spec)
{
    return spec->tail.arbitrated ? TASK_COPIES * task_spec_distinct(spec) : spec->parts;
}

uint32_t task_spec_workers_needed(const struct task_spec *spec)
{
    return spec->replicas > 1 || spec->tail.audits ? 2 : 1;
}

static void put_program(struct writer *w, const struct task_spec *spec)
{
    uint8_t words[sizeof twice + DIGITS_WORD + TASK_PROGRAM_MAX];
    char word[DIGITS_WORD];
    struct writer all = writer_over(words, sizeof words);
    if (spec->replicas > 1) write_bytes(&all, twice, sizeof twice);
    if (spec->digits > 0)
        write_bytes(&all, word, (size_t)snprintf(word, sizeof word, "%s%u", digits, spec->digits % 100) + 1);
    write_bytes(&all, spec->program.data, spec->program.size);
    w->overflowed |= all.overflowed || all.size > TASK_PROGRAM_MAX;
    if (!w->overflowed) description_put(w, FIELD_PROGRAM, (struct slice){words, all.size});
}

static struct slice take_program(struct slice words, struct task_spec *spec)
{
    const size_t lead = sizeof digits - 1;
    spec->replicas = words.size > sizeof twice && memcmp(words.data, twice, sizeof twice) == 0 ? 2 : 1;
    if (spec->replicas > 1) words = (struct slice){words.data + sizeof twice, words.size - sizeof twice};
    const uint8_t *end = words.size > lead && memcmp(words.data, digits, lead) == 0
                             ? memchr(words.data, 0, words.size < DIGITS_WORD ? words.size : DIGITS_WORD)
                             : NULL;
    if (!end || words.data[lead] < '1' || words.data[lead] > '9') return words;
    char *behind;
    const unsigned long count = strtoul((const char *)words.data + lead, &behind, 10);
    if ((const uint8_t *)behind != end || count == 0 || count > TASK_DIGITS_MAX) return words;
    spec->digits = (uint32_t)count;
    return (struct slice){end + 1, words.size - (size_t)(end + 1 - words.data)};
}

void task_spec_write_fields(struct writer *w, const struct task_spec *spec)
{
    description_put_number(w, FIELD_PARTS, spec->parts);
    put_program(w, spec);
    description_put_number(w, FIELD_FIRST, spec->first);
    if (!hash_is_zero(&spec->inputs))
        description_put(w, FIELD_INPUTS, (struct slice){spec->inputs.bytes, CORE_HASH_SIZE});
    description_put_number(w, FIELD_SECONDS, spec->seconds);
    description_put_number(w, FIELD_RETRIES, spec->retries);
    if (spec->member_count)
        description_put(w, FIELD_MEMBERS, (struct slice){spec->members[0].bytes, spec->member_count * CORE_ID_SIZE});
    if (spec->cpus) description_put_number(w, FIELD_CPUS, spec->cpus);
    if (spec->memory_bytes) description_put_number(w, FIELD_MEMORY, spec->memory_bytes);
    if (spec->gpu) description_put_number(w, FIELD_GPU, 1);
    if (spec->reduce) description_put_number(w, FIELD_REDUCE, spec->reduce);
    if (spec->best) description_put_number(w, FIELD_BEST, spec->best);
    task_tail_write(w, &spec->tail);
    if (spec->short_from) description_put_number(w, FIELD_SHORT, spec->short_from);
    if (spec->targets) description_put_number(w, FIELD_TARGETS, spec->targets);
    if (spec->priority) description_put_number(w, FIELD_PRIORITY, spec->priority);
}

void task_spec_encode(struct writer *w, const struct task_spec *spec, const struct core_key *creator,
                      struct core_hash *run)
{
    const struct description d = {
        .level = LEVEL_NOW, .kind = TASK_KIND, .creator = creator->id, .created_ms = spec->created_ms};
    description_begin(w, &d);
    task_spec_write_fields(w, spec);
    description_end(w, creator, run);
}

// Words that end with a zero byte each; the first isn't empty.
static bool program_sound(struct slice program)
{
    return program.size > 1 && program.size <= TASK_PROGRAM_MAX && program.data[0] && !program.data[program.size - 1];
}

static bool members_sound(const struct task_spec *spec)
{
    for (uint32_t i = 0; i < spec->member_count; i++)
        for (uint32_t k = 0; k < i; k++)
            if (id_equal(&spec->members[i], &spec->members[k])) return false;
    return spec->member_count > 0;
}

// A queue names the one program that its workers must have, and leaves the rest to its entries.
static bool queue_sound(const struct task_spec *spec)
{
    const char *program = (const char *)spec->program.data;
    const bool is_one_word = strlen(program) + 1 == spec->program.size && strncmp(program, "mycel:", 6) != 0;
    const bool has_order = spec->tail.jobs || spec->tail.halt || spec->tail.after.size || spec->short_from;
    if (spec->tail.mixed && spec->parts > TASK_QUEUE_PARTS) return false;
    return is_one_word && !has_order && spec->replicas == 1 && !spec->reduce && hash_is_zero(&spec->inputs);
}

static bool tail_sound(const struct task_spec *spec)
{
    if (task_tail_is_empty(&spec->tail)) return true;
    if (!task_tail_is_sound(&spec->tail)) return false;
    const bool is_compared = task_spec_workers_needed(spec) > 1;
    if (spec->tail.audits && (!spec->tail.arbitrated || spec->replicas > 1)) return false;
    if (spec->tail.arbitrated && (!is_compared || spec->tail.queue)) return false;
    if (spec->tail.gpu_memory && (!spec->gpu || spec->tail.queue)) return false;
    if (spec->tail.queue) return queue_sound(spec);
    return !is_compared || !task_spec_has_side_effects(spec);
}

// False: this program doesn't know the field.
static bool take_field(struct task_spec *spec, struct description *d, uint16_t tag, struct slice value)
{
    if (tag >= TASK_TAIL_FIRST && tag < DESCRIPTION_SHOWN) return task_tail_take(&spec->tail, d, tag, value);
    switch (tag) {
    case FIELD_PROGRAM: spec->program = take_program(value, spec); return true;
    case FIELD_INPUTS:
        if (value.size != CORE_HASH_SIZE) return false;
        memcpy(spec->inputs.bytes, value.data, CORE_HASH_SIZE);
        return true;
    case FIELD_MEMBERS:
        if (value.size > sizeof spec->members || value.size % CORE_ID_SIZE) return false;
        spec->member_count = (uint32_t)(value.size / CORE_ID_SIZE);
        if (value.size) memcpy(spec->members, value.data, value.size);
        return true;
    default: break;
    }
    const uint64_t number = description_number(d, value);
    const uint32_t small = number > UINT32_MAX ? UINT32_MAX : (uint32_t)number;
    if (tag == FIELD_PARTS)
        spec->parts = small;
    else if (tag == FIELD_FIRST)
        spec->first = number;
    else if (tag == FIELD_SECONDS)
        spec->seconds = small;
    else if (tag == FIELD_RETRIES)
        spec->retries = small;
    else if (tag == FIELD_CPUS)
        spec->cpus = small;
    else if (tag == FIELD_MEMORY)
        spec->memory_bytes = number;
    else if (tag == FIELD_GPU && number <= 1)
        spec->gpu = number;
    else if (tag == FIELD_REDUCE && number <= AGGREGATE_BOTTOM)
        spec->reduce = (enum aggregate_op)number;
    else if (tag == FIELD_BEST && number <= AGGREGATE_BEST_MAX)
        spec->best = small;
    else if (tag == FIELD_SHORT)
        spec->short_from = small;
    else if (tag == FIELD_TARGETS)
        spec->targets = small;
    else if (tag == FIELD_PRIORITY)
        spec->priority = small;
    else
        return false;
    return true;
}

static enum core_err take_fields(struct description *d, struct task_spec *spec)
{
    uint16_t tag;
    struct slice value;
    while (description_field(d, &tag, &value))
        if ((tag < DESCRIPTION_SHOWN || (tag >= FIELD_SHORT && tag <= FIELD_PRIORITY)) &&
            !take_field(spec, d, tag, value))
            return CORE_ERR_UNKNOWN_VERSION;
    if (d->fields.failed || !program_sound(spec->program)) return CORE_ERR_MALFORMED;
    const bool has_parts = spec->short_from < spec->parts && spec->parts <= TASK_PARTS_MAX &&
                           spec->parts % spec->replicas == 0 && spec->first <= INT64_MAX;
    const bool has_limits = spec->seconds > 0 && spec->seconds <= TASK_SECONDS_MAX &&
                            spec->retries <= TASK_RETRIES_MAX && spec->cpus <= TASK_CPUS_MAX;
    const bool has_ranks = aggregate_is_ranking(spec->reduce) == (spec->best > 0);
    return has_parts && has_limits && has_ranks && tail_sound(spec) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

bool task_spec_read_fields(struct slice bytes, struct task_spec *spec)
{
    struct description d = {.fields = reader_over(bytes.data, bytes.size)};
    *spec = (struct task_spec){0};
    return take_fields(&d, spec) == CORE_ERR_OK && !spec->tail.crash_retries && !spec->tail.gpu_memory;
}

enum core_err task_spec_decode(struct slice bytes, struct task_spec *spec, struct core_hash *run)
{
    struct description d;
    *spec = (struct task_spec){0};
    enum core_err err = description_read(bytes, &d, run);
    if (err) return err;
    if (d.kind != TASK_KIND) return CORE_ERR_UNKNOWN_VERSION;
    spec->creator = d.creator;
    spec->created_ms = d.created_ms;
    err = take_fields(&d, spec);
    return err || members_sound(spec) ? err : CORE_ERR_MALFORMED;
}
