#include "node/job/history_log.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "core/hash.h"

enum { DAY_MS = 86400000, SUM_BYTES = 8, CHUNK_SLOTS = 128, PAGE_CHUNKS = 128, DAY_DIGITS_MAX = 7 };

#define KEPT_MS ((uint64_t)HISTORY_DAYS * DAY_MS)

_Static_assert(SUM_BYTES + 1 + HISTORY_LINE_BYTES_MAX <= HISTORY_SLOT_BYTES, "a line fits its slot");

// ---- files ----

static uint64_t make_position(uint64_t day, uint32_t slot)
{
    return day << 32 | slot;
}

static uint32_t day_of(uint64_t position)
{
    return (uint32_t)(position >> 32);
}

static const char *name_folder(const struct history_log *log, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/job-history", log->home);
    return out;
}

static const char *name_file(const struct history_log *log, uint32_t day, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/job-history/%u", log->home, day);
    return out;
}

// Returns the day of the folder's next file; 0: there is no further one.
static uint32_t next_file(DIR *folder, uint64_t *changed_ms)
{
    for (const struct dirent *entry; (entry = readdir(folder));) {
        const size_t digits = strspn(entry->d_name, "0123456789");
        const uint32_t day = (uint32_t)strtoul(entry->d_name, NULL, 10);
        struct stat st;
        if (!day || digits > DAY_DIGITS_MAX || entry->d_name[digits]) continue;
        if (fstatat(dirfd(folder), entry->d_name, &st, 0)) continue;
        *changed_ms = 1000 * (uint64_t)MAX(st.st_mtime, 0);
        return day;
    }
    return 0;
}

static uint32_t count_slots(const struct history_log *log, uint32_t day)
{
    char path[PATH_MAX];
    struct stat st;
    uint32_t count = stat(name_file(log, day, path), &st) ? 0 : (uint32_t)howmany(st.st_size, HISTORY_SLOT_BYTES);
    for (const struct history_entry *e = log->entries; e; e = e->next)
        if (day_of(e->position) == day) count = MAX(count, (uint32_t)e->position + 1);
    return count;
}

static void write_slot(uint8_t slot[HISTORY_SLOT_BYTES], const struct history_line *line)
{
    struct writer w = writer_over(slot + SUM_BYTES + 1, HISTORY_LINE_BYTES_MAX);
    memset(slot, 0, HISTORY_SLOT_BYTES);
    history_line_write(&w, line);
    check(!w.overflowed);
    slot[SUM_BYTES] = (uint8_t)w.size;
    const struct core_hash sum = hash_bytes(slot + SUM_BYTES, HISTORY_SLOT_BYTES - SUM_BYTES);
    memcpy(slot, sum.bytes, SUM_BYTES);
}

static bool read_slot(const uint8_t slot[HISTORY_SLOT_BYTES], struct history_line *out)
{
    const struct core_hash sum = hash_bytes(slot + SUM_BYTES, HISTORY_SLOT_BYTES - SUM_BYTES);
    if (memcmp(slot, sum.bytes, SUM_BYTES) != 0 || slot[SUM_BYTES] > HISTORY_SLOT_BYTES - SUM_BYTES - 1) return false;
    return history_line_read((struct slice){slot + SUM_BYTES + 1, slot[SUM_BYTES]}, out);
}

// ---- writing ----

// Returns the position that the next line of that time would get.
static uint64_t find_free_position(struct history_log *log, uint64_t now_ms)
{
    const uint32_t day = (uint32_t)MAX(now_ms / DAY_MS, 1);
    if (day_of(log->next_position) != day) log->next_position = make_position(day, count_slots(log, day));
    return log->next_position;
}

