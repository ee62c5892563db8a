// Where layers lie as the memory of three members changes.
#include "llm/jobs/serve/route.h"

#include "unit_test.h"

enum { LAYERS = 12, MB = 1000000 };

static struct core_id id_of(uint32_t peer)
{
    return (struct core_id){{(uint8_t)(peer + 1)}};
}

static void ask_nobody(void *context, const struct core_id *to, enum serve_want want, uint64_t session,
                       const struct serve_part *part)
{
    (void)context, (void)to, (void)want, (void)session, (void)part;
}

static uint64_t head_memory;

static uint32_t three_members(void *context, struct route_member *out)
{
    (void)context;
    out[0] = (struct route_member){.id = id_of(0), .memory = head_memory, .speed = 10000};
    out[1] = (struct route_member){.id = id_of(1)};
    out[2] = (struct route_member){.id = id_of(2)};
    return 3;
}

// Both others have so much, and do what they are asked for. Returns how many layers are left to this peer.
static uint32_t layers_beside(struct route *r, uint64_t memory, uint64_t now_ms)
{
    for (int again = 0; again < 2; again++) {
        for (uint32_t i = 1; i < 3; i++) {
            const struct core_id id = id_of(i);
            const struct route_report report = {
                .state = SERVE_READY, .session = r->session, .memory = memory, .speed = 10000, .has = true};
            route_take_report(r, &id, &report, now_ms);
        }
        route_tick(r, now_ms);
    }
    assert_int_equal(r->state, ROUTE_READY);
    return route_own_layers(r);
}

// A quarter of each one's memory is for texts. What nobody has room for is read from this peer's disk; once there is
// room, the layers find it by themselves, and come together where one member is enough.
static void layers_follow_the_memory(void **state)
{
    static struct route r;
    const struct route_options o = {
        .layers = LAYERS, .layer_bytes = 3 * MB, .session = 1, .members = three_members, .ask = ask_nobody};
    uint64_t now_ms = 1;
    head_memory = 12 * MB;
    route_open(&r, &o, now_ms);
    assert_int_equal(layers_beside(&r, 12 * MB, now_ms), 6);
    assert_int_equal(route_missing(&r), 3 * 3 * MB);
    static const struct {
        uint64_t head, others;
        uint32_t own, parts;  // at most, at least
    } steps[] = {{12, 24, 3, 2}, {50, 24, LAYERS, 1}, {50, 1, LAYERS, 1}, {16, 24, 4, 2}};
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        for (int minutes = 0; minutes < 3; minutes++) {
            now_ms += ROUTE_MEMORY_ASK_MS;
            route_set_memory(&r, head_memory = steps[i].head * MB);
            route_look_again(&r, now_ms);
            layers_beside(&r, steps[i].others * MB, now_ms);
        }
        assert_int_equal(route_missing(&r), 0);
        assert_true(route_own_layers(&r) <= steps[i].own);
        assert_true(r.path.count >= steps[i].parts && (r.path.count == 1) == (steps[i].parts == 1));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(layers_follow_the_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
