// The members of a run, which vote in it and work for it, in the order of their slots. Pure; any thread.
#ifndef RUNS_MEMBERS_H
#define RUNS_MEMBERS_H

#include <stdbool.h>
#include <stdint.h>

#include "core/signed.h"
#include "gossip/reduce/tree.h"

enum {
    RUN_MEMBERS_MAX = 64,  // a set of slots is a uint64_t, so slots are below 64
    RUN_LINE_UNIT = 64,    // line rate of class 1 in bytes a millisecond; the class doubles with the rate
    RUN_LINE_FAST = 128,   // the class of a 65 Mbit/s line
};

// Canonical order: ascending by slot.
struct run_member {
    struct core_id id;
    struct core_hash host;  // the same for all peers of one machine
    uint64_t site;          // the same for all peers of one site; 0: unknown
    int32_t at[TREE_AXES];  // round-trip coordinates for the aggregation plan, microseconds
    uint32_t slot;          // assigned on entry; selects its part of the work
    uint32_t weight;        // bandwidth class for the aggregation plan, at most 65535; 0: unknown
    uint32_t absent;        // consecutive rounds decided without its work
    bool dialable;          // it sums for others
    bool fresh;             // starts this round without state from the round before
    // has no vote at present (runs/train/voters.h); all members vote where the description doesn't say otherwise
    bool silent;
};

// Site and coordinates of a member, as encoded in members, enters and commits.
void run_place_write(struct writer *w, uint64_t site, const int32_t at[TREE_AXES]);
void run_place_read(struct reader *r, uint64_t *site, int32_t at[TREE_AXES]);
// MALFORMED unless ascending by slot, slots below 64, ids distinct.
void run_members_write(struct writer *w, const struct run_member *members, uint32_t count);
CORE_MUST_USE enum core_err run_members_read(struct reader *r, struct run_member *members, uint32_t *count);
// The member's index, or UINT32_MAX.
uint32_t run_members_find(const struct run_member *members, uint32_t count, const struct core_id *id);
uint32_t run_members_slot(const struct run_member *members, uint32_t count, uint32_t slot);
// The class of a line with this rate in bytes a millisecond. Classes are powers of two, so that small changes of the
// rate don't change the plan. 0 for 0: unknown.
uint32_t run_line_class(uint64_t rate);
// Chooses which members sum (`dialable`), given that the traffic between members[i] and apart[i] other members is
// relayed.
//
// With k summing members of n, each gets a k-th of every update, and sends everybody a k-th of the result, whose
// numbers are twice as wide. A relay sends relayed bytes once more. So a member that sums and relays sends 1 + (2n - 3
// + 3a) / k updates a round, where `a` is the sum of `apart` over the summing members. A member sums if that lowers
// this number.
//
// Members with slow lines are excluded: those that need at least as long for an equal share as the fastest line needs
// for the whole sum. A member that sums alone sends the whole result n - 1 times; if several sum, each sends only its
// part n - 1 times. Lines of class RUN_LINE_FAST, and lines without a measurement, are never excluded.
void run_members_choose(struct run_member *members, const uint32_t *apart, uint32_t count);
// Writes the members' ids: first the voters, in the order of a certificate's bits, then the silent members. Returns the
// number of voters.
uint32_t run_members_voters(const struct run_member *members, uint32_t count, struct core_id ids[RUN_MEMBERS_MAX]);

#endif
