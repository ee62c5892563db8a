#include "node/task/live_output.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "core/json_values.h"
#include "gossip/gossip.h"
#include "core/utf8.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/net/send_queue.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/task/output_pieces.h"
#include "node/task/task_ref.h"
#include "node/task/tasks.h"

enum {
    POLL_MS = 400,
    ANSWER_MS = 3000,         // then the question counts as lost
    WORKERS_MAX = 256,        // each costs a link
    RUNNING_MAX = 512,        // of one worker; their cursors fit OUTPUT_ASK
    TELL_BYTES = 256 * 1024,  // the limit of OUTPUT_TELL
    CLIENT_BYTES = 1 << 20,   // while so much waits for the client, no worker is asked and no answer taken
};

struct live_run {
    struct output_cursor cursor;
    uint64_t ran_ms;
    bool shown;  // the client gets this run of its part
};

struct live_worker {
    struct core_id id;
    uint64_t question;  // the open one; 0: none
    uint64_t due_ms;    // of the next question
    bool is_done;       // nothing of an ended task runs there any more
    bool caught_up;     // it has once given all that it had, or failed to answer
    struct live_run *runs;
    uint32_t run_count;
};

struct live_output {
    struct live_output *next;
    struct tasks *all;
    struct session *session;
    uint64_t wanted;
    uint32_t first, parts;  // its parts among those of the workers' task, which may be its queue
    bool has_ended;         // the task
    struct live_worker workers[WORKERS_MAX];
    uint32_t worker_count;
};

// ---- the worker ----

// Replicas have the same number.
static uint32_t number_of(const struct task_part *p)
{
    return p->is_entry ? p->number : p->input_number;
}

static struct output_cursor find_cursor(struct slice cursors, const struct task_part *p)
{
    struct reader r = reader_over(cursors.data, cursors.size);
    for (struct output_cursor c; output_cursor_read(&r, &c);)
        if (c.part == number_of(p) && c.began_ms == p->usage.began_ms) return c;
    return (struct output_cursor){.part = number_of(p), .began_ms = p->usage.began_ms};
}

static const char *const stream_names[OUTPUT_STREAMS] = {"out", "err"};

// A cancelled part counts as running until the asker has all its output.
static bool is_running(const struct task_part *p, struct slice cursors)
{
    char path[TASKS_PATH + INPUT_NAME_MAX];
    struct stat st;
    for (size_t i = 0; p->stage == PART_CANCELLED && i < OUTPUT_STREAMS; i++) {
        part_path(p, stream_names[i], path);
        if (lstat(path, &st) == 0 && (uint64_t)st.st_size > find_cursor(cursors, p).at[i]) return true;
    }
    return p->stage == PART_RUNNING && !p->batch && p->usage.began_ms;
}

// Progress bars end their lines with a carriage return.
static struct slice read_lines(const struct task_part *p, const char *name, uint64_t at, uint8_t *buffer, size_t room)
{
    char path[TASKS_PATH + INPUT_NAME_MAX];
    part_path(p, name, path);
    const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    const ssize_t got = fd >= 0 ? pread(fd, buffer, room, (off_t)at) : 0;
    if (fd >= 0) close(fd);
    size_t size = got > 0 ? (size_t)got : 0;
    if (p->stage == PART_CANCELLED && size < room) return (struct slice){buffer, size};
    while (size && buffer[size - 1] != '\n' && buffer[size - 1] != '\r') size--;
    if (size == 1 && buffer[0] == '\r') size = 0;  // a bar's first state hasn't ended
    if (!size && got == (ssize_t)room) size = utf8_whole((struct slice){buffer, room});
    return (struct slice){buffer, size};
}

// `buffer` has TELL_BYTES, as the writer.
static void write_pieces(const struct task_part *const *running, uint32_t count, const struct message_output_ask *ask,
                         struct writer *w, uint8_t *buffer)
{
    for (uint32_t at = 0; at < count; at++) {
        const struct task_part *p = running[at];
        const size_t room = ((w->capacity - w->size) / (count - at) - OUTPUT_PIECE_HEAD) / OUTPUT_STREAMS;
        const bool is_wanted = ask->wanted == LIVE_ALL || ask->wanted == LIVE_PART + (uint64_t)number_of(p);
        struct output_piece piece = {.from = find_cursor(ask->cursors, p),
                                     .ran_ms = p->task->all->rt->now_ms - p->began_ms};
        for (size_t i = 0; is_wanted && i < OUTPUT_STREAMS; i++)
            piece.text[i] = read_lines(p, stream_names[i], piece.from.at[i], buffer + i * room, room);
        output_piece_write(w, &piece);
    }
}

static enum core_err take_answer(struct tasks *all, const struct core_id *from, const struct message *m);

