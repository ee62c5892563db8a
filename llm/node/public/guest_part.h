// A guest's side of the driver. It owns the guest's machine (runs/train/public/guest.h), and performs its effects.
// Loop's thread.
//
//   HOME/public/guest   the machine's last PERSIST
#ifndef LLM_NODE_PUBLIC_GUEST_PART_H
#define LLM_NODE_PUBLIC_GUEST_PART_H

#include "llm/node/public/public_runs.h"
#include "runs/train/public/guest.h"

enum { GUEST_OFFERED_UPDATES = 2, GUEST_SENTENCES = 6 };

struct guest_part {
    struct public_runs *runs;
    struct guest *guest;  // NULL: there was no memory for it so far
    struct outbox out;
    bool is_performing, is_resting;
    struct public_stewards stewards;
    struct mirrors told_mirrors;  // those that `join` has named
    // The updates of its latest openings. Offered earlier, they would tell a steward that probes for them the draw.
    struct core_hash opened[GUEST_OFFERED_UPDATES];
    struct {  // what its log has said last (guest_report.h)
        struct core_hash sentences[GUEST_SENTENCES];
        enum guest_activity activity;
        enum public_delay delay;
        uint64_t round, next_ms;
    } told;
};

extern const struct public_role guest_role;  // its state is the struct guest_part

void guest_part_close(struct guest_part *g);
// REFUSED: the sender is no steward, or guests don't read this type. Errors of guest_message.
CORE_MUST_USE enum core_err guest_part_message(struct guest_part *g, const struct core_id *from,
                                               const struct message *m);
void guest_part_link(struct guest_part *g, const struct core_id *steward, bool is_up);
void guest_part_tick(struct guest_part *g);
uint64_t guest_part_next_ms(const struct guest_part *g);
// Opens the machine if it isn't open, and follows the roster.
void guest_part_second(struct guest_part *g);

#endif
