// Check of the output path of `model export` (tools/cli/output_path.h): it must not replace other files, nor write into
// a folder with another model's files, which programs would read together. One thread.
#ifndef LLM_TOOLS_TRAIN_EXPORT_PLACE_H
#define LLM_TOOLS_TRAIN_EXPORT_PLACE_H

#include "tools/cli/call.h"

struct export_place {
    const char *path;
    const char *run;  // the exported run's id in hex; NULL: the peer is asked
    bool folder;
    bool device;   // a device or pipe: written to directly
    bool compare;  // an existing file must have the same bytes
};

// 0, or the exit status with the reason printed. An earlier export of the same run may be replaced.
int export_place_look(struct call *call, const char *as, const char *path, const char *run, struct export_place *out);
// Removes files of earlier models from a folder, except the `count` files that were just written.
void export_place_clear(const struct call *call, const struct export_place *p, const char (*names)[64], uint32_t count);

#endif