static void answer(struct tasks *all, const struct core_id *from, const struct message_output_ask *ask)
{
    const struct task_part *running[RUNNING_MAX];
    uint32_t count = 0;
    for (const struct task *t = all->first; t; t = t->next) {
        if (t->warm || !hash_equal(&t->run, &ask->task)) continue;
        if (!id_equal(&t->owner, from)) return;
        for (const struct task_part *p = t->parts; p && count < RUNNING_MAX; p = p->next)
            if (is_running(p, ask->cursors)) running[count++] = p;
    }
    uint8_t *bytes = malloc(2 * (size_t)TELL_BYTES);
    if (!bytes) return;
    struct writer w = writer_over(bytes, TELL_BYTES);
    write_pieces(running, count, ask, &w, bytes + TELL_BYTES);
    const struct message tell = {.type = MESSAGE_OUTPUT_TELL, .output_tell = {ask->number}, .bulk = {bytes, w.size}};
    if (id_equal(from, &all->self->key.id))
        (void)take_answer(all, from, &tell);
    else
        send_queue_send(all->network, from, &tell);
    free(bytes);
}

// ---- the maker ----

struct live_output *live_output_open(struct tasks *all, struct session *s, uint64_t wanted)
{
    struct live_output *live = calloc(1, sizeof *live);
    if (!live) return NULL;
    live->next = all->live_outputs;
    live->all = all;
    live->session = s;
    live->wanted = wanted;
    all->live_outputs = live;
    return live;
}

void live_output_close(struct live_output *live)
{
    if (!live) return;
    struct live_output **link = &live->all->live_outputs;
    while (*link != live) link = &(*link)->next;
    *link = live->next;
    for (uint32_t i = 0; i < live->worker_count; i++) free(live->workers[i].runs);
    free(live);
}

static struct live_worker *find_worker(struct live_output *live, const struct core_id *id)
{
    for (uint32_t i = 0; i < live->worker_count; i++)
        if (id_equal(&live->workers[i].id, id)) return &live->workers[i];
    return NULL;
}

bool live_output_has_part(const struct live_output *live, uint32_t part)
{
    for (const struct live_worker *w = live->workers; w < live->workers + live->worker_count; w++)
        for (uint32_t i = 0; i < w->run_count; i++)
            if (w->runs[i].cursor.part == part) return true;
    return false;
}

static bool is_shown(const struct live_output *live, uint32_t part)
{
    for (const struct live_worker *w = live->workers; w < live->workers + live->worker_count; w++)
        for (uint32_t i = 0; i < w->run_count; i++)
            if (w->runs[i].shown && w->runs[i].cursor.part == part) return true;
    return false;
}

static void ask(struct live_output *live, struct live_worker *w, const struct core_hash *task)
{
    struct tasks *all = live->all;
    uint8_t cursors[RUNNING_MAX * OUTPUT_CURSOR_SIZE];
    struct writer out = writer_over(cursors, sizeof cursors);
    for (struct live_run *run = w->runs; run && run < w->runs + w->run_count; run++) {
        if (!run->shown && !is_shown(live, run->cursor.part)) {
            run->shown = true;
            memset(run->cursor.at, 0, sizeof run->cursor.at);
        }
        output_cursor_write(&out, &run->cursor);
    }
    w->caught_up |= w->question != 0;
    w->question = ++all->live_questions;
    w->due_ms = all->rt->now_ms + ANSWER_MS;
    const bool is_one = live->wanted >= LIVE_PART || (live->wanted && live->parts == 1);
    const uint64_t wanted = is_one ? MAX(live->wanted, LIVE_PART) + live->first : live->wanted;
    const struct message m = {.type = MESSAGE_OUTPUT_ASK,
                              .output_ask = {w->question, *task, wanted, {cursors, out.size}}};
    if (id_equal(&w->id, &all->self->key.id))
        answer(all, &w->id, &m.output_ask);
    else
        send_queue_send(all->network, &w->id, &m);
}

bool live_output_poll(struct live_output *live, const struct task_ref *ref)
{
    const struct job *job = ref->job;
    struct task_worker_status worker;
    bool caught_up = true;
    if (ref->it.part == TASK_ENTRY_PENDING) return true;
    live->first = ref->it.part;
    live->parts = task_spec_distinct(&ref->it.spec);
    live->has_ended = ref->it.has_ended;
    for (uint32_t i = 0; task_worker_at(job, i, &worker); i++) {
        struct live_worker *w = find_worker(live, &worker.id);
        if (!w && worker.alive && live->worker_count < WORKERS_MAX) {
            w = &live->workers[live->worker_count++];
            w->id = worker.id;
        }
        if (w && !worker.alive) w->run_count = 0;
        if (!w || !worker.alive || w->is_done) continue;
        if (live->all->rt->now_ms >= w->due_ms && live->session->output_used < CLIENT_BYTES) ask(live, w, &job->run);
        caught_up &= live->has_ended ? w->is_done : w->caught_up;
    }
    return caught_up;
}

