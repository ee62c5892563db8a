// A member that may have warm workers, and speaks their protocol (node/task/workers/warm.h) in any order. `answers`
// counts the workers that started.
#include "hostile.h"

enum { STARTED = 2, STATES = 14, RECENT = 3, HEAD = 5, FRAME_KINDS = 3 };

#define WORDS(text)                           \
    {                                         \
        (const uint8_t *)(text), sizeof(text) \
    }
static const struct slice programs[] = {
    WORDS("sleep\0"
          "600"),
    WORDS("true"),
    WORDS("no-such-program"),
    WORDS("sh\0-c\0cat /tmp/calls >/tmp/answers"),
    WORDS("sh\0-c\0yes >/tmp/answers"),
};

struct chatter {
    struct hostile_link control, bulk;
    uint64_t opened, serials[RECENT];
};

static void count_started(struct hostile *h, struct hostile_link *link, const struct message *m)
{
    (void)link;
    h->answers += m->type == MESSAGE_WORKER_STATE && m->worker_state.state == STARTED;
}

static void open_one(struct hostile *h, struct chatter *c, struct slice program, bool unknown_folder)
{
    static const uint8_t folder[CORE_HASH_SIZE] = {1};
    struct message m = {.type = MESSAGE_WORKER_OPEN, .bulk = program};
    m.worker_open = (struct message_worker_open){.number = ++c->opened,
                                                 .folders = {folder, unknown_folder ? sizeof folder : 0},
                                                 .seconds = 1 + rng_below(&h->rng, 600),
                                                 .idle_s = rng_below(&h->rng, 2) * UINT64_MAX};
    c->serials[c->opened % RECENT] = 0;
    hostile_send(h, &c->bulk, &m);
}

static void say_anything(struct hostile *h, struct chatter *c)
{
    const uint64_t number = c->opened - rng_below(&h->rng, RECENT), what = rng_below(&h->rng, 10);
    const uint64_t asks = rng_below(&h->rng, 8) > 0;
    const uint8_t size = (uint8_t)rng_below(&h->rng, 200);
    const uint8_t frame[HEAD + 200] = {size, 0, 0, 0, (uint8_t)rng_below(&h->rng, FRAME_KINDS)};
    struct message m = {.type = MESSAGE_WORKER_DATA, .bulk = {frame, HEAD + size}};
    if (what == 0) {
        open_one(h, c, programs[rng_below(&h->rng, sizeof programs / sizeof *programs)], !rng_below(&h->rng, 6));
        return;
    }
    if (what == 1) {
        m.type = MESSAGE_WORKER_STATE;
        m.worker_state =
            (struct message_worker_state){number, asks, STARTED + 1 + rng_below(&h->rng, STATES), UINT64_MAX};
    } else {
        c->serials[number % RECENT] += asks + !rng_below(&h->rng, 20);  // sometimes a gap
        m.worker_data = (struct message_worker_data){number, asks, c->serials[number % RECENT], 0};
    }
    hostile_send(h, &c->bulk, &m);
}

static bool listen_to(struct hostile *h, struct chatter *c, uint32_t ms)
{
    return hostile_listen(h, &c->control, 1) && hostile_listen(h, &c->bulk, ms);
}

// Waits up to --seconds for a first worker. Then --count messages that break no rule alone, and a number twice.
static void chatter(struct hostile *h)
{
    struct chatter c = {.control.asked = count_started, .bulk.asked = count_started};
    const uint64_t end_ms = hostile_clock_ms() + 1000ull * h->seconds;
    if (hostile_enter(h, &c.control, CHANNEL_CONTROL) && hostile_connect(h, &c.bulk, &h->key) &&
        hostile_greet(h, &c.bulk, CHANNEL_BULK)) {
        open_one(h, &c, programs[0], false);
        while (!h->answers && hostile_clock_ms() < end_ms && listen_to(h, &c, 10)) {}
        for (uint32_t i = 0; i < h->count && listen_to(h, &c, 2); i++) say_anything(h, &c);
        open_one(h, &c, programs[0], false);
        c.opened--;
        open_one(h, &c, programs[0], false);
        listen_to(h, &c, 200);
    }
    hostile_close(&c.bulk);
    hostile_close(&c.control);
}

const struct attack worker_attacks[] = {
    {"worker-chatter", true, chatter},
    {NULL, false, NULL},
};
