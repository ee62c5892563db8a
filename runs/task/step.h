// Steps of a reduced task (reduction.h): what a decided value does beside counting results. Pure; any thread.
//
//   CUT     u8 1 | id root | set
//   TOTAL   u8 2 | u32 height of the cut | set | hash | u64 size | u8 keepers, ids | u16 size, bytes of a small total
//   VOID    u8 3 | set
//   LOST    u8 4 | hash of the total
//   set     u16 size, bytes: bit i of byte k is holder 8 k + i, in the order in which their first results counted
#ifndef RUNS_TASK_STEP_H
#define RUNS_TASK_STEP_H

#include "core/signed.h"
#include "runs/statement.h"

enum task_step_kind { TASK_STEP_CUT = 1, TASK_STEP_TOTAL, TASK_STEP_VOID, TASK_STEP_LOST };

enum {
    TASK_HOLDERS_MAX = 4096,
    TASK_KEEPERS = 2,
    TASK_STEP_LIMIT = STATEMENT_BODY,  // the root announces its TOTAL by a statement
    TASK_TOTAL_HEAD = 1 + 4 + 2 + TASK_HOLDERS_MAX / 8 + CORE_HASH_SIZE + 8 + 1 + TASK_KEEPERS * CORE_ID_SIZE + 2,
    TASK_SMALL_TOTAL = TASK_STEP_LIMIT - TASK_TOTAL_HEAD,  // bytes of a total that stands in its decision
};

struct task_set {
    uint8_t bits[TASK_HOLDERS_MAX / 8];
};

static inline bool task_set_has(const struct task_set *s, uint32_t holder)
{
    return s->bits[holder / 8] >> holder % 8 & 1;
}

static inline void task_set_add(struct task_set *s, uint32_t holder)
{
    s->bits[holder / 8] |= (uint8_t)(1 << holder % 8);
}

struct slice task_set_bytes(const struct task_set *s);       // a view, without the zeros at the end
bool task_set_read(struct task_set *s, struct slice bytes);  // false: too long
bool task_set_within(const struct task_set *a, const struct task_set *b);
bool task_sets_meet(const struct task_set *a, const struct task_set *b);
void task_set_join(struct task_set *to, const struct task_set *other);

struct task_step {
    enum task_step_kind kind;  // 0: none
    uint32_t height;           // of the cut; a CUT has it only once it is decided
    struct core_id root;
    struct task_set set;  // a CUT or a TOTAL without holders only closes the open cut
    struct core_hash hash;
    uint64_t size;
    uint32_t keeper_count;
    struct core_id keepers[TASK_KEEPERS];
    struct slice bytes;  // a view
};

// Does the total stand in its decision, which all members get? Otherwise its keepers have it.
static inline bool task_step_carries_total(const struct task_step *total)
{
    return total->bytes.size == total->size;
}

void task_step_write(struct writer *w, const struct task_step *step);
void task_step_read(struct reader *r, struct task_step *step);  // the reader fails at a false one

#endif
