// Placements against all that there are, for small meshes.
#include "llm/jobs/serve/placement.h"

#include <stdbool.h>

#include "unit_test.h"
#include "core/philox.h"

enum { MEMBERS = 4, LAYERS = 7 };

static uint32_t hop(const void *context, uint32_t a, uint32_t b)
{
    return a == b ? 0 : ((const uint32_t *)context)[a] + ((const uint32_t *)context)[b];
}

// A GPU computes them where it has the room for all.
static uint64_t computing(const struct serve_member *m, uint32_t layers)
{
    const uint32_t cpu = layers * m->layer_ns, gpu = layers * m->gpu_layer_ns;
    return layers > m->gpu_layers || cpu < gpu ? cpu : gpu;
}

// By which members are chosen: each one's layers, and its way from the head.
static uint64_t cost(const struct placement_request *w, const uint32_t counts[MEMBERS])
{
    uint64_t all = 0;
    for (uint32_t i = 0; i < MEMBERS; i++)
        if (counts[i]) all += hop(w->context, MEMBERS, i) + computing(&w->members[i], counts[i]);
    return all;
}

static uint64_t least_of_all(const struct placement_request *w)
{
    uint64_t least = UINT64_MAX;
    for (uint32_t code = 0; code < 1u << 3 * MEMBERS; code++) {
        uint32_t counts[MEMBERS], layers = 0, members = 0, fit = 0;
        for (uint32_t i = 0; i < MEMBERS; i++) {
            counts[i] = code >> 3 * i & 7;
            layers += counts[i];
            members += counts[i] > 0;
            fit += counts[i] <= w->members[i].layers;
        }
        if (layers != LAYERS || fit != MEMBERS || members < w->spread) continue;
        const uint64_t time = cost(w, counts);
        least = time < least ? time : least;
    }
    return least;
}

static void placements_are_the_best_there_are(void **state)
{
    uint32_t placed = 0;
    for (uint64_t seed = 0; seed < 500; seed++) {
        struct rng r = rng_from(seed, 0);
        struct serve_member members[MEMBERS];
        uint32_t away[MEMBERS + 1] = {0}, counts[MEMBERS] = {0}, next = 0;
        for (uint32_t i = 0; i < MEMBERS; i++) {
            members[i] =
                (struct serve_member){i + 10, (uint32_t)rng_below(&r, 8), 1 + (uint32_t)rng_below(&r, 50), 0, 0, 0};
            if (rng_below(&r, 2)) members[i].gpu_layers = (uint32_t)rng_below(&r, 8);
            members[i].gpu_layer_ns = 1 + (uint32_t)rng_below(&r, 20);
            away[i] = (uint32_t)rng_below(&r, 100);
        }
        const struct placement_request w = {members, MEMBERS, hop, away, LAYERS, (uint32_t)(seed % 4)};
        struct serve_path path;
        const uint64_t least = least_of_all(&w);
        const enum core_err err = serve_place(&w, &path);
        assert_int_equal(err, least == UINT64_MAX ? CORE_ERR_LIMIT : CORE_ERR_OK);
        if (err) continue;
        for (uint32_t i = 0; i < path.count; i++) {
            assert_int_equal(path.parts[i].first, next);
            next += path.parts[i].count;
            counts[path.parts[i].peer - 10] += path.parts[i].count;
        }
        assert_int_equal(next, LAYERS);
        assert_true(path.count >= w.spread && cost(&w, counts) == least);
        placed++;
    }
    assert_true(placed > 250);
}

// What the slowest takes, where all of them are as fast as each other.
static uint32_t slowest(const struct placement_request *w, const uint32_t counts[MEMBERS])
{
    uint32_t most = 0;
    for (uint32_t i = 0; i < MEMBERS; i++) {
        const uint32_t work = counts[i] ? 1000 * counts[i] + w->members[i].other_work : 0;
        most = work > most ? work : most;
    }
    return most;
}

