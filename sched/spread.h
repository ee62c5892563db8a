// Plans for a loop of launches: which holders take part, and each one's share of every grid and array. One holder is
// the default. A plan changes when measured times say that another would be faster, and its trial is affordable: all
// changes and all trials that fail cost at most SPREAD_PERCENT of the loop's time, as far as that is known. A trial
// fails once the loop has fallen 0.3 s behind one holder. spread_ranges.h decides within a long launch.
//
// Neighbours in a plan exchange borders, so the holders of one site follow each other, and so do those of one host.
// Pure.
#ifndef SCHED_SPREAD_H
#define SCHED_SPREAD_H

#include <stdbool.h>
#include <stdint.h>

enum { ARRAY_HOLDERS_MAX = 256, SPREAD_CANDIDATES_MAX = 1024, SPREAD_PERCENT = 8 };

struct spread_holder {
    bool is_ready, has_gpu;
    uint32_t cores;
    uint64_t memory;  // for arrays
    double round_trip_ns, bytes_per_ns;
    double speed;         // its cores, until launches have shown more
    uint64_t host, site;  // 0: unknown
    // ---- for spread_ranges.h ----
    uint32_t gpu_units;   // multiprocessors
    double measured_ns;   // of the ranges from which its speed comes; 0: it has had none
    double last_wave_ns;  // in the last of them
};

struct spread_plan {
    uint32_t count;
    uint16_t holders[ARRAY_HOLDERS_MAX];
    double ends[ARRAY_HOLDERS_MAX];  // of their shares; the last is 1
};

// Measurements since the last review.
struct spread_window {
    uint32_t runs, waits;  // the latter: results that the caller has waited for
    double wall_ns;
    double alone_ns;                        // that these runs took when one holder had them
    double took_ns[SPREAD_CANDIDATES_MAX];  // by holder
};

// It starts zeroed, but for `forced` and the holders.
struct spread {
    uint32_t forced;  // the number of holders, whatever it costs; 0: as pays
    uint32_t count;   // no later holder is ready
    struct spread_holder holders[SPREAD_CANDIDATES_MAX];
    struct spread_plan plan;
    struct spread_window window;
    uint32_t failures;  // of trials; each doubles the wait for the next
    double behind_ns;   // by which the plan of several has fallen behind one holder
    double busy_ns, spent_ns;
    double run_ns;     // the recent mean
    double ranged_ns;  // that launches have spent in ranges
};

struct spread_load {
    uint64_t bytes, dirty_bytes;  // of all arrays; of those that a checkpoint would fetch
    uint64_t waiting;             // operations
    bool is_within_launch;        // of one that runs in ranges
};

double spread_share(const struct spread_plan *plan, uint32_t place);
uint64_t spread_memory(const struct spread *s);  // of all that are ready
bool spread_fits(const struct spread *s, const struct spread_plan *plan, uint64_t bytes);
// The nearest holders that have the memory, or as many as are forced. False: those that are ready lack it.
bool spread_least(const struct spread *s, uint64_t bytes, struct spread_plan *plan);
// Ends the window if it is long enough. True: `plan` should replace the present one.
bool spread_review(struct spread *s, struct spread_load load, struct spread_plan *plan);
void spread_adopt(struct spread *s, const struct spread_plan *plan);
// The time after which a run of several holders counts as a failed trial; 0: never. `alone_ns`: one holder's.
double spread_patience_ns(const struct spread *s, uint64_t bytes, double alone_ns);
void spread_give_up(struct spread *s, double lost_ns);
// An estimate of the round trip between two holders, from their places and their round trips to the caller.
double spread_distance_ns(const struct spread_holder *a, const struct spread_holder *b);
// The longest distance from the first holder of a member that could make the loop faster; 0: none could.
double spread_reach_ns(const struct spread *s, struct spread_load load);

// A holder's position in the tree along which totals are merged. Each site has a head, which alone sends totals out of
// it. In the caller's site, up to 16 holders all send theirs to the caller, which is the fewest hops.
struct spread_seat {
    uint16_t parent;    // an earlier place of the plan; the first one is its own
    bool tells_totals;  // to the caller, and not to its parent
};

void spread_seat_holders(const struct spread *s, uint64_t callers_site, struct spread_seat seats[ARRAY_HOLDERS_MAX]);

#endif
