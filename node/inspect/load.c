#include "node/inspect/load.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "node/compute/devices.h"
#include "node/home/disk_space.h"
#include "node/inspect/report.h"
#include "node/look/work_list.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { FRESH_MS = 400, DEVICE_SIZE = 36, JOB_SIZE = 4, DOING_SIZE = 12, STAT_FIELDS = 8, STAT_IDLE = 3, STAT_IO = 4 };

// ---- the machine ----

static void read_processors(struct load_meter *m, uint64_t numbers[LOAD_SUMS])
{
    FILE *stat = fopen("/proc/stat", "re");
    uint64_t ticks = 0, idle = 0;
    char line[256];
    while (stat && fgets(line, sizeof line, stat) && strncmp(line, "cpu", 3) == 0) {
        char *at = line + 3;
        numbers[LOAD_CPUS] += *at != ' ';
        for (int i = *at == ' ' ? 0 : STAT_FIELDS; i < STAT_FIELDS; i++) {
            const uint64_t field = strtoull(at, &at, 10);
            ticks += field;
            idle += i == STAT_IDLE || i == STAT_IO ? field : 0;
        }
    }
    if (stat) fclose(stat);
    const uint64_t passed = ticks - m->ticks, rested = idle > m->idle_ticks ? idle - m->idle_ticks : 0;
    if (ticks > m->ticks && rested < passed)
        numbers[LOAD_CPUS_BUSY] = 1000 * (passed - rested) / passed * numbers[LOAD_CPUS];
    m->ticks = ticks;
    m->idle_ticks = idle;
}

static void read_memory(uint64_t numbers[LOAD_SUMS])
{
    FILE *info = fopen("/proc/meminfo", "re");
    char line[128];
    while (info && fgets(line, sizeof line, info) && strncmp(line, "Mem", 3) == 0) {
        const uint64_t bytes = 1024 * strtoull(line + strcspn(line, " "), NULL, 10);
        if (strncmp(line, "MemTotal", 8) == 0) numbers[LOAD_MEMORY] = bytes;
        if (strncmp(line, "MemAvailable", 12) == 0 && bytes < numbers[LOAD_MEMORY])
            numbers[LOAD_MEMORY_USED] = numbers[LOAD_MEMORY] - bytes;
    }
    if (info) fclose(info);
}

// ---- the peer ----

static void read_traffic(struct load_meter *m, const struct work_parts *p, uint64_t numbers[LOAD_SUMS])
{
    const uint64_t passed_ms = p->rt->now_ms > m->at_ms ? p->rt->now_ms - m->at_ms : 1;
    struct links_stats stats;
    links_stats(p->network->links, &stats);
    const uint64_t tx = stats.tx_bytes[CHANNEL_CONTROL] + stats.tx_bytes[CHANNEL_BULK];
    const uint64_t rx = stats.rx_bytes[CHANNEL_CONTROL] + stats.rx_bytes[CHANNEL_BULK];
    numbers[LOAD_TX] = 1000 * (tx - m->tx_bytes) / passed_ms;
    numbers[LOAD_RX] = 1000 * (rx - m->rx_bytes) / passed_ms;
    m->tx_bytes = tx;
    m->rx_bytes = rx;
}

