#include "llm/node/train/lesson/lesson_retention.h"

#include "core/defaults.h"
#include "llm/model/subspace.h"
#include "llm/model/trainer.h"

// More directions, more sampled tokens or a larger weight kept no more answers of SmolLM2-135M.
enum {
    PERIOD = 4,
    WEIGHT = 5,
    SAMPLED_TOKENS = 1536,
    DIRECTIONS = 64,
};
#define RATE_ALONE ((float)DEFAULT_LESSON_RATE_ALONE)  // of one member, whose noise no other update averages out

bool lesson_retention_possible(const struct run_spec *spec)
{
    if (spec->continues && !spec_retention(spec)->general) return false;
    return run_spec_frozen(spec) && !spec->own_text[0];
}

struct retention lesson_retention_of(const struct model_config *config, uint32_t general)
{
    struct retention r = {.general = general, .period = PERIOD, .weight = WEIGHT};
    if (config->adapter.first_frozen) return r;
    r.directions = DIRECTIONS;
    r.sampled = (SAMPLED_TOKENS + config->context - 1) / config->context;
    if (r.sampled > RETENTION_SAMPLED_MAX) r.sampled = RETENTION_SAMPLED_MAX;
    if (r.sampled > general) r.sampled = general;
    return r;
}

void lesson_retention_settle(struct run_spec *spec, const struct dataset *data, struct lesson_given given,
                             uint64_t budget)
{
    if (spec_retention(spec)->general && !retention_fits(spec_retention(spec), data, spec_model(spec)))
        *spec_retention(spec) = (struct retention){0};
    if (!spec_retention(spec)->general) return;
    if (trainer_memory(spec_model(spec), spec_profile(spec)) +
            subspace_memory(spec_model(spec), spec_retention(spec)->directions) >
        budget)
        spec_retention(spec)->directions = spec_retention(spec)->sampled = 0;
    if (!given.rate && spec->member_count == 1 && spec->hyper.inner_rate > RATE_ALONE)
        spec->hyper.inner_rate = RATE_ALONE;
    if (given.outer) return;
    // The first update has the projection of the random first factors. Momentum would apply it more than once.
    spec->hyper.outer_rate = 1;
    spec->hyper.outer_momentum = 0;
}
