// WSL2 detection, with the facts that a peer there needs. Reads system files.
#ifndef NODE_COMPUTE_WSL_H
#define NODE_COMPUTE_WSL_H

#include <jansson.h>
#include <stdbool.h>

#include "hip/facts.h"

struct wsl {
    bool here;
    bool mirrored;  // it shares Windows' addresses; otherwise others can't reach it at its own
    bool driver;    // Windows' driver for NVIDIA cards provides its library, HIP_WSL_CUDA
};

// `root`: prefix for every path; "", except in tests.
void wsl_look(const char *root, struct wsl *out);
// For docs/reference/json.md, hw: null outside WSL2.
json_t *wsl_json(const struct wsl *w);

#endif
