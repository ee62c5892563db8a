#include "runs/train/public/public_route.h"

enum public_move public_route_next(const struct public_history *history,
                                   bool (*has)(void *context, const struct public_model *model), uint64_t round,
                                   uint64_t most_steps, uint64_t *at)
{
    struct public_manifest m;
    for (uint64_t steps = 0; steps <= most_steps && history->manifest_at(history->context, round, &m);) {
        if (has(history->context, &m.model)) return steps ? PUBLIC_MOVE_STEP : PUBLIC_MOVE_NONE;
        if (!round) break;
        if (!hash_is_zero(&m.step)) {
            *at = round;
            steps++;
        }
        round = m.back_round < round ? m.back_round : round - 1;
    }
    return PUBLIC_MOVE_WHOLE;
}
