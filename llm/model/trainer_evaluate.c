// A trainer's loss on the held-out part of a text.
#include <math.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/trainer_parts.h"

enum core_err trainer_evaluate(struct trainer *trainer, const float *params, const struct dataset *data,
                               uint64_t windows, trainer_hook *hook, void *hook_context, double *loss)
{
    const struct held_out_part all = {.windows = windows, .stride = 1};
    uint64_t read;
    enum core_err err = trainer_evaluate_part(trainer, params, data, &all, hook, hook_context, &read, loss);
    return !err && read == 0 ? CORE_ERR_TOO_SHORT : err;
}

// Windows that were chosen by what is learned in them count the same each: those with more of it come more often.
static void add_losses(const struct trainer *t, const struct dataset *data, uint32_t sequences, double *sum,
                       uint64_t *weight)
{
    const struct model_config *c = &t->config;
    if (!data->by_learned) {
        for (uint64_t i = 0; i < (uint64_t)sequences * c->context; i++) *sum += (double)t->losses[i];
        *weight += t->model.learned;
        return;
    }
    for (uint32_t s = 0; s < sequences; s++) {
        const uint64_t window = (uint64_t)s * (c->context + 1);
        uint32_t learned = 0;
        for (uint32_t i = 1; i <= c->context; i++) learned += !(data_token(c, t->tokens, window + i) & DATA_ONLY_READ);
        if (learned) *sum += trainer_sum_losses(t->losses + (size_t)s * c->context, c->context) / learned;
        *weight += learned > 0;
    }
}

static void tell_answers(const struct trainer *t, uint32_t sequence, uint64_t start, const struct held_out_part *part)
{
    const struct model_config *c = &t->config;
    const uint64_t window = (uint64_t)sequence * (c->context + 1);
    const float *losses = t->losses + (size_t)sequence * c->context;
    uint32_t first = 0;  // of the answer; 0: there is none
    bool read = false;   // what is before it
    for (uint32_t i = 0; i <= c->context; i++) {
        const bool only_read = data_token(c, t->tokens, window + i) & DATA_ONLY_READ;
        if (only_read && first)
            part->answer(part->to, start + first, i - first, trainer_sum_losses(losses + first - 1, i - first));
        if (only_read) first = 0;
        if (!only_read && !first && read) first = i;
        read = only_read;
    }
}

enum core_err trainer_evaluate_part(struct trainer *trainer, const float *params, const struct dataset *data,
                                    const struct held_out_part *part, trainer_hook *hook, void *hook_context,
                                    uint64_t *read, double *loss)
{
    struct trainer *t = trainer;
    const struct model_config *c = &t->config;
    check(part->stride > 0);
    const uint64_t window = (uint64_t)c->context + 1, all = data_held_out_windows(data, c, part->windows);
    uint64_t count = part->first < all ? (all - part->first + part->stride - 1) / part->stride : 0;
    if (part->most && count > part->most) count = part->most;
    const uint64_t batches = (count + c->batch - 1) / c->batch;
    const uint32_t unit = data_token_size(c);
    double sum = 0;
    uint64_t weight = 0;
    *read = count;
    *loss = 0;
    if (count == 0) return CORE_ERR_OK;
    enum core_err err = trainer_make_room(t, c->batch);
    if (err) return err;
    hip_upload(t->stream, t->params, params, t->elements * sizeof(float));
    for (uint64_t first = 0, batch = 1; first < count; first += c->batch, batch++) {
        uint32_t sequences = (uint32_t)(count - first < c->batch ? count - first : c->batch);
        for (uint32_t i = 0; i < sequences; i++) {
            const uint64_t start = data_held_out_start(data, c, all, part->first + (first + i) * part->stride);
            memcpy(t->tokens + i * window * unit, data->held_out + start * unit, window * unit);
        }
        err = model_losses(&t->model, t->params, t->tokens, sequences, t->losses);
        if (err) return err;
        add_losses(t, data, sequences, &sum, &weight);
        for (uint32_t i = 0; i < sequences && part->answer; i++)
            tell_answers(t, i, data_held_out_start(data, c, all, part->first + (first + i) * part->stride), part);
        if (hook && !hook(hook_context, (uint32_t)batch, (uint32_t)batches, sum)) return CORE_ERR_INTERRUPTED;
        if (part->enough && part->enough(hook_context)) count = *read = first + sequences;
    }
    if (!weight) *read = 0;  // none of them had anything to guess
    if (weight) *loss = sum / (double)weight;
    return isfinite(*loss) ? CORE_ERR_OK : CORE_ERR_NON_FINITE;
}
