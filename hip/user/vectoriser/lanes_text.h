// Text of the vectorised function while it is written (lanes.c). Each value of the thread's function has up to four
// forms. They pass between blocks in variables, which are stack slots that Clang turns into registers again.
#ifndef HIP_USER_VECTORISER_LANES_TEXT_H
#define HIP_USER_VECTORISER_LANES_TEXT_H

#include <stdio.h>

#include "hip/user/analysis/uniformity.h"

enum lanes_form {
    LANES_FIRST,   // lane 0's, unless it is varying
    LANES_HOLDS,   // an i1: its stride holds; only where that isn't exact
    LANES_VECTOR,  // only where it doesn't follow from the first lane's, or from the operands
    LANES_KEPT,    // each lane's last, for uses behind a loop that lanes leave at different times
    LANES_FORMS,
};

// The likely relation of a value's lanes (lanes_trends.h). A combination has the later one of its parts.
enum lanes_trend { LANES_SAME, LANES_CONSECUTIVE, LANES_UNKNOWN, LANES_APART };

#define LANES_LIKELY ", !prof !{!\"branch_weights\", i32 2000, i32 1}"  // of a branch: its first label

// The alias scope of the launch's state (flow_reads_launch). Clang can't see by itself that no store of the kernel
// changes an argument, and would read it again and compute all that follows from it. No node of Clang has this number.
#define LANES_LAUNCH_SCOPE "!2000000000"
#define LANES_RARE_LOOP    "!2000000001"

// A variable that crosses from one stretch to another (lanes_stretches.h) exists for each unit, unless it is common.
// The function is written twice, and the first time finds out which ones cross.
struct lanes_variable {
    const char *name, *type;
    bool is_common;   // all units of a block give it the same values
    bool has_truths;  // its lanes are truth values, as `bits`; a vector of i1 in memory is slow
    bool is_mask;     // it begins as 0
    bool crosses;
    uint32_t stretch;               // of its first access; 0: it has had none
    uint32_t first_set, last_set;   // stretches
    const struct flow_block *loop;  // the last one without a barrier in which it is set; or NULL
    const char *local;              // a slot that stands for it while that loop is written; or NULL
    // ---- while a scalar copy is written (lanes_scalar.c) ----
    const char *array;  // that has its lanes; or NULL
    bool is_changed;
};

// The state of an instruction.
struct lanes_value {
    const char *bits;                              // of a phi of truth values, within its block
    const char *forms[LANES_FORMS];                // within its block
    struct lanes_variable *saved[LANES_FORMS];     // for other blocks; NULL: none needs this form
    struct lanes_variable *arriving[LANES_FORMS];  // of a phi: where edges leave its next value
    struct lanes_variable *memory;                 // of an alloca: the arrays of all lanes
    const char *own_array;                         // .. and one that a scalar copy uses instead; or NULL
    // Instructions that compute it again from the thread's number and from saved values, which is cheaper than to keep
    // a vector, or a copy for each unit. 0: it isn't derived in that way.
    uint32_t derivation;
    bool is_linear;  // lanes_is_linear
    enum lanes_trend trend;
    uint32_t
        ready;  // 1 + the cycle of its loop's iteration in which it is ready; 0: it waits for no phi (lanes_costs.h)
    bool is_shared;        // its vector is saved in the variable of another value (lanes_stretches.h)
    const char *foreseen;  // lane 0's value, while the vector code of a guarded region is written; or NULL
    // ---- of a load or store (lanes_bounds.h) ----
    uint32_t lead, tail;  // bytes in front of it and behind it that its check covers, too
    bool is_covered;      // by the check of an earlier one
};

