// Resolution of `train --data`, `--held-out` and `--test`: files, a named text on this machine, or an object in the
// mesh's store (tools/cli/name_resolution.h). One thread.
#ifndef LLM_TOOLS_TRAIN_TRAIN_DATA_H
#define LLM_TOOLS_TRAIN_TRAIN_DATA_H

#include "core/hash.h"
#include "tools/cli/name_resolution.h"

enum train_from {
    TRAIN_FROM_FILES,  // also for a call without --data
    TRAIN_FROM_OWN,    // `set` is a text from 'data ls'
    TRAIN_FROM_HASH,   // .. the first digits of a data set
    TRAIN_FROM_RUN,    // .. the data set with the name `name` in the mesh
    TRAIN_FROM_STORE,  // a file or folder with the name `name` in the mesh
};

struct train_data {
    enum train_from from;
    char name[NAME_RESOLUTION_NAME_SIZE], set[NAME_RESOLUTION_NAME_SIZE];
};

// Returns 0, or the exit status after printing an error. Chooses nothing while it is unknown which texts are private.
int train_data_choose(struct call *call, struct train_data *out);
// Whether it is a data set, which the peer has or can fetch itself.
bool train_data_whole(const struct train_data *data);

#endif
