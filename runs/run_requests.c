#include "runs/run_requests.h"

#include "core/check.h"

enum { ENTER_VERSION = 2, COMMAND_VERSION = 1 };

static const char enter_domain[] = "mycel enter v1";
static const char command_domain[] = "mycel run command v1";

void run_enter_encode(struct writer *w, struct run_enter *e, const struct core_key *key)
{
    e->id = key->id;
    size_t start = w->size;
    write_u8(w, ENTER_VERSION);
    write_hash(w, &e->run);
    write_id(w, &e->id);
    write_hash(w, &e->host);
    run_place_write(w, e->site, e->at);
    write_u64(w, e->height);
    write_u32(w, e->weight);
    write_u8(w, e->dialable);
    write_u8(w, e->leaving);
    signed_close(w, start, enter_domain, key);
}

enum core_err run_enter_decode(struct slice bytes, struct run_enter *e)
{
    *e = (struct run_enter){0};
    struct reader r;
    enum core_err err = signed_open(bytes, ENTER_VERSION, &r);
    if (err) return err;
    e->run = read_hash(&r);
    e->id = read_id(&r);
    e->host = read_hash(&r);
    run_place_read(&r, &e->site, e->at);
    e->height = read_u64(&r);
    e->weight = read_u32(&r);
    e->dialable = read_bool(&r);
    e->leaving = read_bool(&r);
    if (e->weight > TREE_WEIGHT_MAX) return CORE_ERR_MALFORMED;
    return signed_check(bytes, &r, enter_domain, &e->id);
}

void run_command_encode(struct writer *w, struct run_command *c, const struct core_key *key)
{
    c->author = key->id;
    size_t start = w->size;
    write_u8(w, COMMAND_VERSION);
    write_hash(w, &c->run);
    write_id(w, &c->author);
    write_u64(w, c->height);
    write_u8(w, (uint8_t)c->kind);
    signed_close(w, start, command_domain, key);
}

enum core_err run_command_decode(struct slice bytes, struct run_command *c)
{
    *c = (struct run_command){0};
    struct reader r;
    enum core_err err = signed_open(bytes, COMMAND_VERSION, &r);
    if (err) return err;
    c->run = read_hash(&r);
    c->author = read_id(&r);
    c->height = read_u64(&r);
    uint8_t kind = read_u8(&r);
    if (kind < RUN_PAUSE || kind > RUN_CANCEL) return CORE_ERR_MALFORMED;
    c->kind = (enum run_command_kind)kind;
    return signed_check(bytes, &r, command_domain, &c->author);
}

// ---- states ----

const char *run_state_name(enum run_state state)
{
    switch (state) {
    case RUN_RUNNING: return "running";
    case RUN_PAUSED: return "paused";
    case RUN_DONE: return "done";
    case RUN_CANCELLED: return "cancelled";
    }
    return "unknown";
}

bool run_state_may_follow(enum run_state from, enum run_state to)
{
    if (from == RUN_RUNNING) return to == RUN_PAUSED || to == RUN_CANCELLED;
    return from == RUN_PAUSED && (to == RUN_RUNNING || to == RUN_CANCELLED);
}

static enum run_state state_of(enum run_command_kind kind)
{
    static const enum run_state states[] = {
        [RUN_PAUSE] = RUN_PAUSED, [RUN_RESUME] = RUN_RUNNING, [RUN_CANCEL] = RUN_CANCELLED};
    check(kind >= RUN_PAUSE && kind <= RUN_CANCEL);
    return states[kind];
}

// ---- entering and leaving ----

void run_requests_enter_heard(struct run_requests *w, const struct run_enter *enter, uint64_t now_ms)
{
    uint32_t at = 0;
    for (uint32_t i = 0; i < RUN_MEMBERS_MAX; i++) {
        if (w->enters[i].used && id_equal(&w->enters[i].enter.id, &enter->id)) {
            if (w->enters[i].enter.height > enter->height) return;  // an old request that arrived late
            at = i;
            break;
        }
        if (!w->enters[i].used || (w->enters[at].used && w->enters[i].heard_ms < w->enters[at].heard_ms)) at = i;
    }
    w->enters[at].enter = *enter;
    w->enters[at].heard_ms = now_ms;
    w->enters[at].used = true;
    w->idle |= enter->weight == RUN_ENTER_IDLE;
}

const struct run_enter *run_requests_of(const struct run_requests *w, const struct core_id *id)
{
    for (uint32_t i = 0; i < RUN_MEMBERS_MAX; i++)
        if (w->enters[i].used && id_equal(&w->enters[i].enter.id, id)) return &w->enters[i].enter;
    return NULL;
}

bool run_requests_idle(const struct run_requests *w, const struct core_id *id)
{
    // fast path, since this is called for every member again and again
    const struct run_enter *e = w->idle ? run_requests_of(w, id) : NULL;
    return e && e->weight == RUN_ENTER_IDLE;
}

bool run_requests_rests(const struct run_requests *w, const struct core_id *id)
{
    return run_requests_idle(w, id) && !run_requests_of(w, id)->leaving;
}

const struct run_enter *run_requests_at(const struct run_requests *w, uint32_t i, uint64_t now_ms)
{
    check(i < RUN_MEMBERS_MAX);
    return w->enters[i].used && now_ms <= w->enters[i].heard_ms + RUN_REQUESTS_OLD_MS ? &w->enters[i].enter : NULL;
}

// ---- commands ----

void run_requests_command_heard(struct run_requests *w, const struct run_command *command, bool mine, uint64_t now_ms)
{
    w->command = *command;
    w->commanded = true;
    w->command_mine = mine;
    w->next_command_ms = now_ms + RUN_REQUESTS_REPEAT_MS;
}

bool run_requests_state(const struct run_requests *w, enum run_state state, enum run_state *wanted)
{
    if (!w->commanded) return false;
    *wanted = state_of(w->command.kind);
    return run_state_may_follow(state, *wanted);
}

void run_requests_command_repeat(struct run_requests *w, enum run_state state, uint64_t height,
                                 const struct core_key *key, uint64_t now_ms, struct outbox *out)
{
    if (!w->commanded) return;
    if (state == state_of(w->command.kind) || w->command.height + RUN_COMMAND_HEIGHTS < height) {
        w->commanded = false;
        return;
    }
    if (!w->command_mine || now_ms < w->next_command_ms) return;
    w->next_command_ms = now_ms + RUN_REQUESTS_REPEAT_MS;
    uint8_t bytes[RUN_COMMAND_LIMIT];
    struct writer writer = writer_over(bytes, sizeof bytes);
    run_command_encode(&writer, &w->command, key);
    check(!writer.overflowed);
    outbox_cast(out, TOPIC_RUN_COMMAND, (struct slice){bytes, writer.size});
}
