// Simulation of a task (`mycel sim tasks`, runs/task) on many peers, some of which leave permanently during it,
// including its submitter. Each part must count exactly once, and all peers must attribute it to the same worker. If
// the task is reduced, its total must be the checker's (task_values.h).
#ifndef BENCH_SIM_PEERS_TASKS_H
#define BENCH_SIM_PEERS_TASKS_H

#include <stdbool.h>
#include <stdint.h>

enum { TASKS_HOSTS_MAX = 64, TASKS_RETRIES = 2 };

struct tasks_options {
    uint64_t seed;
    uint32_t nodes, parts;
    uint32_t leaving;        // percent of the peers
    uint32_t part_ms;        // average time of a part ..
    uint32_t last;           // .. except for that many last parts, which take an eighth of it ..
    bool unsaid;             // .. without the task announcing it
    uint32_t reduce;         // numbers in a part's value; 0: the task isn't reduced
    uint32_t sites;          // each has hosts of four peers; 0: one
    uint32_t fast;           // the task is a kernel, and one slot is so many times as fast as the others; 0: it is none
    uint32_t replicas;       // of a kernel, or with wrong peers; 0: one
    uint32_t audits;         // percent
    uint32_t wrong;          // so many peers, from the second on, get a wrong result ..
    uint32_t wrong_percent;  // .. for so many of their parts
    // Hosts have 1 to 8 slots, the slowest takes so many times as long as the fastest, and the longest part ten times
    // as long as the shortest (task_hosts.h). 0: all have two equal slots, and the following are 0, too.
    uint32_t unequal;
    uint32_t large;   // hosts with TASK_SLOTS_MAX slots
    uint32_t broken;  // hosts that fail every part at once
    uint32_t cut;     // hosts that are cut off for a while
    bool bad_parts;   // a tenth of the parts fails everywhere
    bool effects;     // the parts have side effects
    uint32_t jobs, halt;
};

struct tasks_report {
    bool failed;
    char what[256];
    uint32_t left;
    uint64_t took_ms;            // virtual time until all parts count
    uint64_t ran;                // executed parts, including repeated ones
    uint64_t words, word_bytes;  // broadcast statements
    uint64_t decisions;
    uint64_t crossed_bytes;  // of aggregates between sites
    uint64_t work_us;        // of a kernel: until each part had run ..
    uint64_t fast_us;        // .. and how much of that time the fast slot computed
    uint32_t fast_parts;     // parts that it ran first
    uint32_t failed_parts;
    // ---- with audits or wrong peers ----
    uint32_t audited, differing, convicted;
    uint32_t wrong_parts, wrong_audited;  // first copies of wrong peers, and how many of them were audited
    uint32_t caught, missed;              // of their wrong results: those that differ, and those that stand
    // ---- with unequal hosts ----
    uint64_t list_ms;               // time that a central list scheduler needs
    uint64_t busy_ms, useful_ms;    // of all slots: in all, and for the first success of each part
    uint32_t most_at_once;          // parts on one host
    uint32_t broken_ran, left_out;  // attempts on broken hosts; hosts that are left out at the end
};

// False, with `what`, if a check failed.
bool tasks_run(const struct tasks_options *options, struct tasks_report *report);
int tasks_main(int argc, char **argv);

#endif
