#include "runs/task/tail.h"

#include <string.h>

struct row {
    uint16_t tag;
    enum { NUMBER, BYTES } type;
    size_t offset;
    uint64_t most;  // the largest number, or size
};

enum { HOST_SIZE_1_8 = 8 };

#define AT(member) offsetof(struct task_tail, member)

// By ascending tag. Beside the longest program, DESCRIPTION_LIMIT has room for all bytes together, with 40 hosts.
static const struct row rows[] = {
    {32, BYTES, AT(reach.folders), REACH_FOLDERS_BYTES},
    {33, NUMBER, AT(reach.network), 1},
    {34, BYTES, AT(reach.variables), REACH_NAMES_BYTES},
    {35, BYTES, AT(reach.values_hash), CORE_HASH_SIZE},
    {36, BYTES, AT(reach.workdir), REACH_PATH_SIZE},
    {48, NUMBER, AT(placeholders), TASK_PLACEHOLDERS_NONE},
    {49, NUMBER, AT(jobs), UINT32_MAX},
    {50, NUMBER, AT(halt), UINT32_MAX},
    {51, BYTES, AT(after), TASK_AFTER_MAX *(uint64_t)CORE_HASH_SIZE},
    {52, NUMBER, AT(measured), 1},
    {53, NUMBER, AT(shell_1_3), 1},
    {54, NUMBER, AT(gpus), TASK_GPUS_MAX},
    {55, BYTES, AT(hosts_1_8), TASK_HOSTS_MAX *(uint64_t)HOST_SIZE_1_8},
    {56, NUMBER, AT(large_leases), 1},
    {57, NUMBER, AT(queue), 1},
    {58, NUMBER, AT(carried), TASK_CARRIED_MAX},
    {59, NUMBER, AT(mixed), 1},
    {60, NUMBER, AT(arbitrated), 1},
    {61, NUMBER, AT(audits), 100},
    {62, NUMBER, AT(crash_retries), 1},
    {63, NUMBER, AT(gpu_memory), INT64_MAX},
    {64, BYTES, AT(hosts), TASK_HOSTS_MAX *(uint64_t)CORE_ID_SIZE},
};
enum { ROWS = sizeof rows / sizeof *rows };

static struct slice bytes_of(const struct task_tail *tail, const struct row *row)
{
    return *(const struct slice *)(const void *)((const char *)tail + row->offset);
}

// The number, or the size of the bytes. 0: the field is absent.
static uint64_t amount_of(const struct task_tail *tail, const struct row *row)
{
    if (row->type == BYTES) return bytes_of(tail, row).size;
    return *(const uint64_t *)(const void *)((const char *)tail + row->offset);
}

bool task_tail_is_empty(const struct task_tail *tail)
{
    return task_tail_equal(tail, &(struct task_tail){0});
}

bool task_tail_equal(const struct task_tail *a, const struct task_tail *b)
{
    for (const struct row *row = rows; row < rows + ROWS; row++) {
        const uint64_t amount = amount_of(a, row);
        if (amount != amount_of(b, row)) return false;
        if (row->type == BYTES && amount && memcmp(bytes_of(a, row).data, bytes_of(b, row).data, amount) != 0)
            return false;
    }
    return true;
}

bool task_tail_is_sound(const struct task_tail *tail)
{
    for (const struct row *row = rows; row < rows + ROWS; row++)
        if (amount_of(tail, row) > row->most) return false;
    const bool has_whole_ids = tail->after.size % CORE_HASH_SIZE == 0 && tail->hosts.size % CORE_ID_SIZE == 0 &&
                               tail->hosts_1_8.size % HOST_SIZE_1_8 == 0;
    const bool is_sound_queue = tail->crash_retries <= tail->mixed && tail->mixed <= tail->queue;
    return has_whole_ids && tail->gpus != 1 && is_sound_queue && task_reach_is_sound(&tail->reach);
}

static bool list_allows(struct slice list, size_t each_size, const struct core_id *member)
{
    for (size_t at = 0; at < list.size; at += each_size)
        if (memcmp(list.data + at, member->bytes, each_size) == 0) return true;
    return !list.size;
}

bool task_tail_allows_host(const struct task_tail *tail, const struct core_id *member)
{
    return list_allows(tail->hosts, CORE_ID_SIZE, member) && list_allows(tail->hosts_1_8, HOST_SIZE_1_8, member);
}

struct slice task_tail_readers(const struct task_tail *tail, const struct core_id *maker,
                               uint8_t buffer[TASK_READERS_SIZE])
{
    if (!tail->hosts.size) return (struct slice){0};
    memcpy(buffer, maker->bytes, CORE_ID_SIZE);
    memcpy(buffer + CORE_ID_SIZE, tail->hosts.data, tail->hosts.size);
    return (struct slice){buffer, CORE_ID_SIZE + tail->hosts.size};
}

void task_tail_write(struct writer *w, const struct task_tail *tail)
{
    for (const struct row *row = rows; row < rows + ROWS; row++) {
        if (!amount_of(tail, row)) continue;
        if (row->type == BYTES)
            description_put(w, row->tag, bytes_of(tail, row));
        else
            description_put_number(w, row->tag, amount_of(tail, row));
    }
}

bool task_tail_take(struct task_tail *tail, struct description *d, uint16_t tag, struct slice value)
{
    for (const struct row *row = rows; row < rows + ROWS; row++) {
        if (row->tag != tag) continue;
        void *member = (char *)tail + row->offset;
        if (row->type == BYTES)
            *(struct slice *)member = value;
        else
            *(uint64_t *)member = description_number(d, value);
        if (!amount_of(tail, row)) d->fields.failed = true;
        return true;
    }
    return false;
}
