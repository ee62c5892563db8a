#include "client/chunk_window.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "client/explain.h"
#include "core/check.h"

enum window_state { WINDOW_READY, WINDOW_DIVERTED, WINDOW_LEFT };

struct chunk_window {
    struct mycel *m;
    uint64_t session, number;  // as the group has them
    pid_t process;             // a forked child is no rank
    uint8_t *memory;
    uint32_t programs, place;  // of this peer; this one's index among them
    struct chunk_positions positions;
    bool spans_hosts;
    enum window_state state;
    uint64_t called, answered;  // numbers of chunks
    uint64_t first;             // chunk of the latest operation
    struct call calls[CHUNK_WINDOW];
    uint64_t operation;  // the next one of the group's own protocol
};

// ---- opening ----

// False: the table doesn't have each rank once.
static bool read_positions(struct chunk_positions *p, const uint8_t *table)
{
    if (p->ranks > EXCHANGE_PROGRAMS_MAX || p->own_rank >= p->ranks) return false;
    memcpy(p->rank_at, table, p->ranks * sizeof *p->rank_at);
    memset(p->of_rank, 0xff, sizeof p->of_rank);
    for (uint32_t position = 0; position < p->ranks; position++) {
        const uint16_t rank = p->rank_at[position];
        if (rank >= p->ranks || p->of_rank[rank] != UINT16_MAX) return false;
        p->of_rank[rank] = (uint16_t)position;
    }
    return true;
}

