// Three answers over several peers that die, come back empty, stand still and lose messages, over many seeds: their
// tokens are those of one machine, and they go on within 3 s of a death where somebody else has the weights.
#include "llm/jobs/serve/route.h"

#include <stdlib.h>
#include <string.h>

#include "unit_test.h"
#include "core/philox.h"
#include "llm/jobs/serve/pass.h"
#include "bench/sim/timeline.h"

enum {
    PEERS = 7,
    LAYERS = 12,
    TEXTS = 3,
    PROMPT = 100,
    TOKENS = 60,
    LENGTH = PROMPT + TOKENS,
    PIECE = 32,  // rows of a text in a pass
    SEEDS = 500,
    LAYER_US = 40,
};

// ---- a model whose rows depend on all of the text before them ----

static uint64_t mix(uint64_t a, uint64_t b)
{
    a = (a ^ b) * 0x9e3779b97f4a7c15ull;
    return a ^ a >> 29;
}

struct cache {
    uint64_t state[LENGTH + 1][LAYERS];  // by how much was read
    uint32_t read;
};

static uint64_t through(struct cache *c, uint32_t position, uint32_t from, uint32_t end, uint64_t row)
{
    for (uint32_t l = from; l < end; l++) {
        const uint64_t before = position ? c->state[position][l] : l;
        row = mix(c->state[position + 1][l] = mix(before, row), l + 1);
    }
    c->read = position + 1;
    return row;
}

static void begin_text(uint32_t tokens[LENGTH], uint32_t text)
{
    for (uint32_t i = 0; i < PROMPT; i++) tokens[i] = i * i + text;
}

static void write_alone(uint32_t tokens[LENGTH], uint32_t text)
{
    static struct cache c;
    begin_text(tokens, text);
    for (uint32_t i = 0; i + 1 < LENGTH; i++) {
        const uint64_t row = through(&c, i, 0, LAYERS, mix(tokens[i], i + 77));
        if (i + 1 >= PROMPT) tokens[i + 1] = (uint32_t)row;
    }
}

// ---- a network ----

struct pass {
    uint64_t session, serial;
    uint32_t at;
    struct pass_path path;
    struct pass_texts texts;
    uint64_t rows[PIECE];
};

struct peer {
    bool runs, has;
    uint64_t life, still_until_us, free_us, fetched_us, session, serial;
    uint32_t busy;
    struct cache caches[TEXTS];
};

struct event {
    enum { FREE, ASK, TELL, ROWS, COMPUTED, DIES, COMES_BACK } kind;
    uint64_t life, session;
    uint32_t from, to;
    enum serve_want want;
    struct route_report told;
    struct pass *pass;
};

struct world {
    struct rng rng;
    struct peer peers[PEERS];  // 0 answers the client
    struct timeline timeline;
    uint64_t now_us, link_us[PEERS][PEERS], died_us, longest_us;
    bool loses;
    uint32_t cut_from, cut_to;  // nothing gets from the one to the other; 0: all does
    struct route route;
    uint64_t division[TEXTS];
    bool sent[TEXTS];                                            // a pass that brings a token
    uint32_t tokens[TEXTS][LENGTH], length[TEXTS], read[TEXTS];  // `read`: rows that are on their way, too
};

static struct core_id id_of(uint32_t peer)
{
    return (struct core_id){{(uint8_t)(peer + 1)}};
}

static void schedule(struct world *w, uint64_t at_us, struct event e)
{
    timeline_add(&w->timeline, at_us, &e);
}

static void send_event(struct world *w, struct event e)
{
    if ((w->loses && rng_below(&w->rng, 300) == 0) || (w->cut_from && e.from == w->cut_from && e.to == w->cut_to)) {
        free(e.pass);
        return;
    }
    uint64_t *link = &w->link_us[e.from][e.to];  // what is sent first comes first
    const uint64_t at = w->now_us + 500 + rng_below(&w->rng, 5000);
    *link = at > *link ? at : *link + 1;
    schedule(w, *link, e);
}

static uint32_t members(void *context, struct route_member *out)
{
    struct world *w = context;
    uint32_t count = 0;
    for (uint32_t i = 0; i < PEERS; i++) {
        if (!w->peers[i].runs) continue;
        out[count++] = (struct route_member){.id = id_of(i), .memory = i == 0 ? 6 : 0};
    }
    return count;
}

static void ask(void *context, const struct core_id *to, enum serve_want want, uint64_t session,
                const struct serve_part *part)
{
    (void)part;
    send_event(context, (struct event){.kind = ASK, .to = to->bytes[0] - 1u, .want = want, .session = session});
}

