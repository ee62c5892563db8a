// Header of NumPy's .npy format, from untrusted bytes. Pure; any thread.
#ifndef GOSSIP_REDUCE_NPY_H
#define GOSSIP_REDUCE_NPY_H

#include "core/bytes.h"
#include "core/error.h"

enum { NPY_DIMENSIONS_MAX = 32 };

struct npy {
    char type;  // f, i, u or b
    bool big_endian, by_column;
    uint32_t width, rank;
    uint64_t sizes[NPY_DIMENSIONS_MAX], count;
    char dimensions[NPY_DIMENSIONS_MAX * 11];  // "2,3"; "" for one or none
};

// Fills a zeroed `n`; the elements come next. MALFORMED; UNSUPPORTED: they are no numbers of up to 64 bits.
CORE_MUST_USE enum core_err npy_read_head(struct reader *r, struct npy *n);

#endif
