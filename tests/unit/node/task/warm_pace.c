// A paced window on a simulated line: it fills the line, and keeps the queue short.
#include "node/task/workers/warm_pace.h"

#include <sys/param.h>

#include "unit_test.h"

enum { UNACKNOWLEDGED = 128 << 10, WINDOW = 8 << 20, RUN_MS = 60000, SETTLED_MS = 30000, DELAY_MAX_MS = 200 };

// Bytes wait in one queue, leave it at the line's rate, and are acknowledged a round trip later.
static void paces(uint64_t bytes_a_ms, uint64_t round_trip_ms)
{
    struct warm_pace pace = {0};
    uint64_t on_the_way[DELAY_MAX_MS] = {0}, queued = 0, in_flight = 0, carried = 0;
    for (uint64_t now_ms = 1; now_ms <= RUN_MS; now_ms++) {
        uint64_t *slot = &on_the_way[now_ms % round_trip_ms];
        const uint64_t paced = warm_pace_count(&pace, *slot, round_trip_ms, now_ms);
        const uint64_t window = MIN(UNACKNOWLEDGED + paced, WINDOW);
        in_flight -= *slot;
        const uint64_t added = window - MIN(window, in_flight);
        in_flight += added;
        *slot = MIN(queued + added, bytes_a_ms);
        queued += added - *slot;
        if (now_ms <= SETTLED_MS) continue;
        carried += *slot;
        assert_true(queued <= UNACKNOWLEDGED + (WARM_PACE_QUEUE_MS + 1) * bytes_a_ms);
    }
    assert_true(carried >= (RUN_MS - SETTLED_MS) * bytes_a_ms / 100 * 99);
}

static void lines_are_full_with_short_queues(void **state)
{
    paces(1250, 30);  // 10 Mbit/s
    paces(12500, 1);  // 100 Mbit/s
    paces(12500, 150);
    paces(125000, 1);  // 1 Gbit/s
    paces(125000, 40);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(lines_are_full_with_short_queues)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
