// Calls of programs for the chunks of their group's pipeline, and the answers.
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "node/clock.h"
#include "node/control/app.h"
#include "node/group/pipelines.h"
#include "node/parts.h"
#include "node/runtime.h"

// The program of a frame. NULL: the app has been told why there is none.
static struct pipeline_program *find_caller(struct groups *all, struct app *app, uint64_t call, uint64_t number,
                                            struct group_pipeline **q)
{
    struct group *g;
    const struct program *p = groups_program(all, app, call, number, &g);
    if (!p) return NULL;
    *q = g->pipeline;
    if (*q) return &(*q)->programs[p->place];
    app_fail(app, call, MYCEL_UNSUPPORTED, "this group has no pipeline");
    return NULL;
}

void chunk_calls_attach(struct groups *all, struct app *app, const struct client_frame *f)
{
    struct group_pipeline *q;
    struct pipeline_program *p = find_caller(all, app, f->call, f->group_attach.group, &q);
    if (!p) return;
    const int file = fcntl(q->file, F_DUPFD_CLOEXEC, 0);
    if (file < 0) {
        app_fail(app, f->call, MYCEL_LIMIT, "the peer has too many open files for the group's memory");
        return;
    }
    struct client_frame answer = {
        .type = FRAME_GROUP_PIPELINE,
        .call = f->call,
        .group_pipeline = {.programs = q->program_count,
                           .place = (uint32_t)(p - q->programs),
                           .spans_hosts = (uint32_t)__builtin_popcountll(q->neighbours) < q->member_count}};
    app_send_file(app, &answer, file);
    p->has_memory = true;
    for (uint32_t k = 0; k < q->program_count; k++)
        if (!q->programs[k].has_memory) return;
    close(q->file);
    q->file = -1;
}

static void begin_if_all_called(struct group_pipeline *q)
{
    const struct pipeline_state *s = chunk_pipeline_state(q->machine);
    if (s->begun >= s->limit) return;
    for (uint32_t k = 0; k < q->program_count; k++)
        if (q->programs[k].called == s->begun) return;
    chunk_pipeline_begin(q->machine, &q->calls[s->begun % CHUNK_WINDOW]);
    q->awaited_ms = 0;
}

void chunk_calls_take(struct groups *all, struct app *app, const struct client_frame *f)
{
    const struct frame_group_chunk *asks = &f->group_chunk;
    const struct chunk_call call = {asks->kind,  asks->type,  asks->op,    asks->flags, asks->root,
                                    asks->bytes, asks->total, asks->index, asks->label};
    struct group_pipeline *q;
    struct pipeline_program *p = find_caller(all, app, f->call, asks->group, &q);
    if (!p) return;
    if (p->called == p->answered + CHUNK_WINDOW) {
        app_fail(app, f->call, MYCEL_USAGE, "a group takes %d chunks at a time", CHUNK_WINDOW);
        return;
    }
    struct chunk_call *joined = &q->calls[p->called % CHUNK_WINDOW];
    p->calls[p->called++ % CHUNK_WINDOW] = f->call;
    if (p->called > q->called) {
        q->called = p->called;
        *joined = call;
    }
    if (memcmp(joined, &call, sizeof call) != 0) joined->kind = CHUNK_INVALID;
    if (!q->waits_ms) q->waits_ms = all->parts->rt->now_ms;
    begin_if_all_called(q);
    // A large chunk has only its first segment done here, and the others in the loop's next turn.
    pipelines_advance(q, node_clock_us() + PIPELINES_TURN_US / CHUNK_WINDOW);
}

static void answer_finished(struct group_pipeline *q, bool has_result)
{
    const uint64_t chunk = chunk_pipeline_state(q->machine)->finished - 1;
    const struct chunk_call *call = &q->calls[chunk % CHUNK_WINDOW];
    q->operations += has_result && call->index == 0 && call->kind != CHUNK_EMPTY;
    q->waits_ms = q->called > chunk + 1 ? q->all->parts->rt->now_ms : 0;
    for (struct pipeline_program *p = q->programs; p < q->programs + q->program_count; p++) {
        check(p->answered == chunk && p->called > chunk);  // 1
        struct app *app = app_find(q->all->parts->control, p->app);
        struct client_frame f = {.type = FRAME_GROUP_CHUNK_DONE,
                                 .call = p->calls[p->answered++ % CHUNK_WINDOW],
                                 .group_chunk_done = {.has_result = has_result}};
        if (app) app_send(app, &f);
    }
}

void chunk_calls_answer(struct group_pipeline *q)
{
    const struct pipeline_state *s = chunk_pipeline_state(q->machine);
    bool has_result;
    while (chunk_pipeline_finish(q->machine, &has_result)) answer_finished(q, has_result);
    if (s->finished < s->limit || !q->group) return;
    reasons_note_stop(q->all, q->group);
    q->waits_ms = 0;
    for (struct pipeline_program *p = q->programs; p < q->programs + q->program_count; p++)
        for (; p->answered < p->called; p->answered++) {
            struct app *app = app_find(q->all->parts->control, p->app);
            const struct group_work work = {.error = q->error};
            if (app) reasons_fail(q->all, q->group, app, p->calls[p->answered % CHUNK_WINDOW], &work);
        }
}
