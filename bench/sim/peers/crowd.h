// Simulation of a public run (`mycel sim public`, runs/train/public): its stewards and honest guests are the product's
// machines, with a toy trainer. Some stewards lie, and false keys copy, collude, withhold and flood.
//
// Invariants, which crowd_watch.c checks from outside of the protocol
//   1. All stewards have one chain, and a reader of it computes the same manifests.
//   2. No wrong unit with an honest, counted and punctual copy is summed, and no unit of a single address block.
//   3. A wrong unit is void in the end if an honest copy was sealed in time and opened within four rounds.
//   4. No honest guest is excluded, and none opens its seal before the round's seals are decided.
//   5. Each model follows from the last and the counted updates. The final one is that of an honest replay, unless it
//      has a wrong unit without an honest copy.
//   6. Only a sealed result that is right, or counted and not refuted, earns credit, and a unit at most its tokens.
//   7. Every verdict is right, and the run goes back, stops or changes its stewards only by a proof or a vote.
//   8. Nine rounds in ten sum a unit, no replay delays one, and the run finishes.
//   9. The run's state and each peer's work in progress stay bounded, and a guest keeps at most 200 MB of a corpus.
//  10. The final model has no wrong unit whose keys are all excluded.
#ifndef BENCH_SIM_PEERS_CROWD_H
#define BENCH_SIM_PEERS_CROWD_H

#include <stdbool.h>
#include <stdint.h>

struct crowd_scenario;
struct message;

struct crowd_options {
    const struct crowd_scenario *scenario;
    uint64_t seed;
    uint32_t liars;   // among the 7 stewards
    uint32_t guests;  // honest ones
    uint32_t cheats;  // false keys, four in each address block
    uint32_t rounds, copies;
    bool is_verbose;
    // For a fuzzer: changes a message of a liar or a cheat, and returns memory to free. May be NULL.
    const void *(*falsify)(struct message *m);
};

struct crowd_report {
    bool failed;
    char what[256];
    uint64_t took_ms;
    uint64_t rounds, summing_rounds;  // that had units, and those among them that summed one
    uint64_t units;                   // in the final model
    uint64_t wrong_units;             // summed, whether they became void or not
    uint64_t lasting_wrong_units;     // in the final model
    double expected_wrong_units;      // public_wrong_chance of each round, with its honest and punctual copies
    uint64_t void_rounds, verdicts, excluded;
    uint64_t credit, cheats_credit;  // in tokens
    // Bytes that honest guests sent and received in a round, without their first download.
    uint64_t guest_rounds, guest_bytes, guest_bytes_most;
    uint64_t state_bytes_most;
    uint64_t steward_rounds, steward_bytes;  // that honest stewards sent, once all guests have had time to download
    uint64_t missed_seals;                   // rounds without the seal of a counted, honest guest that was there
    uint64_t kept_bytes_most;                // of the corpus, by a guest
};

void crowd_run(const struct crowd_options *options, struct crowd_report *report);
int crowd_main(int argc, char **argv);  // `mycel sim public ...`: the exit status

#endif