// Writes the work that runs here while there is room, and returns the number of tasks' and kernels' parts among it.
static uint64_t write_work(struct writer *w, const struct work_parts *p)
{
    json_t *list = work_list_json(p), *item;
    uint64_t parts = 0;
    size_t i;
    json_array_foreach(list, i, item)
    {
        const json_t *here = json_object_get(item, "busy_here");
        const enum work_item_kind kind = work_kind_of(json_string_value(json_object_get(item, "kind")));
        const char *owner = json_string_value(json_object_get(item, "by_id"));
        uint8_t entry[DEVICE_SIZE] = {0};
        char id[2 * WORK_ID_SIZE + 1];
        if (kind == WORK_OF_TASK || kind == WORK_OF_KERNEL) parts += (uint64_t)json_integer_value(here);
        if (!json_is_integer(here) || !owner || w->size + DEVICE_SIZE > w->capacity) continue;
        struct writer head = writer_over(entry, sizeof entry);
        struct core_id by;
        write_u16(&head, LOAD_WORK);
        write_u8(&head, (uint8_t)kind);
        write_u32(&head, (uint32_t)json_integer_value(here));
        snprintf(id, sizeof id, "%s", json_string_value(json_object_get(item, "id")));
        check(hex_decode(entry + head.size, WORK_ID_SIZE, id) && hex_decode(by.bytes, CORE_ID_SIZE, owner));
        memcpy(entry + head.size + WORK_ID_SIZE, by.bytes, LOAD_KEY_SIZE);
        write_bytes(w, entry, sizeof entry);
    }
    json_decref(list);
    return parts;
}

static void write_device(struct writer *w, const struct devices *all, const struct device *d)
{
    const struct device_job *j = d->current;
    const bool cpu = d == &all->device[DEVICE_CPU];
    const uint64_t memory = cpu ? 0 : d->facts.memory_bytes;
    char doing[DOING_SIZE + 1] = "";
    if (!j && cpu) j = all->aside.current ? all->aside.current : all->lent.current;
    const bool runs_programs = !j && !d->answers && d->programs.doing;
    const struct core_hash *subject = j ? &j->subject : runs_programs ? &d->programs.subject : &(struct core_hash){{0}};
    snprintf(doing, sizeof doing, "%s",
             j               ? j->job.name
             : d->answers    ? "answer"
             : runs_programs ? d->programs.doing
                             : "");
    write_u16(w, device_number(d->name));
    write_u8(w, (uint8_t)device_state(all, d));
    write_u8(w, (uint8_t)(100 * device_busy(d)));
    write_u64(w, memory);
    write_u64(w, cpu ? 0 : d->answering_bytes + (j ? j->memory_bytes : 0));
    write_bytes(w, subject->bytes, JOB_SIZE);
    write_bytes(w, doing, DOING_SIZE);
}

void load_meter_start(struct load_meter *m, const struct work_parts *p)
{
    uint64_t numbers[LOAD_SUMS] = {0};
    read_processors(m, numbers);
    m->at_ms = p->rt->now_ms;
}

void load_meter_read(struct load_meter *m, const struct work_parts *p)
{
    const struct devices *all = p->devices;
    uint64_t *numbers = m->sums;
    uint8_t devices[LOAD_ROW_MAX - 8 * LOAD_SUMS];
    struct writer w = writer_over(devices, sizeof devices), row = writer_over(m->row, sizeof m->row);
    struct disk_space disk = {0};
    if (m->row_size && p->rt->now_ms < m->at_ms + FRESH_MS) return;
    memset(m->sums, 0, sizeof m->sums);
    numbers[LOAD_ANSWERED] = numbers[LOAD_HOSTS] = 1;
    read_processors(m, numbers);
    read_memory(numbers);
    read_traffic(m, p, numbers);
    (void)disk_space_measure(p->rt->home.path, &disk);
    numbers[LOAD_DISK] = disk.size;
    numbers[LOAD_DISK_FREE] = disk.left;
    for (const struct device *d = all->device; d < all->device + all->count; d++) {
        if (device_state(all, d) == DEVICE_ELSEWHERE) continue;
        if (w.size + DEVICE_SIZE <= sizeof devices) write_device(&w, all, d);
        if (d == &all->device[DEVICE_CPU]) continue;
        numbers[LOAD_GPUS]++;
        numbers[LOAD_GPUS_BUSY] += (uint64_t)(1000 * device_busy(d));
    }
    numbers[LOAD_PARTS] = write_work(&w, p);
    for (int i = 0; i < LOAD_SUMS; i++) write_u64(&row, numbers[i]);
    write_bytes(&row, devices, w.size);
    m->row_size = row.size;
    m->at_ms = p->rt->now_ms;
    for (int i = LOAD_HOSTS; i <= LOAD_DISK_FREE && (all->index > 0 || all->is_dormant); i++) numbers[i] = 0;
    if (all->is_dormant) numbers[LOAD_GPUS] = numbers[LOAD_GPUS_BUSY] = 0;  // its host's other peers count them
}

