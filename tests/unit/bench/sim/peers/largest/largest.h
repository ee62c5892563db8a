// A kind of job in one folder: the members of a run draw random numbers and agree on the largest, a few times over. It
// shows what a kind needs (runs/job.h), and proves in the simulator that it needs nothing of another one.
//
// A member's number for a height is what its signature over (run, height) hashes to: nobody can choose it, and everyone
// can check it. It tells it by broadcast until the height is decided. A decided value holds the numbers of a quorum at
// least, and the largest of them; the run ends after `draws` of these.
#ifndef TESTS_UNIT_BENCH_SIM_PEERS_LARGEST_LARGEST_H
#define TESTS_UNIT_BENCH_SIM_PEERS_LARGEST_LARGEST_H

#include "runs/job.h"

enum { LARGEST_KIND = 0x7171 };

struct largest_spec {
    struct core_id creator;
    uint64_t created_ms;
    uint32_t draws;
    enum ledger_fault_model model;
    uint32_t member_count;
    struct core_id members[RUN_MEMBERS_MAX];
};

extern const struct job_kind largest_kind;

// Signed by whoever starts it, so that nobody else can make another run of its bytes.
void largest_describe(struct writer *w, const struct largest_spec *spec, const struct core_key *creator,
                      struct core_hash *run);

// A member's word for a height, and the number that it stands for.
struct core_sig largest_sign(const struct core_key *key, const struct core_hash *run, uint64_t height);
uint64_t largest_number(const struct core_sig *signature);

// What was decided: whose numbers, as a set of indices, and the largest. False: that is no value of this kind.
bool largest_value_read(struct slice value, uint64_t *height, uint64_t *members, uint64_t *largest);

#endif
