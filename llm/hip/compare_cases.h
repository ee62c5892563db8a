// Cases of llm/hip/compare.h, internal to hip/. A case takes its memory from a scene and launches kernels. It runs
// three times, and must take the same memory each time: to find its size, on the CPU, and on the device.
#ifndef LLM_HIP_COMPARE_CASES_H
#define LLM_HIP_COMPARE_CASES_H

#include "core/philox.h"
#include "llm/hip/compare.h"

struct compare_scene {
    struct hip_stream *stream;  // NULL: the size is being found, and nothing is launched
    uintptr_t base;             // device address of the memory
    uint8_t *input;             // on the CPU's turn: gets a copy of the memory's first content; else NULL
    size_t used;
    size_t compared;  // bytes whose content is the same on every device; 0: all
    struct rng rng;
    enum hip_compare_size size;
    uint32_t units;             // of the device
    enum hip_weight_type type;  // for a case that runs with each
    float *chunks[2];           // a list to be uploaded
};

struct compare_case {
    const char *name;
    void (*run)(struct compare_scene *s);
    uint32_t uses;  // work that needs these kernels
    enum { COMPARE_ONCE, COMPARE_INTEGER_TYPES, COMPARE_ALL_TYPES } types;
    enum hip_compare_size least;
};
extern const struct compare_case compare_cases[];  // a name of NULL ends them

#endif