// ---- a peer that computes for another ----

static void tell(struct world *w, uint32_t peer, enum serve_state state, uint64_t session)
{
    const struct peer *p = &w->peers[peer];
    const struct route_report report = {.state = state,
                                        .session = session,
                                        .serial = p->serial,
                                        .memory = peer % 2 ? 8 : 16,
                                        .has = p->has,
                                        .busy = p->busy > 0};
    send_event(w, (struct event){.kind = TELL, .from = peer, .told = report});
}

static void asked(struct world *w, const struct event *e)
{
    struct peer *p = &w->peers[e->to];
    if (e->want == SERVE_WANT_MEMORY) tell(w, e->to, SERVE_IDLE, 0);
    if (e->want != SERVE_WANT_LAYERS) return;
    if (!p->has && !p->fetched_us) p->fetched_us = w->now_us + 300000;
    if (p->fetched_us && w->now_us >= p->fetched_us) p->has = true;
    if (p->has && p->session != e->session) {
        p->session = e->session;
        memset(p->caches, 0, sizeof p->caches);
    }
    tell(w, e->to, p->has ? SERVE_READY : SERVE_FETCHING, e->session);
}

static void compute(struct world *w, uint32_t peer, struct pass *pass)
{
    struct peer *p = &w->peers[peer];
    const struct pass_part *part = &pass->path.parts[pass->at];
    uint64_t *row = pass->rows;
    for (uint32_t i = 0; i < pass->texts.count; i++) {
        const struct pass_text *t = &pass->texts.texts[i];
        assert_true(t->first <= p->caches[t->number].read);
        for (uint32_t k = 0; k < t->rows; k++, row++)
            *row = through(&p->caches[t->number], t->first + k, part->from, part->end, *row);
    }
}

static void lose_pass(struct world *w, uint32_t peer, struct pass *pass)
{
    tell(w, peer, SERVE_LOST, pass->session);
    free(pass);
}

static void rows_came(struct world *w, struct event *e)
{
    struct peer *p = &w->peers[e->to];
    if (p->session != e->pass->session) {
        lose_pass(w, e->to, e->pass);
        return;
    }
    const struct pass_part *part = &e->pass->path.parts[e->pass->at];
    const uint64_t begin = p->free_us > w->now_us ? p->free_us : w->now_us;
    p->free_us = begin + (uint64_t)(part->end - part->from) * e->pass->texts.rows * LAYER_US;
    p->serial = e->pass->serial;
    p->busy++;
    schedule(w, p->free_us, (struct event){.kind = COMPUTED, .to = e->to, .life = p->life, .pass = e->pass});
}

static void computed(struct world *w, struct event *e)
{
    struct pass *pass = e->pass;
    w->peers[e->to].busy--;
    bool known = true;
    for (uint32_t i = 0; i < pass->texts.count; i++)
        known &= pass->texts.texts[i].first <= w->peers[e->to].caches[pass->texts.texts[i].number].read;
    if (w->peers[e->to].session != pass->session) {
        free(pass);
        return;
    }
    if (!known) {
        lose_pass(w, e->to, pass);
        return;
    }
    compute(w, e->to, pass);
    pass->at = (pass->at + 1) % pass->path.count;
    send_event(w, (struct event){
                      .kind = ROWS, .from = e->to, .to = pass->path.parts[pass->at].peer.bytes[0] - 1u, .pass = pass});
}

// ---- the peer that answers ----

static void passed(struct world *w, const struct pass *pass)
{
    const uint64_t *row = pass->rows;
    for (uint32_t i = 0; i < pass->texts.count; i++) {
        const struct pass_text *t = &pass->texts.texts[i];
        const uint32_t n = t->number;
        row += t->rows;
        if (t->first + t->rows < w->length[n] || w->length[n] == LENGTH) continue;
        w->tokens[n][w->length[n]++] = (uint32_t)row[-1];
        if (w->died_us && w->now_us - w->died_us > w->longest_us) w->longest_us = w->now_us - w->died_us;
        w->died_us = 0;
    }
}

