// Parts of the cut (cut.h): cut_choice.c chooses each holder's box of blocks, and cut.c finds its passes and transfers.
#ifndef ARRAYS_CUT_PARTS_H
#define ARRAYS_CUT_PARTS_H

#include "arrays/cut.h"

struct cut_spans {
    uint32_t count;
    struct kernel_span of[KERNEL_SPANS_MAX];
};

struct cutter {
    const struct cut_order *order;
    const struct array_operation *op;
    struct array_cut *cut;
    struct kernel_call call;
    struct kernel_box boxes[ARRAY_HOLDERS_MAX];  // by place; each may be empty
    struct cut_written *written;                 // in this pass
    uint32_t written_count, written_room;
    bool has_failed;            // no memory
    struct kernel_reach reach;  // of the box that was looked at last; the last field, since it needs no initial value
};

uint64_t cut_box_blocks(const struct kernel_box *box);
struct kernel_box cut_whole_box(const struct cutter *c);
void cut_look_at(struct cutter *c, const struct kernel_box *box);
void cut_find_spans(const struct cutter *c, uint32_t operand, bool writes, struct cut_spans *spans);
struct kernel_span cut_part(const struct cutter *c, const struct array_layout *layout, uint32_t operand,
                            uint32_t place);
// The memory that those bytes of a span take which lie outside of a holder's part.
uint64_t cut_remote_resident(const struct kernel_span *span, const struct kernel_span *part);
// Sets the boxes, the cut's choice and division, and which operands are trapped or wish another layout.
void cut_choose(struct cutter *c);
void cut_set_wish(struct cutter *c, uint32_t operand, const struct array_layout *wish, uint64_t waste);

#endif
