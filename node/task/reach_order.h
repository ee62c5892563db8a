// A reach (runs/task/reach.h) with its own memory, and as a client orders it. Loop's thread.
#ifndef NODE_TASK_REACH_ORDER_H
#define NODE_TASK_REACH_ORDER_H

#include <jansson.h>

#include "core/hash.h"
#include "core/sign.h"
#include "runs/task/reach.h"

// Values of variables: 32 bytes of salt, then each value and a zero byte, in the order of the names.
enum { VARIABLES_SALT = 32, VARIABLES_BYTES = VARIABLES_SALT + 32768 };

// Are these untrusted bytes the values of a sound reach?
bool variables_match(struct slice values, const struct task_reach *reach);

// `reach` points into the struct, which therefore can't be moved.
struct owned_reach {
    struct task_reach reach;
    uint8_t folders[REACH_FOLDERS_BYTES], variables[REACH_NAMES_BYTES], workdir[REACH_PATH_SIZE];
    struct core_hash values_hash;
};

// `from` is sound.
void owned_reach_copy(struct owned_reach *to, const struct task_reach *from);

struct reach_order {
    struct owned_reach owned;
    uint8_t values[VARIABLES_BYTES];
    size_t values_size;
};

// Reads the fields `folders`, `network`, `env` and `workdir` (docs/reference/json.md). `key` is this peer's. Returns
// what is wrong; NULL: nothing.
const char *reach_order_read(struct reach_order *order, const json_t *request, const struct core_key *key);

#endif
