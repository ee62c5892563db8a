#include "node/task/workers/warm_pace.h"

#include <sys/param.h>

uint64_t warm_pace_count(struct warm_pace *p, uint64_t bytes, uint64_t round_trip_ms, uint64_t now_ms)
{
    const uint64_t elapsed_ms = now_ms - p->since_ms;
    p->bytes += bytes;
    if (elapsed_ms >= MAX(WARM_PACE_SAMPLE_MS, 2 * round_trip_ms)) {
        *p = (struct warm_pace){.since_ms = now_ms, .rates = {p->bytes * 1000 / elapsed_ms, p->rates[0]}};
    }
    return MAX(p->rates[0], p->rates[1]) * (round_trip_ms + WARM_PACE_QUEUE_MS) / 1000;
}
