// One peer's part in a question for the load of many members. The watcher lists the members that it wants to hear. It
// cuts the list into LOAD_FANOUT pieces, and sends each to one member in it, which does the same with the rest of its
// piece. Answers come back up that tree: sums over all members, and rows only of those that the watcher shows. So the
// watcher receives LOAD_FANOUT answers whatever the size of the mesh.
//
//   open --> ask each child --> told .. told --all have answered, or the time is over--> write
//
//   list     for each member: u64 key, the first 8 bytes of its id, big-endian | u8 LOAD_SHOWN, LOAD_REACHED
//   answer   u64 sums[LOAD_SUMS] | for each shown member that has answered: u64 key | u32 size, row (load.h)
//
// The question for GPUs goes the same way. Its rows (gpu_report.h) are longer, so fewer members are shown at once.
//
// Invariants
//   1. A child has less time than its parent, so a silent member costs only the answers of its own piece.
//   2. A child's answer counts once, for at most the members of its piece, with one row at most for each shown one.
//
// Pure; one thread.
#ifndef NODE_INSPECT_LOAD_TREE_H
#define NODE_INSPECT_LOAD_TREE_H

#include "core/bytes.h"
#include "core/error.h"

// Bytes, and bytes a second; what is busy in thousandths. Only one peer of a machine adds the machine's numbers.
#define LOAD_SUMS_EACH(X)             \
    X(ANSWERED, answered)             \
    X(HIDDEN, private)                \
    X(HOSTS, hosts)                   \
    X(CPUS, cpus)                     \
    X(CPUS_BUSY, cpus_busy)           \
    X(MEMORY, memory_bytes)           \
    X(MEMORY_USED, memory_used_bytes) \
    X(DISK, disk_bytes)               \
    X(DISK_FREE, disk_free_bytes)     \
    X(GPUS, gpus)                     \
    X(GPUS_BUSY, gpus_busy)           \
    X(TX, tx_bytes_per_s)             \
    X(RX, rx_bytes_per_s)             \
    X(PARTS, parts)

enum load_sum {
#define LOAD_SUM_ENUM(NAME, name) LOAD_##NAME,
    LOAD_SUMS_EACH(LOAD_SUM_ENUM)
#undef LOAD_SUM_ENUM
        LOAD_SUMS
};

enum {
    LOAD_SHOWN = 1,
    LOAD_REACHED = 2,  // others can connect to it, so it should lead its piece
};

enum {
    LOAD_FANOUT = 16,
    LOAD_ENTRY = 9,
    LOAD_SHOWN_MAX = 128,
    LOAD_ROW_MAX = 768,
    LOAD_ANSWER_MAX = 8 * LOAD_SUMS + LOAD_SHOWN_MAX * (8 + 4 + LOAD_ROW_MAX),
};

enum { LOAD_GPUS_SHOWN_MAX = 32, LOAD_GPUS_ROW_MAX = 3840 };

struct load_limits {
    size_t shown, row_size;
};
#define LOAD_LIMITS      ((struct load_limits){LOAD_SHOWN_MAX, LOAD_ROW_MAX})
#define LOAD_GPUS_LIMITS ((struct load_limits){LOAD_GPUS_SHOWN_MAX, LOAD_GPUS_ROW_MAX})

struct load_child {
    uint64_t key;
    struct slice list;  // its piece, beginning with itself
    bool over;          // it has answered, or can't be asked
};

struct load_tree {
    struct load_limits limits;
    uint8_t *list;
    struct load_child children[LOAD_FANOUT];
    uint32_t child_count;
    uint64_t until_ms, child_wait_ms;
    uint64_t sums[LOAD_SUMS];
    uint8_t *answer;  // room for the sums, then the rows
    size_t size;
};

// `list` begins with this peer, which has `sums` and `row`. MALFORMED, NO_MEMORY; close it in any case.
CORE_MUST_USE enum core_err load_tree_open(struct load_tree *t, struct load_limits limits, struct slice list,
                                           const uint64_t sums[LOAD_SUMS], struct slice row, uint64_t wait_ms,
                                           uint64_t now_ms);
void load_tree_close(struct load_tree *t);
// An empty answer: that child can't be asked. MALFORMED, NO_MEMORY: nothing of it counts.
CORE_MUST_USE enum core_err load_tree_told(struct load_tree *t, uint64_t child, struct slice answer);
bool load_tree_done(const struct load_tree *t, uint64_t now_ms);
struct slice load_tree_answer(struct load_tree *t);  // valid until the next call

#endif