// The same members have all layers, each at least one and no more than it has room for.
static bool is_division(const struct placement_request *w, const uint32_t counts[MEMBERS], const uint32_t as[MEMBERS])
{
    uint32_t layers = 0;
    for (uint32_t i = 0; i < MEMBERS; i++) {
        layers += counts[i];
        if (!counts[i] != !as[i] || counts[i] > w->members[i].layers) return false;
    }
    return layers == LAYERS;
}

static void count_layers(const struct serve_path *path, uint32_t counts[MEMBERS])
{
    for (uint32_t i = 0; i < MEMBERS; i++) counts[i] = 0;
    for (uint32_t i = 0; i < path->count; i++) counts[path->parts[i].peer - 10] = path->parts[i].count;
}

static void the_slowest_has_as_little_as_can_be(void **state)
{
    uint32_t better = 0;
    for (uint64_t seed = 0; seed < 500; seed++) {
        struct rng r = rng_from(seed, 1);
        struct serve_member members[MEMBERS];
        uint32_t away[MEMBERS + 1] = {0}, before[MEMBERS], counts[MEMBERS], least = UINT32_MAX;
        for (uint32_t i = 0; i < MEMBERS; i++) {  // nearly as fast as each other
            members[i] = (struct serve_member){
                i + 10, (uint32_t)rng_below(&r, 8), 100 + (uint32_t)rng_below(&r, 50), (uint32_t)rng_below(&r, 4000), 0,
                0};
            away[i] = (uint32_t)rng_below(&r, 100);
        }
        const struct placement_request w = {members, MEMBERS, hop, away, LAYERS, (uint32_t)(seed % 4)};
        struct serve_path path;
        if (serve_place(&w, &path)) continue;
        count_layers(&path, before);
        serve_balance(&w, &path);
        count_layers(&path, counts);
        assert_true(is_division(&w, counts, before));
        for (uint32_t i = 1, next = path.parts[0].count; i < path.count; next += path.parts[i++].count)
            assert_int_equal(path.parts[i].first, next);
        for (uint32_t code = 0; code < 1u << 3 * MEMBERS; code++) {
            uint32_t other[MEMBERS];
            for (uint32_t i = 0; i < MEMBERS; i++) other[i] = code >> 3 * i & 7;
            if (is_division(&w, other, before) && slowest(&w, other) < least) least = slowest(&w, other);
        }
        assert_int_equal(slowest(&w, counts), least);
        better += least < slowest(&w, before);
    }
    assert_true(better > 100);
}

static void a_slow_member_has_less(void **state)
{
    const struct serve_member members[] = {{10, 7, 100, 0, 0, 0}, {11, 7, 600, 0, 0, 0}};
    const uint32_t away[] = {0, 10, 0};
    const struct placement_request w = {members, 2, hop, away, LAYERS, 2};
    struct serve_path path = {2, {{10, 0, 3}, {11, 3, 4}}};
    serve_balance(&w, &path);
    assert_int_equal(path.parts[0].count, 6);
    assert_int_equal(path.parts[1].first, 6);
    assert_int_equal(path.parts[1].count, 1);
}

// Two GPUs, of which the second has room for three layers only: the first takes the fourth, though it is slower.
static void a_gpu_has_what_it_has_room_for(void **state)
{
    const struct serve_member members[] = {{10, 7, 1000, 0, 7, 20}, {11, 7, 1000, 0, 3, 10}};
    const uint32_t away[] = {0, 10, 0};
    const struct placement_request w = {members, 2, hop, away, LAYERS, 2};
    struct serve_path path = {2, {{10, 0, 3}, {11, 3, 4}}};
    serve_balance(&w, &path);
    assert_int_equal(path.parts[0].count, 4);
    assert_int_equal(path.parts[1].count, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(placements_are_the_best_there_are),
        cmocka_unit_test(the_slowest_has_as_little_as_can_be),
        cmocka_unit_test(a_slow_member_has_less),
        cmocka_unit_test(a_gpu_has_what_it_has_room_for),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
