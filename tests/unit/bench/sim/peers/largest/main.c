// A kind of job that the program knows nothing of (largest.h) runs among simulated peers, with faults and a member that
// lies. Nothing of it stands outside this folder, and it uses nothing of another kind.
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"
#include "core/check.h"
#include "largest.h"
#include "bench/sim/peers/kind.h"

struct kept {
    uint64_t height;
    uint32_t draws;
};

static void open_run(struct world *w)
{
    struct kept *kept = calloc(1, sizeof *kept);
    check(kept);
    w->kept = kept;
    kept->draws = w->options.rounds;
    struct largest_spec spec = {.created_ms = 1,
                                .draws = w->options.rounds,
                                .model = w->options.byzantine ? LEDGER_BYZANTINE : LEDGER_TRUSTED,
                                .member_count = w->member_count};
    memcpy(spec.members, w->members, w->member_count * sizeof w->members[0]);
    struct writer writer = writer_over(w->description, sizeof w->description);
    largest_describe(&writer, &spec, &w->nodes[0].key, &w->run);
    w->description_size = writer.size;
    w->model = spec.model;
}

static void close_run(struct world *w)
{
    free(w->kept);
}

// The naive twin: every member's number from its own key, and one loop over those that count.
static void decided(struct world *w, uint64_t height, struct slice value)
{
    struct kept *kept = w->kept;
    uint64_t said, members, largest, expected = 0;
    kept->height = height;
    if (!largest_value_read(value, &said, &members, &largest) || said != height) {
        world_fail(w, "largest: height %llu is no draw", (unsigned long long)height);
        return;
    }
    for (uint32_t i = 0; i < w->member_count; i++) {
        const struct node *n = &w->nodes[sim_find(&w->sim, &w->members[i])];
        const struct core_sig signature = largest_sign(&n->key, &w->run, height);
        const uint64_t number = largest_number(&signature);
        if (members >> i & 1 && number > expected) expected = number;
    }
    if (largest != expected) world_fail(w, "largest: not the largest at height %llu", (unsigned long long)height);
}

static uint64_t draws(const struct world *w)
{
    return ((const struct kept *)w->kept)->height;
}

static enum run_state state(const struct world *w)
{
    const struct kept *kept = w->kept;
    return kept->height >= kept->draws ? RUN_DONE : RUN_RUNNING;
}

static const struct sim_kind sim_largest = {
    .job = &largest_kind,
    .open = open_run,
    .close = close_run,
    .decided = decided,
    .round = draws,
    .state = state,
};

// ---- runs ----

static void holds(struct sim_options options)
{
    struct sim_report report;
    options.kind = &sim_largest;
    if (!sim_run(&options, &report)) print_error("seed %llu: %s\n", (unsigned long long)options.seed, report.what);
    assert_false(report.failed);
    assert_true(report.rounds == options.rounds || report.forks);
}

static void peers_agree(void **context)
{
    (void)context;
    for (uint64_t seed = 1; seed <= 4; seed++)
        holds((struct sim_options){.nodes = 1 + 2 * (uint32_t)seed, .rounds = 10, .seed = seed});
}

static void they_agree_under_all_faults(void **context)
{
    (void)context;
    for (uint64_t seed = 1; seed <= 8; seed++)
        holds((struct sim_options){.nodes = 7, .rounds = 20, .seed = seed, .faults = FAULT_ALL});
}

static void they_agree_beside_a_liar(void **context)
{
    (void)context;
    for (uint64_t seed = 1; seed <= 4; seed++)
        holds((struct sim_options){
            .nodes = 7, .rounds = 10, .seed = seed, .faults = FAULT_ALL | FAULT_HOSTILE, .byzantine = seed % 2});
}

static void votes_without_persist_are_caught(void **context)
{
    (void)context;
    struct sim_report report;
    assert_false(sim_run(
        &(struct sim_options){.nodes = 5, .rounds = 10, .seed = 1, .broken = BREAK_PERSIST, .kind = &sim_largest},
        &report));
    assert_non_null(strstr(report.what, "votes:"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(peers_agree),
        cmocka_unit_test(they_agree_under_all_faults),
        cmocka_unit_test(they_agree_beside_a_liar),
        cmocka_unit_test(votes_without_persist_are_caught),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
