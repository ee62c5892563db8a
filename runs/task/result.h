// Results of a task's parts. A peer signs a report of the parts that it ran; the decided values determine which reports
// count. Pure; any thread.
//
//   value    u8 1 | u64 height | u8 state | u8 deciders, ids | u16 count | reports; with a step (step.h): u8 2, and the
//            step before the reports; with leases (leases.c): 2 more, and u16 size | requests before the reports;
//            with orders (queue.c, draws.c): 4 more, and u16 size | orders behind the requests
//   report   u16 bytes behind this | id worker | signature | holder, in a reduced task | results, ascending by part
//   holder   u8 64 | u32 the worker's decisions | 8 bytes of its host | u64 site | 3 i32 coordinates | u8 reachable
//   result   optionally u8 65, u16 size, the bytes that it carries |
//            u8 fields present | u32 part | u8 try | u32 exit status | u64 size | hash object |
//            u8 device, u32 microseconds (only behind a holder), or a usage (only in a measured task: tail.h)
//   usage    u64 Unix ms of its start | u32 ms | u32 KiB
//
// A result has only the fields that aren't 0, and the part's number only if it isn't the next one. So a report has room
// for thousands of parts without output, under one signature.
#ifndef RUNS_TASK_RESULT_H
#define RUNS_TASK_RESULT_H

#include "core/signed.h"
#include "runs/task/step.h"
#include "runs/task/task.h"
#include "runs/run_requests.h"
#include "runs/statement.h"

enum task_outcome { TASK_PART_DONE = 1, TASK_PART_FAILED = 2 };

// A part's time and memory, as its worker measured them.
struct task_usage {
    uint64_t began_ms;  // Unix time by the worker's clock; 0: the whole usage is unknown
    uint32_t took_ms;
    uint32_t memory_kib;  // the peak; 0: unknown
};

struct task_part_result {
    uint32_t part;
    uint8_t tried;  // number of earlier failures
    enum task_outcome outcome;
    uint32_t code;            // exit status of the program; from 128 on: the signal that ended it
    uint64_t size;            // size of the object ..
    struct core_hash object;  // .. that contains its output; of a part that is reduced: its value's shape and hash
    struct core_id worker;
    uint8_t device;    // of a kernel's part: 0 for the CPU, or a GPU's number ..
    uint32_t took_us;  // .. and its time; 0: unknown
    struct task_usage usage;
    struct slice carried;  // a small output in place of an object, so the deciders keep it: a view into the report
};

enum { TASK_DEVICE_NVIDIA = 1, TASK_DEVICE_AMD = 65 };  // the numbers of nvidia:0 and amd:0
enum { TASK_DEVICE_NAME_SIZE = 16 };
const char *task_device_name(uint8_t device, char name[TASK_DEVICE_NAME_SIZE]);

enum {
    TASK_REPORT_HEAD = 2 + CORE_ID_SIZE + CORE_SIG_SIZE,
    TASK_REPORT_HOLDER = 1 + 4 + 8 + 8 + 3 * 4 + 1,
    TASK_REPORT_LIMIT = STATEMENT_BODY,  // bytes: it is sent as a statement
    TASK_REPORT_RESULTS = 2048,          // at most
    TASK_VALUE_HEAD = 1 + 8 + 1 + 1 + TASK_DECIDERS_MAX * CORE_ID_SIZE + 2,
};

// A holder's place in the plan of gossip/reduce/tree.h.
struct task_place {
    uint8_t host[8];
    uint64_t site;
    int32_t at[3];
    bool reachable;
};

struct task_report {
    struct core_id worker;
    struct core_sig signature;
    struct slice bytes;  // the whole report
    bool holds;          // it is of a reduced task, and has these:
    uint32_t height;
    struct task_place place;
};

// Writes and signs as many of `results` as fit, at least one; they must ascend by part. Returns their number.
uint32_t task_report_write(struct writer *w, const struct task_part_result *results, uint32_t count,
                           const struct core_hash *run, const struct core_key *worker);
// The same for a reduced task, with `height` and `place` of `holder`.
uint32_t task_report_write_held(struct writer *w, const struct task_part_result *results, uint32_t count,
                                const struct core_hash *run, const struct core_key *worker,
                                const struct task_report *holder);
// Reads the next report from untrusted bytes and checks each result. The reader fails if there is none.
struct task_report task_report_read(struct reader *r);
struct task_report task_report_of(struct slice bytes);  // the same for a report that was checked before
struct task_report task_report_next(struct reader *r);  // .. and for several, as in a checked value
bool task_report_signed(const struct task_report *report, const struct core_hash *run);

// Iterates over the results of a valid report, or of one that is being checked.
struct task_results {
    struct reader in;
    uint32_t next;  // the part that a result without a number belongs to
    size_t at;      // offset of the last read result in the report's bytes
    struct core_id worker;
    bool holds;
};
struct task_results task_results_of(const struct task_report *report);
bool task_results_next(struct task_results *all,
                       struct task_part_result *result);  // false: there are no more, or `in` has failed
// The result of `part` at offset `at` of a valid report.
struct task_part_result task_result_at(const uint8_t *report, size_t at, uint32_t part);

struct task_value {
    uint64_t height;
    enum run_state state;
    uint32_t member_count;  // voters from the next height on
    struct core_id members[TASK_DECIDERS_MAX];
    uint32_t count;
    struct task_step step;
    struct slice leases, orders, reports;  // views into the value's bytes
};

void task_value_write(struct writer *w, const struct task_value *v);
// Checks the form of a value and of its reports.
bool task_value_read(struct slice bytes, struct task_value *v);

#endif