static void send_text(const struct live_output *live, const struct live_worker *w, const struct output_piece *piece,
                      size_t stream)
{
    char name[64];
    const struct slice text = piece->text[stream];
    char *digits = malloc(2 * text.size + 1);
    if (!digits) return;  // the client sees the gap, and waits for the result
    hex_encode(digits, text.data, text.size);
    session_send(live->session,
                 json_pack("{s:{s:i, s:s, s:s, s:I, s:s}}", "output", "part", (int)(piece->from.part - live->first),
                           "peer", member_name(live->all->protocol->peer, &w->id, name), "stream",
                           stream ? "err" : "out", "at", (json_int_t)piece->from.at[stream], "hex", digits));
    free(digits);
}

static struct live_run follow_run(const struct live_output *live, const struct live_worker *w,
                                  const struct output_piece *piece)
{
    const struct live_run *known = NULL;
    for (uint32_t i = 0; i < w->run_count; i++)
        if (w->runs[i].cursor.part == piece->from.part && w->runs[i].cursor.began_ms == piece->from.began_ms)
            known = &w->runs[i];
    struct live_run run = {piece->from, piece->ran_ms, known ? known->shown : !is_shown(live, piece->from.part)};
    for (size_t i = 0; i < OUTPUT_STREAMS; i++) {
        if (run.shown && piece->text[i].size) send_text(live, w, piece, i);
        run.cursor.at[i] += piece->text[i].size;
    }
    return run;
}

static enum core_err take_pieces(struct live_output *live, struct live_worker *w, struct slice pieces)
{
    struct reader r = reader_over(pieces.data, pieces.size);
    struct live_run *runs = malloc(RUNNING_MAX * sizeof *runs);
    uint32_t count = 0, pieces_count = 0;
    size_t longest = 0;
    if (!runs) return CORE_ERR_OK;  // as a lost answer
    for (struct output_piece piece; count < RUNNING_MAX && output_piece_read(&r, &piece); pieces_count++) {
        if (piece.from.part - live->first < live->parts) runs[count++] = follow_run(live, w, &piece);
        longest = MAX(longest, MAX(piece.text[0].size, piece.text[1].size));
    }
    free(w->runs);
    w->runs = runs;
    w->run_count = count;
    const bool has_more =
        2 * longest * pieces_count * OUTPUT_STREAMS > TELL_BYTES;  // a stream has filled half of its room
    w->question = 0;
    w->caught_up |= !has_more;
    w->is_done = live->has_ended && !count;
    w->due_ms = live->all->rt->now_ms + (has_more ? 0 : live->has_ended ? POLL_MS / 4 : POLL_MS);
    return r.failed ? CORE_ERR_MALFORMED : CORE_ERR_OK;
}

static enum core_err take_answer(struct tasks *all, const struct core_id *from, const struct message *m)
{
    for (struct live_output *live = all->live_outputs; live; live = live->next) {
        struct live_worker *w = find_worker(live, from);
        const bool is_awaited = w && w->question && w->question == m->output_tell.number;
        if (!is_awaited || live->session->phase != SESSION_ANSWERING) continue;
        if (live->session->output_used < CLIENT_BYTES) return take_pieces(live, w, m->bulk);
        w->question = w->due_ms = 0;
    }
    return CORE_ERR_OK;  // its client has gone
}

json_t *live_output_running_json(const struct live_output *live)
{
    json_t *list = json_array();
    char name[64];
    for (const struct live_worker *w = live->workers; w < live->workers + live->worker_count; w++)
        for (uint32_t i = 0; i < w->run_count; i++)
            json_array_append_new(
                list, json_pack("{s:i, s:s, s:s, s:o, s:I, s:f}", "part", (int)(w->runs[i].cursor.part - live->first),
                                "state", "running", "peer", member_name(live->all->protocol->peer, &w->id, name),
                                "peer_id", json_id(&w->id), "start_ms", (json_int_t)w->runs[i].cursor.began_ms,
                                "seconds", (double)w->runs[i].ran_ms / 1000));
    return list;
}

enum core_err live_output_message(struct tasks *all, const struct core_id *from, const struct message *m)
{
    if (m->type == MESSAGE_OUTPUT_TELL) return take_answer(all, from, m);
    if (m->output_ask.cursors.size % OUTPUT_CURSOR_SIZE) return CORE_ERR_MALFORMED;
    answer(all, from, &m->output_ask);
    return CORE_ERR_OK;
}
