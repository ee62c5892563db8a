#include "llm/model/outer.h"

#include "core/check.h"
#include "runs/train/update/outer.h"

// The elements of one tensor within a range: its first and the one after its last.
struct span {
    uint32_t tensor;
    uint64_t first, end;
};

static bool next_span(const struct model_config *config, uint64_t end, struct span *s)
{
    if (s->end >= end) return false;
    s->tensor = s->first == s->end ? tensors_find(config, s->end) : s->tensor + 1;
    s->first = s->end;
    s->end =
        s->tensor + 1 < tensors_count(config) ? tensors_at(config, s->tensor + 1).offset : tensors_elements(config);
    if (s->end > end) s->end = end;
    return true;
}

static enum core_err step_there(void *stream, const struct outer_range *r)
{
    hip_outer_step(stream, &(struct hip_outer_step){.sums = r->sums,
                                                    .params = r->params,
                                                    .momentum = r->momentum,
                                                    .count = r->count,
                                                    .weight = (int64_t)r->weight,
                                                    .exponent = r->exponent,
                                                    .rate = r->rate,
                                                    .mu = r->mu});
    return hip_stream_wait(stream);
}

static enum core_err apply_span(const struct outer_step *step, struct span s, const int64_t *sums, float *params,
                                float *momentum, int64_t *largest)
{
    const struct outer_range range = {.sums = sums,
                                      .params = params + s.first,
                                      .momentum = step->momentum > 0 ? momentum + s.first : NULL,
                                      .count = s.end - s.first,
                                      .weight = step->weight,
                                      .exponent = step->exponents[s.tensor],
                                      .rate = step->rate,
                                      .mu = step->momentum};
    const struct outer_device device = {step_there, step->cpu};
    return outer_apply_range(&range, step->cpu ? &device : NULL, largest);
}

enum core_err outer_apply(const struct outer_step *step, const int64_t *sums, uint64_t first, uint64_t count,
                          float *params, float *momentum, int64_t *largest)
{
    check(step->weight > 0 && first % TENSORS_ALIGN == 0 && count % TENSORS_ALIGN == 0);
    check(first + count <= tensors_elements(step->config) && (momentum || !(step->momentum > 0)));
    enum core_err err = CORE_ERR_OK;
    struct span s = {.first = first, .end = first};
    while (!err && next_span(step->config, first + count, &s))
        err = apply_span(step, s, sums + (s.first - first), params, momentum, &largest[s.tensor]);
    return err;
}

struct core_hash outer_hash(const struct model_config *config, float momentum_rate, const float *momentum)
{
    if (!(momentum_rate > 0)) return hash_bytes(NULL, 0);
    return tensors_hash(config, momentum, NULL);
}
