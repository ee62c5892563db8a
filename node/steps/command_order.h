// The order of `task run --data`: the arguments of a step whose kind runs a command (command.c). Its whole inputs are
// the files of --send, in this order. Pure; any thread.
//
//   order    slice words | u8 enum task_placeholders | u32 seconds | u32 cpus | u64 memory | u8 enum aggregate_op, or 0
//            | u32 K | u32 sent files, each: u8 enum command_sent_form | slice: its name, and a zero byte
//   a value  with an op, an aggregate whose part is the shard. Else u32 exit status | a result (task/part_result.c)
//   an error u32 exit status | the end of the program's error output
#ifndef NODE_STEPS_COMMAND_ORDER_H
#define NODE_STEPS_COMMAND_ORDER_H

#include "gossip/reduce/aggregate.h"
#include "runs/task/tail.h"

enum { COMMAND_SENT_MAX = 63 };  // the offers are a step's 64th input
enum command_sent_form { COMMAND_SENT_FILE, COMMAND_SENT_PROGRAM, COMMAND_SENT_FOLDER };  // folder: node/sandbox/pack.h

struct command_order {
    struct slice words;  // each ends with a zero byte
    enum task_placeholders placeholders;
    uint32_t seconds, cpus;  // 0: as for a task without --timeout, or --cpus
    uint64_t memory_bytes;
    enum aggregate_op op;
    uint32_t best, sent_count;
    const char *sent_names[COMMAND_SENT_MAX];
    enum command_sent_form sent_forms[COMMAND_SENT_MAX];
    struct slice sent_list;  // the bytes that these two were read from
};

void command_order_write(struct writer *w, const struct command_order *o);
// Reads untrusted bytes, into which the order points. False: they are invalid.
bool command_order_read(struct slice bytes, struct command_order *o);
// Writes the source for the owner's log: the words, and each sent file of `sent` that is text and still fits.
void command_order_source(struct writer *w, const struct command_order *o, const struct slice *sent);

#endif
