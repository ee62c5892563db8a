#include "llm/model/answer/gpu_place.h"

#include <stdio.h>
#include <string.h>

#include "llm/hip/compare.h"

enum { TEXTS_PART = 4 };  // of a GPU's memory

bool model_device_is_gpu(const struct model_device *p)
{
    return p->device[0] && strcmp(p->device, "cpu") != 0;
}

// Its memory within the limit, and the part for texts: a quarter of the total, or one text of maximum length.
static enum core_err find_room(struct gpu_place *g, struct model_device *to, const struct answer_options *options)
{
    const uint64_t matrices = weights_copy_size(options->weights, options->part);
    const uint32_t batches = g->batches ? g->batches : 1;
    const uint64_t fixed = matrices + batches * answer_reader_memory(options), one = answer_memory(options);
    const uint64_t left = to->bytes > fixed ? to->bytes - fixed : 0, part = to->bytes / TEXTS_PART;
    const uint64_t texts = part < one ? one : part < left ? part : left;
    g->texts_bytes = texts / batches;
    if (texts > left) {
        snprintf(to->why, sizeof to->why, "%s: the model needs %llu MiB of its memory, and may take %llu", to->device,
                 (unsigned long long)((fixed + one) >> 20) + 1, (unsigned long long)(to->bytes >> 20));
        return CORE_ERR_NO_MEMORY;
    }
    to->bytes = fixed + texts;
    return CORE_ERR_OK;
}

void gpu_place_close(struct gpu_place *g)
{
    if (!g->device) return;
    weights_copy_close(&g->weights);
    hip_device_close(g->device);
    g->device = NULL;
}

enum core_err gpu_place_open(struct gpu_place *g, struct model_device *to, const struct answer_options *options)
{
    enum core_err err = find_room(g, to, options);
    if (!err) err = hip_device_open_told(to->device, NULL, &g->device, to->why, sizeof to->why);
    if (err) return err;
    uint32_t wrong;
    err = hip_compare_opened(g->device, &wrong);
    if (!err && (wrong & HIP_USE_ANSWERS)) err = CORE_ERR_VERIFY_FAILED;
    if (!err) err = weights_copy_open(&g->weights, g->device, options->weights, options->config, options->part);
    if (err) {
        hip_device_why(g->device, to->why, sizeof to->why);
        if (err == CORE_ERR_VERIFY_FAILED) snprintf(to->why, sizeof to->why, HIP_COMPARE_DIFFERS);
        gpu_place_close(g);
        return err;
    }
    g->part = options->part;
    return CORE_ERR_OK;
}

void model_device_leave(struct model_device *place, enum core_err err)
{
    place->failed = err != CORE_ERR_NO_MEMORY && err != CORE_ERR_WOULD_BLOCK;
    if (!place->why[0] && err != CORE_ERR_WOULD_BLOCK)
        snprintf(place->why, sizeof place->why, "%s", core_error_text(err));
    snprintf(place->device, sizeof place->device, "cpu");
    place->bytes = 0;
}