// The state of a block.
struct lanes_block {
    struct lanes_variable *waiting;     // a bit for each lane that waits for it
    struct lanes_variable *lanes;       // the lanes that are in it, for the blocks that have the same ones
    const struct flow_block *follower;  // that runs whenever this one has; or NULL
    // ---- lanes_stretches.h; of a loop's head, the first two concern the whole loop ----
    bool begins_stretch, ends_stretch;
    bool spans_stretches;  // of a loop's head
    uint32_t stretch;      // in which it was written
    // ---- lanes_active.h ----
    const struct flow_block *filter;  // a block whose filter all threads here have passed; or NULL
    bool has_work;                    // it accesses memory, or has another effect
    bool leads_to_filter;             // all threads go on to one, and have no work on their way
    // ---- lanes_regions.h ----
    uint32_t scalar_most;  // lanes up to which the region that begins here runs its scalar copy; 0: it has none
    uint32_t region_last;  // its last place
    bool is_scalar_only;   // it has no vector code
    bool has_tail;  // it is a loop, and counts its lanes before each iteration; the scalar copy finishes the last ones
    bool is_guarded;    // its vector code is only for all lanes, in one row of a flat index
    bool tests_apart;   // its scalar copy is only for lanes that pass the test of lanes_apart.h
    bool has_no_gaps;   // its lanes are neighbours
    bool is_in_region;  // the block has a scalar copy
};

struct lanes_code {
    struct ir *m;
    struct flow flow;
    struct flow whole;  // the same graph with a block's threads as its lanes, if the function has several stretches
    uint32_t width, threads;  // of a unit, and of a block
    uint32_t row;             // threads in a row of the block
    uint32_t span;            // threads that fill units without a gap: the block's, or a row's if rows are padded
    uint32_t register_bytes;  // of the target's vectors
    bool has_masks;           // the target has a masked instruction for any access, as AVX-512 does
    bool is_long;             // an access gets no second way for when all lanes are there, to spare Clang's time
    bool has_shared;          // the function uses variables of the image, such as shared memory
    bool has_barriers;
    bool is_by_rows;  // each row of the block begins a unit
    bool runs_block;  // the function runs all units of a block, and not one
    bool any_block;   // `threads` is only a limit. With `runs_block`, the argument %first is their number
    FILE *body, *slots;
    const char *declarations;
    uint32_t rows_loaded;        // number of loads whose lanes lie apart
    uint32_t names;              // used so far
    struct lanes_value *values;  // by instruction
    struct lanes_block *blocks;  // by place
    struct lanes_variable *variables;
    uint32_t variable_count;
    const char *bits;              // the type with a bit for each lane
    struct lanes_variable *alive;  // the lanes that haven't returned early (lanes_returns.h); or NULL
    const char *first_unit;        // that has some
    const char *has_lost;          // a slot for an i1: a thread of the block has returned early
    bool is_intact;                // the code that is being written is for blocks in which none has
    // ---- of the stretch that is being written ----
    uint32_t stretch;  // its number, from 1 on
    uint32_t stretch_label;
    const char *unit;               // NULL: none is open
    const char *first, *all;        // the unit's first thread, and its lanes
    const char *own_row;            // its row of the block, if rows are padded
    const char *next_thread;        // a slot for the first thread of a later unit that may pass a filter
    bool is_busy;                   // a unit has something to do even if none of its threads passes a filter
    bool is_filtered;               // the code that is being written lies behind a filter
    const struct flow_block *loop;  // the outermost one within the stretch that is being written; or NULL
    const struct flow_block *full;  // a block that is known to have all lanes, within a guarded region; or NULL
    // ---- of the block that is being written ----
    const struct flow_block *block;
    const char *lanes, *masks[2];  // as `bits`, and as vectors of i1 for narrow values and for those of 64 bits
    const char *retreat;  // label of the block's general copy, until its copy for all lanes has had an effect; or NULL
};

struct lanes_value *lanes_value_of(const struct lanes_code *c, const struct flow_instruction *i);
// Whether the block is told to run by the one that it follows, and not by its edges.
bool lanes_is_follower(const struct lanes_code *c, const struct flow_block *b);
// Whether all threads of the block run it whenever one does. It needs `c->whole`.
bool lanes_has_all_threads(const struct lanes_code *c, const struct flow_block *b);
uint32_t lanes_units(const struct lanes_code *c);    // of a block
uint32_t lanes_in_unit(const struct lanes_code *c);  // at most: fewer than the width if a row or the block is shorter
const char *lanes_complete(struct lanes_code *c);    // the bits of those, as a constant