static struct pass *new_pass(struct world *w, uint32_t n)
{
    const struct route *r = &w->route;
    struct pass *pass = calloc(1, sizeof *pass);
    assert_non_null(pass);
    const uint32_t left = w->length[n] - w->read[n], rows = left < PIECE ? left : PIECE;
    pass->texts = (struct pass_texts){1, rows, {{(uint8_t)n, w->read[n], rows}}};
    for (uint32_t k = 0; k < rows; k++) pass->rows[k] = mix(w->tokens[n][w->read[n] + k], w->read[n] + k + 77);
    pass->path.parts[pass->path.count++] = (struct pass_part){id_of(0), 0, (uint16_t)route_own_layers(r)};
    for (uint32_t i = 0; i < r->path.count; i++) {
        const struct serve_part *p = &r->path.parts[i];
        if (p->peer == 0) continue;
        pass->path.parts[pass->path.count++] =
            (struct pass_part){r->members[p->peer].id, p->first, (uint16_t)(p->first + p->count)};
    }
    return pass;
}

static bool has_place(const struct route *r)
{
    uint32_t under_way = 0;
    for (uint32_t i = 0; i < ROUTE_PASSES_MAX; i++) under_way += r->passes[i] > 0;
    return under_way < ROUTE_PASSES_MAX;
}

// Each text has passes of its own under way: pieces, one behind the other, and the last brings a token. True where more
// can be done for it.
static bool go_on_with(struct world *w, uint32_t n)
{
    struct route *r = &w->route;
    if (r->state != ROUTE_READY || w->length[n] == LENGTH || (w->sent[n] && w->division[n] == r->session)) return false;
    if (!has_place(r)) return false;
    if (w->division[n] != r->session) {
        w->read[n] = 0;
        memset(&w->peers[0].caches[n], 0, sizeof w->peers[0].caches[n]);
    }
    w->division[n] = r->session;
    struct pass *pass = new_pass(w, n);
    compute(w, 0, pass);
    w->read[n] += pass->texts.rows;
    w->sent[n] = pass->path.count > 1 && w->read[n] == w->length[n];
    if (pass->path.count == 1) {
        passed(w, pass);
        free(pass);
        return true;
    }
    pass->session = r->session;
    pass->serial = route_pass(r, w->now_us / 1000);
    pass->at = 1;
    send_event(w, (struct event){.kind = ROWS, .to = pass->path.parts[1].peer.bytes[0] - 1u, .pass = pass});
    return !w->sent[n];
}

static void go_on(struct world *w)
{
    for (bool again = true; again;) {
        again = false;
        for (uint32_t n = 0; n < TEXTS; n++) again |= go_on_with(w, n);
    }
}

static void head_hears(struct world *w, struct event *e)
{
    const struct core_id from = id_of(e->from);
    if (e->kind == TELL) route_take_report(&w->route, &from, &e->told, w->now_us / 1000);
    if (e->kind == ROWS && route_pass_returned(&w->route, &from, e->pass->session, e->pass->serial, w->now_us / 1000)) {
        const struct pass_text *t = &e->pass->texts.texts[0];
        if (t->first + t->rows == w->length[t->number]) w->sent[t->number] = false;
        passed(w, e->pass);
    }
    if (e->kind == ROWS) free(e->pass);
}

// ---- time ----

static void happen(struct world *w, struct event *e)
{
    struct peer *p = &w->peers[e->to];
    if (e->kind == DIES) {
        *p = (struct peer){.life = p->life + 1, .has = p->has};
        if (!w->died_us) w->died_us = w->now_us;
    } else if (e->kind == COMES_BACK) {
        p->runs = true;
    } else if (p->runs && p->still_until_us > w->now_us) {
        schedule(w, p->still_until_us, *e);
    } else if (!p->runs || (e->kind == COMPUTED && e->life != p->life)) {
        free(e->pass);
    } else if (e->to == 0) {
        head_hears(w, e);
    } else if (e->kind == ASK) {
        asked(w, e);
    } else if (e->kind == ROWS) {
        rows_came(w, e);
    } else {
        computed(w, e);
    }
    go_on(w);
}

static bool next_event(struct world *w, uint64_t until_us)
{
    struct event e;
    uint64_t at_us;
    if (timeline_next(&w->timeline) > until_us || !timeline_take(&w->timeline, &at_us, &e)) return false;
    w->now_us = at_us > w->now_us ? at_us : w->now_us;
    happen(w, &e);
    return true;
}

static bool all_written(const struct world *w)
{
    return w->length[0] + w->length[1] + w->length[2] == TEXTS * LENGTH;
}

static void run(struct world *w, uint64_t most_us)
{
    for (uint64_t tick = 0; !all_written(w) && tick < most_us; tick += 50000) {
        while (next_event(w, tick)) continue;
        w->now_us = tick;
        route_tick(&w->route, tick / 1000);
        if (tick % 1000000 == 0) route_look_again(&w->route, tick / 1000);
        go_on(w);
    }
}

