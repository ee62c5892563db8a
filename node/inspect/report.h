// A member's problems, as it broadcasts them (TOPIC_HEALTH): codes and numbers, never text.
//
//   u8 1 | id member | u64 incarnation | u64 serial | u16 seconds that it is valid | u8 count | problems | signature
//   problem   u16 code | id other | u64 a | u64 b
//
// Pure; any thread.
#ifndef NODE_INSPECT_REPORT_H
#define NODE_INSPECT_REPORT_H

#include "core/signed.h"

// These numbers are sent to other peers and never change. A reader takes codes that it doesn't know.
enum problem_code {
    PROBLEM_DISK_FULL = 1,     // a: free bytes, b: size
    PROBLEM_DISK_LOW = 2,      // the same
    PROBLEM_DISK_REFUSES = 3,  // a: enum core_err
    PROBLEM_DEVICE_LOST = 4,   // a: device_number, b: enum gpu_fault, if it is withdrawn
    PROBLEM_CPU_STARVED = 5,
    PROBLEM_RUN_UNFIT = 6,
    PROBLEM_SANDBOX_NONE = 7,  // a: 1 if AppArmor is the cause
    PROBLEM_NO_FILES = 8,      // a: its limit of open files
    PROBLEM_TASK_LEFT_OUT = 9,
    PROBLEM_KEY_TWICE = 10,
    PROBLEM_NAME_TWICE = 11,
    PROBLEM_GPU_MISSING = 12,  // as PROBLEM_DEVICE_LOST
    // ---- about `other` ----
    PROBLEM_HUNG = 32,
    PROBLEM_PACKETS = 33,    // a: the largest packet that reaches it
    PROBLEM_ONE_WAY = 34,    // its packets arrive here, but none from here arrive there
    PROBLEM_SLOW = 35,       // a: bits a second that leave here while data for it waits
    PROBLEM_CLOCK = 36,      // a, b: seconds by which its clock is ahead, behind
    PROBLEM_LOSS = 37,       // a: percent of the data for it that TCP sends again
    PROBLEM_BULK_PORT = 38,  // a: its port that is closed
};

enum {
    REPORT_PROBLEMS = 12,
    REPORT_SIZE = 1 + CORE_ID_SIZE + 8 + 8 + 2 + 1 + REPORT_PROBLEMS * (2 + CORE_ID_SIZE + 16) + CORE_SIG_SIZE
};

struct problem {
    uint16_t code;
    struct core_id other;  // zero: it concerns only the member itself
    uint64_t a, b;
};

struct report {
    struct core_id member;
    uint64_t incarnation, serial;  // the report with the higher pair is the newer one
    uint16_t lasts_s;
    uint8_t count;
    struct problem problems[REPORT_PROBLEMS];
};

// Ignores a problem beyond REPORT_PROBLEMS.
void report_add(struct report *r, struct problem p);
// Do both name the same problems, whatever their numbers?
bool report_same(const struct report *a, const struct report *b);
void report_write(struct writer *w, const struct report *r, const struct core_key *key);
// Checks everything, also the signature. MALFORMED, BAD_SIGNATURE and other decoder errors.
CORE_MUST_USE enum core_err report_read(struct slice bytes, struct report *r);

// A device's name as a number, and back: "cpu", "amd:0", "nvidia:1".
enum { DEVICE_NAME_SIZE = 16 };
uint16_t device_number(const char *name);
const char *device_number_name(uint64_t number, char out[DEVICE_NAME_SIZE]);

#endif
