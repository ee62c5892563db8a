// Control flow graph of one function of an LLVM module: its instructions, and its blocks in an order in which each
// stands behind all that lead to it, back edges aside, and each loop is in one piece. A barrier ends its block. Memory
// and failures are the module's (ir.h).
#ifndef HIP_USER_IR_FLOW_H
#define HIP_USER_IR_FLOW_H

#include "hip/user/ir/ir.h"

#define FLOW_DIVISIONS "udiv sdiv urem srem"

// How a value differs between lanes (uniformity.h).
struct flow_shape {
    bool known, varying;
    int64_t stride;  // from lane to lane; an exact 0: it is uniform
    bool exact;      // otherwise the stride holds unless a number wrapped or a row ended, which is checked when it runs
    uint32_t zeros;  // low bits of lane 0's value that are certainly 0
    bool is_thread;  // the value is the thread's number, in a type that holds it
};

struct flow_operand {
    const char *type, *text;
    struct flow_instruction *made;  // NULL: a constant or a global
    struct flow_block *source;      // of a phi
};

struct flow_instruction {
    const char *op, *type, *flags, *detail;  // as in ir.h, but an atomicrmw is "void", and a disjoint `or` is "add"
    const char *convention;                  // a call's: "fastcc " or ""
    struct flow_operand *operands;
    uint32_t count;
    uint32_t line;  // in the module; 0: it is the branch of a block that was split
    struct flow_block *block;
    // ---- lanes_arrays.h ----
    uint32_t interleaved;    // of an alloca: bytes of an element, if the lanes' elements lie side by side; else 0
    const char *own_detail;  // of such an alloca and of its getelementptrs: the type in one thread's array
    // ---- uniformity.h ----
    struct flow_shape shape;
    bool leaves_block;             // another block uses it
    struct flow_block *kept_from;  // the outermost loop that lanes leave with its values of different iterations
};

struct flow_block {
    struct flow_instruction *code;  // the last is a branch; its operand, if it has one, chooses
    uint32_t size;
    struct flow_block **after;  // the first is taken where no case fits ..
    const char **cases;         // .. and each other one for this value
    struct flow_block **before;
    uint32_t after_count, before_count;
    uint32_t place;                // in the order
    struct flow_block *dominator;  // the nearest; NULL for the entry
    struct flow_block *loop;       // head of the innermost loop that it is in, which may be itself; or NULL
    struct flow_block *outer;      // of a head: that of the loop around its own
    uint32_t last;                 // of a head: the place of its loop's last block
    uint32_t mark;                 // for searches
    bool has_barrier;              // as its last instruction before the branch
    bool loop_has_barrier;         // of a head
    bool is_split;                 // the next block has the rest of LLVM's block
    // ---- uniformity.h ----
    struct flow_block *same;  // a dominator whose lanes all arrive here if any does, or NULL
    bool follows;             // .. and some do whenever that one has run
    bool one_way;             // all lanes arrive by the same edge
    bool is_unequal;          // of a head: the lanes leave by their own data, and not by counting from their indices
    bool together;            // of a head: all lanes leave the loop at once
};

struct flow {
    struct ir *m;
    uint32_t first_line, last_line;  // of the function
    struct flow_instruction *code;
    struct flow_block **order;
    uint32_t code_size, block_count, mark;
    uint32_t padded_row;  // for uniformity.h: the threads of a block's row, if each row begins a unit; else 0
};

// Reads a function without parameters.
void flow_read(struct flow *f, struct ir *m, const char *name);
// The same with smaller blocks, which the vectoriser can treat apart. A block also ends in front of a barrier and of
// its first division, and behind the phis of a loop that has a barrier.
void flow_read_for_lanes(struct flow *f, struct ir *m, const char *name);
bool flow_is(const struct flow_instruction *i, const char *ops);  // one of these, separated by spaces
bool flow_calls(const struct flow_instruction *i, const char *function);
bool flow_is_ballot(const struct flow_instruction *i);  // MYCEL_BALLOT of device/runtime.inc
// Whether it loads an argument, or the block's place. These stay as they are while a block runs.
bool flow_reads_launch(struct ir *m, const struct flow_instruction *i);
bool flow_is_cheap(struct ir *m, const struct flow_instruction *i);  // and gives the same wherever it is computed
const char *flow_global(struct ir *m, const struct flow_operand *address);  // the variable in a constant; or NULL
// If an i1 is `wanted` just when its first operand and another one both are: the other one. Else NULL.
const struct flow_operand *flow_second_of_joint(const struct flow_instruction *i, bool wanted);
bool flow_in_loop(const struct flow_block *b, const struct flow_block *head);
bool flow_carries_float(const struct flow_block *head);                    // from one iteration of its loop to the next
const struct flow_operand *flow_base(const struct flow_operand *address);  // what its getelementptrs start from
bool flow_constant(const struct flow_operand *o, int64_t *value);  // false: it is no integer constant of 64 bits

#endif