// The head has room for three of twelve layers, half of the others for six, and the rest for all.
static void open_world(struct world *w, uint64_t seed, uint32_t spread)
{
    memset(w, 0, sizeof *w);
    w->timeline.event_size = sizeof(struct event);
    w->rng = rng_from(seed, 0);
    for (uint32_t i = 0; i < PEERS; i++) {
        w->peers[i].runs = true;
        w->peers[i].has = i % 3 != 2 || seed % 5;
    }
    for (uint32_t n = 0; n < TEXTS; n++) {
        begin_text(w->tokens[n], n);
        w->length[n] = PROMPT;
    }
    const struct route_options o = {.layers = LAYERS,
                                    .layer_bytes = 1,
                                    .spread = spread,
                                    .session = seed << 32,
                                    .members = members,
                                    .ask = ask,
                                    .context = w};
    route_open(&w->route, &o, 0);
}

static void close_world(struct world *w)
{
    struct event e;
    for (uint64_t at_us; timeline_take(&w->timeline, &at_us, &e);) free(e.pass);
    timeline_close(&w->timeline);
}

static void the_tokens_are_those_of_one_machine(void **state)
{
    static uint32_t alone[TEXTS][LENGTH];
    static struct world w;
    for (uint32_t n = 0; n < TEXTS; n++) write_alone(alone[n], n);
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        open_world(&w, seed, (uint32_t)(seed % 4));
        w.loses = seed % 4 == 3;
        if (seed % 7 == 6) {  // two that don't reach each other, or one that doesn't reach who answers
            w.cut_from = 1 + (uint32_t)rng_below(&w.rng, PEERS - 1);
            w.cut_to = (uint32_t)rng_below(&w.rng, PEERS);
        }
        for (uint32_t i = 0; i < seed % 6; i++) {
            const uint32_t peer = 1 + (uint32_t)rng_below(&w.rng, PEERS - 1);
            const uint64_t at = rng_below(&w.rng, 3000000), back = at + rng_below(&w.rng, 4000000);
            if (seed % 3 == 0) {
                w.peers[peer].still_until_us = 200000 + rng_below(&w.rng, 2500000);
                continue;
            }
            schedule(&w, at, (struct event){.kind = DIES, .to = peer});
            schedule(&w, back, (struct event){.kind = COMES_BACK, .to = peer});
        }
        run(&w, 120000000);
        if (!all_written(&w)) fail_msg("seed %lu ends at %u and %u", (unsigned long)seed, w.length[0], w.length[1]);
        if (memcmp(w.tokens, alone, sizeof alone) != 0) fail_msg("seed %lu has another answer", (unsigned long)seed);
        close_world(&w);
    }
}

static void a_death_costs_less_than_three_seconds(void **state)
{
    static struct world w;
    for (uint32_t i = 0; i < 60; i++) {
        open_world(&w, 1001 + 5 * i, 3);
        while (w.route.state != ROUTE_READY) {
            w.now_us += 1000;
            while (next_event(&w, w.now_us)) continue;
            route_tick(&w.route, w.now_us / 1000);
        }
        const struct serve_path *path = &w.route.path;
        assert_true(path->count >= 3);
        const uint32_t peer = w.route.members[path->parts[1 + i % 2].peer].id.bytes[0] - 1u;
        const uint64_t session = w.route.session;
        const struct serve_path before = *path;
        schedule(&w, w.now_us + i * 9000, (struct event){.kind = DIES, .to = peer});
        run(&w, 60000000);
        assert_true(all_written(&w) && w.route.session > session && w.longest_us > 0);
        if (w.longest_us >= 3000000) fail_msg("it took %lu ms", (unsigned long)w.longest_us / 1000);
        // Who was there has its layers, and needs no others.
        assert_int_equal(path->count, before.count);
        for (uint32_t k = 0; k < path->count; k++)
            assert_int_equal(path->parts[k].peer == before.parts[k].peer, k != 1 + i % 2);
        close_world(&w);
    }
}