static int map_memory(struct chunk_window *w, int file)
{
    void *memory = mmap(NULL, chunk_memory_bytes(w->programs), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (memory == MAP_FAILED) return explain(MYCEL_NO_MEMORY, "cannot map the group's memory: %s", strerror(errno));
    w->memory = memory;
    const char *packs = getenv("MYCEL_PACK");
    if (packs && strcmp(packs, "0") == 0) w->memory[CHUNK_PLAIN_AT] = 1;
    if (read_positions(&w->positions, memory)) return MYCEL_OK;
    return explain(MYCEL_IO, "another program of the group has overwritten its memory");
}

int chunk_window_open(struct mycel *m, const struct frame_group *told, struct chunk_window **out)
{
    struct answer *a;
    struct client_frame f = {.type = FRAME_GROUP_ATTACH, .group_attach = {.group = told->group}};
    int err = connection_ask(m, &f, NO_LIMIT_MS, &a);
    if (err) return err == MYCEL_UNSUPPORTED ? MYCEL_OK : err;
    *out = malloc(sizeof **out);
    if (*out)
        **out = (struct chunk_window){.m = m,
                                      .session = m->sessions,
                                      .number = told->group,
                                      .process = getpid(),
                                      .programs = a->frame.group_pipeline.programs,
                                      .place = a->frame.group_pipeline.place,
                                      .spans_hosts = a->frame.group_pipeline.spans_hosts,
                                      .positions = {.ranks = told->programs, .own_rank = told->rank},
                                      .operation = told->operation};
    err = *out ? map_memory(*out, a->file) : explain(MYCEL_NO_MEMORY, "out of memory");
    answer_free(a);
    return err;
}

static void end_calls(struct chunk_window *w)
{
    while (w->answered < w->called) call_end(w->m, &w->calls[w->answered++ % CHUNK_WINDOW]);
}

void chunk_window_close(struct chunk_window *w)
{
    if (!w) return;
    if (w->process == getpid()) end_calls(w);
    if (w->memory) munmap(w->memory, chunk_memory_bytes(w->programs));
    free(w);
}

const struct chunk_positions *chunk_window_positions(const struct chunk_window *w)
{
    return &w->positions;
}

bool chunk_window_is_ready(const struct chunk_window *w)
{
    return w && w->state == WINDOW_READY && w->process == getpid();
}

bool chunk_window_spans_hosts(const struct chunk_window *w)
{
    return w && w->spans_hosts;
}

// ---- chunks ----

// The peer ends the group for all when this program leaves it.
static int leave_with(struct chunk_window *w, int err)
{
    struct client_frame f = {.type = FRAME_GROUP_CLOSE, .group_close = {.group = w->number}};
    const int told = connection_tell(w->m, w->session, &f, -1);
    (void)told;  // if not, the session has ended, and the peer knows
    end_calls(w);
    w->state = WINDOW_LEFT;
    return err;
}

static int leave_interrupted(struct chunk_window *w)
{
    return leave_with(w, explain(MYCEL_CANCELLED, "an operation was interrupted, so this program left the group"));
}

static int call_chunk(struct chunk_window *w, struct chunk_call c)
{
    struct client_frame f = {
        .type = FRAME_GROUP_CHUNK,
        .group_chunk = {w->number, c.kind, c.type, c.op, c.flags, c.root, c.bytes, c.total, c.index, c.label}};
    check(w->called < w->answered + CHUNK_WINDOW);
    const int err = call_begin(w->m, &w->calls[w->called % CHUNK_WINDOW], &f, -1);
    w->called += !err;
    return err;
}

static int await_chunk(struct chunk_window *w, uint32_t patience_ms, bool *has_result)
{
    struct answer *a;
    check(w->answered < w->called);
    struct call *c = &w->calls[w->answered % CHUNK_WINDOW];
    const int err = call_next(w->m, c, patience_ms ? (int)patience_ms : NO_LIMIT_MS, &a);
    if (err == MYCEL_TIMED_OUT && patience_ms) return err;
    w->answered++;
    *has_result = !err && a->frame.group_chunk_done.has_result;
    answer_free(a);
    call_end(w->m, c);
    return err;
}

// Calls as many chunks as the window takes, of an operation that begins with the chunk `first`.
static int call_chunks(struct chunk_window *w, struct chunked_operation *o, uint64_t first)
{
    int err = MYCEL_OK;
    while (!err && w->called < first + o->chunks && w->called < w->answered + CHUNK_WINDOW) {
        uint8_t *input = w->memory + chunk_input_at(w->programs, w->called, w->place);
        err = call_chunk(w, chunk_copy_in(o, w->called - first, input));
    }
    return err;
}

static int fill_window(struct chunk_window *w, struct chunked_operation *o)
{
    int err = call_chunks(w, o, w->first);
    uint64_t first = w->first + o->chunks;
    for (struct mycel_collective *c = o->next; c && !err && first < w->answered + CHUNK_WINDOW; c = c->next) {
        struct chunked_operation later = chunked_collective(&w->positions, c);
        err = call_chunks(w, &later, first);
        c->has_begun = true;
        first += later.chunks;
    }
    return err;
}

static const uint8_t *last_output(const struct chunk_window *w, uint32_t program)
{
    return w->memory + chunk_output_at(w->programs, w->answered - 1, program);
}

const uint8_t *chunk_window_output(const struct chunk_window *w)
{
    return last_output(w, 0);
}

int chunk_window_run(struct chunk_window *w, struct chunked_operation *o)
{
    check(w->state == WINDOW_READY);
    if (w->called > w->answered && !o->has_begun) return leave_interrupted(w);
    w->first = w->answered;
    for (uint64_t index = 0; index < o->chunks; index++) {
        bool has_result = false;
        int err = fill_window(w, o);
        if (!err) err = await_chunk(w, o->patience_ms, &has_result);
        if (err == MYCEL_TIMED_OUT && o->patience_ms) return err;
        if (!err && !has_result && index > 0)
            err = explain(MYCEL_MEMBER_LOST, "a program of the group broke off an operation; open the group again");
        if (err) return leave_with(w, err);
        if (!has_result) {  // 3
            w->state = WINDOW_DIVERTED;
            break;
        }
        chunk_copy_out(o, index, last_output(w, o->call.kind == CHUNK_EXCHANGE ? w->place : 0));
    }
    return MYCEL_OK;
}

// ---- diverted operations ----

// It doesn't wait for its chunk, since that can't change the way.
int chunk_window_divert(struct chunk_window *w)
{
    if (!chunk_window_is_ready(w)) return MYCEL_OK;
    if (w->called > w->answered) return leave_interrupted(w);
    w->state = WINDOW_DIVERTED;
    w->first = w->answered;
    const int err = call_chunk(w, (struct chunk_call){.kind = CHUNK_EMPTY});  // 1
    return err ? leave_with(w, err) : MYCEL_OK;
}

static int settle(struct chunk_window *w)
{
    bool has_result = false;
    int err = w->answered == w->first ? await_chunk(w, 0, &has_result) : MYCEL_OK;
    while (!err && !has_result && w->called < w->first + CHUNK_WINDOW)  // 2
        err = call_chunk(w, (struct chunk_call){.kind = CHUNK_EMPTY});
    while (!err && w->answered < w->called) err = await_chunk(w, 0, &has_result);
    end_calls(w);
    w->state = WINDOW_READY;
    return err;
}

int chunk_window_settle(struct chunk_window *w)
{
    const int err = settle(w);
    return err ? leave_with(w, err) : MYCEL_OK;
}

// The peer refuses some calls without an operation, and the other programs then still wait for this one.
static bool has_operation_ended(struct chunk_window *w, int err)
{
    struct answer *a;
    struct client_frame f = {.type = FRAME_GROUP_INFO, .group_info = {.group = w->number}};
    const uint64_t before = w->operation;
    if (!err) {
        w->operation++;
    } else if (err != MYCEL_CANCELLED && connection_ask(w->m, &f, NO_LIMIT_MS, &a) == MYCEL_OK) {
        w->operation = a->frame.group.operation;
        answer_free(a);
    }
    return w->operation != before;
}

int chunk_window_return(struct chunk_window *w, int err)
{
    char explanation[1024];
    if (!w || w->state != WINDOW_DIVERTED || w->process != getpid()) return err;
    snprintf(explanation, sizeof explanation, "%s", err ? mycel_explain() : "");
    // Any other error has stopped the pipeline, so the next operation gets it.
    if (has_operation_ended(w, err) && settle(w) == MYCEL_CANCELLED) return leave_with(w, MYCEL_CANCELLED);
    return err ? explain((enum mycel_error)err, "%s", explanation) : MYCEL_OK;
}