// Writes an instruction and returns the name of its value.
__attribute__((format(printf, 2, 3))) const char *lanes_emit(struct lanes_code *c, const char *format, ...);
const char *lanes_wide(struct lanes_code *c, const char *type);
// The type of whole bytes that has room for one such as i1 or i33, whose vectors are packed in memory.
const char *lanes_padded(const char *type);
const char *lanes_slot(struct lanes_code *c, const char *type);  // makes one, for use within a stretch
// Makes `count` slots of i64 that begin as 0 and outlast the block. Returns the one at `index`, which has its type.
const char *lanes_lasting_slot(struct lanes_code *c, uint32_t count, const char *index);
void lanes_store(struct lanes_code *c, const char *address, const char *type, const char *value);
const char *lanes_load(struct lanes_code *c, const char *address, const char *type);
const char *lanes_choose(struct lanes_code *c, const char *mask, const char *type, const char *yes, const char *no);
const char *lanes_bits_of(struct lanes_code *c, const char *truths);  // a vector of i1 as `bits`; idle lanes' are any
// The reverse, for choosing among values of a scalar type. The other gives that of `c->lanes`.
const char *lanes_mask_of(struct lanes_code *c, const char *bits, const char *type);
const char *lanes_mask(struct lanes_code *c, const char *type);
const char *lanes_splat(struct lanes_code *c, const char *type, const char *value);
// `count` elements of two vectors of that type, by their numbers. Those of `b` follow those of `a`.
const char *lanes_pick(struct lanes_code *c, const char *type, const char *a, const char *b, const uint32_t *picks,
                       uint32_t count);
// The vector of 0, `stride`, twice that and so on.
const char *lanes_numbers(struct lanes_code *c, const char *type, int64_t stride);
// Adds `stride` times a lane's number, an i64, to an integer or an address.
const char *lanes_step(struct lanes_code *c, const char *type, const char *value, int64_t stride, const char *lane);
const char *lanes_suffix(struct lanes_code *c, const char *type);  // its vector, as intrinsics name it
// Calls an intrinsic, and declares it the first time. `arguments`: "TYPE VALUE, ..".
const char *lanes_call(struct lanes_code *c, const char *type, const char *name, const char *arguments);
// `which`: "umin", "smax" and so on, of two integers or of two vectors of them.
const char *lanes_extreme(struct lanes_code *c, const char *which, const char *type, const char *a, const char *b);
const char *lanes_outermost(struct lanes_code *c, bool last);  // the number of the first or last lane that isn't idle
// Traps unless the i1 holds. `cause`: an address of guards.h, or 0.
void lanes_require(struct lanes_code *c, const char *condition, int cause);

// A loop over the lanes of `c->lanes`.
struct lanes_loop {
    uint32_t label;
    const char *slot, *state;  // the lanes that are left; with `end`, the lane's number
    const char *lane, *end;
    bool is_rare;  // Clang mustn't unroll it
};
// `counts`: no idle lane lies between the first and the last, so the loop counts, and Clang adds strides to addresses.
struct lanes_loop lanes_begin_loop(struct lanes_code *c, uint32_t label, bool counts);
void lanes_end_loop(struct lanes_code *c, struct lanes_loop l);  // goes on at the label "done" and its number

struct lanes_variable *lanes_variable(struct lanes_code *c, const char *type);  // makes one
bool lanes_is_per_unit(const struct lanes_variable *v);
const char *lanes_address(struct lanes_code *c, struct lanes_variable *v);
const char *lanes_get(struct lanes_code *c, struct lanes_variable *v);
void lanes_set(struct lanes_code *c, struct lanes_variable *v, const char *value);
void lanes_blend(struct lanes_code *c, struct lanes_variable *v, const char *value,
                 const char *bits);  // in these lanes
void lanes_add_bits(struct lanes_code *c, struct lanes_variable *v, const char *bits);
void lanes_forget(struct lanes_code *c, struct lanes_variable *v);  // its value is dead; `v` may be NULL

#endif
