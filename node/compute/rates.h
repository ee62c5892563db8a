// Measured rates of a device: its arithmetic rate from matrix products, its memory rate from axpy over long vectors.
// They are stored in HOME/rates, since a device with the same driver keeps its speed.
#ifndef NODE_COMPUTE_RATES_H
#define NODE_COMPUTE_RATES_H

#include "hip/facts.h"
#include "node/home/home.h"

struct rates {
    double gflops;        // repro-fp32 matrix products, 1e9 operations a second
    double gbytes_per_s;  // reads and writes of the device's memory, 1e9 bytes a second
};

// Gets the stored rates of the device with these facts; false: there are none.
bool rates_recall(const struct home *h, const char *name, const struct hip_facts *facts, struct rates *out);
CORE_MUST_USE enum core_err rates_keep(const struct home *h, const char *name, const struct hip_facts *facts,
                                       const struct rates *rates);

#endif
