// A host's job history on its disk. A line gets its slot when its job starts, and is rewritten there each minute and at
// its end. So a crash costs at most a minute of a job's time, and a job's end needs no further space. One thread.
//
//   HOME/job-history/DAY   has the slots of the jobs that began on that day, counted from 1970 in UTC
//   slot                   8 bytes: the beginning of the hash of the other 248 | u8 size | a line | zeros
//
// Invariants
//   1. An entry stays in memory until its last state is on the disk, and readers see it in place of its slot.
//   2. A slot that says "running" and has no entry is of an earlier process, so its job is lost.
//   3. A torn slot fails its hash, and costs no other line.
//   4. Beyond HISTORY_DAY_SLOTS in a day, only jobs that run for HISTORY_SHORT_MS get a slot. The others add up in one
//      line for each person, so nobody can fill the disk, push out others' lines, or hide their own use.
//   5. A file is deleted HISTORY_DAYS after its last change, and no reader gets a line that ended before that time.
#ifndef NODE_JOB_HISTORY_LOG_H
#define NODE_JOB_HISTORY_LOG_H

#include "node/job/history_line.h"

enum { HISTORY_SLOT_BYTES = 256, HISTORY_DAY_SLOTS = 20000, HISTORY_SHORT_MS = 600000, HISTORY_SAVE_MS = 60000 };
enum { HISTORY_PAGE_LINES = 400, HISTORY_PAGE_BYTES = 56000 };  // As hex digits in JSON, a page fits an INSPECT_TELL.

struct history_entry {
    struct history_entry *next;
    struct history_line line;  // Its owner may change it until history_log_finish.
    uint64_t position;         // its day times 2^32, plus its slot; 0: it has none
    bool is_finished, is_saved;
    double percent_ms, measured_ms;  // of a folded line: its utilisation times GPU time, and that time
};

// Set `home`, and zero the rest.
struct history_log {
    const char *home;
    struct history_entry *entries;
    uint64_t next_position;  // 0: unknown
    uint64_t tended_ms;
};

// All times are Unix times. NULL: no memory.
struct history_entry *history_log_add(struct history_log *log, const struct history_line *line);
void history_log_save(struct history_log *log, struct history_entry *entry);
void history_log_finish(struct history_log *log, struct history_entry *entry);  // The entry is then the log's.
void history_log_tend(struct history_log *log, uint64_t now_ms);                // Call it often.
void history_log_close(struct history_log *log);

struct history_page {
    uint64_t next;  // the position of the next page; 0: this is the last one
    uint32_t count;
    size_t bytes;  // of its lines, when they are written
    struct history_line lines[HISTORY_PAGE_LINES];
};

// Reads the lines from `position` on that haven't ended before `since_ms`. False: a file can't be read.
bool history_log_read(const struct history_log *log, uint64_t position, uint64_t since_ms, uint64_t now_ms,
                      struct history_page *out);

#endif