void history_log_save(struct history_log *log, struct history_entry *e)
{
    char path[PATH_MAX];
    uint8_t slot[HISTORY_SLOT_BYTES];
    if (!e->position) {
        const bool is_short = !e->line.folded && e->line.ended_ms - e->line.started_ms < HISTORY_SHORT_MS;
        const bool is_day_full = (uint32_t)find_free_position(log, e->line.ended_ms) >= HISTORY_DAY_SLOTS;
        if (is_short && is_day_full) return;
        e->position = log->next_position++;
    }
    write_slot(slot, &e->line);
    (void)mkdir(name_folder(log, path), 0700);
    const int file = open(name_file(log, day_of(e->position), path), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    const uint64_t offset = (uint64_t)(uint32_t)e->position * HISTORY_SLOT_BYTES;
    e->is_saved = file >= 0 && !file_write_at(file, (struct slice){slot, sizeof slot}, offset);
    if (file >= 0 && close(file)) e->is_saved = false;
}

struct history_entry *history_log_add(struct history_log *log, const struct history_line *line)
{
    struct history_entry *e = malloc(sizeof *e);
    if (!e) return NULL;
    *e = (struct history_entry){.next = log->entries, .line = *line};
    log->entries = e;
    history_log_save(log, e);
    return e;
}

static void remove_entry(struct history_log *log, struct history_entry *e)
{
    struct history_entry **link = &log->entries;
    while (*link != e) link = &(*link)->next;
    *link = e->next;
    free(e);
}

static bool is_todays_sum(const struct history_entry *e, uint64_t now_ms)
{
    return e->line.folded && day_of(e->position) == now_ms / DAY_MS;
}

static void add_to_sum(struct history_entry *sum, const struct history_line *line)
{
    sum->line.folded++;
    sum->line.started_ms = MIN(sum->line.started_ms, line->started_ms);
    sum->line.ended_ms = MAX(sum->line.ended_ms, line->ended_ms);
    sum->line.gpu_ms += line->gpu_ms;
    for (int vendor = 0; vendor < HISTORY_VENDORS; vendor++) sum->line.gpus[vendor] |= line->gpus[vendor];
    if (line->percent == HISTORY_NO_PERCENT || !line->gpu_ms) return;
    sum->percent_ms += (double)line->percent * (double)line->gpu_ms;
    sum->measured_ms += (double)line->gpu_ms;
    sum->line.percent = (uint8_t)(sum->percent_ms / sum->measured_ms + 0.5);
}

// The entry becomes its person's sum if there is none yet.
static void fold(struct history_log *log, struct history_entry *e)
{
    const struct history_line line = e->line;
    struct history_entry *sum = log->entries;
    while (sum && !(is_todays_sum(sum, line.ended_ms) && id_equal(&sum->line.person, &line.person))) sum = sum->next;
    if (sum) {
        remove_entry(log, e);
    } else {
        sum = e;
        sum->line = (struct history_line){
            .person = line.person, .started_ms = line.started_ms, .percent = HISTORY_NO_PERCENT, .title = "short jobs"};
        memcpy(sum->line.name, line.name, sizeof line.name);
    }
    add_to_sum(sum, &line);
    history_log_save(log, sum);
}

void history_log_finish(struct history_log *log, struct history_entry *e)
{
    check(!e->is_finished && e->line.claim.state != HISTORY_RUNNING);
    e->is_finished = true;
    history_log_save(log, e);
    if (!e->position)
        fold(log, e);
    else if (e->is_saved)
        remove_entry(log, e);
}

static void delete_old_files(const struct history_log *log, uint64_t now_ms)
{
    char path[PATH_MAX];
    uint64_t changed_ms;
    DIR *folder = opendir(name_folder(log, path));
    if (!folder) return;
    for (uint32_t day; (day = next_file(folder, &changed_ms));)
        if (changed_ms + KEPT_MS < now_ms) (void)unlink(name_file(log, day, path));
    closedir(folder);
}

// After one failure, the other finished entries wait for the next time.
static void save_entries(struct history_log *log, uint64_t now_ms)
{
    bool has_failed = false;
    for (struct history_entry **link = &log->entries, *e; (e = *link);) {
        if (!e->is_finished || (!e->is_saved && !has_failed)) history_log_save(log, e);
        has_failed |= e->is_finished && !e->is_saved;
        const bool is_needed = e->is_saved ? is_todays_sum(e, now_ms) : e->line.ended_ms + KEPT_MS >= now_ms;
        if (!e->is_finished || is_needed) {
            link = &e->next;
            continue;
        }
        *link = e->next;
        free(e);
    }
}

void history_log_tend(struct history_log *log, uint64_t now_ms)
{
    if (now_ms >= log->tended_ms && now_ms < log->tended_ms + HISTORY_SAVE_MS) return;
    log->tended_ms = now_ms;
    delete_old_files(log, now_ms);
    save_entries(log, now_ms);
}

void history_log_close(struct history_log *log)
{
    save_entries(log, 0);
    while (log->entries) remove_entry(log, log->entries);
}

// ---- reading ----

// Returns the first day from `least` on that may have a line since that time; 0: there is none. A file's time may be
// another machine's, hence a day to spare.
static uint32_t find_day(const struct history_log *log, DIR *folder, uint64_t least, uint64_t since_ms)
{
    uint32_t found = UINT32_MAX;
    uint64_t changed_ms;
    if (folder) rewinddir(folder);
    for (uint32_t day; folder && (day = next_file(folder, &changed_ms));)
        if (day >= least && changed_ms + DAY_MS >= since_ms) found = MIN(found, day);
    for (const struct history_entry *e = log->entries; e; e = e->next)
        if (e->position && day_of(e->position) >= least) found = MIN(found, day_of(e->position));
    return found == UINT32_MAX ? 0 : found;
}

// Slots that the file lacks are zeros.
static bool read_chunk(const struct history_log *log, uint64_t position, uint8_t *out, size_t size)
{
    char path[PATH_MAX];
    memset(out, 0, size);
    const int file = open(name_file(log, day_of(position), path), O_RDONLY | O_CLOEXEC);
    if (file < 0) return errno == ENOENT || errno == ENOTDIR;
    const enum core_err err = file_read_at(file, out, size, (uint64_t)(uint32_t)position * HISTORY_SLOT_BYTES);
    close(file);
    return !err || err == CORE_ERR_TRUNCATED;
}

static bool is_full(const struct history_page *page)
{
    return page->count == HISTORY_PAGE_LINES || page->bytes + HISTORY_LINE_BYTES_MAX > HISTORY_PAGE_BYTES;
}

// Adds the lines of up to `count` slots from `page->next` on, and moves that on.
static bool add_chunk(const struct history_log *log, uint32_t count, uint64_t since_ms, struct history_page *page)
{
    uint8_t slots[CHUNK_SLOTS][HISTORY_SLOT_BYTES];
    bool has_entry[CHUNK_SLOTS] = {0};
    if (!read_chunk(log, page->next, slots[0], sizeof slots)) return false;
    for (const struct history_entry *e = log->entries; e; e = e->next) {
        if (e->position < page->next || e->position - page->next >= count) continue;
        write_slot(slots[e->position - page->next], &e->line);
        has_entry[e->position - page->next] = true;
    }
    for (uint32_t i = 0; i < count && !is_full(page); i++, page->next++) {
        struct history_line *line = &page->lines[page->count];
        if (!read_slot(slots[i], line) || line->ended_ms < since_ms) continue;
        if (line->claim.state == HISTORY_RUNNING && !has_entry[i]) line->claim.state = HISTORY_LOST;
        page->bytes += slots[i][SUM_BYTES];
        page->count++;
    }
    return true;
}

bool history_log_read(const struct history_log *log, uint64_t position, uint64_t since_ms, uint64_t now_ms,
                      struct history_page *out)
{
    char path[PATH_MAX];
    DIR *folder = opendir(name_folder(log, path));
    bool is_readable = folder || errno == ENOENT || errno == ENOTDIR;
    since_ms = MAX(since_ms, now_ms - MIN(now_ms, KEPT_MS));
    out->count = 0;
    out->bytes = 0;
    out->next = MAX(position, 1);
    for (int chunk = 0; chunk < PAGE_CHUNKS && is_readable && out->next && !is_full(out); chunk++) {
        const uint32_t slots = count_slots(log, day_of(out->next)), slot = (uint32_t)out->next;
        if (slot < slots)
            is_readable = add_chunk(log, MIN(slots - slot, CHUNK_SLOTS), since_ms, out);
        else
            out->next = make_position(find_day(log, folder, (uint64_t)day_of(out->next) + 1, since_ms), 0);
    }
    if (folder) closedir(folder);
    return is_readable;
}
