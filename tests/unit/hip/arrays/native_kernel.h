// A kernel whose image is a function of the test, for a queue without a peer. All its parameters are pointers.
#ifndef TESTS_UNIT_HIP_ARRAYS_NATIVE_KERNEL_H
#define TESTS_UNIT_HIP_ARRAYS_NATIVE_KERNEL_H

#include <stdio.h>
#include <stdlib.h>

#include "hip/arrays/cores/engine_parts.h"
#include "hip/arrays/queue/queue.h"
#include "core/check.h"
#include "hip/user/compiler/queued.h"

struct native_parameter {
    uint8_t uses, merge;  // enum kernel_use and enum kernel_reduction
};

typedef void native_entry(const struct kernel_call *call, uint32_t count, void *stacks, uint32_t reverse);

// Each block has one thread. A fault unloads the function.
static struct mycel_code *native_kernel(struct mycel_queue *q, native_entry *entry,
                                        const struct native_parameter *parameters, uint32_t count)
{
    static struct kernel_bundle b;
    uint8_t uses[5 * KERNEL_PARAMETERS_MAX + 1] = {0}, merges[KERNEL_PARAMETERS_MAX];
    struct mycel_code *code;
    struct slice bytes;
    b = (struct kernel_bundle){.source.data = (const uint8_t *)"", .image_count = 2};
    b.signature = (struct kernel_signature){.name = "native", .block_x = 1, .block_y = 1, .count = count};
    for (size_t i = 0; i < count; i++) {
        b.signature.parameters[i] = (struct kernel_parameter){.type = KERNEL_U32, .pointer = true};
        snprintf(b.signature.parameters[i].name, KERNEL_NAME_SIZE, "p%zu", i);
        uses[5 * i] = parameters[i].uses;
        uses[5 * i + 2] = sizeof(uint32_t);
        merges[i] = parameters[i].merge;
    }
    b.images[0] = (struct kernel_image){.target = KERNEL_USES_IMAGE, .code = {uses, 5 * (size_t)count + 1}};
    b.images[1] = (struct kernel_image){.target = KERNEL_MERGES_IMAGE, .code = {merges, count}};
    check(!kernel_bundle_write(&b, &bytes) && !mycel_code_open(q, bytes.data, bytes.size, &code));
    free((void *)(uintptr_t)bytes.data);
    code->image = code->bytes;
    code->cores = array_cores_count(array_engine_cores(q->engine));
    code->loaded = calloc(code->cores, sizeof *code->loaded);
    check(code->loaded);
    for (uint32_t core = 0; core < code->cores; core++) {
        uint8_t **stacks = &q->engine->of[core].stacks;
        if (!*stacks) *stacks = kernel_memory_map(KERNEL_CPU_STACKS, false);
        code->loaded[core] = (struct kernel_cpu){.stacks = *stacks, .entry = entry};
    }
    return code;
}

// Its one argument is null.
static inline struct mycel_call native_call(struct mycel_queue *q, native_entry *entry, uint32_t blocks)
{
    struct mycel_code *code = native_kernel(q, entry, &(struct native_parameter){0}, 1);
    return (struct mycel_call){
        .code = code, .over = {blocks, 1, 1}, .count = 1, .values = {{.kind = MYCEL_VALUE_ARRAY}}};
}

#endif