// What a pass of an earlier session or an earlier pass brings back, or somebody who isn't last on the path.
static void only_the_rows_that_are_waited_for_count(void **state)
{
    static struct world w;
    open_world(&w, 1, 3);
    for (int i = 0; i < 2; i++) {
        while (w.route.state != ROUTE_READY || !route_passing(&w.route)) {
            w.now_us += 1000;
            while (next_event(&w, w.now_us)) continue;
            route_tick(&w.route, w.now_us / 1000);
        }
        struct route *r = &w.route;
        const struct core_id last = r->members[r->path.parts[r->path.count - 1].peer].id;
        const struct core_id other = r->members[r->path.parts[1].peer].id;
        assert_false(route_pass_returned(r, &last, r->session - 1, r->serial, 0));
        assert_false(route_pass_returned(r, &last, r->session, UINT64_MAX, 0));
        assert_false(route_pass_returned(r, &other, r->session, r->serial, 0));
        const struct route_report lost = {.state = SERVE_LOST, .session = r->session, .memory = 16};
        if (i == 0) route_take_report(r, &last, &lost, w.now_us / 1000);
    }
    assert_true(route_pass_returned(&w.route, &w.route.members[w.route.path.parts[w.route.path.count - 1].peer].id,
                                    w.route.session, w.route.serial, 0));
    close_world(&w);
}

static void too_few_members_are_refused(void **state)
{
    static struct world w;
    for (uint32_t spread = PEERS - 1; spread <= PEERS + 1; spread++) {
        open_world(&w, 1, spread);
        for (uint64_t ms = 0; ms < 5000 && w.route.state == ROUTE_ASKING; ms += 50) {
            while (next_event(&w, ms * 1000)) continue;
            route_tick(&w.route, ms);
        }
        assert_int_equal(w.route.state == ROUTE_FAILED, spread > PEERS);
        close_world(&w);
    }
}

static uint32_t two_members(void *context, struct route_member *out)
{
    (void)context;
    out[0] = (struct route_member){.id = id_of(0), .memory = 16000, .speed = 10};
    out[1] = (struct route_member){.id = id_of(1)};
    return 2;
}

static void ask_nobody(void *context, const struct core_id *to, enum serve_want want, uint64_t session,
                       const struct serve_part *part)
{
    (void)context, (void)to, (void)want, (void)session, (void)part;
}

// Layers of the second of two members whose processors are equal; its GPU is a hundred times as fast.
static uint32_t layers_of_gpu(uint64_t gpu_memory, uint64_t text_bytes)
{
    static struct route r;
    const struct route_options o = {.layers = LAYERS,
                                    .layer_bytes = 1000,
                                    .text_bytes = text_bytes,
                                    .spread = 2,
                                    .session = 1,
                                    .members = two_members,
                                    .ask = ask_nobody};
    const struct core_id other = id_of(1);
    route_open(&r, &o, 0);
    if (gpu_memory) route_take_gpu_report(&r, &other, gpu_memory, 1000);
    route_take_report(&r, &other,
                      &(struct route_report){.state = SERVE_IDLE, .memory = 16000, .speed = 10, .has = true}, 1);
    route_tick(&r, 1);
    assert_int_equal(r.path.count, 2);
    return LAYERS - route_own_layers(&r);
}

// A quarter of its memory is for texts, or one as long as can be.
static void a_gpu_gets_what_it_has_room_for(void **state)
{
    assert_int_equal(layers_of_gpu(0, 0), 6);
    assert_int_equal(layers_of_gpu(12000, 0), 9);
    assert_int_equal(layers_of_gpu(12000, 500), 8);
    assert_int_equal(layers_of_gpu(4000, 0), 6);  // the processor does more
}

static void count_asks(void *context, const struct core_id *to, enum serve_want want, uint64_t session,
                       const struct serve_part *part)
{
    (void)to, (void)session, (void)part;
    *(uint32_t *)context += want == SERVE_WANT_MEMORY;
}

static void a_question_lost_with_a_dial_is_asked_again(void **state)
{
    static struct route r;
    uint32_t asks = 0;
    const struct route_options o = {.layers = LAYERS,
                                    .layer_bytes = 1000,
                                    .spread = 2,
                                    .session = 1,
                                    .members = two_members,
                                    .ask = count_asks,
                                    .context = &asks};
    const struct core_id other = id_of(1);
    route_open(&r, &o, 0);
    assert_int_equal(asks, 1);
    route_gone(&r, &other, 5000);
    assert_int_equal(asks, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_tokens_are_those_of_one_machine),
        cmocka_unit_test(a_death_costs_less_than_three_seconds),
        cmocka_unit_test(only_the_rows_that_are_waited_for_count),
        cmocka_unit_test(a_question_lost_with_a_dial_is_asked_again),
        cmocka_unit_test(too_few_members_are_refused),
        cmocka_unit_test(a_gpu_gets_what_it_has_room_for),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