// ---- JSON ----

void load_numbers_json(json_t *o, const uint64_t numbers[LOAD_SUMS], enum load_sum first)
{
#define LOAD_SUM_NAME(NAME, name) #name,
    static const char *const names[] = {LOAD_SUMS_EACH(LOAD_SUM_NAME)};
#undef LOAD_SUM_NAME
    for (enum load_sum i = first; i < LOAD_SUMS; i++) {
        const uint64_t number = numbers[i] & INT64_MAX;
        const bool busy = i == LOAD_CPUS_BUSY || i == LOAD_GPUS_BUSY;
        json_object_set_new(o, names[i], busy ? json_real((double)number / 1000) : json_integer((json_int_t)number));
    }
}

static json_t *device_json(struct reader *in)
{
    char name[DEVICE_NAME_SIZE], job[2 * JOB_SIZE + 1], doing[DOING_SIZE + 1] = "";
    uint8_t id[JOB_SIZE];
    device_number_name(read_u16(in), name);
    const uint8_t state = read_u8(in), busy = read_u8(in);
    const uint64_t memory = read_u64(in) & INT64_MAX, used = read_u64(in) & INT64_MAX;
    read_bytes(in, id, sizeof id);
    read_bytes(in, doing, DOING_SIZE);
    hex_encode(job, id, sizeof id);
    doing[strspn(doing, "abcdefghijklmnopqrstuvwxyz _-")] = 0;
    return json_pack("{s:s, s:s, s:f, s:I, s:I, s:s?, s:s?}", "device", name, "state",
                     device_state_name(state < DEVICE_ELSEWHERE ? (enum device_state)state : DEVICE_LOST), "busy",
                     busy < 100 ? busy / 100.0 : 1.0, "memory_bytes", (json_int_t)memory, "memory_used_bytes",
                     (json_int_t)used, "doing", doing[0] ? doing : NULL, "run", strcmp(job, "00000000") ? job : NULL);
}

// NULL: it is of a later release's kind.
static json_t *work_json(struct reader *in)
{
    uint8_t id[WORK_ID_SIZE], owner[LOAD_KEY_SIZE];
    char id_text[2 * sizeof id + 1], owner_text[2 * sizeof owner + 1];
    const char *kind = work_kind_name(read_u8(in));
    const uint32_t busy = read_u32(in);
    read_bytes(in, id, sizeof id);
    read_bytes(in, owner, sizeof owner);
    hex_encode(id_text, id, sizeof id);
    hex_encode(owner_text, owner, sizeof owner);
    return kind ? json_pack("{s:s, s:s, s:s, s:I}", "kind", kind, "id", id_text, "by", owner_text, "busy",
                            (json_int_t)busy)
                : NULL;
}

json_t *load_row_json(struct slice row)
{
    struct reader in = reader_over(row.data, row.size);
    uint64_t numbers[LOAD_SUMS];
    if (!row.size) return json_pack("{s:b}", "private", true);
    for (int i = 0; i < LOAD_SUMS; i++) numbers[i] = read_u64(&in);
    if (in.failed || (in.size - in.at) % DEVICE_SIZE) return NULL;
    json_t *o = json_pack("{s:b}", "private", false), *devices = json_array(), *work = json_array();
    load_numbers_json(o, numbers, LOAD_CPUS);
    for (size_t at = in.at; at < row.size; at += DEVICE_SIZE) {
        struct reader device = reader_over(row.data + at, DEVICE_SIZE), entry = device;
        if (read_u16(&entry) == LOAD_WORK)
            json_array_append_new(work, work_json(&entry));
        else
            json_array_append_new(devices, device_json(&device));
    }
    json_object_set_new(o, "work", work);
    json_object_set_new(o, "devices", devices);
    return o;
}
